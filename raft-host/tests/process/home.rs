//! Paths that begin with `~`, and paths that are relative.

use std::fs;
use std::net::TcpStream;
use std::path::Path;

use raftcore_host::{Host, Tls, recover_lost_quorum};

use crate::authority::{Authority, client};
use crate::in_own_process;
use crate::support::{Cluster, List};

/// Runs a test with the cluster's temporary directory as the working directory, and with its
/// subdirectory `home` as `HOME`.
fn with_home(test: impl FnOnce(&Cluster)) {
    in_own_process(|| {
        let cluster = Cluster::new(&[1]);
        fs::create_dir_all(cluster.folder.join("home")).unwrap();
        std::env::set_current_dir(&cluster.folder).unwrap();
        // SAFETY: no other thread uses the environment, because this process runs only one test and
        // has not started a host yet.
        unsafe { std::env::set_var("HOME", cluster.folder.join("home")) };
        test(&cluster);
    });
}

/// Opens a host on the data folder `path`, and proposes a command. Returns the number of earlier
/// commands.
fn append(cluster: &Cluster, path: &str) -> Vec<u8> {
    let host = Host::open(path, &cluster.options(1)).unwrap();
    host.group(1, Box::new(List::default())).unwrap().propose("a").unwrap()
}

#[test]
fn a_leading_tilde_is_the_home_folder_for_a_host_and_for_recovery() {
    with_home(|cluster| {
        assert_eq!([append(cluster, "~/raft"), append(cluster, "home/raft")], [b"0", b"1"]);
        assert_eq!(recover_lost_quorum(&[Path::new("~/raft")]), Ok(Vec::new()));
        assert!(!Path::new("~").exists());
    });
}

#[test]
fn a_tilde_is_not_expanded_if_the_literal_path_already_holds_a_log() {
    with_home(|cluster| {
        assert_eq!([append(cluster, "./~/raft"), append(cluster, "~/raft")], [b"0", b"1"]);
        assert!(!Path::new("home/raft").exists());
        fs::create_dir("~/empty").unwrap();
        assert_eq!([append(cluster, "~/empty"), append(cluster, "home/empty")], [b"0", b"1"]);
    });
}

#[test]
fn the_error_for_an_unusable_data_folder_path_names_the_path_and_the_cause() {
    with_home(|cluster| {
        fs::write("a-file", "").unwrap();
        for (path, words) in [("~other/raft", "full path"), ("", "empty"), ("a-file", "a-file")] {
            let error = Host::open(path, &cluster.options(1)).unwrap_err();
            assert!(error.reason.contains(path) && error.reason.contains(words), "{error}");
        }
    });
}

#[test]
fn tilde_and_relative_certificate_paths_still_reload_after_chdir() {
    with_home(|cluster| {
        let authority = Authority::new(&cluster.folder.join("home"));
        authority.sign(1, "127.0.0.1");
        let mut options = cluster.options(1);
        let [root, certificate, key] = ["~/authority.pem", "home/1.pem", "~/1.key"].map(Into::into);
        options.tls = Some(Tls { authority: root, certificate, key });
        let host = Host::open(cluster.path(1), &options).unwrap();
        std::env::set_current_dir("/").unwrap();
        let renewed = authority.issue("127.0.0.1", |_| {});
        authority.write(1, &renewed);
        let mut session = client(&authority.client_config("127.0.0.1"));
        session.complete_io(&mut TcpStream::connect(host.address()).unwrap()).unwrap();
        assert_eq!(session.peer_certificates().unwrap()[0], *renewed.0.der());
    });
}
