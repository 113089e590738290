//! A replicated job queue: three processes, each of which takes commands from standard input.
//!
//! Run `queue 1`, `queue 2` and `queue 3` in the same directory to form the group. `push JOB`
//! prints the job's number, `pop` takes the oldest job, and `list` shows the remaining jobs.

use raftcore_host::{ApplyError, At, Host, Options, StateMachine};
use std::collections::BTreeMap;
use std::io::{self, BufRead, Read, Write};

#[derive(Default)]
struct Queue(BTreeMap<u64, String>);

impl StateMachine for Queue {
    fn apply(&mut self, command: &[u8], at: At) -> Result<Vec<u8>, ApplyError> {
        if let Some(job) = command.strip_prefix(b"push ") {
            self.0.insert(at.index, String::from_utf8_lossy(job).into());
            return Ok(at.index.to_string().into());
        }
        if command != b"pop" {
            return Err(ApplyError::rejected("the commands are: push JOB, pop, list"));
        }
        let (number, job) = self.0.pop_first().ok_or(ApplyError::rejected("no job"))?;
        Ok(format!("{number} {job}").into())
    }
    fn read(&self, _query: &[u8]) -> Vec<u8> {
        let lines = self.0.iter().map(|(n, job)| format!("{n} {job}\n"));
        lines.collect::<String>().into()
    }
    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        out.write_all(&self.read(b""))
    }
    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        let text = io::read_to_string(from)?;
        let jobs = text.lines().filter_map(|line| line.split_once(' '));
        let jobs = jobs.filter_map(|(n, job)| Some((n.parse().ok()?, job.into())));
        self.0 = jobs.collect();
        Ok(())
    }
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let id: u64 = std::env::args().nth(1).ok_or("usage: queue ID")?.parse()?;
    let members = (1..=3).map(|id| (id, format!("127.0.0.1:{}", 7100 + id)));
    let host = Host::open(format!("queue-{id}"), &Options::new(id, members))?;
    let queue = host.group(1, Box::new(Queue::default()))?;
    for line in io::stdin().lock().split(b'\n') {
        let answer = match line?.trim_ascii() {
            b"list" => queue.read(""),
            command => queue.propose(command),
        };
        let text = answer.unwrap_or_else(|error| error.to_string().into());
        println!("{}", String::from_utf8_lossy(&text));
    }
    host.close();
    Ok(())
}
