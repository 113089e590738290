//! The real disk when system calls fail, or when the path starts to refer to another folder. Tests
//! that change process-wide state rerun themselves in a child process.

use std::env;
use std::fs::{self, File};
use std::io::{Read, Write};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Arc, Mutex};

use raftcore::{ConfState, Index, Position, Ready, Storage, Term};
use raftcore_log::{Error, ErrorKind, Folder, GroupStorage, inspect};
use rustix::fs::FlockOperation;
use rustix::io::Errno;

use crate::support::{Temporary, command_line, compact_all, entry, small_options, write_entries};
use crate::tools::skips_without;

const FOLDER: &str = "RAFTCORE_LOG_SYSTEM_ERRORS";

/// Reruns this test in a child process under `launcher`, and calls `act` there with an empty
/// folder.
fn in_own_process(test: &str, launcher: &[&str], act: fn(&Path)) {
    if let Some(folder) = env::var_os(FOLDER) {
        return act(Path::new(&folder));
    }
    if skips_without(test, &[launcher, &["true"]].concat()) {
        return;
    }
    let folder = Temporary::new(test);
    fs::create_dir(&folder.0).unwrap();
    let output = Command::new(launcher[0])
        .args(&launcher[1..])
        // On i386 the tests are started by a loader, and `current_exe` would name that.
        .args(command_line(env::args_os().next().unwrap()))
        .args(["--exact", "--nocapture", &format!("system_errors::{test}")])
        .env(FOLDER, &folder.0)
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(output.status.success() && text.contains("1 passed"), "{launcher:?}: {text}");
}

fn group(path: impl AsRef<Path>) -> GroupStorage {
    let mut options = small_options();
    options.memory_bytes = 0;
    let folder = Folder::open(path, &options).unwrap();
    folder.group(1).or_else(|_| folder.create_group(1, ConfState::default())).unwrap()
}

/// Appends and syncs `count` entries one by one, and stops at the first failed sync. Three entries
/// fit in one log file.
fn append(storage: &GroupStorage, count: u64) -> Result<(), Error> {
    (0..count).try_for_each(|_| {
        write_entries(storage, 1, 2000);
        storage.folder().sync()
    })
}

#[test]
fn a_relative_path_survives_a_change_of_working_directory() {
    in_own_process("a_relative_path_survives_a_change_of_working_directory", &["env"], |top| {
        fs::create_dir_all(top.join("other/data")).unwrap();
        env::set_current_dir(top).unwrap();
        let storage = group("data");
        env::set_current_dir("other").unwrap();
        append(&storage, 20).unwrap();
        drop(storage);
        assert_eq!(group(top.join("data")).last_index(), Ok(Index(20)));
        assert_eq!(fs::read_dir("data").unwrap().count(), 0);
    });
}

#[test]
fn log_stays_in_its_folder_when_the_symbolic_link_to_it_is_redirected() {
    let top = Temporary::new("link");
    let [first, second, link] = ["first", "second", "link"].map(|name| top.0.join(name));
    [&first, &second].into_iter().for_each(|path| fs::create_dir_all(path).unwrap());
    std::os::unix::fs::symlink(&first, &link).unwrap();
    let storage = group(&link);
    fs::remove_file(&link).unwrap();
    std::os::unix::fs::symlink(&second, &link).unwrap();
    append(&storage, 20).unwrap();
    drop(storage);
    assert_eq!(group(first).last_index(), Ok(Index(20)));
}

#[test]
fn moving_or_replacing_an_open_folder_gives_an_io_error_and_loses_no_entries() {
    for is_replaced in [false, true] {
        let top = Temporary::new("moved");
        let (path, moved) = (top.0.join("data"), top.0.join("moved"));
        let storage = group(&path);
        fs::rename(&path, &moved).unwrap();
        if is_replaced {
            fs::create_dir(&path).unwrap();
        }
        let error = append(&storage, 20).unwrap_err();
        assert_eq!((error.kind, error.is_retryable()), (ErrorKind::Io, false), "{error}");
        assert_eq!(error.folder(), Some(path.as_path()));
        assert!(!storage.folder().is_space_short());
        let confirmed = storage.last_index().unwrap().prev();
        drop(storage);
        assert_eq!(group(moved).last_index(), Ok(confirmed));
    }
}

