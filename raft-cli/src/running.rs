//! The client for a running host: its status, and calls on its groups.

use std::io::{self, Write};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use raftcore_host::Status;
use raftcore_host::control::{Call, HostStatus, MAX_GROUPS, Reply, Request};
use serde_json::{Value, json};

use crate::arguments::Arguments;
use crate::channel::{self, Stream};
use crate::failure::{Code, Failure, Result};
use crate::folder::unreachable;
use crate::output::{Output, named};
use crate::terminal::Progress;

/// How much longer than a call's timeout the tool waits for the host's response.
const GRACE: Duration = Duration::from_secs(30);
/// The number of groups per request, for expensive calls in which each group reads or sends its
/// whole state.
const HEAVY_BATCH: usize = 16;

pub(crate) struct Running {
    pub(crate) folder: PathBuf,
    pub(crate) timeout: Duration,
    /// The host's id and address, and the status of each group that the command applies to.
    pub(crate) status: Box<HostStatus>,
    /// The groups of `--group` that the host has not opened.
    pub(crate) unopened: Vec<u64>,
}

impl Running {
    /// Requests the host's status. The outer `Result` reports connection errors, and the inner one
    /// all other failures.
    pub(crate) fn new(mut stream: Stream, arguments: &Arguments<'_>) -> io::Result<Result<Self>> {
        let wanted = arguments.groups();
        let timeout = arguments.timeout();
        let groups = if wanted.len() <= MAX_GROUPS { wanted.clone() } else { Vec::new() };
        let _ = Request { call: Call::Status, groups, timeout }.write(&mut stream);
        let status = match Reply::read(&mut stream)? {
            Reply::Failed(error) => Err(Failure::of_call(error)),
            Reply::Done(bytes) | Reply::Data(bytes) => parse_status(&bytes),
        };
        Ok(status.map(|mut status| {
            let is_wanted = |id: &u64| wanted.is_empty() || wanted.binary_search(id).is_ok();
            status.failed_openings.retain(|id, _| is_wanted(id));
            let groups = &mut status.groups;
            groups.retain(|it| is_wanted(&it.group));
            let unopened =
                wanted.into_iter().filter(|id| find_group(groups, *id).is_none()).collect();
            Self { folder: arguments.folder(), timeout, status, unopened }
        }))
    }

    /// Fails unless the host has opened all groups of `--group`.
    pub(crate) fn with_all_groups(self) -> Result<Self> {
        if self.unopened.is_empty() {
            return Ok(self);
        }
        Err(Failure::failed(format!("the host has not opened {}", named("group", &self.unopened))))
    }

    /// The status of each group, sorted by id.
    pub(crate) fn groups(&self) -> &[Status] {
        &self.status.groups
    }

    /// Returns the ids of the groups that the command applies to. Fails if there are none.
    pub(crate) fn ids(&self) -> Result<Vec<u64>> {
        if self.groups().is_empty() {
            return Err(Failure::failed("the host has not opened any group yet"));
        }
        Ok(self.ids_where(|_| true))
    }

    pub(crate) fn ids_where(&self, fits: impl Fn(&Status) -> bool) -> Vec<u64> {
        self.groups().iter().filter(|group| fits(group)).map(|it| it.group).collect()
    }

    /// The groups that the command applies to, without those that this host has left.
    pub(crate) fn staying(&self) -> Vec<u64> {
        self.ids_where(|it| self.status.left_groups.binary_search(&it.group).is_err())
    }

    /// Sends a call to these groups in batches, and stops after the first batch with a failure.
    pub(crate) fn call(&self, work: &'static str, call: &Call, groups: &[u64]) -> Results {
        let is_heavy = matches!(call, Call::Snapshot | Call::Verify | Call::ReplaceMember(..));
        let progress = Progress::start(work, groups.len());
        let mut results = Results::default();
        for batch in groups.chunks(if is_heavy { HEAVY_BATCH } else { MAX_GROUPS }) {
            if !results.failed.is_empty() {
                results.untried += batch.len();
                continue;
            }
            for (&group, answer) in batch.iter().zip(self.answers(call, batch, &progress)) {
                match answer {
                    Ok(result) => results.done.push((group, result)),
                    Err(failure) => results.failed.push((group, failure)),
                }
                progress.add_group();
            }
        }
        results
    }

