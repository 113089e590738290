//! A test cluster of hosts in one process, on free local ports and in a temporary folder.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::net::{TcpListener, UdpSocket};
use std::ops::Range;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use raftcore_host::{ApplyError, At, Group, Host, Options, StateMachine};

/// A state machine that stores every command, and returns the number of earlier commands.
#[derive(Default)]
pub(crate) struct List {
    commands: Vec<String>,
    host: u64,
    /// Setting this flag lets a deliberately hanging command finish.
    is_released: Arc<AtomicBool>,
}

impl StateMachine for List {
    fn apply(&mut self, command: &[u8], _: At) -> Result<Vec<u8>, ApplyError> {
        let command = String::from_utf8_lossy(command).into_owned();
        match command.as_str() {
            "reject" => return Err(ApplyError::rejected("not this one")),
            "fail" => return Err(ApplyError::Failed("on purpose".to_owned())),
            "panic" => panic!("on purpose"),
            _ => {}
        }
        if command == format!("hang {}", self.host) {
            wait_for("the release", || self.is_released.load(Ordering::Relaxed));
        }
        self.commands.push(command);
        Ok((self.commands.len() - 1).to_string().into())
    }

    fn read(&self, _query: &[u8]) -> Vec<u8> {
        self.commands.join(" ").into()
    }

    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        out.write_all(self.commands.join("\n").as_bytes())
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        self.commands = io::read_to_string(from)?.lines().map(str::to_owned).collect();
        Ok(())
    }
}

/// A test cluster: its hosts and their data folders.
pub(crate) struct Cluster {
    pub(crate) folder: PathBuf,
    pub(crate) addresses: BTreeMap<u64, String>,
    /// The real listen addresses of hosts that are behind a relay.
    pub(crate) hidden: BTreeMap<u64, String>,
    /// The host ids of the founders.
    pub(crate) members: Vec<u64>,
    pub(crate) hosts: BTreeMap<u64, (Host, Group)>,
    pub(crate) change: fn(&mut Options),
    /// The events of all hosts. They are printed when a test fails.
    pub(crate) events: Arc<Mutex<Vec<String>>>,
    /// Setting this flag lets the deliberately hanging commands finish.
    pub(crate) is_released: Arc<AtomicBool>,
}

/// The call timeout. It is long enough that no test fails because the machine is busy.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(60);

/// Sets an election timeout that is longer than the pauses of a busy machine, so that the leader
/// changes only when a test requests it.
pub(crate) const fn steady(options: &mut Options) {
    options.election_timeout = Duration::from_secs(5);
}

/// Disables call timeouts, so that a test hangs if it depends on one.
pub(crate) const fn without_timeout(options: &mut Options) {
    options.timeout = Duration::from_secs(24 * 3600);
}

static FOLDERS: AtomicU64 = AtomicU64::new(0);

impl Cluster {
    /// Creates a cluster with these initial members, without starting any host.
    pub(crate) fn new(members: &[u64]) -> Self {
        let number = FOLDERS.fetch_add(1, Ordering::Relaxed);
        let name = format!("raftcore-host-test-{}-{number}", std::process::id());
        let (hosts, addresses, events) = (BTreeMap::new(), BTreeMap::new(), Arc::default());
        let folder = std::env::temp_dir().join(name);
        let (members_list, is_released) = (members.to_vec(), Arc::default());
        let mut cluster = Self {
            folder,
            addresses,
            hidden: BTreeMap::new(),
            members: members_list,
            hosts,
            change: |_| {},
            events,
            is_released,
        };
        members.iter().for_each(|&host| cluster.add_address(host));
        cluster
    }

    /// Creates a cluster with these initial members, and starts all of them.
    pub(crate) fn started(members: &[u64]) -> Self {
        let mut cluster = Self::new(members);
        members.iter().for_each(|&host| cluster.start(host));
        cluster
    }

    pub(crate) fn add_address(&mut self, host: u64) {
        self.addresses.insert(host, free_address());
    }

    pub(crate) fn options(&self, host: u64) -> Options {
        let members = self.members.iter().map(|host| (*host, self.addresses[host].clone()));
        let mut options = Options::new(host, members);
        options.listen = Some(self.addresses[&host].clone());
        if let Some(hidden) = self.hidden.get(&host) {
            options.address = options.listen.replace(hidden.clone());
        }
        options.election_timeout = Duration::from_millis(300);
        options.timeout = TIMEOUT;
        options.log.segment_bytes = 1 << 20;
        options.log.reserve_bytes = 1 << 20;
        let (events, start) = (Arc::clone(&self.events), Instant::now());
        options.on_event = Some(Arc::new(move |event| {
            let line = format!("{:?} host {host}: {event}", start.elapsed());
            events.lock().unwrap().push(line);
        }));
        (self.change)(&mut options);
        options
    }

