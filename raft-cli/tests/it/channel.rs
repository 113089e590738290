//! The control socket: who may connect, and that a client cannot block the host.

use std::fs::{self, Permissions};
use std::io::{Read, Write};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::os::unix::net::{UnixListener, UnixStream};
use std::sync::Arc;
use std::sync::mpsc::channel;
use std::time::Duration;

use raftcore_host::control::{Call, Contact, FILE, Request, SECRET_BYTES};

use crate::support::{Site, TIMEOUT, silent_port, wait_for};

/// Connects to host 1 without sending anything. Returns the socket and the expected secret.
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
fn copy_of_a_folder_does_not_connect_to_the_original_host() {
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
fn secret_is_readable_only_with_write_access_to_the_folder() {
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
fn a_client_with_a_wrong_secret_gets_no_byte() {
    let site = Site::started(1);
    let (mut stream, _) = connect(&site);
    stream.write_all(&[b'0'; SECRET_BYTES]).unwrap();
    assert_eq!(stream.read(&mut [0]).unwrap(), 0);
}

#[test]
fn idle_or_dead_clients_block_neither_the_tool_nor_closing() {
    let mut site = Site::started(1);
    let strangers: Vec<_> = (0..20).map(|_| connect(&site).0).collect();
    assert_eq!((&strangers[0]).read(&mut [0]).unwrap(), 0);
    let (_port, address) = silent_port();
    site.until(&format!("members add 1 2 {address}"));

    // Host 2 never becomes a voter, so each accepted call waits until its client disconnects.
    let (call, timeout) = (Call::WaitUntilVoter(2), Duration::from_secs(3600));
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
fn a_folder_with_a_long_path_is_reached() {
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

/// Listens on host 1's socket name and restores its control file, as after a kill of the host.
fn listen_for_dead_host(site: &mut Site) -> (UnixListener, Contact) {
    let folder = site.folder.join("1");
    let (contact, file) = (Contact::read(&folder).unwrap().unwrap(), site.files("1"));
    site.stop(1);
    fs::write(folder.join(FILE), &file[FILE]).unwrap();
    // Retry: a child process of another test may hold the host's socket until its `exec`.
    let listen = || UnixListener::bind_addr(&contact.address().unwrap()).ok();
    (wait_for("the name", listen), contact)
}

/// Checks that the tool does not hang: it works, or reports that another process has the folder.
fn assert_tool_ends(site: &Site) {
    site.expect(0, "status 1 --timeout 0.2").says("is not running");
    let _lock = raftcore_log::Folder::open(site.folder.join("1"), &site.options(1).log).unwrap();
    for line in ["status 1 --timeout 0.2", "ready 1 --wait --timeout 0.3"] {
        assert_eq!(site.run(line).code, 3);
    }
}

#[test]
#[cfg(target_os = "linux")]
fn the_tool_ends_if_the_name_of_a_dead_host_accepts_nobody() {
    let mut site = Site::started(1);
    let (_listener, contact) = listen_for_dead_host(&mut site);
    // The backlog keeps closed connections, so this thread blocks when the backlog is full.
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
        // Even a listener with the secret cannot hang the tool by starting a response of 1 GiB.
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
