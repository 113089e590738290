//! Test helpers that start hosts on ephemeral ports and run the `raftcore` tool in the parent of
//! the hosts' data folders.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, Read, Write};
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Mutex;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use raftcore_host::{
    Answer, ApplyError, At, ErrorKind, FirstStart, Group, Host, NewGroup, Options, StateMachine,
};
use serde_json::Value;

pub(crate) const TIMEOUT: Duration = Duration::from_secs(120);
/// While a test locks this, only host 1 gets past the command "wait at the gate".
pub(crate) static GATE: Mutex<()> = Mutex::new(());

/// A test state machine that appends each command to a byte string. The command "unknown" and
/// commands that start with "fail" return an error, and "raise TEXT" returns that text as an error.
/// The command "host" appends the host's id.
#[derive(Default)]
pub(crate) struct Text {
    bytes: Vec<u8>,
    host: u64,
    version: u32,
}

impl StateMachine for Text {
    fn apply(&mut self, command: &[u8], at: At) -> Result<Vec<u8>, ApplyError> {
        if command == b"unknown" {
            return Err(ApplyError::Failed(format!("command {} cannot be decoded", at.index)));
        }
        if command.starts_with(b"fail") {
            return Err(ApplyError::Failed("on purpose \u{1b}[2J".to_owned()));
        }
        if let Some(reason) = command.strip_prefix(b"raise ") {
            return Err(ApplyError::Failed(String::from_utf8_lossy(reason).into()));
        }
        if command == b"only in version 1" && self.version > 1 {
            return Err(ApplyError::rejected("the program has changed"));
        }
        if command == b"wait at the gate" && self.host != 1 {
            drop(GATE.lock());
        }
        let own = self.host.to_string();
        self.bytes.extend_from_slice(if command == b"host" { own.as_bytes() } else { command });
        Ok(Vec::new())
    }

    fn read(&self, _: &[u8]) -> Vec<u8> {
        self.bytes.clone()
    }

    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        out.write_all(&self.bytes)
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        self.bytes.clear();
        from.read_to_end(&mut self.bytes).map(drop)
    }

    fn machine_version(&self) -> u32 {
        self.version
    }
}

/// A test cluster. Host 1 creates the groups, and other hosts are added later. Each host's data
/// folder is named after the host's id.
pub(crate) struct Site {
    pub(crate) folder: PathBuf,
    pub(crate) hosts: BTreeMap<u64, (Host, Vec<Group>)>,
    pub(crate) groups: u64,
    pub(crate) version: u32,
}

impl Site {
    pub(crate) fn new(groups: u64) -> Self {
        static COUNT: AtomicU32 = AtomicU32::new(0);
        let number = COUNT.fetch_add(1, Ordering::Relaxed);
        let name = format!("raftcore-cli-test-{}-{number}", std::process::id());
        let folder = std::env::temp_dir().join(name);
        let _ = fs::remove_dir_all(&folder);
        fs::create_dir(&folder).unwrap();
        Self { folder, hosts: BTreeMap::new(), groups, version: 1 }
    }

    /// Creates a cluster with only host 1, and waits until it is ready.
    pub(crate) fn started(groups: u64) -> Self {
        let mut site = Self::new(groups);
        site.start(1);
        site.until("ready 1 --wait");
        site
    }

    pub(crate) fn options(&self, host: u64) -> Options {
        let mut options = Options::new(host, [(host, "127.0.0.1:0")]);
        options.first_start = if host == 1 { FirstStart::Found } else { FirstStart::Join };
        // Another test may reuse the port of a host that this test has stopped. A unique cluster
        // name keeps the hosts of the two tests apart.
        options.cluster = self.folder.file_name().map(|name| name.display().to_string());
        (options.election_timeout, options.timeout) = (Duration::from_millis(300), TIMEOUT);
        (options.log.segment_bytes, options.log.reserve_bytes) = (64 << 10, 64 << 10);
        options.on_event = Some(std::sync::Arc::new(move |event| println!("{host}: {event}")));
        options
    }

    pub(crate) fn start(&mut self, host: u64) {
        self.start_with(&host.to_string(), &self.options(host));
    }

    pub(crate) fn start_with(&mut self, folder: &str, options: &Options) {
        let opened = Host::open(self.folder.join(folder), options).unwrap();
        let machine = || Text { bytes: Vec::new(), host: options.id, version: self.version };
        let groups = (1..=self.groups).map(|id| NewGroup::new(id, Box::new(machine())));
        let groups = opened.groups(groups).unwrap();
        self.hosts.insert(options.id, (opened, groups));
    }

    /// Starts a host, and makes it a voter.
    pub(crate) fn join(&mut self, host: u64) {
        self.start(host);
        self.until(&format!("members add 1 {host} {} --wait --yes", self.address(host)));
    }

    pub(crate) fn stop(&mut self, host: u64) {
        let (host, _) = self.hosts.remove(&host).unwrap();
        wait_for("the host to close", || host.try_close().ok());
    }

    pub(crate) fn address(&self, host: u64) -> &str {
        self.hosts[&host].0.address()
    }

    pub(crate) fn group(&self, host: u64, group: u64) -> &Group {
        &self.hosts[&host].1[group as usize - 1]
    }