    pub(crate) fn path(&self, host: u64) -> PathBuf {
        self.folder.join(host.to_string())
    }

    pub(crate) fn start(&mut self, host: u64) {
        self.start_with(host, &self.options(host));
    }

    pub(crate) fn start_with(&mut self, host: u64, options: &Options) {
        let opened = Host::open(self.path(host), options).unwrap();
        let is_released = Arc::clone(&self.is_released);
        let list = List { host, is_released, ..List::default() };
        let group = opened.group(1, Box::new(list)).unwrap();
        self.hosts.insert(host, (opened, group));
    }

    /// Stops a host without handing over its leadership.
    pub(crate) fn stop(&mut self, host: u64) {
        drop(self.hosts.remove(&host));
    }

    /// The events of all hosts so far.
    pub(crate) fn told(&self) -> Vec<String> {
        self.events.lock().unwrap().clone()
    }

    pub(crate) fn wait_for_event(&self, text: &str) {
        wait_for(text, || self.told().iter().any(|line| line.contains(text)));
    }

    pub(crate) fn group(&self, host: u64) -> &Group {
        &self.hosts[&host].1
    }

    /// Waits until the hosts agree on a leader, and returns the leader's host id.
    pub(crate) fn leader(&self) -> u64 {
        let mut leader = 0;
        wait_for("a leader", || {
            let mut leaders = self.hosts.values().map(|(_, group)| group.status().leader);
            let first = leaders.next().flatten();
            leader = first.unwrap_or(0);
            first.is_some_and(|first| self.hosts.contains_key(&first))
                && leaders.all(|other| other == first)
        });
        leader
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        if std::thread::panicking() {
            println!("{}", self.events.lock().unwrap().join("\n"));
        }
        self.is_released.store(true, Ordering::Relaxed);
        self.hosts.clear();
        let _ = std::fs::remove_dir_all(&self.folder);
    }
}

/// Whether `host` is a voter, according to the status on the host `at`.
pub(crate) fn votes(cluster: &Cluster, at: u64, host: u64) -> bool {
    let status = cluster.group(at).status();
    status.members.iter().any(|member| member.host == host && member.is_voter)
}

/// Returns a local address that no other test uses. It avoids ephemeral ports (32768 and above),
/// because the OS could assign such a port before the host listens. It also avoids the ports from
/// 7000 up that the concurrent tests of other languages use.
pub(crate) fn free_address() -> String {
    static UNUSED: Mutex<Range<u16>> = Mutex::new(0..0);
    let mut unused = UNUSED.lock().unwrap();
    loop {
        let Some(port) = unused.next() else {
            *unused = reserve_ports();
            continue;
        };
        let address = format!("127.0.0.1:{port}");
        if TcpListener::bind(&address).is_ok() {
            return address;
        }
    }
}

/// Reserves a range of a hundred ports, so that other test processes do not take a port while its
/// host is down. To mark the range as taken, this process keeps a UDP socket bound to the first
/// port until it exits.
fn reserve_ports() -> Range<u16> {
    let reserve = |first| Some((first, UdpSocket::bind(("127.0.0.1", first)).ok()?));
    let (first, socket) = (2000..7000).step_by(100).find_map(reserve).expect("unreserved ports");
    std::mem::forget(socket);
    first..first + 100
}

/// Waits until the condition holds; fails after two minutes.
pub(crate) fn wait_for(what: &str, mut is_so: impl FnMut() -> bool) {
    let start = Instant::now();
    while !is_so() {
        assert!(start.elapsed() < 2 * TIMEOUT, "timed out waiting for {what}");
        std::thread::sleep(Duration::from_millis(5));
    }
}

/// Runs a blocking call on another thread, and fails the test if the call takes more than two
/// minutes.
pub(crate) fn watched<T: Send + 'static>(call: impl FnOnce() -> T + Send + 'static) -> T {
    let thread = std::thread::spawn(call);
    wait_for("the blocking call to return", || thread.is_finished());
    thread.join().unwrap()
}
