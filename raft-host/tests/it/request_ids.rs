//! Tests of request ids: the client chooses an id for a command, and the group applies the command
//! only once per id.

use std::sync::Arc;
use std::time::Duration;

use raftcore_host::{ErrorDetail, ErrorKind, Host};

use crate::probe::{Controls, PROBES, commands, kind};
use crate::support::{Cluster, wait_for};

#[test]
fn a_repeated_request_returns_the_first_answer_on_any_member() {
    let cluster = Cluster::founded(&[1, 2, 3]);
    let probes = cluster.probes();
    let all: Vec<_> = probes.values().map(|it| it.group.propose_once_async("id", "x")).collect();
    all.into_iter().for_each(|answer| assert_eq!(answer.wait(), Ok(b"1".to_vec())));
    let rejections = [1, 2].map(|host| probes[&host].group.propose_once("no", "reject"));
    assert_eq!(kind(rejections[0].clone()), ErrorKind::Rejected);
    assert_eq!(rejections[0], rejections[1]);
    assert_eq!(kind(probes[&3].group.propose_once("id", "y")), ErrorKind::Misuse);
    assert_eq!(commands(&probes[&3].group), "x");
    assert_eq!(probes[&3].controls.apply.passed(), 2);
}

#[test]
fn every_member_refuses_a_request_id_reused_for_a_different_command() {
    let cluster = Cluster::founded(&[1, 2, 3]);
    let probes = cluster.probes();
    probes[&1].group.propose_once("id", "x").unwrap();
    for probe in probes.values() {
        let error = probe.group.propose_once("id", "y").unwrap_err();
        assert_eq!(error.kind, ErrorKind::Misuse);
        assert_eq!(error.detail, Some(ErrorDetail::RequestIdReused));
    }
    assert_eq!(probes[&1].group.propose_once("", "y").unwrap_err().detail, None);
}

#[test]
fn request_ids_survive_a_restart_from_a_snapshot_or_a_database() {
    for controls in [Arc::default(), Controls::durable()] {
        let mut cluster = Cluster::founded(&[1]);
        let probe = cluster.probe_with(1, controls);
        let first = probe.group.propose_once("id", "x");
        probe.group.snapshot().unwrap();
        cluster.restart(1);
        let probe = cluster.probe_with(1, probe.controls);
        assert_eq!(probe.group.propose_once("id", "x"), first);
        assert_eq!((commands(&probe.group).as_str(), probe.controls.apply.passed()), ("x", 1));
    }
}

#[test]
fn a_request_id_must_have_1_to_128_bytes() {
    let cluster = Cluster::founded(&[1]);
    for len in [0, 129] {
        assert_eq!(kind(cluster.group(1).propose_once(vec![0; len], "x")), ErrorKind::Misuse);
    }
    for len in [1, 128] {
        cluster.group(1).propose_once(vec![0; len], "x").unwrap();
    }
    assert_eq!(cluster.list(1), "a x x");
}

#[test]
fn a_full_request_id_table_refuses_new_ids_and_keeps_the_existing_ones() {
    let cluster = Cluster::founded_with(&[1], |options| options.max_request_bytes = 4096);
    let group = cluster.probe(1).group;
    let request = |number: u64| group.propose_once(format!("{number:0100}"), "x");
    let refused = (1..100).find(|number| request(*number).is_err()).expect("a full table");
    assert!(refused > 1);
    let error = request(refused).unwrap_err();
    assert_eq!(error.kind, ErrorKind::NotAccepted);
    assert!(error.reason.contains("max_request_bytes"), "{error}");
    (1..refused).for_each(|number| assert_eq!(request(number), Ok(number.to_string().into())));
    assert_eq!(commands(&group).split(' ').count() as u64, refused - 1);
}

#[test]
fn a_metric_and_a_warning_show_the_table_fill_before_it_refuses() {
    // An id of 49 bytes with a result of one byte counts as 250 bytes.
    let cluster = Cluster::founded_with(&[1], |options| options.max_request_bytes = 2500);
    let group = cluster.probe(1).group;
    let fill = |numbers: std::ops::Range<u64>, ratio: &str| {
        numbers.for_each(|it| drop(group.propose_once(format!("{it:049}"), "x").unwrap()));
        let line = format!("raftcore_host_request_ids_ratio{{group=\"{PROBES}\"}} {ratio}\n");
        wait_for(&line, || cluster.hosts[&1].0.metrics().to_string().contains(&line));
    };
    fill(0..5, "0.5");
    assert!(!cluster.told().concat().contains("request ids"));
    fill(5..9, "0.9");
    cluster.wait_for_event("request ids is over 80 % full");
}

#[test]
fn a_request_id_table_limit_above_1_gib_is_refused() {
    let cluster = Cluster::new(&[1]);
    let mut options = cluster.options(1);
    options.max_request_bytes = (1 << 30) + 1;
    assert_eq!(kind(Host::open(cluster.path(1), &options)), ErrorKind::Misuse);
}

#[test]
fn a_request_id_is_forgotten_after_its_retention_window() {
    let cluster = Cluster::founded_with(&[1], |options| {
        options.request_window = Duration::from_millis(100);
    });
    let group = cluster.probe(1).group;
    let first = group.propose_once("id", "x").unwrap();
    wait_for("the request id's retention period to end", || {
        group.propose_once("id", "x").unwrap() != first
    });
    assert_eq!(commands(&group), "x x");
}

#[test]
fn commands_with_and_without_ids_keep_the_order_of_the_calls() {
    let cluster = Cluster::founded(&[1]);
    let group = cluster.probe(1).group;
    let numbers: Vec<String> = (0..200).map(|number| number.to_string()).collect();
    let mut writes = Vec::new();
    for pair in numbers.chunks(2) {
        writes.push(group.propose_once_async(&pair[0], &pair[0]));
        writes.push(group.propose_async(&*pair[1]));
    }
    writes.into_iter().for_each(|write| drop(write.wait().unwrap()));
    assert_eq!(commands(&group), numbers.join(" "));
}
