//! Tests of the metrics. `tests/host/operations` checks the Prometheus text with promtool.

use std::io::{self, Read, Write};
use std::time::Duration;

use raftcore_host::{ApplyError, At, Host, StateMachine};

use crate::engines::Engines;
use crate::pair::ELECTION_TIMEOUT;
use crate::support::{Cluster, List, wait_for};

const PAUSE: Duration = Duration::from_millis(20);

/// A state machine that takes at least `PAUSE` to apply each command.
struct Slow;

impl StateMachine for Slow {
    fn apply(&mut self, _: &[u8], _: At) -> Result<Vec<u8>, ApplyError> {
        std::thread::sleep(PAUSE);
        Ok(Vec::new())
    }

    fn save(&self, _: &mut dyn Write) -> io::Result<()> {
        Ok(())
    }

    fn restore(&mut self, _: &mut dyn Read) -> io::Result<()> {
        Ok(())
    }
}

#[test]
fn a_slow_command_shows_in_the_commit_and_apply_histograms() {
    let cluster = Cluster::new(&[1]);
    let host = Host::open(cluster.path(1), &cluster.options(1)).unwrap();
    host.group(1, Box::new(Slow)).unwrap().propose("a").unwrap();
    assert!(host.metrics().apply_times.sum() >= PAUSE);
    wait_for("the next tick", || host.metrics().commit_times.sum() >= PAUSE);
    let metrics = host.metrics();
    assert!(metrics.sync_times.count() > 0);
    assert_eq!((metrics.certificate_days, metrics.authority_days), (None, None));
}

#[test]
fn saves_restores_and_persists_are_counted_and_a_stub_is_no_save() {
    let mut engines = Engines::founded_with(1, 1, |options| {
        (options.snapshots_on_demand, options.snapshot_entries) = (true, 2);
        options.persist_interval = Some(2 * ELECTION_TIMEOUT);
    });
    (0..20).for_each(|_| engines.write(1, &"x".repeat(1000)));
    engines.run_until(Engines::rests);
    assert!(engines.status(1).saves == 0 && engines.status(1).persists > 0);

    engines.start(2);
    engines.add_member(1, 2);
    engines.run_until(|engines| engines.status(2).is_ready);
    // This command is persisted while the group rests.
    engines.write(1, "b");
    engines.run(3 * ELECTION_TIMEOUT);
    for (host, saves, restores) in [(1, 1, 0), (2, 0, 1)] {
        let persists = engines.controls[&host].persist.passed();
        let text = engines.sides[&host].outside.metrics.to_string();
        for (name, count) in [("saves", saves), ("restores", restores), ("persists", persists)] {
            let line = format!("raftcore_host_{name}_total{{group=\"1\"}} {count}\n");
            assert!(text.contains(&line), "{line} is not in\n{text}");
        }
    }
}

#[test]
fn a_host_serves_several_groups_and_reports_metrics() {
    let mut cluster = Cluster::started(&[1, 2, 3]);
    let open = |host| {
        let opened: &Host = &cluster.hosts[&host].0;
        opened.group(2, Box::new(List::default())).unwrap()
    };
    let second = [open(1), open(2), open(3)];
    cluster.group(1).propose("a").unwrap();
    assert_eq!(second[1].propose("b"), Ok(b"0".to_vec()));
    assert_eq!((cluster.group(3).read(""), second[2].read("")), (Ok("a".into()), Ok("b".into())));
    wait_for("the metrics", || {
        cluster.hosts[&1].0.metrics().groups.iter().all(|g| g.commands == 1)
    });
    let text = cluster.hosts[&1].0.metrics().to_string();
    for line in [
        "# TYPE raftcore_host_commit_index gauge",
        "raftcore_host_commands{group=\"2\"} 1",
        "raftcore_host_answered_total ",
        "raftcore_host_connections 2",
    ] {
        assert!(text.contains(line), "{line} is not in\n{text}");
    }
    cluster.stop(1);
}
