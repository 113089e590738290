//! State machines that have only one of `persist` and `persisted`, and correct ones that look so.

use std::io::{self, Read, Write};
use std::sync::{Arc, Mutex};

use raftcore_host::testing::{Setup, Simulation};
use raftcore_host::{ApplyError, At, Error, Group, Host, StateMachine};

use crate::support::Cluster;

/// The count and the mark, as `persist` has stored them.
type Database = Arc<Mutex<(u8, Option<Vec<u8>>)>>;

/// Counts commands on top of its database.
#[derive(Clone)]
struct Counter {
    count: u8,
    database: Database,
}

impl Counter {
    fn on(database: &Database) -> Self {
        Self { count: database.lock().unwrap().0, database: Arc::clone(database) }
    }

    fn commit(&self, mark: &[u8]) -> bool {
        *self.database.lock().unwrap() = (self.count, Some(mark.to_vec()));
        true
    }

    fn mark(&self) -> Option<Vec<u8>> {
        self.database.lock().unwrap().1.clone()
    }
}

/// Defines a state machine around a `Counter`, with these optional methods.
macro_rules! counter {
    ($name:ident { $($method:item)* }) => {
        struct $name(Counter);

        impl StateMachine for $name {
            fn apply(&mut self, _: &[u8], _: At) -> Result<Vec<u8>, ApplyError> {
                self.0.count += 1;
                Ok(vec![self.0.count])
            }

            fn save(&self, out: &mut dyn Write) -> io::Result<()> {
                out.write_all(&[self.0.count])
            }

            fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
                from.read_exact(std::slice::from_mut(&mut self.0.count))
            }

            $($method)*
        }
    };
}

counter!(Volatile {});

counter!(OnlyPersist {
    fn persist(&mut self, mark: &[u8]) -> io::Result<bool> {
        Ok(self.0.commit(mark))
    }
});

counter!(OnlyPersisted {
    fn persisted(&mut self) -> io::Result<Option<Vec<u8>>> {
        Ok(self.0.mark())
    }
});

counter!(Whole {
    fn persist(&mut self, mark: &[u8]) -> io::Result<bool> {
        Ok(self.0.commit(mark))
    }

    fn persisted(&mut self) -> io::Result<Option<Vec<u8>>> {
        Ok(self.0.mark())
    }
});

// A durable wrapper that also calls the defaults of an inner state machine.
counter!(Forwarding {
    fn persist(&mut self, mark: &[u8]) -> io::Result<bool> {
        Volatile(self.0.clone()).persist(mark)?;
        Ok(self.0.commit(mark))
    }

    fn persisted(&mut self) -> io::Result<Option<Vec<u8>>> {
        Ok(Volatile(self.0.clone()).persisted()?.or(self.0.mark()))
    }
});

/// A host of its own, on which group 1 is opened again and again.
struct Site {
    host: Host,
    _cluster: Cluster,
}

impl Site {
    fn new(snapshots_on_demand: bool) -> Self {
        let cluster = Cluster::new(&[1]);
        let mut options = cluster.founder_options(1);
        options.snapshots_on_demand = snapshots_on_demand;
        options.snapshot_entries = 10;
        Self { host: Host::open(cluster.path(1), &options).unwrap(), _cluster: cluster }
    }

    fn open(&self, machine: impl StateMachine + 'static) -> Result<Group, Error> {
        self.host.group(1, Box::new(machine))
    }

    /// Proposes one command, and returns the count after it.
    fn count_with(&self, machine: impl StateMachine + 'static) -> u8 {
        let group = self.open(machine).unwrap();
        let count = group.propose("a").unwrap()[0];
        group.close().unwrap();
        count
    }

    fn refusal_of(&self, machine: impl StateMachine + 'static) -> String {
        self.open(machine).unwrap_err().reason
    }
}

