//! The program that runs the test scripts through the Rust API: see ../README.md. It makes blocking
//! calls, or calls that return a future.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use raftcore_host::{
    Answer, ApplyError, At, ErrorDetail, ErrorKind, FirstStart, Group, Host, MemberStatus, Metrics,
    NewGroup, Options, Recovered, Session, StateMachine, Status, Tls, Verification,
    inspect_survivor, recover_lost_quorum, recover_survivor, restore_backup,
};

/// The state machine, which stores one string. Each read closure gets a clone of this struct, and
/// the clones share the string.
#[derive(Clone, Default)]
struct Register {
    value: Arc<Mutex<String>>,
    supported: Option<u32>,
    version: Option<u32>,
    digest: Option<Vec<u8>>,
}

impl Register {
    fn get(&self) -> String {
        self.value.lock().expect("no panic").clone()
    }
    fn set(&self, value: String) {
        *self.value.lock().expect("no panic") = value;
    }
}

impl StateMachine for Register {
    fn apply(&mut self, command: &[u8], at: At) -> Result<Vec<u8>, ApplyError> {
        match command {
            b"reject" => return Err(ApplyError::rejected("refused")),
            b"fail" => return Err(ApplyError::Failed("on purpose".to_owned())),
            b"timer" => self.set(format!("due:{}", at.time.as_millis() + 50)),
            b"term" => self.set(format!("term:{}", at.term)),
            b"version" => self.set(format!("version:{}", self.version.unwrap_or(1))),
            b"supported" => self.set(format!("supported:{}", self.machine_version())),
            _ => self.set(String::from_utf8_lossy(command).into_owned()),
        }
        Ok(at.index.to_string().into())
    }
    fn next_deadline(&self) -> Option<Duration> {
        self.get().strip_prefix("due:").map(number).map(Duration::from_millis)
    }
    fn on_deadline(&mut self, at: At) -> io::Result<()> {
        let is_early = Some(at.time) < self.next_deadline();
        self.set(if is_early { "early".to_owned() } else { format!("fired:{}", at.index) });
        Ok(())
    }
    fn machine_version(&self) -> u32 {
        self.supported.unwrap_or(1)
    }
    fn on_version(&mut self, version: u32) -> io::Result<()> {
        self.version = Some(version);
        Ok(())
    }
    fn state_digest(&self) -> io::Result<Option<Vec<u8>>> {
        Ok(self.digest.clone())
    }
    fn read(&self, _query: &[u8]) -> Vec<u8> {
        self.get().into()
    }
    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        out.write_all(self.get().as_bytes())
    }
    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        io::read_to_string(from).map(|value| self.set(value))
    }
}

fn address(word: &str) -> (u64, String) {
    let (host, address) = word.split_once('@').expect("HOST@ADDRESS");
    (number(host), address.to_owned())
}

fn number(word: &str) -> u64 {
    word.parse().expect("a number")
}

fn tls(options: &mut Options) -> &mut Tls {
    let none = PathBuf::new;
    options.tls.get_or_insert_with(|| Tls { authority: none(), certificate: none(), key: none() })
}

fn set_option(options: &mut Options, name: &str, value: &str) {
    match (name, value) {
        ("id", _) => options.id = number(value),
        ("members", _) => options.members.extend([address(value)]),
        ("first_start", "found") => options.first_start = FirstStart::Found,
        ("first_start", "join") => options.first_start = FirstStart::Join,
        ("cluster", _) => options.cluster = Some(value.to_owned()),
        ("listen", _) => options.listen = Some(value.to_owned()),
        ("address", _) => options.address = Some(value.to_owned()),
        ("timeout_ms", _) => options.timeout = Duration::from_millis(number(value)),
        ("election_timeout_ms", _) => {
            options.election_timeout = Duration::from_millis(number(value));
        }
        ("snapshot_bytes", _) => options.snapshot_bytes = number(value),
        ("snapshot_entries", _) => options.snapshot_entries = number(value),
        ("snapshot_bytes_per_second", _) => options.snapshot_bytes_per_second = number(value),
        ("max_waiting_bytes", _) => options.max_waiting_bytes = number(value) as usize,
        ("segment_bytes", _) => options.log.segment_bytes = number(value),
        ("reserve_bytes", _) => options.log.reserve_bytes = number(value),
        ("memory_bytes", _) => options.log.memory_bytes = number(value),
        ("tls_authority", _) => tls(options).authority = value.into(),
        ("tls_certificate", _) => tls(options).certificate = value.into(),
        ("tls_key", _) => tls(options).key = value.into(),
        ("allow_unencrypted_network", "1") => options.allow_unencrypted_network = true,
        ("metadata", _) => options.metadata = value.into(),
        ("request_window_ms", _) => options.request_window = Duration::from_millis(number(value)),
        ("max_request_bytes", _) => options.max_request_bytes = number(value),
        ("verify_interval_ms", _) => {
            options.verify_interval = Some(Duration::from_millis(number(value)));
        }
        ("persist_interval_ms", _) => {
            options.persist_interval = Some(Duration::from_millis(number(value)));
        }
        ("balance_leaders", "1") => options.balance_leaders = true,
        ("preferred_leaders", _) => options.preferred_leaders.push(number(value)),
        ("snapshots_on_demand", "1") => options.snapshots_on_demand = true,
        ("single_thread", "1") => options.single_thread = true,
        ("control", "0") => options.control = false,
        ("on_event", "1") => options.on_event = Some(Arc::new(|event| eprintln!("event: {event}"))),
        _ => panic!("no option {name}={value}"),
    }
}