    /// Sends a call to at most `MAX_GROUPS` groups, and returns their results in the same order.
    /// The steps that the host completes are written to `steps`.
    pub(crate) fn answers(
        &self,
        call: &Call,
        groups: &[u64],
        mut steps: impl Write,
    ) -> impl Iterator<Item = Result<Value>> {
        let mut answers = self.begin(call, groups, Some(self.timeout + GRACE));
        groups.iter().map(move |_| {
            let answers = answers.as_mut().map_err(|it| it.clone())?;
            parse(&answers.next(&mut steps)?)
        })
    }

    pub(crate) fn failed_command(&self, group: u64) -> Result<Vec<u8>> {
        self.begin(&Call::FailedCommand, &[group], Some(self.timeout + GRACE))?
            .next(&mut io::sink())
    }

    /// Streams a backup to `out`, and returns the index of the backup's last command. Waits without
    /// a timeout for the state machine to save its state.
    pub(crate) fn backup(&self, group: u64, is_local: bool, out: &mut dyn Write) -> Result<u64> {
        let index = self.begin(&Call::Backup { is_local }, &[group], None)?.next(out)?;
        Ok(parse(&index)?.as_u64().unwrap_or(0))
    }

    fn begin(&self, call: &Call, groups: &[u64], patience: Option<Duration>) -> Result<Answers> {
        let lost = |error| match channel::is_timeout(&error) {
            true => unreachable(&self.folder, &channel::explain(&error)),
            false => {
                unreachable(&self.folder, &format!("lost the connection to the host: {error}"))
            }
        };
        let deadline = Instant::now() + self.timeout;
        let mut stream = channel::connect(&self.folder, deadline).map_err(lost)?;
        let request =
            Request { call: call.clone(), groups: groups.to_vec(), timeout: self.timeout };
        // Ignore a write error. A busy host sends its refusal and closes the connection early, and
        // the following read reports that refusal.
        let _ = request.write(&mut stream);
        Ok(Answers { stream, patience, broken: None })
    }
}

/// A missing field is an error, so that `members keep` never acts on a made-up value.
fn parse_status(bytes: &[u8]) -> Result<Box<HostStatus>> {
    serde_json::from_slice(bytes).map_err(|error| {
        let cure = "use the tool of the host's release";
        Failure::failed(format!("cannot decode the host's status ({error}): {cure}"))
    })
}

fn parse(bytes: &[u8]) -> Result<Value> {
    let failed = |error| format!("cannot decode the host's response: {error}");
    serde_json::from_slice(bytes).map_err(|error| Failure::new(Code::Unknown, failed(error)))
}

/// Finds a group in the groups of a host's status, which are sorted by id.
pub(crate) fn find_group(groups: &[Status], id: u64) -> Option<&Status> {
    groups.binary_search_by_key(&id, |it| it.group).ok().map(|place| &groups[place])
}

/// The responses to one request.
struct Answers {
    stream: Stream,
    /// The timeout for each response, or `None` for no limit. Waiting without a limit is safe,
    /// because the process at the other end has already proved that it is the raftcore host.
    patience: Option<Duration>,
    /// The error that broke the connection, if any. Every later call of `next` returns it again.
    broken: Option<Failure>,
}

impl Answers {
    /// Reads the next result, and copies any data that precedes it to `out`.
    fn next(&mut self, out: &mut dyn Write) -> Result<Vec<u8>> {
        self.stream.deadline = self.patience.map(|patience| Instant::now() + patience);
        loop {
            if let Some(failure) = &self.broken {
                return Err(failure.clone());
            }
            match Reply::read(&mut self.stream) {
                Ok(Reply::Done(bytes)) => return Ok(bytes),
                Ok(Reply::Failed(error)) => return Err(Failure::of_call(error)),
                Ok(Reply::Data(bytes)) => out.write_all(&bytes).map_err(|error| {
                    Failure::failed(format!("cannot write the backup: {error}"))
                })?,
                Err(error) => {
                    let cause = match channel::is_timeout(&error) {
                        true => "the host has not responded in time",
                        false => "the host has closed the connection",
                    };
                    let message =
                        format!("the outcome is unknown: {cause}: check the host's status");
                    self.broken = Some(Failure::new(Code::Unknown, message));
                }
            }
        }
    }
}

