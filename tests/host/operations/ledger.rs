//! The replicated service that the operations tests run. Its state is a list of keys. It can
//! simulate two state machine versions and four bugs.
//!
//! Usage: `ledger ID FOLDER TLS-FOLDER CLIENT-ADDRESS MEMBERS PROGRAM`
//!
//! A client sends the lines `add KEY`, `fail` or `list`, and gets one response line for each. The
//! service has no administrative calls: operators must use the `raftcore` tool. The service closes
//! the host when its standard input ends. The environment variable `LEDGER_FIRST_START` may be
//! `found` (create a new cluster) or `join`, and `LEDGER_CLUSTER` and `LEDGER_LISTEN` set those
//! options, as do `LEDGER_PREFERRED_LEADERS` (`1,2`) and `LEDGER_BALANCE_LEADERS` (`on`).
//! `LEDGER_GROUPS` lists the groups to open with their founders, as in `1=1,2,3 2=1,4`. A line for
//! another group than 1 begins with `in GROUP`.

use std::collections::BTreeMap;
use std::error::Error;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::time::Duration;
use std::{env, thread};

use raftcore_host::{
    ApplyError, At, FirstStart, Group, Host, NewGroup, Options, StateMachine, Tls,
};

/// The simulated releases of the service.
#[derive(Clone, Copy, PartialEq)]
enum Program {
    /// Supports only version 1 of the state machine.
    Old,
    /// Supports versions 1 and 2 of the state machine. Version 2 stores keys in upper case and adds
    /// a header to snapshots.
    New,
    /// Like `Old`, but applies the test command `fail` without returning an error.
    Tolerant,
    /// Like `Old`, but its state diverges from the other members'.
    Drifting,
    /// Like `Old`, but rejects every command.
    Strict,
}

const HEADER: &str = "version 2\n";

struct Ledger {
    program: Program,
    version: u32,
    /// The applied commands, each as `INDEX:KEY` followed by a space.
    entries: String,
}

impl StateMachine for Ledger {
    fn machine_version(&self) -> u32 {
        if self.program == Program::New { 2 } else { 1 }
    }

    fn on_version(&mut self, version: u32) -> io::Result<()> {
        self.version = version;
        Ok(())
    }

    fn apply(&mut self, command: &[u8], at: At) -> Result<Vec<u8>, ApplyError> {
        if self.program == Program::Strict {
            return Err(ApplyError::rejected("the new check"));
        }
        let command = String::from_utf8_lossy(command);
        let key = command.strip_prefix("add ").unwrap_or(&command);
        let key = match self.program {
            Program::New if self.version >= 2 => key.to_uppercase(),
            Program::Drifting => format!("{key}?"),
            _ => key.to_owned(),
        };
        let entry = format!("{}:{key}", at.index);
        self.entries.extend([&entry, " "]);
        // The command `fail` returns its error after it has changed the state. When an operator
        // skips the command, that change must be undone.
        if command == "fail" && self.program != Program::Tolerant {
            return Err(ApplyError::Failed("the planted bug".to_owned()));
        }
        Ok(entry.into())
    }

    fn read(&self, _: &[u8]) -> Vec<u8> {
        self.entries.clone().into()
    }

    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        write!(out, "{}{}", if self.version >= 2 { HEADER } else { "" }, self.entries)
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        let text = io::read_to_string(from)?;
        if text.starts_with(HEADER) != (self.version >= 2) {
            return Err(io::Error::other(format!(
                "the snapshot is not of version {}",
                self.version
            )));
        }
        text.trim_start_matches(HEADER).clone_into(&mut self.entries);
        Ok(())
    }
}