/// Formats these fields of a value as `name=value`. They are numbers or booleans.
macro_rules! fields {
    ($value:expr, $prefix:literal: $($field:ident)*) => {
        [$(format!("{}{}={}", $prefix, stringify!($field), u64::from($value.$field))),*].join(" ")
    };
}

fn list(numbers: impl IntoIterator<Item = u64>) -> String {
    numbers.into_iter().map(|number| number.to_string()).collect::<Vec<_>>().join(",")
}

fn show_status(status: Status) -> String {
    format!(
        "{} {} number={} leader={} members={} waits_for={} machine_version={} failed_command={} \
         skipped_commands={} stopped={}",
        fields!(status, "": group host term commit applied last commands is_ready is_resting),
        fields!(status, "": saves restores persists),
        status.member,
        status.leader.unwrap_or_default(),
        list(status.members.iter().map(|member| member.host)),
        list(status.waits_for),
        status.machine_version,
        status.failed_command.unwrap_or_default(),
        list(status.skipped_commands),
        status.stopped.unwrap_or_default(),
    )
}

fn show_member(member: &MemberStatus) -> String {
    format!(
        "{} {} number={} address={} lag={} last_contact_ms={} health={} metadata={}",
        fields!(member, "": host is_voter is_lost never_votes),
        fields!(member, "": snapshot_sent_bytes snapshot_total_bytes),
        member.member,
        member.address,
        member.lag.map_or(-1, i128::from),
        member.last_contact.map_or(-1, |contact| contact.as_millis() as i128),
        member.health.map_or("", |health| health.name()),
        String::from_utf8_lossy(&member.metadata),
    )
}

fn show_metrics(metrics: &Metrics) -> String {
    let host = fields!(metrics, "": answered not_accepted unknown rejected connections);
    let log = fields!(metrics.log, "log_": syncs bytes_written unfinished_writes segments);
    let memory = fields!(metrics.log, "log_": bytes_in_memory);
    let [certificate, authority] =
        [metrics.certificate_days, metrics.authority_days].map(Option::unwrap_or_default);
    let days = format!("certificate_days={certificate} authority_days={authority}");
    [host, log, memory, days, fields!(metrics, "": is_space_short)].join(" ")
}

fn show_verification(found: Verification) -> String {
    let (differing, silent) = (list(found.differing), list(found.silent));
    format!("index={} differing={differing} silent={silent}", found.index)
}

fn show_recovered(recovered: &[Recovered]) -> String {
    let lines = recovered
        .iter()
        .map(|it| format!("{} folder={}", fields!(it, "": group last), it.folder.display()));
    lines.collect::<Vec<_>>().join(" ")
}

/// Makes an API call that acts on a data folder and needs no running host.
fn run_on_folder(call: &str, words: &[&str]) -> Answer<String> {
    let paths: Vec<&Path> = words.iter().map(Path::new).collect();
    match call {
        "restore_backup" => {
            let mut file = File::open(paths[0]).expect("a file");
            let members = words[3].split(',').map(address);
            let restored = restore_backup(&mut file, paths[1], number(words[2]), members)?;
            Ok(fields!(restored, "": group index))
        }
        "inspect_survivor" => {
            inspect_survivor(paths[0]).inspect(|it| fs::write(paths[1], it).expect("a file"))
        }
        "recover_survivor" => {
            let read = |path| fs::read_to_string(path).expect("a file");
            let reports: Vec<String> = paths[1..].iter().map(read).collect();
            let reports: Vec<&str> = reports.iter().map(String::as_str).collect();
            Ok(show_recovered(&recover_survivor(paths[0], &reports)?))
        }
        _ => Ok(show_recovered(&recover_lost_quorum(&paths)?)),
    }
}

