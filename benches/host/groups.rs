//! A host with many groups. The benchmark `benches/host/groups` starts three of these processes,
//! each as `groups ID FOLDER PORT`. Host N listens at PORT + N.
//!
//! The program reads these commands from standard input, and responds in the format of
//! `examples/host/load.rs`:
//!
//! | command | what it does |
//! |---|---|
//! | `open COUNT` | opens the groups 1 to COUNT |
//! | `leaders DEAD` | waits for leaders other than host DEAD; prints how many groups it leads |
//! | `rest SECONDS` | waits up to SECONDS for all groups to go idle; prints how many are awake |
//! | `leader` | says whether it leads group 1 |
//! | `write FLIGHT BYTES SECONDS` | writes to group 1 |
//! | `spread FLIGHT BYTES SECONDS` | writes to the groups that it leads, each in turn |
//! | `read FLIGHT SECONDS`, `local FLIGHT SECONDS` | reads group 1, with or without a quorum |
//! | `beside KIND SECONDS` | writes to group 1; stalls group 2 in `apply`, `read` or `callback` |
//! | `mixed KIND SECONDS` | times reads of group 1, `local` or `read`, while one thread writes |
//! | `syncs` | says how often the log was synced |

use std::error::Error;
use std::io::{self, BufRead, Read, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::mpsc::{Sender, channel};
use std::thread::sleep;
use std::time::{Duration, Instant};

use raftcore_host::{
    Answer, ApplyError, At, Callback, Group, Host, NewGroup, Options, StateMachine,
};

/// The prefix of a command or query that makes the state machine sleep. The number of seconds
/// follows the prefix.
const SLOW: &str = "sleep ";
/// The interval between the timed calls of the functions `beside` and `mixed`.
const PACE: Duration = Duration::from_millis(2);

struct Counter(u64);

fn sleep_if_asked(bytes: &[u8]) {
    if let Some(seconds) = bytes.strip_prefix(SLOW.as_bytes()) {
        sleep(Duration::from_secs_f64(String::from_utf8_lossy(seconds).parse().unwrap()));
    }
}

impl StateMachine for Counter {
    fn apply(&mut self, command: &[u8], _: At) -> Result<Vec<u8>, ApplyError> {
        sleep_if_asked(command);
        self.0 += 1;
        Ok(self.0.to_le_bytes().into())
    }
    fn read(&self, query: &[u8]) -> Vec<u8> {
        sleep_if_asked(query);
        self.0.to_le_bytes().into()
    }
    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        write!(out, "{}", self.0)
    }
    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        self.0 = io::read_to_string(from)?.parse().map_err(io::Error::other)?;
        Ok(())
    }
}

/// The settings that all `Caller`s of one measurement share. The callers only read them, so there
/// is no contention.
struct Load {
    groups: Vec<Group>,
    /// The size of each written command in bytes, or `None` if the callers read.
    bytes: Option<usize>,
    is_counting: AtomicBool,
    has_ended: AtomicBool,
    /// When a `Caller` finishes, it sends its latencies, or the error that stopped it, on this
    /// channel.
    done: Sender<Outcome>,
}

type Outcome = Result<Vec<Duration>, raftcore_host::Error>;

/// Makes a chain of writes or reads. The callback of each call starts the next call, on the next
/// group.
struct Caller {
    load: Arc<Load>,
    position: usize,
    took: Vec<Duration>,
}

impl Caller {
    fn call(mut self, load: &Load) {
        self.position = (self.position + 1) % load.groups.len();
        let (group, began) = (&load.groups[self.position], Instant::now());
        let callback = Box::new(move |answer| self.on_answer(answer, began));
        match load.bytes {
            Some(bytes) => group.propose_with(vec![7; bytes], callback),
            None => group.read_with(Vec::new(), callback),
        }
    }

    fn on_answer(mut self, answer: Answer, began: Instant) {
        let load = Arc::clone(&self.load);
        if answer.is_err() || load.has_ended.load(Relaxed) {
            return load.done.send(answer.map(|_| self.took)).unwrap();
        }
        if load.is_counting.load(Relaxed) {
            self.took.push(began.elapsed());
        }
        self.call(&load);
    }
}