/// The results of one call on many groups.
#[derive(Default)]
pub(crate) struct Results {
    pub(crate) done: Vec<(u64, Value)>,
    pub(crate) failed: Vec<(u64, Failure)>,
    untried: usize,
}

impl Results {
    /// Returns a failure that has the message of the first failed group, and the highest exit code
    /// of all failed groups.
    pub(crate) fn failure(&self) -> Option<Failure> {
        let (group, first) = self.failed.first()?;
        let mut message = format!("group {group}: {}", first.message);
        let others: Vec<u64> = self.failed[1..].iter().map(|(group, _)| *group).collect();
        if !others.is_empty() {
            message += &format!("; the call has also failed in {}", named("group", &others));
        }
        if self.untried > 0 {
            message += &format!("; {} groups were not tried", self.untried);
        }
        let code = self.failed.iter().map(|(_, failure)| failure.code).max()?;
        Some(Failure::new(code, message))
    }

    /// Builds the JSON output, which lists the groups that succeeded and those that failed. If
    /// `field` is given, each group's result is stored under that key. If a group failed, the
    /// output also carries the failure from `Self::failure`.
    pub(crate) fn output(&self, field: Option<&str>) -> Output {
        let done = self.done.iter().map(|(group, result)| {
            let mut entry = field.map_or_else(|| result.clone(), |it| json!({ it: result }));
            if !entry.is_object() {
                entry = json!({});
            }
            entry["group"] = (*group).into();
            entry
        });
        let failed = self.failed.iter().map(|(group, Failure { code, message, .. })| {
            json!({ "group": group, "code": *code as u8, "message": message })
        });
        let done: Value = done.collect();
        let failed: Value = failed.collect();
        Output::new(json!({ "groups": done, "failed": failed })).failing(self.failure())
    }

    /// Like `output`, but adds a line of text: `what`, followed by the groups in which the call
    /// succeeded.
    pub(crate) fn report(&self, field: Option<&str>, what: &str) -> Output {
        let groups: Vec<u64> = self.done.iter().map(|(group, _)| *group).collect();
        let line = (!groups.is_empty()).then(|| format!("{what} {}.", named("group", &groups)));
        self.output(field).lines(line)
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use raftcore_host::MemberStatus;

    use super::*;

    fn over(mut defaults: Value, given: &Value) -> Value {
        defaults.as_object_mut().unwrap().extend(given.as_object().unwrap().clone());
        defaults
    }

    /// Decodes a group's status as the tool does. The fields that are not given have defaults.
    pub(crate) fn group_status(given: &Value) -> Status {
        let mut group = over(json!(Status::default()), given);
        for member in group["members"].as_array_mut().unwrap() {
            *member = over(json!(MemberStatus::default()), member);
        }
        serde_json::from_value(group).unwrap()
    }

    #[test]
    fn a_status_that_lacks_a_number_is_refused() {
        let groups = vec![group_status(&json!({ "members": [{}] }))];
        let whole = json!(HostStatus { groups, ..HostStatus::default() });
        parse_status(whole.to_string().as_bytes()).unwrap();
        let own = ["group", "host", "member", "term", "last", "applied"].map(|it| ("", it));
        let members = ["host", "member"].map(|it| ("/members/0", it));
        for (place, field) in own.into_iter().chain(members) {
            let mut status = whole.clone();
            status["groups"][0].pointer_mut(place).unwrap().as_object_mut().unwrap().remove(field);
            let message = parse_status(status.to_string().as_bytes()).unwrap_err().message;
            assert!(message.contains(&format!("missing field `{field}`")), "{message}");
        }
    }
}
