//! Tests of the async API: opening, closing, and running a task only on the leader.

use std::pin::{Pin, pin};
use std::sync::{Arc, mpsc};
use std::task::{Context, Poll, Wake, Waker};

use raftcore_host::{ErrorKind, Host};

use crate::probe::{Controls, PROBES, Probe, commands, index_of, kind};
use crate::support::{Cluster, TIMEOUT, steady, wait_for};

struct Signal(mpsc::Sender<()>);

impl Wake for Signal {
    fn wake(self: Arc<Self>) {
        // Ignore a send error: the test may have stopped polling the future.
        let _ = self.0.send(());
    }
}

/// Polls a future whenever it is woken, until it is ready or `is_enough` returns true.
pub(crate) fn poll_until<F: Future>(
    mut future: Pin<&mut F>,
    is_enough: impl Fn() -> bool,
) -> Option<F::Output> {
    let (sender, woken) = mpsc::channel();
    let waker = Waker::from(Arc::new(Signal(sender)));
    loop {
        match future.as_mut().poll(&mut Context::from_waker(&waker)) {
            Poll::Ready(output) => return Some(output),
            Poll::Pending if is_enough() => return None,
            Poll::Pending => woken.recv_timeout(2 * TIMEOUT).expect("a wake-up"),
        }
    }
}

/// Runs a future to completion. The `Send + 'static` bounds check that a multi-threaded executor
/// could spawn the future.
pub(crate) fn finish<F: Future + Send + 'static>(future: F) -> F::Output {
    poll_until(pin!(future), || false).unwrap()
}

#[test]
fn a_host_and_a_group_open_and_close_without_blocking() {
    let (cluster, controls) = (Cluster::new(&[1]), Controls::durable());
    let open = || Host::open_async(cluster.path(1), &cluster.founder_options(1));
    let host = finish(open()).unwrap();
    assert_eq!(kind(finish(open())), ErrorKind::CannotContinue);
    let group = finish(host.group_async(PROBES, Probe::boxed(&controls))).unwrap();
    index_of(&group, "x");
    let held = controls.persist.hold();
    let closing = host.close_async();
    held.wait_for_a_call();
    drop(held);
    finish(closing).unwrap();
    assert_eq!(Arc::strong_count(&controls), 1, "closing should drop the state machine");
    finish(finish(open()).unwrap().close_async()).unwrap();
}

#[test]
fn dropping_the_future_that_opens_a_host_closes_the_host() {
    let cluster = Cluster::new(&[1]);
    let mut options = cluster.founder_options(1);
    let (sender, dropped) = mpsc::channel::<()>();
    options.on_event = Some(Arc::new(move |_| drop(sender.clone())));
    drop(Host::open_async(cluster.path(1), &options));
    drop(options);
    assert_eq!(dropped.recv_timeout(TIMEOUT), Err(mpsc::RecvTimeoutError::Disconnected));
    wait_for("the folder", || Host::open(cluster.path(1), &cluster.options(1)).is_ok());
}

#[test]
fn dropping_the_future_that_opens_a_group_closes_the_group() {
    let (cluster, controls) = (Cluster::founded(&[1]), Arc::<Controls>::default());
    let group = cluster.probe(1).group;
    index_of(&group, "x");
    group.snapshot().unwrap();
    group.close().unwrap();
    let held = controls.restore.hold();
    let opening = cluster.host(1).group_async(PROBES, Probe::boxed(&controls));
    held.wait_for_a_call();
    drop((opening, held));
    wait_for("the state machine to be dropped", || Arc::strong_count(&controls) == 1);
    let mut reopened = None;
    wait_for("the group", || {
        reopened = cluster.host(1).group(PROBES, Probe::boxed(&controls)).ok();
        reopened.is_some()
    });
    assert_eq!(commands(&reopened.unwrap()), "x");
}

#[test]
fn an_async_leader_only_task_is_dropped_when_its_term_ends() {
    let mut cluster = Cluster::founded_with(&[1, 2], steady);
    let (running, group) = (Arc::new(()), cluster.group(1).clone());
    let is_running = || Arc::strong_count(&running) > 1;
    let mut lead = pin!(group.lead_async(|term| {
        assert!(term > 0 && !is_running());
        let running = Arc::clone(&running);
        async move {
            std::future::pending::<()>().await;
            drop(running);
        }
    }));
    group.transfer_leadership(1).unwrap();
    assert!(poll_until(lead.as_mut(), is_running).is_none());
    group.hand_over().unwrap();
    assert!(poll_until(lead.as_mut(), || !is_running()).is_none());
    cluster.stop(1);
    assert_eq!(poll_until(lead, || false).unwrap().kind, ErrorKind::CannotContinue);
}
