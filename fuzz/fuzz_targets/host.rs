//! Fuzzes two hosts with modified or forged frames that have valid checksums. A host may refuse a
//! frame or stop a group, but it must not panic, and every call must complete.
#![no_main]

#[path = "../../raft-host/tests/it/pair.rs"]
#[allow(dead_code, reason = "raft-host's tests use the rest of this module")]
mod pair;

use std::io::{self, Read, Write};

use arbitrary::Arbitrary;
use pair::{DIRECTIONS, HEADER, Side, deliver, frame, run};
use raftcore_host::engine::{Ask, CommandKind, add_member, session_command};
use raftcore_host::{ApplyError, At, StateMachine};

#[derive(Default)]
struct Echo;

impl StateMachine for Echo {
    fn apply(&mut self, command: &[u8], _: At) -> Result<Vec<u8>, ApplyError> {
        Ok(command.to_vec())
    }
    fn read(&self, query: &[u8]) -> Vec<u8> {
        query.to_vec()
    }
    fn save(&self, _: &mut dyn Write) -> io::Result<()> {
        Ok(())
    }
    fn restore(&mut self, _: &mut dyn Read) -> io::Result<()> {
        Ok(())
    }
}

#[derive(Arbitrary, Debug)]
enum Call {
    Propose(u8),
    Read,
    OpenSession,
    InSession(u8, u8),
    AddMember(u8),
    Transfer(u8),
}

/// One fuzzer action on a host, or on the frames that it has sent on a connection.
#[derive(Arbitrary, Debug)]
enum Step<'a> {
    Tick,
    Deliver,
    Call(Call),
    /// Overwrites bytes in the first frame that is waiting for delivery.
    Change {
        at: u8,
        bytes: &'a [u8],
    },
    /// Forges a frame of this kind for the group.
    Forge {
        kind: u8,
        body: &'a [u8],
    },
    /// Opens a new connection that sends a frame followed by arbitrary bytes.
    Stranger {
        body: &'a [u8],
        rest: &'a [u8],
    },
}

impl Call {
    fn ask(self) -> Ask {
        match self {
            Self::Propose(len) => Ask::Propose(CommandKind::Plain, vec![7; len.into()]),
            Self::Read => Ask::read(Vec::new()),
            Self::OpenSession => Ask::Propose(CommandKind::OpenSession, Vec::new()),
            Self::InSession(session, number) => {
                let command = session_command(session.into(), number.into(), 0, b"a");
                Ask::Propose(CommandKind::InSession, command)
            }
            Self::AddMember(host) => {
                Ask::Propose(CommandKind::AddMember, add_member(host.into(), "there"))
            }
            Self::Transfer(host) => Ask::Transfer(host.into()),
        }
    }
}

fn change_first_frame(sent: &mut Vec<u8>, at: usize, bytes: &[u8]) {
    let Some(len) = sent.first_chunk().map(|len| u32::from_le_bytes(*len) as usize) else { return };
    let mut body = sent[HEADER..HEADER + len].to_vec();
    body.iter_mut().skip(at).zip(bytes).for_each(|(old, new)| *old = *new);
    sent.splice(..HEADER + len, frame(&body));
}

libfuzzer_sys::fuzz_target!(|steps: Vec<(u8, Step<'_>)>| {
    let mut pair = [1, 2].map(Side::new::<Echo>);
    run(&mut pair, 30);
    let group = pair[0].group_and_identity();
    let mut calls = Vec::new();
    for (call, (direction, step)) in (2..).zip(steps) {
        let direction = DIRECTIONS[usize::from(direction % 4)];
        let side = &mut pair[direction.0];
        let sent = side.outside.sent.entry(direction.1).or_default();
        match step {
            Step::Tick => run(&mut pair, 1),
            Step::Deliver => deliver(&mut pair, direction),
            Step::Call(what) => {
                calls.push((direction.0, call));
                side.ask(call, what.ask());
            }
            Step::Change { at, bytes } => change_first_frame(sent, at.into(), bytes),
            Step::Forge { kind, body } => sent.extend(frame(&[&[kind][..], &group, body].concat())),
            Step::Stranger { body, rest } => {
                let connection = side.engine.on_accepted();
                side.receive(connection, &[&frame(body), rest].concat());
            }
        }
    }
    run(&mut pair, 2);
    // Advance the clock past every deadline.
    pair.iter_mut().for_each(|side| side.outside.now += std::time::Duration::from_secs(60));
    run(&mut pair, 1);
    for (place, call) in calls {
        assert!(pair[place].outside.answers.contains_key(&call), "call {call} never completed");
    }
});