#[test]
fn a_lack_of_descriptors_is_retryable() {
    let launcher = ["sh", "-c", "ulimit -n 100 && exec \"$0\" \"$@\""];
    in_own_process("a_lack_of_descriptors_is_retryable", &launcher, |path| {
        let (lines, mut options) = (Arc::new(Mutex::new(String::new())), small_options());
        let kept = lines.clone();
        options.log = Some(Arc::new(move |line: &str| kept.lock().unwrap().push_str(line)));
        let folder = Folder::open(path, &options).unwrap();
        let storage = folder.create_group(1, ConfState::default()).unwrap();
        let snapshot = storage.write_snapshot(Position::default(), ConfState::default()).unwrap();
        let taken: Vec<_> = std::iter::from_fn(|| File::open("/dev/null").ok()).collect();
        let mut ready = Ready::default();
        ready.must_sync = true;
        let error = loop {
            let next = storage.last_index().unwrap().next().0;
            ready.entries = vec![entry(1, next, vec![1; 2000])].into();
            if let Err(error) = storage.persist(&ready) {
                break error;
            }
        };
        assert_eq!((error.kind, error.is_retryable()), (ErrorKind::Io, true), "{error}");
        assert_eq!(error.os_error().and_then(Errno::from_io_error), Some(Errno::MFILE));
        assert!(!folder.is_space_short());
        assert!(lines.lock().unwrap().contains("only the preallocated reserve is left"));
        // The process has no file descriptors left. Finishing a snapshot must still succeed,
        // although it has to sync the data folder.
        snapshot.finish().unwrap();

        drop(taken);
        storage.persist(&ready).unwrap();
        let last = storage.last_index();
        drop((storage, folder));
        assert_eq!(group(path).last_index(), last);
    });
}

#[test]
fn a_read_closes_other_log_files_if_no_descriptor_is_left() {
    let launcher = ["sh", "-c", "ulimit -n 100 && exec \"$0\" \"$@\""];
    in_own_process("a_read_closes_other_log_files_if_no_descriptor_is_left", &launcher, |path| {
        append(&group(path), 400).unwrap();
        let storage = group(path);
        storage.create_snapshot(Index(1), None, b"state").unwrap();
        let take_all = || std::iter::from_fn(|| File::open("/dev/null").ok()).collect::<Vec<_>>();
        let mut taken = take_all();
        assert_eq!(storage.snapshot().unwrap().data, "state");
        taken.extend(take_all());
        assert_eq!(storage.entries(Index(1), Index(401), u64::MAX).unwrap().len(), 400);
    });
}

#[test]
fn old_entries_are_read_from_a_folder_that_was_moved() {
    let top = Temporary::new("moved-read");
    let storage = group(top.0.join("data"));
    append(&storage, 100).unwrap();
    fs::rename(top.0.join("data"), top.0.join("moved")).unwrap();
    assert_eq!(storage.entries(Index(1), Index(101), u64::MAX).unwrap().len(), 100);
}

#[test]
fn interrupted_calls_are_repeated() {
    // Make strace interrupt every second invocation of each of these system calls.
    let calls = "/^pwrite,fallocate,fsync,fdatasync,flock,/^rename,/^unlink,/^mkdir";
    let (trace, inject) =
        (format!("trace={calls}"), format!("inject={calls}:error=EINTR:when=1+2"));
    let launcher = ["strace", "-f", "-o", "/dev/null", "-e", &trace, "-e", &inject];
    in_own_process("interrupted_calls_are_repeated", &launcher, |top| {
        let mut options = small_options();
        options.log = Some(Arc::new(|line: &str| panic!("{line}")));
        let folder = Folder::open(top.join("data"), &options).unwrap();
        let storage = folder.create_group(1, ConfState::default()).unwrap();
        for _ in 0..3 {
            append(&storage, 10).unwrap();
            storage.create_snapshot(storage.last_index().unwrap(), None, b"state").unwrap();
            compact_all(&storage);
        }
    });
}

/// Inspection must take a shared lock, because NFS grants an exclusive lock only on a file that is
/// open for writing.
#[test]
fn inspecting_takes_a_shared_lock() {
    let folder = Temporary::with_fixture("shared-lock", "format-1");
    fs::write(folder.0.join("lock"), "").unwrap();
    let lock = File::open(folder.0.join("lock")).unwrap();
    rustix::fs::flock(&lock, FlockOperation::LockShared).unwrap();
    inspect(&folder.0, true).unwrap();
    let error = Folder::open(&folder.0, &small_options()).unwrap_err();
    assert_eq!(error.kind, ErrorKind::Locked);
    assert_eq!(error.os_error().and_then(Errno::from_io_error), Some(Errno::WOULDBLOCK));
}