fn backup(group: &Group, waits: bool, path: &str) -> Answer<u64> {
    let mut file = File::create(path).expect("a file");
    if waits { group.backup(&mut file) } else { group.backup_async(Box::new(file)).wait() }
}

fn lead(group: &Group) {
    let host = group.status().host;
    group.lead(|leadership| {
        eprintln!("host {host} starts its task in term {}", leadership.term());
        while !leadership.wait_until_over(Duration::MAX) {}
        eprintln!("host {host} stops its task in term {}", leadership.term());
    });
}

struct Slot {
    host: Host,
    groups: BTreeMap<u64, (Group, Register)>,
    used: u64,
    session: Option<Session>,
}

impl Slot {
    fn open(words: &[&str]) -> Answer<Self> {
        let mut options = Options::new::<String>(0, []);
        let mut register = Register::default();
        for (name, value) in words[1..].iter().filter_map(|word| word.split_once('=')) {
            match name {
                "machine_version" => register.supported = Some(number(value) as u32),
                "machine_digest" => register.digest = Some(value.into()),
                _ => set_option(&mut options, name, value),
            }
        }
        let host = Host::open(words[0], &options)?;
        let group = host.group(1, Box::new(register.clone()))?;
        Ok(Self { host, groups: [(1, (group, register))].into(), used: 1, session: None })
    }

    fn open_many(&mut self, words: &[&str]) -> Answer<()> {
        let registers: Vec<Register> = words.iter().map(|_| Register::default()).collect();
        let wanted = words.iter().zip(registers.clone()).map(|(word, register)| {
            match word.split_once(':') {
                Some((id, members)) => NewGroup::new(number(id), Box::new(register))
                    .with_members(members.split(',').map(address)),
                None => NewGroup::new(number(word), Box::new(register)),
            }
        });
        let opened = self.host.groups(wanted)?.into_iter().zip(registers);
        self.groups.extend(opened.map(|(group, register)| (group.id(), (group, register))));
        Ok(())
    }

