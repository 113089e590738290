//! The commands of several entries share one call of `apply_many`.

use std::io::{self, Read, Write};
use std::sync::{Arc, Mutex};

use raftcore_host::engine::{Ask, CommandKind, Request};
use raftcore_host::{ApplyError, At, ErrorKind, StateMachine, repair};
use raftcore_log::Folder;

use crate::engines::{CALL_TIMEOUT, Call, Engines};

type Batches = Arc<Mutex<Vec<String>>>;

/// A state machine that records the commands of each call. It fails at "!", panics at "?", and
/// fails a whole batch that contains "#".
struct Recorder(Batches);

impl StateMachine for Recorder {
    fn apply(&mut self, command: &[u8], _: At) -> Result<Vec<u8>, ApplyError> {
        match command {
            b"!" => Err(ApplyError::Failed("on purpose".to_owned())),
            b"?" => panic!("on purpose"),
            _ => Ok(command.to_vec()),
        }
    }

    fn apply_many(&mut self, commands: &[(&[u8], At)], all: &mut Vec<Result<Vec<u8>, ApplyError>>) {
        self.0.lock().unwrap().push(commands.iter().map(|it| char::from(it.0[0])).collect());
        for (command, at) in commands {
            all.push(self.apply(command, *at));
        }
        if commands.iter().any(|it| it.0 == b"#") {
            all.push(Err(ApplyError::Failed("as a whole".to_owned())));
        }
    }

    fn save(&self, _out: &mut dyn Write) -> io::Result<()> {
        Ok(())
    }

    fn restore(&mut self, _from: &mut dyn Read) -> io::Result<()> {
        Ok(())
    }
}

/// Returns a single host whose state machine is busy with the command "a" until it is released.
fn busy_host() -> (Engines, Batches) {
    let (mut engines, batches) = (Engines::founded(1), Batches::default());
    engines.stop(1);
    engines.start_without_groups(1);
    engines.ask(1, Ask::open(Box::new(Recorder(Arc::clone(&batches)))));
    engines.run(CALL_TIMEOUT);
    engines.hang(1, true);
    engines.propose(1, "a");
    (engines, batches)
}

/// Appends one entry with a command for each letter. Returns the call of the last one.
fn append(engines: &mut Engines, letters: &str) -> Call {
    let (first, last) = letters.split_at(letters.len() - 1);
    for letter in first.bytes() {
        let what = Ask::Propose(CommandKind::Plain, vec![letter]);
        let request = Request { group: 1, call: 0, deadline: engines.now + CALL_TIMEOUT, what };
        engines.sides.get_mut(&1).unwrap().outside.requests.push(request);
    }
    engines.propose(1, last)
}

#[test]
fn consecutive_plain_commands_of_waiting_entries_are_applied_in_one_call() {
    let (mut engines, batches) = busy_host();
    let mut calls = vec![append(&mut engines, "bc"), append(&mut engines, "d")];
    calls.push(engines.ask(1, Ask::ProposeOnce { id: [1].into(), command: (*b"e").into() }));
    calls.extend([append(&mut engines, "f"), append(&mut engines, "gh")]);
    engines.hang(1, false);
    let results: Vec<u8> = calls.into_iter().flat_map(|call| engines.wait(call).unwrap()).collect();
    assert_eq!(results, b"cdefh");
    assert_eq!(*batches.lock().unwrap(), ["a", "bcd", "fgh"]);
}

#[test]
fn a_command_that_fails_amid_other_entries_is_reported_with_its_own_entry_and_place() {
    for letters in ["!xy", "x!y", "xy!", "?xy", "x?y", "xy?"] {
        let (mut engines, batches) = busy_host();
        let earlier = append(&mut engines, "bc");
        let later = [append(&mut engines, letters), append(&mut engines, "zz")];
        engines.hang(1, false);
        assert_eq!(engines.wait(earlier).unwrap(), b"c");
        for call in later {
            assert_eq!(engines.wait(call).unwrap_err().kind, ErrorKind::OutcomeUnknown);
        }
        assert_eq!(batches.lock().unwrap()[1], format!("bc{letters}zz"));

        // The command is read from the log, by its entry and its place.
        engines.stop(1);
        let disk = Arc::new(engines.disks[&1].clone());
        let folder = Folder::open_on(disk, &engines.options.log).unwrap();
        let failed = repair::failed_command(&folder, 1).unwrap().unwrap();
        let place = letters.find(['!', '?']).unwrap();
        assert_eq!(failed.command, [letters.as_bytes()[place]], "{letters}");
        assert_eq!(failed.index, 4 + place as u64, "{letters}");
    }
}

#[test]
fn no_command_of_a_batch_that_fails_as_a_whole_counts_as_applied() {
    let (mut engines, _) = busy_host();
    let calls = [append(&mut engines, "b"), append(&mut engines, "#"), append(&mut engines, "c")];
    engines.hang(1, false);
    for call in calls {
        assert_eq!(engines.wait(call).unwrap_err().kind, ErrorKind::OutcomeUnknown);
    }
    assert_eq!((engines.status(1).commands, engines.status(1).failed_command), (1, None));
}
