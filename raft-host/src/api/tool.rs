//! Serves one CLI request through the same `Group` methods that a program would call.

use std::io::{self, Write};
use std::net::Shutdown;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use serde_json::json;

use crate::api::group::Group;
use crate::engine::{Ask, Awaited};
use crate::runtime::Link;
use crate::runtime::calls::{Callback, for_pending};
use crate::runtime::control::{Socket, status};
use crate::runtime::pending::Pending;
use crate::types::control::{Call, Reply, Request};
use crate::types::error::Error;
use crate::types::lock;
use crate::types::verification::Verification;

/// A client that neither sends nor reads for this long is closed.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(60);
/// How often to check that the CLI client is still connected, while its request is pending.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);

pub(super) fn serve(socket: &Arc<Socket>, link: &Arc<Link>) -> io::Result<()> {
    let mut stream = &***socket;
    stream.set_nonblocking(false)?;
    stream.set_read_timeout(Some(CLIENT_TIMEOUT))?;
    stream.set_write_timeout(Some(CLIENT_TIMEOUT))?;
    let Some(Request { call, groups, timeout }) = Request::read(&mut stream)? else {
        return Reply::Failed(unknown_call()).write(&mut stream);
    };
    if call == Call::Status {
        return Reply::Done(serde_json::to_vec(&status(link, &groups))?).write(&mut stream);
    }
    let mut calls = Vec::new();
    for id in groups {
        let (pending, callback) = Pending::new();
        let tool = Some(Arc::default());
        let group = Group { tool, ..Group::new(id, Arc::clone(link), timeout) };
        for_pending(|| start(&call, &group, socket, callback));
        calls.push((pending, group));
    }
    let (answers, groups): (Vec<_>, Vec<_>) = calls.into_iter().unzip();
    send_answers(answers, &groups, socket).inspect_err(|_| groups.iter().for_each(withdraw))
}

/// Sends each result, and before it the steps that were completed. Fails if the CLI has ended.
fn send_answers(answers: Vec<Pending>, groups: &[Group], socket: &Socket) -> io::Result<()> {
    let mut stream = &**socket;
    for pending in answers {
        loop {
            let is_done = pending.wait_at_most(CHECK_INTERVAL);
            for tool in groups.iter().filter_map(|group| group.tool.as_ref()) {
                let steps = std::mem::take(&mut *lock(&tool.steps));
                steps.into_iter().try_for_each(|it| Reply::Data(it.into()).write(&mut stream))?;
            }
            if is_done {
                break;
            }
            if has_ended(socket) {
                return Err(io::ErrorKind::BrokenPipe.into());
            }
        }
        pending.wait().map_or_else(Reply::Failed, Reply::Done).write(&mut stream)?;
    }
    Ok(())
}

/// Ends a request whose CLI has ended. No further step begins; what was proposed stands.
fn withdraw(group: &Group) {
    let Some(tool) = &group.tool else { return };
    group.is_closed.store(true, Ordering::Relaxed);
    let what = Ask::Withdraw(tool.last_call.load(Ordering::Relaxed));
    drop(Pending::of(|done| group.link.start(group.id, group.timeout, what, done)));
}

fn unknown_call() -> Error {
    // raft-cli/src/wording.rs matches the beginning of this message.
    Error::misuse(
        "the host does not know this request: use the tool from the same release as the host",
    )
}

/// Whether the client has disconnected. It sends nothing after its request, so a readable socket
/// means EOF.
fn has_ended(socket: &Socket) -> bool {
    poll(&mut [PollFd::new(&**socket, PollFlags::IN)], Some(&Timespec::default())) == Ok(1)
}

fn start(call: &Call, group: &Group, socket: &Arc<Socket>, done: Callback) {
    match call {
        Call::Found => group.start(Ask::Found, Box::new(|it| nothing(done)(it.map(drop)))),
        Call::DeleteGroup => {
            group.start(Ask::DeleteGroup, Box::new(|it| nothing(done)(it.map(drop))));
        }
        Call::AddMember(host, address) => group.add_member_with(*host, address, number(done)),
        Call::AddLearner(host, address) => group.add_learner_with(*host, address, number(done)),
        Call::WaitUntilAt(host, address) => {
            group.wait_until_at(*host, address.trim(), Awaited::RoleOnly, nothing(done));
        }
        Call::RemoveMember(host) => group.remove_member_with(*host, nothing(done)),
        Call::ReplaceMember(old, new, address) => {
            group.replace_member_with(*old, *new, address, nothing(done));
        }
        Call::TransferLeadership(host) => group.transfer_leadership_with(*host, nothing(done)),
        Call::HandOver => group.hand_over_with(nothing(done)),
        Call::Snapshot => group.snapshot_with(number(done)),
        Call::WaitUntilSafeToStop => group.wait_until_safe_to_stop_with(nothing(done)),
        Call::Upgrade => group.upgrade_with(Box::new(|it| number(done)(it.map(u64::from)))),
        Call::Verify => group.verify_with(Box::new(|answer| done(answer.map(verification)))),
        Call::FailedCommand => group.failed_command_with(done),
        Call::SkipCommand(index) => group.skip_command_with(*index, nothing(done)),
        Call::Backup { is_local } => {
            let group = if *is_local { group.local(0) } else { group.clone() };
            group.backup_with(Box::new(DataWriter(Arc::clone(socket))), number(done));
        }
        Call::Status => done(Err(unknown_call())),
    }
}

fn verification(found: Verification) -> Vec<u8> {
    let Verification { index, differing, silent } = found;
    json!({ "index": index, "differing": differing, "silent": silent }).to_string().into()
}

/// Sends a backup's bytes to the CLI. Nothing else is written to the socket until the backup has
/// ended.
struct DataWriter(Arc<Socket>);

impl Write for DataWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        // Shut the socket down after a write error. Part of the frame may have been sent, so the
        // client could not parse any later frame.
        let sent = Reply::Data(bytes.to_vec()).write(&mut &**self.0);
        sent.map(|()| bytes.len()).inspect_err(|_| drop(self.0.shutdown(Shutdown::Both)))
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn number(done: Callback) -> Callback<u64> {
    Box::new(|answer| done(answer.map(|number| number.to_string().into())))
}

fn nothing(done: Callback) -> Callback<()> {
    Box::new(|answer| done(answer.map(|()| "null".into())))
}