    fn run(&mut self, waits: bool, call: &str, timeout: u64, words: &[&str]) -> Answer<String> {
        macro_rules! call {
            ($on:ident.$blocking:ident / $future:ident $arguments:tt) => {
                if waits { $on.$blocking $arguments } else { $on.$future $arguments.wait() }
            };
        }
        let (mut group, register) = self.groups[&self.used].clone();
        if timeout != 0 {
            group = group.with_timeout(Duration::from_millis(timeout));
        }
        let (group, call) = match call {
            "local" => (group.local(number(words[0])), words[1]),
            _ => (group, call),
        };
        let decimal = |number: u64| number.to_string();
        let text = |data: Vec<u8>| String::from_utf8_lossy(&data).into_owned();
        let none = |()| String::new();
        let at = |place: usize| number(words[place]);
        let host = &self.host;
        match (call, &self.session) {
            ("close", _) => self.host.try_close().map(none),
            ("status", _) => Ok(show_status(group.status())),
            ("member", _) => {
                let members = group.status().members;
                Ok(members.iter().find(|it| it.host == at(0)).map(show_member).unwrap_or_default())
            }
            ("propose", _) => call!(group.propose / propose_async(words[0])).map(text),
            ("read", _) => call!(group.read / read_async("")).map(text),
            ("add_member", _) => {
                call!(group.add_member / add_member_async(at(0), words[1])).map(decimal)
            }
            ("add_learner", _) => {
                call!(group.add_learner / add_learner_async(at(0), words[1])).map(decimal)
            }
            ("open_many", _) => self.open_many(words).map(none),
            ("use", _) => {
                self.used = at(0);
                Ok(String::new())
            }
            ("close_group", _) => call!(group.close / close_async()).map(none),
            ("delete", _) => call!(group.delete / delete_async()).map(none),
            ("delete_group", _) => call!(host.delete_group / delete_group_async(at(0))).map(none),
            ("propose_once", _) => {
                call!(group.propose_once / propose_once_async(words[0], words[1])).map(text)
            }
            ("read_fn", _) => call!(group.read_fn / read_fn_async(move || register.get())),
            ("index", _) => Ok(decimal(group.index())),
            ("barrier", _) => call!(group.barrier / barrier_async()).map(decimal),
            ("wait_for_newer", _) => {
                call!(group.wait_for_newer / wait_for_newer_async(at(0))).map(decimal)
            }
            ("watch_leadership", _) => {
                call!(group.watch_leadership / watch_leadership_async(at(0))).map(decimal)
            }
            ("lead", _) => {
                std::thread::spawn(move || lead(&group));
                Ok(String::new())
            }
            ("hand_over", _) => call!(group.hand_over / hand_over_async()).map(none),
            ("snapshot", _) => call!(group.snapshot / snapshot_async()).map(decimal),
            ("wait_until_safe_to_stop", _) => {
                call!(group.wait_until_safe_to_stop / wait_until_safe_to_stop_async()).map(none)
            }
            ("backup", _) => backup(&group, waits, words[words.len() - 1]).map(decimal),
            ("upgrade", _) => call!(group.upgrade / upgrade_async()).map(|it| it.to_string()),
            ("verify", _) => call!(group.verify / verify_async()).map(show_verification),
            ("failed_command", _) => call!(group.failed_command / failed_command_async()).map(text),
            ("skip_command", _) => call!(group.skip_command / skip_command_async(at(0))).map(none),
            ("status_json", _) => Ok(group.status().to_json()),
            ("remove_member", _) => {
                call!(group.remove_member / remove_member_async(at(0))).map(none)
            }
            ("wait_until_voter", _) => {
                call!(group.wait_until_voter / wait_until_voter_async(at(0))).map(none)
            }
            ("replace_member", _) => {
                call!(group.replace_member / replace_member_async(at(0), at(1), words[2])).map(none)
            }
            ("transfer_leadership", _) => {
                call!(group.transfer_leadership / transfer_leadership_async(at(0))).map(none)
            }
            ("open_session", _) => {
                self.session = Some(call!(group.session / session_async())?);
                Ok(String::new())
            }
            ("session_propose", Some(session)) => {
                let (number, answer) = if waits {
                    session.propose(words[0])
                } else {
                    let (number, pending) = session.propose_async(words[0]);
                    (number, pending.wait())
                };
                Ok(format!("number={number} answer={}", text(answer?)))
            }
            ("session_repeat", Some(session)) => {
                call!(session.repeat / repeat_async(at(0), words[1])).map(text)
            }
            _ => Ok(show_host(host, call)),
        }
    }
}

/// The calls that only look at the host.
fn show_host(host: &Host, call: &str) -> String {
    match call {
        "address" => host.address().to_owned(),
        "metrics" => host.metrics().to_string(),
        "metric_values" => show_metrics(&host.metrics()),
        "stored_groups" => {
            Vec::from_iter(host.stored_groups().iter().map(u64::to_string)).join(",")
        }
        _ => panic!("no call {call}"),
    }
}

fn main() {
    let waits = std::env::args().nth(1).expect("a form") == "blocking";
    let mut slots: [Option<Slot>; 8] = Default::default();
    for line in io::stdin().lines().map_while(Result::ok) {
        let words: Vec<&str> = line.split(' ').collect();
        let (slot, arguments) = (&mut slots[number(words[1]) as usize], &words[3..]);
        let answer = match words[0] {
            "open" => Slot::open(arguments).map(|opened| {
                *slot = Some(opened);
                String::new()
            }),
            "recover_lost_quorum" | "recover_survivor" | "inspect_survivor" | "restore_backup" => {
                run_on_folder(words[0], arguments)
            }
            call => slot.as_mut().expect("a host").run(waits, call, number(words[2]), arguments),
        };
        let (kind, text) = match answer {
            Ok(text) => ("ok", text),
            Err(error) if error.detail == Some(ErrorDetail::RequestIdReused) => {
                (kind_name(error.kind), format!("request_id_reused {error}"))
            }
            Err(error) => (kind_name(error.kind), error.to_string()),
        };
        println!("{kind} {}", text.replace('\n', " "));
    }
}

const fn kind_name(kind: ErrorKind) -> &'static str {
    match kind {
        ErrorKind::NotAccepted => "not_accepted",
        ErrorKind::OutcomeUnknown => "unknown",
        ErrorKind::Rejected => "rejected",
        ErrorKind::Misuse => "misuse",
        _ => "cannot_continue",
    }
}
