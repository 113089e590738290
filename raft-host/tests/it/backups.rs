//! Tests of taking backups of a running group. Restoring backups is tested in the module
//! `restores`.

use std::io::{self, Read, Write};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use raftcore_host::testing::{Setup, Simulation};
use raftcore_host::{
    ApplyError, At, ErrorKind, Group, Host, StateMachine, backup_stored_snapshot, check_backup,
};

use crate::operator::IN_VAIN;
use crate::support::{Cluster, List, TIMEOUT, wait_for};

pub(crate) fn backup_of(group: &Group) -> Vec<u8> {
    let mut backup = Vec::new();
    let index = group.backup(&mut backup).unwrap();
    assert_eq!(check_backup(&mut &backup[..]).unwrap().index, index);
    backup
}

/// A writer that calls a function with each write.
struct Calling<F>(F);

impl<F: FnMut(&[u8]) -> io::Result<()>> Write for Calling<F> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        (self.0)(bytes).map(|()| bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Returns a writer that blocks in its first write, a receiver that is notified when that write
/// begins, and a sender. Dropping the sender unblocks the writer.
fn held(written: &Arc<Mutex<Vec<u8>>>) -> (Box<dyn Write + Send>, Receiver<()>, Sender<()>) {
    let ((begins, has_begun), (hold, released)) = (channel(), channel());
    let written = Arc::clone(written);
    let writer = Calling(move |bytes: &[u8]| {
        let _ = (begins.send(()), released.recv_timeout(2 * TIMEOUT));
        written.lock().unwrap().write_all(bytes)
    });
    (Box::new(writer), has_begun, hold)
}

#[test]
fn a_backup_on_any_member_contains_all_acknowledged_commands() {
    let cluster = Cluster::founded(&[1, 2, 3]);
    for host in 1..=3 {
        cluster.write(host % 3 + 1, "b");
        let info = check_backup(&mut &backup_of(cluster.group(host))[..]).unwrap();
        assert_eq!((info.group, info.index, info.state_bytes), (1, host + 1, 2 * host + 1));
    }
}

#[test]
fn without_a_quorum_a_backup_succeeds_only_through_a_local_read_handle() {
    let mut cluster = Cluster::founded(&[1, 2]);
    cluster.stop(2);
    let (group, mut written) = (cluster.group(1), Vec::new());
    assert!(group.with_timeout(IN_VAIN).backup(&mut written).is_err() && written.is_empty());
    assert_eq!(group.local(0).backup(&mut written), Ok(1));
}

#[test]
fn a_slow_backup_completes_even_if_its_group_is_changed_and_deleted() {
    let cluster = Cluster::founded(&[1]);
    // Make the snapshot larger than one read buffer.
    cluster.write(1, &"x".repeat(3 << 19));
    let written = Arc::default();
    let (writer, has_begun, hold) = held(&written);
    let backup = cluster.group(1).backup_async(writer);
    has_begun.recv_timeout(2 * TIMEOUT).unwrap();
    for index in 3..=4 {
        cluster.write(1, "later");
        assert_eq!(cluster.group(1).snapshot(), Ok(index));
    }
    cluster.group(1).delete().unwrap();
    drop(hold);
    assert_eq!(backup.wait(), Ok(2));
    assert_eq!(
        Arc::strong_count(&written),
        1,
        "the writer should be dropped before the backup returns its result"
    );
    assert_eq!(check_backup(&mut &written.lock().unwrap()[..]).unwrap().index, 2);
}

#[test]
fn closing_the_host_aborts_a_backup_and_waits_for_its_callback() {
    let mut cluster = Cluster::founded(&[1]);
    let (host, group) = cluster.hosts.remove(&1).unwrap();
    let (written, (answers, answer)) = (Arc::default(), channel());
    let (writer, has_begun, hold) = held(&written);
    group.backup_with(writer, Box::new(move |result| answers.send(result).unwrap()));
    has_begun.recv_timeout(2 * TIMEOUT).unwrap();
    wait_for("`try_close` to report that the backup is blocking it", || {
        host.try_close().unwrap_err().reason.contains("backup")
    });
    drop(hold);
    wait_for("the host to close", || host.try_close().is_ok());
    let error = answer.try_recv().unwrap().unwrap_err();
    assert!(error.reason.contains("the host is closed"), "{error}");
    let error = check_backup(&mut &written.lock().unwrap()[..]).unwrap_err();
    assert!(error.reason.contains("cut short"), "{error}");
}

#[test]
fn a_failing_or_panicking_backup_writer_fails_only_that_backup() {
    let cluster = Cluster::founded(&[1]);
    let group = cluster.group(1);
    let mut full = Calling(|_: &[u8]| Err(io::Error::other("no space")));
    let error = group.backup(&mut full).unwrap_err();
    assert!(error.kind == ErrorKind::NotAccepted && error.reason.contains("no space"), "{error}");
    let panics = Calling(|_: &[u8]| panic!("on purpose"));
    let error = group.backup_async(Box::new(panics)).wait().unwrap_err();
    assert!(error.reason.contains("the writer panicked: on purpose"), "{error}");
    assert_eq!(group.backup(&mut io::sink()), Ok(1));
}

/// A stateless state machine whose `save` blocks until the test sends the result to return.
struct Saving(Mutex<Receiver<io::Result<()>>>, Sender<()>);

impl StateMachine for Saving {
    fn apply(&mut self, _: &[u8], _: At) -> Result<Vec<u8>, ApplyError> {
        Ok(Vec::new())
    }

    fn read(&self, _: &[u8]) -> Vec<u8> {
        Vec::new()
    }

    fn save(&self, _: &mut dyn Write) -> io::Result<()> {
        let _ = self.1.send(());
        self.0.lock().unwrap().recv().unwrap_or(Ok(()))
    }

    fn restore(&mut self, _: &mut dyn Read) -> io::Result<()> {
        Ok(())
    }
}

#[test]
fn a_backup_waits_for_a_slow_snapshot_without_timing_out_and_returns_the_snapshot_error() {
    let cluster = Cluster::new(&[1]);
    let host = Host::open(cluster.path(1), &cluster.founder_options(1)).unwrap();
    let ((results, result), (begins, has_begun)) = (channel(), channel());
    let group = host.group(1, Box::new(Saving(Mutex::new(result), begins))).unwrap();
    group.propose("a").unwrap();
    // Make the backup through a local-read handle, which does not wait for a quorum. This member
    // has caught up, so the backup waits only for the snapshot to be saved.
    let impatient = group.local(0).with_timeout(Duration::from_millis(100));
    let (answers, answer) = channel();
    let begin = || {
        let answers = answers.clone();
        impatient.backup_with(Box::new(io::sink()), Box::new(move |it| answers.send(it).unwrap()));
    };
    begin();
    wait_for("the snapshot to begin", || {
        // On a busy machine, the backup can time out before its snapshot starts. If the backup has
        // already ended, start another one.
        answer.try_recv().into_iter().for_each(|_| begin());
        has_begun.try_recv().is_ok()
    });
    assert_eq!(impatient.snapshot().unwrap_err().kind, ErrorKind::OutcomeUnknown);
    results.send(Err(io::Error::other("not today"))).unwrap();
    drop(results);
    let error = answer.recv_timeout(2 * TIMEOUT).unwrap().unwrap_err();
    assert!(error.reason.contains("not today"), "{error}");
}

#[test]
fn the_backup_of_a_stopped_host_is_its_last_snapshot() {
    let mut cluster = Cluster::founded(&[1]);
    let stored = |cluster: &Cluster, group| {
        let mut backup = Vec::new();
        let (index, _) = backup_stored_snapshot(
            &raftcore_log::Folder::open(cluster.path(1), &Default::default())?,
            group,
            &mut backup,
        )?;
        check_backup(&mut &backup[..]).map(|info| (index, info.state_bytes))
    };
    assert_eq!(
        stored(&cluster, 1).unwrap_err().kind,
        ErrorKind::CannotContinue,
        "the data folder of a running host should be locked"
    );
    cluster.close(1);
    assert!(stored(&cluster, 1).unwrap_err().reason.contains("no snapshot of group 1"));
    cluster.start(1);
    cluster.group(1).barrier().unwrap();
    cluster.group(1).snapshot().unwrap();
    cluster.write(1, "b");
    cluster.close(1);
    assert_eq!(stored(&cluster, 1), Ok((1, 1)));
    assert!(stored(&cluster, 2).is_err());
}

#[test]
fn a_simulated_group_can_take_a_backup() {
    let simulation = Simulation::new(&Setup::new(1), |_| List::default()).unwrap();
    simulation.group(1).unwrap().propose("a").unwrap();
    assert_eq!(simulation.group(2).unwrap().backup(&mut io::sink()), Ok(1));
    assert_eq!(simulation.group(3).unwrap().backup_async(Box::new(io::sink())).wait(), Ok(1));
}

impl Cluster {
    /// Closes a host, and waits until it has released its data folder.
    pub(crate) fn close(&mut self, host: u64) {
        let (host, _) = self.hosts.remove(&host).unwrap();
        wait_for("the host to close", || host.try_close().is_ok());
    }
}
