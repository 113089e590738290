//! Hosts in a process that closes its standard streams, before or after it opens them.

use std::net::TcpStream;
use std::os::unix::net::UnixStream;
use std::path::Path;

use raftcore_host::control::Contact;

use crate::in_own_process;
use crate::support::{Cluster, wait_for};

/// Closes standard input and error, runs `act`, and waits until the latter is `/dev/null`. A socket
/// that `act` opens itself gets descriptor 0. Standard output stays open for the test's result.
fn expect_null_after<T>(act: impl FnOnce() -> T) {
    // SAFETY: no object owns these descriptors.
    assert_eq!(unsafe { [libc::close(0), libc::close(2)] }, [0, 0]);
    let _kept = act();
    let is_null = || std::fs::read_link("/proc/self/fd/2").is_ok_and(|it| it == *"/dev/null");
    wait_for("descriptor 2 is /dev/null", is_null);
}

/// A host that has stored its group, and opens no further file by itself.
fn idle_host() -> Cluster {
    let cluster = Cluster::started(&[1]);
    cluster.group(1).propose("a").unwrap();
    cluster
}

#[test]
fn a_new_host_does_not_take_a_closed_stream() {
    in_own_process(|| {
        let mut cluster = Cluster::new(&[1]);
        expect_null_after(|| cluster.start(1));
        assert_eq!(std::fs::read_link("/proc/self/fd/0").unwrap(), Path::new("/dev/null"));
    });
}

#[test]
fn an_accepted_connection_does_not_take_a_closed_stream() {
    in_own_process(|| {
        let cluster = idle_host();
        expect_null_after(|| TcpStream::connect(&cluster.addresses[&1]).unwrap());
    });
}

#[test]
fn a_dialed_connection_does_not_take_a_closed_stream() {
    in_own_process(|| {
        // Host 1 keeps dialing host 2, which never starts.
        let mut cluster = Cluster::new(&[1, 2]);
        cluster.start(1);
        expect_null_after(|| ());
    });
}

#[test]
fn a_connection_of_the_tool_does_not_take_a_closed_stream() {
    in_own_process(|| {
        let cluster = idle_host();
        let address = Contact::read(&cluster.path(1)).unwrap().unwrap().address().unwrap();
        expect_null_after(|| UnixStream::connect_addr(&address).unwrap());
    });
}
