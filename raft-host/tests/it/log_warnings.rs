//! Tests that warnings from the on-disk log reach the application as events.

use std::fs;
use std::sync::{Arc, Mutex};

use raftcore_log::Folder;

use crate::support::Cluster;

const CUT: &str = "discarded an incomplete write";

/// Returns a cluster with one stopped host. One sector of the host's last log write is missing, as
/// after a power failure.
fn with_an_unfinished_write() -> Cluster {
    let mut cluster = Cluster::started(&[1]);
    cluster.group(1).propose("a").unwrap();
    cluster.stop(1);
    let folder = Folder::open(cluster.path(1), &cluster.options(1).log).unwrap();
    folder.group(1).unwrap().write_records(&[(999, &[b'x'; 3000])]).unwrap();
    folder.sync().unwrap();
    drop(folder);
    let file = cluster.path(1).join("0000000001.log");
    let mut bytes = fs::read(&file).unwrap();
    let is_in_record = |sector: &&mut [u8; 512]| sector[100..400] == [b'x'; 300];
    bytes.as_chunks_mut().0.iter_mut().rfind(is_in_record).unwrap().fill(0);
    fs::write(file, bytes).unwrap();
    cluster
}

#[test]
fn an_unfinished_log_write_causes_a_warning_at_restart() {
    let mut cluster = with_an_unfinished_write();
    cluster.start(1);
    cluster.wait_for_event(CUT);
    assert_eq!(cluster.group(1).read(""), Ok(b"a".to_vec()));
}

#[test]
fn a_custom_log_callback_gets_the_log_messages_instead_of_on_event() {
    let mut cluster = with_an_unfinished_write();
    let (mut options, lines) = (cluster.options(1), Arc::new(Mutex::new(String::new())));
    let kept = Arc::clone(&lines);
    options.log.log = Some(Arc::new(move |line| kept.lock().unwrap().push_str(line)));
    cluster.start_with(1, &options);
    cluster.group(1).read("").unwrap();
    cluster.stop(1);
    assert!(lines.lock().unwrap().contains(CUT));
    assert!(!cluster.told().iter().any(|line| line.contains(CUT)));
}
