//! Tests of the host's control socket: which clients may connect, and that a client cannot block
//! the host.

use std::fs::{self, Permissions};
use std::io::{Read, Write};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::os::unix::net::{UnixListener, UnixStream};
use std::sync::Arc;
use std::sync::mpsc::channel;
use std::time::Duration;

use raftcore_host::control::{Call, Contact, FILE, Request, SECRET_BYTES};

use crate::support::{Site, TIMEOUT, silent_port, wait_for};

/// Connects to the control socket of host 1 without sending anything. Returns the socket, and the
/// secret that the host expects from a client.
fn connect(site: &Site) -> (UnixStream, String) {
    let contact = Contact::read(&site.folder.join("1")).unwrap().unwrap();
    let stream = UnixStream::connect_addr(&contact.address().unwrap()).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    (stream, contact.tool_secret)
}

fn session(site: &Site) -> UnixStream {
    let (mut stream, secret) = connect(site);
    stream.write_all(secret.as_bytes()).unwrap();
    stream.read_exact(&mut [0; SECRET_BYTES]).unwrap();
    stream
}

#[test]
fn tool_given_a_copied_folder_does_not_reach_the_original_host() {
    let site = Site::started(1);
    fs::create_dir(site.folder.join("copy")).unwrap();
    let files = site.files("1");
    assert!(files.contains_key(FILE));
    for (name, bytes) in files {
        fs::write(site.folder.join("copy").join(name), bytes).unwrap();
    }
    site.expect(3, "snapshot copy").says("is not running");
}

#[test]
fn control_secret_is_readable_only_by_users_who_can_write_to_the_data_folder() {
    let mut site = Site::new(1);
    let folder = site.folder.join("1");
    fs::create_dir(&folder).unwrap();
    for (mode, expected) in [(0o755, 0o600), (0o775, 0o640), (0o777, 0o644), (0o1777, 0o600)] {
        fs::set_permissions(&folder, Permissions::from_mode(mode)).unwrap();
        site.start(1);
        assert_eq!(folder.join(FILE).metadata().unwrap().mode() & 0o777, expected, "{mode:o}");
        site.stop(1);
        assert!(!folder.join(FILE).exists());
    }
}

#[test]
fn host_sends_nothing_to_a_client_with_a_wrong_secret() {
    let site = Site::started(1);
    let (mut stream, _) = connect(&site);
    stream.write_all(&[b'0'; SECRET_BYTES]).unwrap();
    assert_eq!(stream.read(&mut [0]).unwrap(), 0);
}

#[test]
fn idle_or_dead_connections_do_not_block_the_host() {
    let mut site = Site::started(1);
    let strangers: Vec<_> = (0..20).map(|_| connect(&site).0).collect();
    assert_eq!((&strangers[0]).read(&mut [0]).unwrap(), 0);
    let (_port, address) = silent_port();
    site.until(&format!("members add 1 2 {address}"));

    // Host 2 never becomes a voter, so each `WaitUntilAt` call that host 1 accepts stays pending
    // until its client disconnects.
    let (call, timeout) = (Call::WaitUntilAt(2, address), Duration::from_secs(3600));
    let request = Request { call, groups: vec![1], timeout };
    let mut waiting = Vec::new();
    wait_for("the limit", || {
        waiting.extend((0..16).map(|_| session(&site)));
        waiting.iter_mut().rev().take(16).for_each(|stream| drop(request.write(stream)));
        site.run("status 1").errors.contains("too many tools").then_some(())
    });
    drop(waiting);
    site.until("status 1");

    let mut silent = session(&site);
    site.stop(1);
    silent.read_to_end(&mut Vec::new()).unwrap();
}

#[test]
fn tool_connects_to_a_host_whose_folder_has_a_long_path() {
    let (mut site, path) = (Site::new(1), vec!["x".repeat(200); 4].join("/"));
    site.start_with(&path, &site.options(1));
    site.until(&format!("ready {path} --wait"));
}

