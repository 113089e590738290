//! A command in a session is applied once, however often it is sent.

use raftcore_host::ErrorKind;
use raftcore_host::engine::{Ask, CommandKind, MAX_COMMAND_BYTES, session_command};

use crate::pair::{Side, run};
use crate::support::{Cluster, List};

#[test]
fn a_repeated_command_is_applied_once_on_all_members() {
    let mut cluster = Cluster::started(&[1, 2, 3]);
    let session = cluster.group(1).session().unwrap();
    let (number, answer) = session.propose("a");
    assert_eq!(answer, Ok(b"0".to_vec()));
    let (second, answer) = session.propose("b");
    assert_eq!(answer, Ok(b"1".to_vec()));
    assert_eq!(session.repeat(second, "b"), Ok(b"1".to_vec()));
    assert_eq!(cluster.group(2).read(""), Ok(b"a b".to_vec()));
    // The session has acknowledged the first result, so the group no longer has it.
    assert_eq!(session.repeat(number, "a").unwrap_err().kind, ErrorKind::OutcomeUnknown);

    [1, 2, 3].into_iter().for_each(|host| cluster.stop(host));
    [1, 2, 3].into_iter().for_each(|host| cluster.start(host));
    assert_eq!(cluster.group(3).read(""), Ok(b"a b".to_vec()));
}

#[test]
fn only_a_command_that_was_sent_can_be_repeated() {
    let cluster = Cluster::started(&[1]);
    let session = cluster.group(1).session().unwrap();
    for number in [0, 1] {
        assert_eq!(session.repeat(number, "a").unwrap_err().kind, ErrorKind::Misuse);
    }
    assert_eq!(session.propose("b"), (1, Ok(b"0".to_vec())));
    assert_eq!(cluster.group(1).read(""), Ok(b"b".to_vec()));
}

#[test]
fn a_command_in_a_session_has_the_same_limit_as_others() {
    let mut cluster = Cluster::new(&[1, 2]);
    cluster.change = |options| options.election_timeout *= 4;
    (1..=2).for_each(|host| cluster.start(host));
    let follower = 3 - cluster.leader();
    let session = cluster.group(follower).session().unwrap();
    assert_eq!(session.propose(vec![b'a'; MAX_COMMAND_BYTES]).1, Ok(b"0".to_vec()));
    let (_, answer) = session.propose(vec![b'a'; MAX_COMMAND_BYTES + 1]);
    assert_eq!(answer.unwrap_err().kind, ErrorKind::Misuse);
}

/// A group keeps no trace of an expired session, so a session that was never opened simulates one.
/// A real expiry takes a million entries.
#[test]
fn a_command_of_an_expired_session_is_not_applied_and_the_error_says_to_stop() {
    let mut pair = [1, 2].map(Side::new::<List>);
    run(&mut pair, 60);
    for side in &mut pair {
        side.ask(2, Ask::Propose(CommandKind::InSession, session_command(7, 1, 1, b"a")));
    }
    run(&mut pair, 10);
    pair[0].ask(3, Ask::Read(Vec::new()));
    run(&mut pair, 10);
    for side in &pair {
        let error = side.outside.answers[&2].clone().unwrap_err();
        assert_eq!(error.kind, ErrorKind::Misuse, "{error}");
        assert!(error.reason.contains("stop repeating"), "{error}");
    }
    assert_eq!(pair[0].outside.answers[&3], Ok(Vec::new()));
}
