//! A replicated job queue: three processes, each of which takes commands from standard input.
//!
//! Run `queue 1`, `queue 2` and `queue 3` in the same directory to form the group. `push JOB`
//! prints the job's number, `pop` takes the oldest job, and `list` shows the remaining jobs.

use raftcore_host::{ApplyError, At, Host, Options, StateMachine};
use std::collections::VecDeque;
use std::io::{self, BufRead, BufReader, Read, Write};

/// The jobs, oldest first. Each is a line that begins with the job's number.
#[derive(Default)]
struct Queue(VecDeque<Vec<u8>>);

impl StateMachine for Queue {
    fn apply(&mut self, command: &[u8], at: At) -> Result<Vec<u8>, ApplyError> {
        if let Some(job) = command.strip_prefix(b"push ") {
            if job.contains(&b'\n') {
                return Err(ApplyError::rejected("a job is one line"));
            }
            let number = at.index.to_string();
            self.0.push_back([number.as_bytes(), b" ", job].concat());
            return Ok(number.into());
        }
        if command != b"pop" {
            return Err(ApplyError::rejected("the commands are: push JOB, pop, list"));
        }
        self.0.pop_front().ok_or(ApplyError::rejected("no job"))
    }
    fn read(&self, _query: &[u8]) -> Vec<u8> {
        self.0.iter().flat_map(|job| [job, &b"\n"[..]].concat()).collect()
    }
    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        out.write_all(&self.read(b""))
    }
    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        self.0 = BufReader::new(from).split(b'\n').collect::<io::Result<_>>()?;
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