    /// Proposes `command`, and retries such that it is applied exactly once. The command's first
    /// 100 bytes serve as the request id, so the commands of one test must differ in those bytes.
    pub(crate) fn write(&self, host: u64, group: u64, command: &str) {
        let id = &command[..command.len().min(100)];
        retry("a write", || self.group(host, group).propose_once(id, command));
    }

    pub(crate) fn read(&self, host: u64, group: u64) -> String {
        String::from_utf8(retry("a read", || self.group(host, group).read(""))).unwrap()
    }

    pub(crate) fn command(&self, line: &str) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_raftcore"));
        command.args(line.split_whitespace()).current_dir(&self.folder).stdin(Stdio::null());
        command
    }

    pub(crate) fn run(&self, line: &str) -> Ran {
        let output = self.command(line).output().unwrap();
        let (code, errors) = (output.status.code().unwrap(), String::from_utf8(output.stderr));
        let ran = Ran { code, bytes: output.stdout, errors: errors.unwrap() };
        println!("raftcore {line}: {code}\n{:.2000}{}", ran.text(), ran.errors);
        ran
    }

    /// Runs the `raftcore` tool with the arguments in `line`, and asserts that it exits with
    /// `code`.
    #[track_caller]
    pub(crate) fn expect(&self, code: i32, line: &str) -> Ran {
        // Retry if the host did not accept the connection because the machine was busy. The command
        // had no effect in that case.
        let ran = self.until_it(line, |ran| !ran.errors.contains("paused or overloaded"));
        assert_eq!(ran.code, code, "raftcore {line}");
        ran
    }

    /// Runs a command that must succeed. It retries only failures that the tool reports as
    /// temporary, which an election or a busy machine can cause.
    #[track_caller]
    pub(crate) fn until(&self, line: &str) -> Ran {
        const OUTCOME_UNKNOWN: i32 = 4;
        let texts = ["paused or overloaded", "not accepted", "too many tools", "no majority"];
        let is_temporary = |ran: &Ran| {
            ran.code == OUTCOME_UNKNOWN || texts.iter().any(|text| ran.errors.contains(text))
        };
        let ran = self.until_it(line, |ran| !is_temporary(ran));
        assert_eq!(ran.code, 0, "raftcore {line}");
        ran
    }

    /// Repeats a command until its result satisfies `is_good`.
    pub(crate) fn until_it(&self, line: &str, is_good: impl Fn(&Ran) -> bool) -> Ran {
        wait_for(line, || Some(self.run(line)).filter(&is_good))
    }

    /// Returns the contents of the files in `folder`, keyed by file name.
    pub(crate) fn files(&self, folder: &str) -> BTreeMap<String, Vec<u8>> {
        let name = |path: &Path| path.file_name().unwrap().display().to_string();
        let paths = fs::read_dir(self.folder.join(folder)).unwrap().map(|it| it.unwrap().path());
        paths.map(|path| (name(&path), fs::read(path).unwrap_or_default())).collect()
    }

    /// Changes a byte of the first occurrence of `text` in the first log file in `folder`.
    pub(crate) fn damage_log(&self, folder: &str, text: &str) {
        let path = self.folder.join(folder).join("0000000001.log");
        let mut bytes = fs::read(&path).unwrap();
        let place = bytes.windows(text.len()).position(|it| it == text.as_bytes()).unwrap();
        bytes[place] ^= 1;
        fs::write(path, bytes).unwrap();
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        self.hosts.clear();
        let _ = fs::remove_dir_all(&self.folder);
    }
}

/// The exit code and output of one invocation of the `raftcore` tool.
pub(crate) struct Ran {
    pub(crate) code: i32,
    pub(crate) bytes: Vec<u8>,
    pub(crate) errors: String,
}

impl Ran {
    pub(crate) fn text(&self) -> String {
        String::from_utf8_lossy(&self.bytes).into_owned()
    }

    pub(crate) fn json(&self) -> Value {
        serde_json::from_slice(&self.bytes).unwrap()
    }

    /// Parses the tool's output as JSON and returns the value of `field` for each element of
    /// `groups`.
    pub(crate) fn each(&self, field: &str) -> Vec<Value> {
        let groups = self.json()["groups"].as_array().cloned().unwrap_or_default();
        groups.iter().map(|group| group[field].clone()).collect()
    }

    #[track_caller]
    pub(crate) fn says(&self, words: &str) {
        assert!(self.text().contains(words) || self.errors.contains(words), "no \"{words}\"");
    }
}

/// A listener that never responds, and its address.
pub(crate) fn silent_port() -> (TcpListener, String) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap().to_string();
    (listener, address)
}

pub(crate) fn wait_for<T>(what: &str, mut attempt: impl FnMut() -> Option<T>) -> T {
    let began = Instant::now();
    loop {
        if let Some(result) = attempt() {
            return result;
        }
        assert!(began.elapsed() < TIMEOUT, "timed out waiting for {what}");
        std::thread::sleep(Duration::from_millis(50));
    }
}

/// Retries an idempotent call after temporary errors, as a client does. Other errors fail the test.
fn retry<T>(what: &str, call: impl Fn() -> Answer<T>) -> T {
    wait_for(what, || match call() {
        Err(error) if matches!(error.kind, ErrorKind::NotAccepted | ErrorKind::OutcomeUnknown) => {
            None
        }
        answer => Some(answer.unwrap()),
    })
}