/// Keeps `flight` calls in flight. Warms up for half of `time`, and then measures the calls for
/// `time`.
fn measure(groups: Vec<Group>, flight: usize, bytes: Option<usize>, time: Duration) {
    let (done, outcomes) = channel();
    let load =
        Arc::new(Load { groups, bytes, is_counting: false.into(), has_ended: false.into(), done });
    for caller in 0..flight {
        let position = caller * load.groups.len() / flight;
        Caller { load: Arc::clone(&load), position, took: Vec::new() }.call(&load);
    }
    sleep(time / 2);
    say(r#"{"begin": true}"#);
    let began = Instant::now();
    load.is_counting.store(true, Relaxed);
    sleep(time);
    load.has_ended.store(true, Relaxed);
    report(began.elapsed(), outcomes.iter().take(flight));
}

/// Writes to the group `fast` at a fixed rate while the group `slow` is blocked in a slow call.
/// Each latency is measured from the write's scheduled time, so a stall shows in every write that
/// it delays.
fn beside(fast: &Group, slow: &Group, kind: &str, time: Duration) {
    let (slow_done, slow_outcome) = channel();
    let (order, began) = (format!("{SLOW}{}", time.as_secs_f64()), Instant::now());
    let pause = if kind == "callback" { time } else { Duration::ZERO };
    let callback: Callback = Box::new(move |answer| {
        sleep(pause);
        slow_done.send(answer.map(|_| Vec::new())).unwrap();
    });
    match kind {
        "apply" => slow.propose_with(order, callback),
        "read" => slow.read_with(order, callback),
        _ => slow.propose_with([7], callback),
    }
    say(r#"{"begin": true}"#);
    let (done, outcomes) = channel();
    let count = time.div_duration_f64(PACE) as u32;
    for due in (1..=count).map(|turn| began + PACE * turn) {
        sleep(due.saturating_duration_since(Instant::now()));
        let done = done.clone();
        let callback =
            move |answer: Answer| done.send(answer.map(|_| vec![due.elapsed()])).unwrap();
        fast.propose_with([7; 16], Box::new(callback));
    }
    report(time, outcomes.iter().take(count as usize).chain(slow_outcome.iter().take(1)));
}

/// Times the reads of `reader` while one thread writes to `group`. The reads start at a fixed pace
/// and do not wait for each other: a reader that waited would make most of its reads between two
/// syncs.
fn mixed(group: &Group, reader: &Group, time: Duration) -> Result<(), raftcore_host::Error> {
    let (began, count) = (Instant::now(), time.div_duration_f64(PACE) as u32);
    let (done, outcomes) = channel();
    let write = || -> Outcome {
        let mut took = Vec::new();
        while took.is_empty() || began.elapsed() < time {
            let start = Instant::now();
            group.propose([7; 16])?;
            took.push(start.elapsed());
        }
        Ok(took)
    };
    let mut writes = std::thread::scope(|scope| {
        let writer = scope.spawn(write);
        for due in (1..=count).map(|turn| began + PACE * turn) {
            sleep(due.saturating_duration_since(Instant::now()));
            let (done, start) = (done.clone(), Instant::now());
            let callback =
                move |answer: Answer| done.send(answer.map(|_| vec![start.elapsed()])).unwrap();
            reader.read_with(Vec::new(), Box::new(callback));
        }
        writer.join().unwrap()
    })?;
    writes.sort_unstable();
    let [min, p50] = [0, writes.len() / 2].map(|rank| writes[rank].as_micros());
    let reads = figures(time, outcomes.iter().take(count as usize));
    say(&format!(r#"{{{reads}, "write_min": {min}, "write_p50": {p50}}}"#));
    Ok(())
}

fn report(elapsed: Duration, outcomes: impl Iterator<Item = Outcome>) {
    say(r#"{"end": true}"#);
    say(&format!("{{{}}}", figures(elapsed, outcomes)));
}

/// The figures of a measurement, as the fields of a JSON object.
fn figures(elapsed: Duration, outcomes: impl Iterator<Item = Outcome>) -> String {
    let (mut took, mut fails) = (Vec::new(), 0);
    for outcome in outcomes {
        match outcome {
            Ok(latencies) => took.extend(latencies),
            Err(error) => {
                eprintln!("a call failed: {error}");
                fails += 1;
            }
        }
    }
    took.sort_unstable();
    let (n, secs) = (took.len(), elapsed.as_secs_f64());
    let [p50, p99] = [50, 99]
        .map(|share| took.get(n * share / 100).map_or(0.0, |took| took.as_secs_f64() * 1e6));
    format!(r#""n": {n}, "secs": {secs}, "fails": {fails}, "p50": {p50}, "p99": {p99}"#)
}

fn leads(group: &Group) -> bool {
    let status = group.status();
    status.leader == Some(status.host)
}

/// Waits until, in a single pass over all groups, every group has a leader whose id is not `dead`.
fn wait_for_leaders(groups: &[Group], dead: u64) {
    let mut has_waited = true;
    while std::mem::take(&mut has_waited) {
        for group in groups {
            while group.status().leader.is_none_or(|leader| leader == dead) {
                has_waited = true;
                sleep(Duration::from_millis(10));
            }
        }
    }
}

/// Waits until all groups are resting (idle, not ticked), for at most `limit`. Returns how many
/// groups are still awake.
fn wait_for_rest(groups: &[Group], limit: Duration) -> usize {
    let (began, is_awake) = (Instant::now(), |group: &&Group| !group.status().is_resting);
    loop {
        // Poll one group at a time, because repeatedly polling all groups would take CPU time away
        // from the host.
        for group in groups {
            while is_awake(&group) && began.elapsed() < limit {
                sleep(Duration::from_millis(10));
            }
        }
        let awake = groups.iter().filter(is_awake).count();
        if awake == 0 || began.elapsed() >= limit {
            return awake;
        }
    }
}

fn say(line: &str) {
    println!("@{line}");
}

fn obey(order: &str, host: &Host, groups: &mut Vec<Group>) -> Result<(), Box<dyn Error>> {
    let time = |seconds: &str| seconds.parse().map(Duration::from_secs_f64);
    match order.split(' ').collect::<Vec<_>>()[..] {
        ["open", count] => {
            let new = (1..=count.parse()?).map(|id| NewGroup::new(id, Box::new(Counter(0))));
            *groups = host.groups(new)?;
            say("true");
        }
        ["leaders", dead] => {
            wait_for_leaders(groups, dead.parse()?);
            say(&groups.iter().filter(|group| leads(group)).count().to_string());
        }
        ["rest", seconds] => say(&wait_for_rest(groups, time(seconds)?).to_string()),
        ["leader"] => say(&leads(&groups[0]).to_string()),
        ["write", flight, bytes, seconds] => {
            measure(groups[..1].to_vec(), flight.parse()?, Some(bytes.parse()?), time(seconds)?);
        }
        ["spread", flight, bytes, seconds] => {
            let led = groups.iter().filter(|group| leads(group)).cloned().collect();
            measure(led, flight.parse()?, Some(bytes.parse()?), time(seconds)?);
        }
        ["read", flight, seconds] => {
            measure(groups[..1].to_vec(), flight.parse()?, None, time(seconds)?);
        }
        ["local", flight, seconds] => {
            measure(vec![groups[0].local(0)], flight.parse()?, None, time(seconds)?);
        }
        ["beside", kind, seconds] => beside(&groups[0], &groups[1], kind, time(seconds)?),
        ["mixed", "read", seconds] => mixed(&groups[0], &groups[0], time(seconds)?)?,
        ["mixed", "local", seconds] => mixed(&groups[0], &groups[0].local(0), time(seconds)?)?,
        ["syncs"] => say(&host.metrics().log.syncs.to_string()),
        _ => return Err(format!("unknown order: {order}").into()),
    }
    Ok(())
}

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().collect();
    let [_, id, folder, port] = &arguments[..] else {
        return Err("usage: groups ID FOLDER PORT".into());
    };
    let port: u64 = port.parse()?;
    let members = (1..=3).map(|id| (id, format!("127.0.0.1:{}", port + id)));
    let host = Host::open(folder, &Options::new(id.parse()?, members))?;
    say(r#"{"up": true}"#);
    let mut groups = Vec::new();
    io::stdin().lock().lines().try_for_each(|order| obey(&order?, &host, &mut groups))
}
