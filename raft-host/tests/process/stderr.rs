//! Tests of the default event callback, which writes to standard error, in a process whose standard
//! error is unusable.

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::os::fd::AsRawFd;

use raftcore_host::{Event, Options};

use crate::in_own_process;
use crate::support::Cluster;

fn warn() {
    let receive = Options::new(1, [(1, "127.0.0.1:0".to_owned())]).on_event.unwrap();
    receive(&Event::Warning { group: 0, reason: "careful".to_owned() });
}

fn redirect_stderr(to: &impl AsRawFd) {
    // SAFETY: no object owns the descriptor that is replaced.
    assert_eq!(unsafe { libc::dup2(to.as_raw_fd(), 2) }, 2);
}

#[test]
fn a_stderr_pipe_gets_warnings_and_raises_no_sigpipe_after_its_reader_closes() {
    in_own_process(|| {
        // SAFETY: this only sets the default disposition, as in a C program.
        unsafe { libc::signal(libc::SIGPIPE, libc::SIG_DFL) };
        let (mut reader, mut writer) = io::pipe().unwrap();
        redirect_stderr(&writer);
        warn();
        writer.write_all(b".").unwrap();
        let mut text = [0; 100];
        let len = reader.read(&mut text).unwrap();
        assert_eq!(&text[..len], b"raftcore: host 1: careful\n.");
        drop(reader);
        warn();
    });
}

#[test]
fn warnings_are_not_written_into_a_file_that_took_over_descriptor_2() {
    in_own_process(|| {
        let cluster = Cluster::new(&[1]);
        fs::create_dir_all(&cluster.folder).unwrap();
        // SAFETY: no object owns this descriptor.
        assert_eq!(unsafe { libc::close(2) }, 0);
        warn();
        let file = File::create(cluster.folder.join("data")).unwrap();
        assert_eq!(file.as_raw_fd(), 2);
        warn();
        assert_eq!(file.metadata().unwrap().len(), 0);
    });
}