#[test]
fn without_persisted_no_log_is_replayed_and_the_advice_rebuilds_the_database() {
    let (site, database) = (Site::new(false), Database::default());
    site.count_with(Whole(Counter::on(&database)));
    let refusal = site.refusal_of(OnlyPersist(Counter::on(&database)));
    assert!(refusal.ends_with("implement both, and move the database aside"), "{refusal}");
    assert_eq!(database.lock().unwrap().0, 1);

    let refusal = site.refusal_of(Whole(Counter::on(&database)));
    assert!(refusal.contains("move the database aside"), "{refusal}");
    assert_eq!(site.count_with(Whole(Counter::on(&Database::default()))), 2);
}

#[test]
fn without_persisted_a_group_with_a_snapshot_is_refused_and_keeps_its_database() {
    let (site, database) = (Site::new(false), Database::default());
    let group = site.open(Whole(Counter::on(&database))).unwrap();
    group.propose("a").unwrap();
    group.snapshot().unwrap();
    group.propose("b").unwrap();
    group.close().unwrap();
    let refusal = site.refusal_of(OnlyPersist(Counter::on(&database)));
    assert!(refusal.ends_with("implement both"), "{refusal}");
    assert_eq!(site.count_with(Whole(Counter::on(&database))), 3);
}

#[test]
fn without_persisted_the_database_of_a_stub_is_not_touched() {
    let (site, database) = (Site::new(true), Database::default());
    (0..30).for_each(|_| _ = site.count_with(Whole(Counter::on(&database))));
    site.refusal_of(OnlyPersist(Counter::on(&database)));
    assert_eq!(site.count_with(Whole(Counter::on(&database))), 31);
}

#[test]
fn without_persist_the_member_stops_before_its_first_snapshot() {
    for snapshots_on_demand in [false, true] {
        let (site, database) = (Site::new(snapshots_on_demand), Database::default());
        let group = site.open(OnlyPersisted(Counter::on(&database))).unwrap();
        group.propose("a").unwrap();
        let reason = group.snapshot().unwrap_err().reason;
        assert!(reason.contains("has `persisted` but no `persist`"), "{reason}");
        group.close().unwrap();
        assert_eq!(site.count_with(Whole(Counter::on(&database))), 2);
    }
}

#[test]
fn a_wrapper_that_also_runs_the_defaults_is_accepted() {
    let (site, database) = (Site::new(false), Database::default());
    let group = site.open(Forwarding(Counter::on(&database))).unwrap();
    // This copy is what a kill leaves before the first ordinary `persist`.
    let killed = Arc::new(Mutex::new(database.lock().unwrap().clone()));
    group.propose("a").unwrap();
    group.close().unwrap();
    assert_eq!(site.count_with(Forwarding(Counter::on(&database))), 2);
    assert_eq!(site.count_with(Forwarding(Counter::on(&killed))), 3);
}

#[test]
fn the_test_kit_refuses_half_of_the_pair_and_accepts_a_wrapper() {
    let half = |_| OnlyPersist(Counter::on(&Database::default()));
    let failure = Simulation::new(&Setup::new(1), half).unwrap_err().to_string();
    assert!(failure.contains("implement both"), "{failure}");

    let databases: [Database; 4] = Default::default();
    let make = move |id| Forwarding(Counter::on(&databases[id as usize]));
    let mut simulation = Simulation::new(&Setup::new(1), make).unwrap();
    simulation.run(50, |group, _| _ = group.propose("a")).unwrap();
}

#[cfg(feature = "serde")]
#[test]
fn a_typed_state_machine_without_persisted_is_refused() {
    use raftcore_host::typed;

    #[derive(serde::Serialize, serde::Deserialize)]
    struct Forgetful;

    impl typed::StateMachine for Forgetful {
        type Command = ();
        type Output = ();
        type Rejection = ();

        fn apply(&mut self, (): (), _: At) -> Result<(), typed::ApplyError<()>> {
            Ok(())
        }

        fn persist(&mut self, _: &[u8]) -> io::Result<bool> {
            Ok(true)
        }
    }

    let refusal = Site::new(false).host.typed_group(1, Forgetful).map(drop).unwrap_err().reason;
    assert!(refusal.contains("implement both"), "{refusal}");
}