#[test]
fn every_error_message_contains_the_folder_path_exactly_once() {
    let top = Temporary::new("named");
    let path = top.0.join("data");
    let check = |text: String, file: &str| {
        let count = text.matches(path.to_str().unwrap()).count();
        assert!(count == 1 && text.contains(file), "{text}");
    };
    let storage = group(&path);
    append(&storage, 1).unwrap();
    check(Folder::open(&path, &small_options()).unwrap_err().to_string(), "");
    check(inspect(path.join("none"), false).unwrap_err().to_string(), "none");

    let position = Position { term: Term(1), index: Index(1) };
    let mut writer = storage.write_snapshot(position, ConfState::default()).unwrap();
    writer.write_all(b"state").unwrap();
    let snapshot = writer.finish().unwrap();
    let mut reader = storage.open_snapshot(&snapshot).unwrap();
    fs::write(path.join("0000000001.snapshot"), "").unwrap();
    check(reader.read(&mut [0; 9]).unwrap_err().to_string(), "0000000001.snapshot");
    fs::write(path.join("0000000001.log"), [1; 8192]).unwrap();
    check(storage.entries(Index(1), Index(2), 0).unwrap_err().to_string(), "0000000001.log");

    fs::remove_dir_all(&path).unwrap();
    check(storage.open_snapshot(&snapshot).unwrap_err().to_string(), "0000000001.snapshot");
    check(
        storage.create_snapshot(Index(1), Some(ConfState::default()), b"").unwrap_err().to_string(),
        ".snapshot",
    );
    check(append(&storage, 20).unwrap_err().to_string(), "0000000003.log");
    assert!(Folder::open("", &small_options()).unwrap_err().to_string().contains("is empty"));
}

/// Runs `act` while the standard streams are closed. Returns its result, and what the descriptors
/// 0 to 2 then refer to, if a child process would inherit them.
fn without_streams<T>(act: impl FnOnce() -> T) -> (T, [Option<PathBuf>; 3]) {
    // SAFETY: no object owns the standard streams, and the test is alone in its process.
    unsafe {
        let saved = [0, 1, 2].map(|stream| libc::dup(stream));
        (0..3).for_each(|stream| assert_eq!(libc::close(stream), 0));
        let result = act();
        let targets = [0, 1, 2].map(|stream| {
            let target = fs::read_link(format!("/proc/self/fd/{stream}")).ok();
            target.filter(|_| libc::fcntl(stream, libc::F_GETFD) == 0)
        });
        for (stream, saved) in (0..).zip(saved) {
            libc::dup2(saved, stream);
            libc::close(saved);
        }
        (result, targets)
    }
}

#[test]
fn no_file_takes_the_place_of_a_closed_standard_stream() {
    in_own_process("no_file_takes_the_place_of_a_closed_standard_stream", &["env"], |path| {
        let null = [(); 3].map(|()| Some(PathBuf::from("/dev/null")));
        let (storage, streams) = without_streams(|| group(path));
        assert_eq!(streams, null, "opening");
        // The log keeps only some of these files open.
        append(&storage, 100).unwrap();
        let (read, streams) = without_streams(|| storage.entries(Index(1), Index(2), u64::MAX));
        assert_eq!((read.unwrap().len(), &streams), (1, &null), "reading an old file");
        let (made, streams) = without_streams(|| storage.create_snapshot(Index(1), None, b"state"));
        assert_eq!((made.is_ok(), &streams), (true, &null), "a snapshot");
        drop(storage);
        let (report, streams) = without_streams(|| inspect(path, true));
        assert_eq!((report.is_ok(), &streams), (true, &null), "inspecting");
    });
}

#[test]
fn without_dev_null_a_folder_opens_only_with_open_standard_streams() {
    let test = "without_dev_null_a_folder_opens_only_with_open_standard_streams";
    let script = "mount -t tmpfs none /dev && exec \"$0\" \"$@\"";
    in_own_process(test, &["unshare", "--map-root-user", "--mount", "sh", "-c", script], |path| {
        let path = path.join("new");
        let (opened, _) = without_streams(|| Folder::open(&path, &small_options()));
        let error = opened.unwrap_err().to_string();
        assert!(error.contains("keep standard input, output and error open"), "{error}");
        assert!(!path.exists());
        append(&group(&path), 1).unwrap();
    });
}
