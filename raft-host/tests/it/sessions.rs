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
    // The session has acknowledged the result of its first command, so the group has discarded that
    // result.
    assert_eq!(session.repeat(number, "a").unwrap_err().kind, ErrorKind::OutcomeUnknown);

    [1, 2, 3].into_iter().for_each(|host| cluster.stop(host));
    [1, 2, 3].into_iter().for_each(|host| cluster.start(host));
    assert_eq!(cluster.group(3).read(""), Ok(b"a b".to_vec()));
}

#[test]
fn calling_repeat_with_an_unused_command_number_is_misuse() {
    let cluster = Cluster::started(&[1]);
    let session = cluster.group(1).session().unwrap();
    for number in [0, 1] {
        assert_eq!(session.repeat(number, "a").unwrap_err().kind, ErrorKind::Misuse);
    }
    assert_eq!(session.propose("b"), (1, Ok(b"0".to_vec())));
    assert_eq!(cluster.group(1).read(""), Ok(b"b".to_vec()));
}

#[test]
fn a_command_in_a_session_has_the_same_size_limit_as_one_without_a_session() {
    let mut cluster = Cluster::new(&[1, 2]);
    cluster.change = |options| options.election_timeout *= 4;
    (1..=2).for_each(|host| cluster.start(host));
    let follower = 3 - cluster.leader();
    let session = cluster.group(follower).session().unwrap();
    assert_eq!(session.propose(vec![b'a'; MAX_COMMAND_BYTES]).1, Ok(b"0".to_vec()));
    let (_, answer) = session.propose(vec![b'a'; MAX_COMMAND_BYTES + 1]);
    assert_eq!(answer.unwrap_err().kind, ErrorKind::Misuse);
}

/// This test simulates an expired session with a session id that was never opened, because a real
/// session expires only after a million log entries. The two cases are equivalent, since a group
/// keeps no trace of an expired session.
#[test]
fn an_expired_session_applies_nothing_and_tells_the_caller_to_stop_retrying() {
    let mut pair = [1, 2].map(Side::new::<List>);
    run(&mut pair, 60);
    for side in &mut pair {
        side.ask(2, Ask::Propose(CommandKind::InSession, session_command(7, 1, 1, b"a")));
    }
    run(&mut pair, 10);
    pair[0].ask(3, Ask::read(Vec::new()));
    run(&mut pair, 10);
    for side in &pair {
        let error = side.outside.answers[&2].clone().unwrap_err();
        assert_eq!(error.kind, ErrorKind::Misuse, "{error}");
        assert!(error.reason.contains("stop repeating"), "{error}");
    }
    assert_eq!(pair[0].outside.answers[&3], Ok(Vec::new()));
}
