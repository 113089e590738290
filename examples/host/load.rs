//! Benchmarks a group of three hosts. Run `load ID FOLDER [PORT]` once for each host. Host N
//! listens at PORT + N; the default PORT is 7200.
//!
//! Like the benchmark drivers for other Raft libraries, this program reads commands from standard
//! input: `leader`, `write FLIGHT BYTES SECONDS`, `read FLIGHT SECONDS`, `fill COUNT` and `quit`.
//! Each completed write or read starts the next one, so that FLIGHT of them are always in flight.

use raftcore_host::{Answer, ApplyError, At, Group, Host, Options, StateMachine};
use std::io::{self, BufRead, Read, Write};
use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

#[derive(Default)]
struct Counter(u64);

impl StateMachine for Counter {
    fn apply(&mut self, _command: &[u8], _: At) -> Result<Vec<u8>, ApplyError> {
        self.0 += 1;
        Ok(self.0.to_le_bytes().into())
    }
    fn read(&self, _query: &[u8]) -> Vec<u8> {
        self.0.to_le_bytes().into()
    }
    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        out.write_all(&self.0.to_le_bytes())
    }
    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        let mut bytes = [0; 8];
        from.read_exact(&mut bytes)?;
        self.0 = u64::from_le_bytes(bytes);
        Ok(())
    }
}

/// The state shared by all writes or reads of one measurement.
struct Load {
    group: Group,
    /// The length of a command; `None` for reads.
    bytes: Option<usize>,
    state: Mutex<State>,
}

struct State {
    in_flight: u32,
    /// How many calls are still to be started.
    left: u64,
    is_counting: bool,
    count: u64,
    failed: u64,
    /// A latency histogram: the number of calls for each latency in microseconds.
    took: Vec<u32>,
    done: Sender<()>,
}

fn start(load: &Arc<Load>) {
    let (shared, began) = (Arc::clone(load), Instant::now());
    let callback = Box::new(move |answer: Answer| finish(&shared, began, answer.is_err()));
    match load.bytes {
        Some(bytes) => load.group.propose_with(vec![7; bytes], callback),
        None => load.group.read_with(Vec::new(), callback),
    }
}

fn finish(load: &Arc<Load>, began: Instant, has_failed: bool) {
    let mut state = load.state.lock().unwrap();
    if state.is_counting {
        let took = (began.elapsed().as_micros() as usize).min(state.took.len() - 1);
        state.took[took] += 1;
        state.count += 1;
        state.failed += u64::from(has_failed);
    }
    if state.left > 0 {
        state.left -= 1;
        drop(state);
        start(load);
        return;
    }
    state.in_flight -= 1;
    if state.in_flight == 0 {
        let _ = state.done.send(());
    }
}

/// The latency, in microseconds, of the call at position `rank` when sorted by latency.
fn rank(took: &[u32], rank: u64) -> usize {
    let mut sum = 0;
    let is_reached = |count: &u32| {
        sum += u64::from(*count);
        sum > rank
    };
    took.iter().position(is_reached).unwrap_or_default()
}

/// Runs a load until `total` calls have completed. If `total` is 0, runs it for `seconds` instead,
/// after a warm-up of half that time.
fn measure(group: &Group, flight: u32, bytes: Option<usize>, seconds: f64, total: u64) {
    let (done, is_done) = channel();
    let left = if total > 0 { total - u64::from(flight) } else { u64::MAX };
    let (is_counting, count, failed) = (total > 0, 0, 0);
    let took = vec![0; 1 << 22];
    let state = State { in_flight: flight, left, is_counting, count, failed, took, done };
    let load = Arc::new(Load { group: group.clone(), bytes, state: Mutex::new(state) });
    let mut began = Instant::now();
    (0..flight).for_each(|_| start(&load));
    let mut elapsed = 0.0;
    if total == 0 {
        std::thread::sleep(Duration::from_secs_f64(seconds / 2.0));
        say(r#"{"begin": true}"#);
        load.state.lock().unwrap().is_counting = true;
        began = Instant::now();
        std::thread::sleep(Duration::from_secs_f64(seconds));
        let mut state = load.state.lock().unwrap();
        (state.is_counting, state.left) = (false, 0);
        elapsed = began.elapsed().as_secs_f64();
        say(r#"{"end": true}"#);
    }
    is_done.recv().unwrap();
    if total > 0 {
        elapsed = began.elapsed().as_secs_f64();
    }
    let state = load.state.lock().unwrap();
    let State { count, failed, .. } = *state;
    let (p50, p99) = (rank(&state.took, count / 2), rank(&state.took, count * 99 / 100));
    say(&format!(
        r#"{{"n": {count}, "secs": {elapsed}, "fails": {failed}, "p50": {p50}, "p99": {p99}}}"#
    ));
}

fn say(line: &str) {
    println!("@{line}");
    io::stdout().flush().unwrap();
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let arguments: Vec<String> = std::env::args().collect();
    let (id, folder, port) = match &arguments[1..] {
        [id, folder] => (id, folder, 7200),
        [id, folder, port] => (id, folder, port.parse()?),
        _ => return Err("usage: load ID FOLDER [PORT]".into()),
    };
    let members = (1..=3).map(|id| (id, format!("127.0.0.1:{}", port + id)));
    let host = Host::open(folder, &Options::new(id.parse()?, members))?;
    let group = host.group(1, Box::new(Counter::default()))?;
    say(r#"{"up": true}"#);
    for line in io::stdin().lock().lines() {
        let line = line?;
        let words: Vec<&str> = line.split(' ').collect();
        match words[..] {
            ["leader"] => {
                let status = group.status();
                say(if status.leader == Some(status.host) { "true" } else { "false" });
            }
            ["write", flight, bytes, seconds] => {
                measure(&group, flight.parse()?, Some(bytes.parse()?), seconds.parse()?, 0);
            }
            ["read", flight, seconds] => {
                measure(&group, flight.parse()?, None, seconds.parse()?, 0);
            }
            ["fill", count] => {
                let count: u64 = count.parse()?;
                measure(&group, count.min(2048) as u32, Some(16), 0.0, count);
            }
            _ => break,
        }
    }
    host.close();
    Ok(())
}
