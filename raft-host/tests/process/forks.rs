//! Tests that a forked child process keeps none of the host's resources open, and never blocks on
//! the host.

use std::io::{self, PipeWriter, Read, Write};
use std::net::TcpStream;
use std::os::fd::AsRawFd;
use std::os::unix::net::UnixStream;

use raftcore_host::control::Contact;
use raftcore_host::{ErrorKind, Host};

use crate::authority::{Authority, client};
use crate::in_own_process;
use crate::support::{Cluster, TIMEOUT, wait_for};

/// Runs `child` in a forked process, which exits with the returned code.
fn fork(child: impl FnOnce() -> i32) -> libc::pid_t {
    // SAFETY: the child process runs only `child` and then calls `_exit`, so it runs none of the
    // parent's other code.
    unsafe {
        let id = libc::fork();
        assert!(id >= 0);
        if id == 0 {
            // A child that hangs is killed.
            libc::alarm(60);
            libc::_exit(child());
        }
        id
    }
}

fn exit_status(child: libc::pid_t) -> i32 {
    let mut status = -1;
    // SAFETY: `child` is a child of this process, and `status` is a valid pointer.
    assert_eq!(unsafe { libc::waitpid(child, &raw mut status, 0) }, child);
    status
}

/// Returns a function that forks a worker process, and the writing end of a pipe. The workers run
/// until that writing end is dropped.
fn workers() -> (impl Fn() -> libc::pid_t, PipeWriter) {
    let (reader, writer) = io::pipe().unwrap();
    let inherited = writer.as_raw_fd();
    let work = move || {
        // SAFETY: this closes the worker's inherited copy of the pipe's writing end, which nothing
        // in the worker uses.
        unsafe { libc::close(inherited) };
        i32::from((&reader).read(&mut [0]).is_err())
    };
    (move || fork(&work), writer)
}

#[test]
fn a_closed_host_frees_its_port_and_connections_while_a_forked_child_runs() {
    in_own_process(|| {
        let (start_worker, running) = workers();
        let mut cluster = Cluster::new(&[1]);
        cluster.change = |options| options.election_timeout = TIMEOUT;
        let host = Host::open(cluster.path(1), &cluster.options(1)).unwrap();
        let count_descriptors = || std::fs::read_dir("/proc/self/fd").unwrap().count();
        let before = count_descriptors();
        let mut client = TcpStream::connect(host.address()).unwrap();
        wait_for("the host to accept the connection", || count_descriptors() >= before + 2);
        // The host may still be setting up the accepted connection, and the fork must come after
        // that. The host answers the next call only after the setup. So this call serves as a way
        // to wait.
        host.group(1, Box::new(crate::support::List::default())).unwrap();
        let worker = start_worker();
        drop(host);
        drop(Host::open(cluster.path(1), &cluster.options(1)).unwrap());
        client.set_read_timeout(Some(TIMEOUT)).unwrap();
        assert_eq!(client.read(&mut [0]).unwrap(), 0);
        drop(running);
        assert_eq!(exit_status(worker), 0);
    });
}

#[test]
fn a_forked_child_does_not_hold_the_port_or_folder_of_a_crashed_host() {
    in_own_process(|| {
        let (start_worker, _running) = workers();
        let cluster = Cluster::new(&[1]);
        let open = || Host::open(cluster.path(1), &cluster.options(1));
        let crashing = fork(|| {
            let host = open();
            start_worker();
            i32::from(std::mem::ManuallyDrop::new(host).is_err())
        });
        assert_eq!(exit_status(crashing), 0);
        open().unwrap();
    });
}

#[test]
fn a_forked_worker_does_not_keep_a_crashed_hosts_control_socket_open() {
    in_own_process(|| {
        let (start_worker, _running) = workers();
        let cluster = Cluster::new(&[1]);
        let connect = || {
            let contact = Contact::read(&cluster.path(1))?.ok_or(io::ErrorKind::NotFound)?;
            UnixStream::connect_addr(&contact.address()?)
        };
        let crashing = fork(|| {
            let _host =
                std::mem::ManuallyDrop::new(Host::open(cluster.path(1), &cluster.options(1)));
            start_worker();
            i32::from(connect().is_err())
        });
        assert_eq!(exit_status(crashing), 0);
        wait_for("the control socket to refuse connections", || {
            connect().is_err_and(|error| error.kind() == io::ErrorKind::ConnectionRefused)
        });
    });
}

#[test]
fn forking_does_not_close_unrelated_files_on_reused_descriptor_numbers() {
    in_own_process(|| {
        let cluster = Cluster::started(&[1]);
        let worker = fork(|| {
            // Like a daemon, the worker closes all inherited descriptors, so its own files reuse
            // the host's descriptor numbers.
            // SAFETY: the worker uses none of the inherited descriptors.
            (3..100).for_each(|descriptor| _ = unsafe { libc::close(descriptor) });
            let files: Vec<_> = (3..100).flat_map(|_| std::fs::File::open("/dev/zero")).collect();
            let is_intact = |mut file: &std::fs::File| matches!(file.read(&mut [1]), Ok(1));
            exit_status(fork(|| i32::from(!files.iter().all(is_intact)))).signum()
        });
        assert_eq!(exit_status(worker), 0);
        assert_eq!(cluster.group(1).propose("a"), Ok(b"0".to_vec()));
    });
}

#[test]
fn a_forked_worker_does_not_wait_for_the_calls_of_its_parent() {
    in_own_process(|| {
        let cluster = Cluster::started(&[1]);
        let group = cluster.group(1);
        let session = group.session().unwrap();
        let pending = group.wait_for_newer_async(u64::MAX - 1);
        let worker = fork(|| {
            // In the forked child, `propose` must fail before it takes the session's lock. The test
            // detects this by the returned command number, which is zero in that case.
            let (number, answer) = session.propose("a");
            let kinds = [pending.wait().err(), answer.err()].map(|it| it.map(|it| it.kind));
            i32::from((number, kinds) != (0, [Some(ErrorKind::Misuse); 2]))
        });
        assert_eq!(exit_status(worker), 0);
    });
}

#[test]
fn a_child_that_is_forked_during_tls_handshakes_can_exit() {
    in_own_process(|| {
        let cluster = Cluster::new(&[1]);
        let authority = Authority::new(&cluster.folder);
        let mut options = cluster.options(1);
        options.tls = Some(authority.sign(1, "127.0.0.1"));
        let host = Host::open(cluster.path(1), &options).unwrap();
        // Send the same first message each time, so that only the host draws random numbers.
        let mut hello = Vec::new();
        client(&authority.client_config("127.0.0.1")).write_tls(&mut hello).unwrap();
        let address = host.address();
        std::thread::scope(|scope| {
            let handshakes = scope.spawn(|| {
                for _ in 0..1000 {
                    let mut socket = TcpStream::connect(address).unwrap();
                    socket.write_all(&hello).unwrap();
                    let _ = socket.read(&mut [0]);
                }
            });
            while !handshakes.is_finished() {
                // SAFETY: the exit handlers are the subject of this test.
                assert_eq!(exit_status(fork(|| unsafe { libc::exit(0) })), 0);
            }
        });
    });
}
