//! Connections between two engines, and what a peer can send on them.

use raftcore_host::engine::{Ask, CommandKind};

use crate::pair::{ACCEPTED, DIALED, Side, deliver, frame, run};
use crate::support::List;

/// Pairs that have dialed each other: one after the other in both orders, and at the same time.
fn pairs() -> [[Side; 2]; 3] {
    let [a, b] = [0, 1].map(|from| [(from, DIALED), (1 - from, ACCEPTED), (from, DIALED)]);
    [[a, b].concat(), [b, a].concat(), vec![a[0], b[0], a[1], b[1], a[2], b[2]]].map(|order| {
        let mut pair = [1, 2].map(Side::new::<List>);
        order.into_iter().for_each(|direction| deliver(&mut pair, direction));
        pair
    })
}

#[test]
fn hosts_that_dial_each_other_keep_one_connection() {
    for mut pair in pairs() {
        run(&mut pair, 200);
        assert_eq!(pair[0].outside.closed.len() + pair[1].outside.closed.len(), 1);
    }
}

#[test]
fn a_forwarded_command_is_sent_again_on_the_connection_that_is_left() {
    for mut pair in pairs() {
        run(&mut pair, 30);
        let place = usize::from(pair[0].outside.leader.unwrap() == 1);
        let follower = &mut pair[place];
        follower.ask(2, Ask::Propose(CommandKind::Plain, b"lost".to_vec()));
        let mut sent = follower.outside.sent.iter();
        let broken = *sent.find(|(_, bytes)| bytes.ends_with(b"lost")).unwrap().0;
        follower.outside.sent.remove(&broken);
        follower.outside.closed.push(broken);
        follower.engine.on_closed(broken, "broken");
        run(&mut pair, 10);
        assert_eq!(pair[place].outside.answers.get(&2), Some(&Ok(b"0".to_vec())));
    }
}

#[test]
fn a_frame_before_the_hello_only_closes_the_connection() {
    let (welcome, refusal_of_an_old_copy) = (&[2][..], &[3, 2, 0, 0, 0, 0][..]);
    for body in [refusal_of_an_old_copy, welcome] {
        let mut side = Side::new::<List>(1);
        side.receive(ACCEPTED, &frame(body));
        assert_eq!(side.engine.stopped(), None);
        assert_eq!(side.outside.closed, [ACCEPTED]);
    }
}
