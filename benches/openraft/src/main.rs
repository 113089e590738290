//! The benchmark of openraft, for the workloads W1 and W4.
//!
//! openraft's I/O-free engine is private, so each member is a whole `Raft`, and the figures include
//! its tasks and channels. All tasks run on one thread. The leader's `handle_ready` submits the
//! proposals and runs the tasks until every member has applied them. No proposal asks for a reply,
//! as with the other libraries.

mod network;
mod storage;

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::fmt;
use std::rc::Rc;
use std::sync::Arc;

use bench_harness::{Args, Member, Out, Setup};
use openraft::impls::leader_id_std::LeaderId;
use openraft::{Config, SnapshotPolicy};
use storage::Store;
use tokio::runtime::{Builder, Runtime};
use tokio::task::LocalSet;

/// A proposal. The logs and the messages share its buffer.
#[derive(Clone, Debug)]
struct Payload(Rc<Vec<u8>>);

impl fmt::Display for Payload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} bytes", self.0.len())
    }
}

openraft::declare_raft_types!(Types: D = Payload, R = (), Node = (), LeaderId = LeaderId<u64, u64>);

type Raft = openraft::Raft<Types, Store>;

thread_local! {
    /// The runtime and its tasks. They are leaked, because Tokio's own thread-local state may be
    /// destroyed before them.
    static TASKS: &'static (Runtime, LocalSet) = {
        let runtime = Builder::new_current_thread().enable_time().build().expect("a runtime");
        Box::leak(Box::new((runtime, LocalSet::new())))
    };
    /// All members, in the order of their ids.
    static MEMBERS: RefCell<Vec<(Raft, Store)>> = const { RefCell::new(Vec::new()) };
    /// The number of messages that the harness has not yet counted.
    static MESSAGES: Cell<u64> = const { Cell::new(0) };
}

/// Runs the tasks of all members until `future` is done.
fn run<F: Future>(future: F) -> F::Output {
    TASKS.with(|(runtime, tasks)| tasks.block_on(runtime, future))
}

/// Waits until every member has applied the entry at `index`.
async fn applied_by_all(index: u64) {
    let lags = |store: &Store| {
        store.state.borrow().applied.last_log_id.is_none_or(|last| last.index < index)
    };
    let lagging = || MEMBERS.with_borrow(|all| all.iter().map(|m| &m.1).find(|s| lags(s)).cloned());
    while let Some(store) = lagging() {
        store.progress.notified().await;
    }
}

struct Theirs {
    raft: Raft,
    store: Store,
    /// The proposals that are not yet submitted, and whether they are submitted in one call.
    proposals: Vec<Payload>,
    in_one: bool,
    /// The index of the leader's last entry.
    last_index: u64,
}

impl Member for Theirs {
    type Message = ();
    type Encoded = [u8; 0];
    type Shared = ();

    fn new(id: u64, _: &Setup) -> Self {
        let config = Config {
            enable_tick: false,
            enable_heartbeat: false,
            enable_elect: false,
            // The long timeouts keep a busy machine from expiring the leader's lease.
            heartbeat_interval: 100_000,
            election_timeout_min: 1_000_000,
            election_timeout_max: 2_000_000,
            snapshot_policy: SnapshotPolicy::Never,
            max_in_snapshot_log_to_keep: 0,
            ..Config::default()
        };
        let config = Arc::new(config.validate().expect("a valid configuration"));
        let store = Store::default();
        let raft = run(Raft::new(id, config, network::Network, store.clone(), store.clone()));
        let raft = raft.expect("a member");
        MEMBERS.with_borrow_mut(|members| members.push((raft.clone(), store.clone())));
        Self { raft, store, proposals: Vec::new(), in_one: false, last_index: 0 }
    }

    fn campaign(&mut self) {
        let voters: BTreeSet<u64> = (1..=MEMBERS.with_borrow(Vec::len) as u64).collect();
        run(self.raft.initialize(voters)).expect("may campaign");
        // The membership has index 0 and the leader's empty entry index 1.
        self.last_index = 1;
        run(applied_by_all(self.last_index));
        MESSAGES.set(0);
    }

    fn propose(&mut self, payload: Vec<u8>) {
        self.proposals.push(Payload(Rc::new(payload)));
        self.in_one = false;
    }

    fn propose_many(&mut self, payloads: impl Iterator<Item = Vec<u8>>) {
        self.proposals.extend(payloads.map(Rc::new).map(Payload));
        self.in_one = true;
    }

    fn has_ready(&self) -> bool {
        !self.proposals.is_empty() || !self.store.state.borrow().uncounted.is_empty()
    }

    fn handle_ready(&mut self, out: &mut Out<'_, Self>) {
        if !self.proposals.is_empty() {
            self.last_index += self.proposals.len() as u64;
            run(async {
                let proposals = self.proposals.drain(..);
                if self.in_one {
                    self.raft.write_many(proposals.map(|data| (data, None))).await.expect("taken");
                } else {
                    for data in proposals {
                        self.raft.write(data).await.expect("taken");
                    }
                }
                applied_by_all(self.last_index).await;
            });
            // The messages have been delivered already. The harness only counts them.
            (0..MESSAGES.take()).for_each(|_| out.send(1, ()));
        }
        for (index, first) in self.store.state.borrow_mut().uncounted.drain(..) {
            out.apply(index, &[first]);
        }
    }

    fn compact(&mut self, _: u64) {
        // openraft purges its log only after a snapshot, which is empty here.
        run(self.raft.trigger().snapshot()).expect("running");
    }

    fn is_leader(&self) -> bool {
        self.raft.is_leader()
    }

    fn step(&mut self, (): ()) {}

    fn step_encoded(&mut self, _: [u8; 0]) {
        unreachable!("nothing is encoded")
    }

    fn encode((): ()) -> [u8; 0] {
        unreachable!("openraft has no encoding of its own")
    }

    fn tick(&mut self) {
        unreachable!("openraft reads the clock")
    }

    fn read_index(&mut self, _: u64) {
        unreachable!("only the workload commit is supported")
    }
}

fn main() {
    bench_harness::main::<Theirs>(&Args::of_process());
}