/// Answers each client line with `ok APPLIED RESULT`, or with an error's kind and message.
/// `APPLIED` is at least the log index of the command's entry.
fn serve(groups: &BTreeMap<u64, Group>, mut client: &TcpStream) -> io::Result<()> {
    for line in BufReader::new(client).lines() {
        let line = line?;
        let chosen = line.strip_prefix("in ").and_then(|rest| rest.split_once(' '));
        let (group, line) = chosen.unwrap_or(("1", &line));
        let group = &groups[&group.parse().map_err(io::Error::other)?];
        let result = match line {
            "list" => group.read(""),
            // Use a request id, because the tests retry this command until it is in the log.
            "fail" => group.propose_once("fail", "fail"),
            command => group.propose(command),
        };
        let answer = match result {
            Ok(it) => format!("ok {} {}\n", group.status().applied, String::from_utf8_lossy(&it)),
            Err(error) => format!("{:?} {:?}\n", error.kind, error.reason),
        };
        client.write_all(answer.as_bytes())?;
    }
    Ok(())
}

fn options(id: u64, members: &str, tls: &Path) -> Result<Options, Box<dyn Error>> {
    let mut options = Options::new::<String>(id, []);
    for member in members.split(',') {
        let (host, address) = member.split_once('=').ok_or("a member is HOST=ADDRESS")?;
        options.members.insert(host.parse()?, address.to_owned());
    }
    options.tls = Some(Tls {
        authority: tls.join("authority.pem"),
        certificate: tls.join(format!("host-{id}.pem")),
        key: tls.join(format!("host-{id}.key")),
    });
    options.first_start = match env::var("LEDGER_FIRST_START").as_deref() {
        Ok("found") => FirstStart::Found,
        Ok("join") => FirstStart::Join,
        _ => FirstStart::Auto,
    };
    options.cluster = env::var("LEDGER_CLUSTER").ok();
    options.listen = env::var("LEDGER_LISTEN").ok();
    if let Ok(hosts) = env::var("LEDGER_PREFERRED_LEADERS") {
        options.preferred_leaders = hosts.split(',').map(str::parse).collect::<Result<_, _>>()?;
    }
    options.balance_leaders = env::var("LEDGER_BALANCE_LEADERS").is_ok_and(|it| it == "on");
    options.timeout = Duration::from_secs(3);
    // Snapshot often, so that restarts and new members use snapshots.
    options.snapshot_entries = 100;
    (options.log.segment_bytes, options.log.reserve_bytes) = (1 << 16, 1 << 18);
    options.on_event = Some(std::sync::Arc::new(|event| eprintln!("{event}")));
    Ok(options)
}

fn run() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = env::args().skip(1).collect();
    let [id, folder, tls, clients, members, program] = &arguments[..] else {
        return Err("usage: ledger ID FOLDER TLS-FOLDER CLIENT-ADDRESS MEMBERS PROGRAM".into());
    };
    let program = match &**program {
        "old" => Program::Old,
        "new" => Program::New,
        "tolerant" => Program::Tolerant,
        "drifting" => Program::Drifting,
        "strict" => Program::Strict,
        _ => return Err("PROGRAM must be old, new, tolerant, drifting or strict".into()),
    };
    let options = options(id.parse()?, members, tls.as_ref())?;
    let host = Host::open(folder, &options)?;
    let mut wanted = Vec::new();
    for word in env::var("LEDGER_GROUPS").as_deref().unwrap_or("1=").split(' ') {
        let (id, founders) = word.split_once('=').ok_or("a group is ID=FOUNDERS")?;
        let machine = Ledger { program, version: 1, entries: String::new() };
        let mut new = NewGroup::new(id.parse()?, Box::new(machine));
        if !founders.is_empty() {
            let is_founder = |host: &u64| founders.split(',').any(|it| it == host.to_string());
            new = new
                .with_members(options.members.clone().into_iter().filter(|it| is_founder(&it.0)));
        }
        wanted.push(new);
    }
    let groups: BTreeMap<_, _> =
        host.groups(wanted)?.into_iter().map(|group| (group.id(), group)).collect();
    let listener = TcpListener::bind(clients)?;
    thread::spawn(move || {
        for client in listener.incoming().flatten() {
            let groups = groups.clone();
            thread::spawn(move || serve(&groups, &client));
        }
    });
    io::copy(&mut io::stdin(), &mut io::sink())?;
    Ok(host.try_close()?)
}

fn main() {
    if let Err(error) = run() {
        eprintln!("{error}");
        std::process::exit(1);
    }
}