#[test]
fn host_without_a_control_socket_is_not_reported_as_stopped() {
    let mut site = Site::new(1);
    let mut options = site.options(1);
    options.control = false;
    site.start_with("1", &options);
    site.expect(3, "status 1 --timeout 0.1").says("`control` off");
    site.stop(1);

    fs::create_dir(site.folder.join("1").join(FILE)).unwrap();
    let (sender, events) = channel();
    options.control = true;
    options.on_event = Some(Arc::new(move |event| drop(sender.send(event.to_string()))));
    site.start_with("1", &options);
    while !events.recv_timeout(TIMEOUT).unwrap().contains("`raftcore` cannot reach this host") {}
    site.write(1, 1, "a");
    site.expect(3, "status 1 --timeout 0.1").says("in use");
}

#[test]
fn host_starts_while_the_tool_reads_its_folder() {
    let mut site = Site::started(1);
    site.stop(1);
    let (folder, (running, has_ended)) = (site.folder.join("1"), channel::<()>());
    let looker = std::thread::spawn(move || {
        while has_ended.recv_timeout(Duration::from_micros(10)).is_err_and(is_timeout) {
            raftcore_log::is_in_use(&folder).unwrap();
        }
    });
    for _ in 0..10 {
        site.start(1);
        site.stop(1);
    }
    drop(running);
    looker.join().unwrap();
}

fn is_timeout(error: std::sync::mpsc::RecvTimeoutError) -> bool {
    error == std::sync::mpsc::RecvTimeoutError::Timeout
}

/// Stops host 1 and makes it look as if it had been killed: restores the file that advertises its
/// control socket, which a clean stop removes. Then binds the host's control socket address, so
/// that the test can impersonate the host.
fn listen_for_dead_host(site: &mut Site) -> (UnixListener, Contact) {
    let folder = site.folder.join("1");
    let (contact, file) = (Contact::read(&folder).unwrap().unwrap(), site.files("1"));
    site.stop(1);
    fs::write(folder.join(FILE), &file[FILE]).unwrap();
    // Binding may need retries. A child process that another test has forked may keep the stopped
    // host's socket open until that child calls `exec`.
    let listen = || UnixListener::bind_addr(&contact.address().unwrap()).ok();
    (wait_for("the name", listen), contact)
}

/// Checks that the tool does not hang. If the data folder is unlocked, the tool must report that
/// the host is not running. If the folder is locked, the tool must exit with code 3 (unreachable).
fn assert_tool_ends(site: &Site) {
    site.expect(0, "status 1 --timeout 0.2").says("is not running");
    let _lock = raftcore_log::Folder::open(site.folder.join("1"), &site.options(1).log).unwrap();
    for line in ["status 1 --timeout 0.2", "ready 1 --wait --timeout 0.3"] {
        assert_eq!(site.run(line).code, 3);
    }
}

#[test]
#[cfg(target_os = "linux")]
fn tool_exits_if_a_fake_host_never_accepts_the_connection() {
    let mut site = Site::started(1);
    let (_listener, contact) = listen_for_dead_host(&mut site);
    // Fill the listener's backlog. Closed connections stay in the backlog, so the spawned thread
    // eventually blocks in `connect`.
    let (sender, connected) = channel();
    std::thread::spawn(move || {
        while UnixStream::connect_addr(&contact.address().unwrap()).is_ok() {
            let _ = sender.send(());
        }
    });
    while connected.recv_timeout(Duration::from_millis(200)).is_ok() {}
    assert_tool_ends(&site);
}

#[test]
fn tool_exits_if_a_fake_host_is_silent_slow_or_floods_it() {
    for (pause, bytes) in [(TIMEOUT, 0), (Duration::from_millis(20), 1), (Duration::ZERO, 1 << 12)]
    {
        let mut site = Site::started(1);
        let (listener, contact) = listen_for_dead_host(&mut site);
        // The fake host sends the correct secret, and then announces a response of 1 GiB. Even that
        // must not hang the tool.
        let start = [contact.host_secret.as_bytes(), &[0, 0, 0, 0x40, 1]].concat();
        let answer = move |mut stream: UnixStream| -> std::io::Result<()> {
            stream.write_all(&start)?;
            loop {
                std::thread::sleep(pause);
                stream.write_all(&vec![b' '; bytes])?;
            }
        };
        std::thread::spawn(move || listener.incoming().flatten().for_each(|it| drop(answer(it))));
        assert_tool_ends(&site);
    }
}
