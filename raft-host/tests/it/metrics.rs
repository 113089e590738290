//! Tests of the histograms. `tests/host/operations` checks the Prometheus text with promtool.

use std::io::{self, Read, Write};
use std::time::Duration;

use raftcore_host::{ApplyError, At, Host, StateMachine};

use crate::support::{Cluster, wait_for};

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
