//! The program that runs one member in the linearizability test. Its state machine is a map of
//! registers.
//!
//! Usage: `member ID FOLDER LISTEN ADDRESS FOUNDER FOUNDER FOUNDER [stale]`
//!
//! `ADDRESS` is this host's address, and the `FOUNDER`s are the addresses of hosts 1 to 3, all as
//! other hosts reach them. Each input line has a request number and one of the calls in the table
//! below. The program responds in any order with `NUMBER ok VALUE`, `NUMBER refused` or `NUMBER
//! unknown`. With `stale` it serves reads from its local state at once: an injected bug that the
//! test must detect.
//!
//! | call | value |
//! |---|---|
//! | `get KEY`, `put KEY VALUE` | what was read |
//! | `add HOST ADDRESS`, `remove HOST`, `replace OLD NEW ADDRESS`, `wait HOST` | none |
//! | `members` | `HOST:MEMBER:ROLE` for each member, as this host shows it |
//! | `stopped` | why this host has stopped, if it has |

use raftcore_host::{
    Answer, ApplyError, At, Callback, ErrorKind, Group, Host, MemberStatus, Options, StateMachine,
};
use std::collections::BTreeMap;
use std::io::{self, BufRead, Read, Write};
use std::sync::{Arc, Mutex};
use std::time::Duration;

#[derive(Clone, Default)]
struct Registers(Arc<Mutex<BTreeMap<String, String>>>);

impl StateMachine for Registers {
    fn apply(&mut self, command: &[u8], _: At) -> Result<Vec<u8>, ApplyError> {
        let command = String::from_utf8_lossy(command);
        let (key, value) = command.split_once(' ').ok_or_else(|| ApplyError::rejected("form"))?;
        self.0.lock().unwrap().insert(key.to_owned(), value.to_owned());
        Ok(Vec::new())
    }
    fn read(&self, query: &[u8]) -> Vec<u8> {
        let key = String::from_utf8_lossy(query);
        self.0.lock().unwrap().get(&*key).cloned().unwrap_or_default().into()
    }
    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        self.0.lock().unwrap().iter().try_for_each(|(key, value)| writeln!(out, "{key} {value}"))
    }
    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        let text = io::read_to_string(from)?;
        let pairs = text.lines().filter_map(|line| line.split_once(' '));
        *self.0.lock().unwrap() = pairs.map(|(key, value)| (key.into(), value.into())).collect();
        Ok(())
    }
}

fn answer(number: &str, answer: Answer) {
    let text = match answer {
        Ok(value) => format!("{number} ok {}\n", String::from_utf8_lossy(&value)),
        Err(error) => {
            eprintln!("{error}");
            let is_refused = error.kind != ErrorKind::OutcomeUnknown;
            format!("{number} {}\n", if is_refused { "refused" } else { "unknown" })
        }
    };
    // Ignore errors: the test process that reads this output may have exited.
    let _ = io::stdout().write_all(text.as_bytes());
}

fn members(group: &Group) -> Vec<u8> {
    let describe = |member: &MemberStatus| {
        let role = match (member.is_lost, member.is_voter) {
            (true, _) => "lost",
            (false, true) => "voter",
            (false, false) => "learner",
        };
        format!("{}:{}:{role}", member.host, member.member)
    };
    group.status().members.iter().map(describe).collect::<Vec<_>>().join(" ").into()
}

fn without_value<T: 'static>(callback: Callback) -> Callback<T> {
    Box::new(move |answer| callback(answer.map(|_| Vec::new())))
}

fn open_group(host: &Host) -> Result<(Group, Registers), raftcore_host::Error> {
    let registers = Registers::default();
    Ok((host.group(1, Box::new(registers.clone()))?, registers))
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [id, folder, listen, address, founders @ ..] = &arguments[..] else {
        return Err("usage: member ID FOLDER LISTEN ADDRESS FOUNDER FOUNDER FOUNDER [stale]".into());
    };
    let is_stale = founders.len() > 3;
    let mut options = Options::new(id.parse()?, (1..).zip(founders.iter().take(3).cloned()));
    options.listen = Some(listen.clone());
    options.address = Some(address.clone());
    options.timeout = Duration::from_secs(3);
    options.election_timeout = Duration::from_millis(300);
    options.snapshot_entries = 300;
    options.log.segment_bytes = 256 << 10;
    options.log.reserve_bytes = 512 << 10;
    options.on_event = Some(Arc::new(|event| eprintln!("{event}")));
    let host = Host::open(folder, &options)?;
    let (group, registers) = match open_group(&host) {
        // A removed host that restarts on its old data folder may learn of its removal while the
        // group opens. Open the group again, as the error message instructs.
        Err(error) if error.reason.contains("was removed from the group") => open_group(&host)?,
        opened => opened?,
    };
    for line in io::stdin().lock().lines() {
        let line = line?;
        let (number, call) =
            line.split_once(' ').ok_or("expected a line with a number and a call")?;
        let number = number.to_owned();
        let done: Callback = Box::new(move |result| answer(&number, result));
        match call.split(' ').collect::<Vec<_>>()[..] {
            ["put", key, value] => group.propose_with(format!("{key} {value}"), done),
            ["get", key] if is_stale => done(Ok(registers.read(key.as_bytes()))),
            ["get", key] => group.read_with(key, done),
            ["add", host, at] => group.add_member_with(host.parse()?, at, without_value(done)),
            ["remove", host] => group.remove_member_with(host.parse()?, without_value(done)),
            ["replace", old, new, at] => {
                group.replace_member_with(old.parse()?, new.parse()?, at, without_value(done));
            }
            ["wait", host] => group.wait_until_voter_with(host.parse()?, without_value(done)),
            ["members"] => done(Ok(members(&group))),
            ["stopped"] => done(Ok(group.status().stopped.unwrap_or_default().into())),
            _ => return Err(format!("unknown call: {line:?}").into()),
        }
    }
    host.close();
    Ok(())
}
