//! Unidentified clients on a host's port, in a process that has few file descriptors.

use std::fs::File;
use std::io::Write;
use std::net::TcpStream;
use std::os::fd::{AsRawFd, FromRawFd};

use crate::in_own_process;
use crate::support::{Cluster, TIMEOUT};

const LIMIT: i32 = 256;

/// Sets the soft limit of open files, or lifts it to the hard one.
fn set_limit(limit: Option<i32>) {
    let mut limits = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
    // SAFETY: both calls get a valid `rlimit`.
    unsafe {
        assert_eq!(libc::getrlimit(libc::RLIMIT_NOFILE, &raw mut limits), 0);
        limits.rlim_cur = limit.map_or(limits.rlim_max, |limit| limit as libc::rlim_t);
        assert_eq!(libc::setrlimit(libc::RLIMIT_NOFILE, &raw const limits), 0);
    }
}

/// Sockets whose descriptors are above the limit, so that they use none of the hosts' descriptors.
fn sockets_beyond_the_limit() -> Vec<TcpStream> {
    set_limit(None);
    // SAFETY: each socket is new, and it and its duplicated descriptor each get one owner.
    let socket = |_| unsafe {
        let low = TcpStream::from_raw_fd(libc::socket(libc::AF_INET, libc::SOCK_STREAM, 0));
        let high = libc::fcntl(low.as_raw_fd(), libc::F_DUPFD, LIMIT);
        assert!(high >= LIMIT);
        TcpStream::from_raw_fd(high)
    };
    let sockets = (0..LIMIT + 50).map(socket).collect();
    set_limit(Some(LIMIT));
    sockets
}

/// Connects all sockets. Every other one sends the beginning of a frame.
fn flood(sockets: &mut [TcpStream], address: &str) {
    let port: u16 = address.rsplit_once(':').unwrap().1.parse().unwrap();
    let address = libc::sockaddr_in {
        sin_family: libc::AF_INET as libc::sa_family_t,
        sin_port: port.to_be(),
        sin_addr: libc::in_addr { s_addr: libc::INADDR_LOOPBACK.to_be() },
        sin_zero: [0; 8],
    };
    let (pointer, len) = ((&raw const address).cast(), size_of_val(&address) as libc::socklen_t);
    for (place, socket) in sockets.iter_mut().enumerate() {
        // SAFETY: an open socket, and an address with its size.
        assert_eq!(unsafe { libc::connect(socket.as_raw_fd(), pointer, len) }, 0);
        // The host may have closed it already.
        let _ = socket.write_all(&[9][..place % 2]);
    }
}

/// With this election timeout, a host closes no silent connection during the test.
fn patient_cluster(members: &[u64]) -> Cluster {
    let mut cluster = Cluster::new(members);
    cluster.change = |options| options.election_timeout = TIMEOUT / 20;
    cluster
}

#[test]
fn unidentified_clients_leave_descriptors_for_the_log_when_few_are_free() {
    in_own_process(|| {
        let mut sockets = sockets_beyond_the_limit();
        let mut cluster = patient_cluster(&[1]);
        cluster.start(1);
        cluster.group(1).propose("a").unwrap();
        let mut files: Vec<_> = std::iter::from_fn(|| File::open("/dev/null").ok()).collect();
        // Leave fewer free descriptors than the eighth of the limit that unidentified clients
        // normally get.
        files.truncate(files.len() - 30);
        flood(&mut sockets, &cluster.addresses[&1]);
        // Each of these commands needs a new log file.
        for _ in 0..4 {
            cluster.group(1).propose("x".repeat(1 << 20)).unwrap();
        }
        cluster.wait_for_event("too many clients");
        let told = cluster.told();
        assert_eq!(told.iter().filter(|line| line.contains("too many clients")).count(), 1);
    });
}

#[test]
fn a_flood_of_unidentified_clients_does_not_lock_out_a_member() {
    in_own_process(|| {
        let mut sockets = sockets_beyond_the_limit();
        let mut cluster = patient_cluster(&[1, 2]);
        // Host 1 cannot dial host 2, so host 2's connection must be accepted.
        let mut options = cluster.options(1);
        options.members.insert(2, "127.0.0.1:1".to_owned());
        cluster.start_with(1, &options);
        flood(&mut sockets, &cluster.addresses[&1]);
        cluster.start(2);
        cluster.wait_for_event("host 1: host 2: connected");
        let open = std::fs::read_dir("/proc/self/fd").unwrap().count() - sockets.len();
        assert!(open < LIMIT as usize / 2, "{open} descriptors are open");
    });
}
