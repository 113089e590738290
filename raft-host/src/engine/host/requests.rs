//! Dispatches the application's calls: calls on a group, opening or closing a group, and closing
//! the host.

use std::collections::BTreeMap;
use std::time::Duration;

use raftcore::Index;

use super::Engine;
use crate::engine::backups::source::{BackupSlot, Source};
use crate::engine::commands::Calls;
use crate::engine::commands::proposals::Proposal;
use crate::engine::context::Context;
use crate::engine::environment::{Ask, Awaited, Environment, Request};
use crate::engine::formats::command::{CommandKind, RequestHeader};
use crate::engine::formats::records::HOST_GROUP;
use crate::engine::group::{Group, Running};
use crate::engine::ids::{CallId, Caller, GroupId, HostId};
use crate::engine::machine::read::{Query, Reader};
use crate::engine::rules::inquiries::Purpose;
use crate::engine::rules::replies::Confirmation;
use crate::engine::rules::waits::{STOP_IT, Until, Wait};
use crate::types::address::Address;
use crate::types::error::{Error, number_answer};
use crate::types::state_machine::StateMachine;

/// The maximum number of pending watches (waits for a newer applied index) in a group. The same
/// limit applies separately to the group's other calls that wait for a condition.
const MAX_WAITS: usize = 65_536;

/// The fields that all calls share.
#[derive(Clone, Copy)]
struct Call {
    group: GroupId,
    caller: Caller,
    deadline: Duration,
}

impl Engine {
    /// Starts the new calls in the order in which they were made.
    pub(super) fn take_requests(&mut self, env: &mut dyn Environment) {
        let mut requests = std::mem::take(&mut self.inputs.requests);
        env.take_requests(&mut requests);
        for Request { group, call, deadline, what } in requests.drain(..) {
            self.inputs.calls += u64::from(call > 0);
            let caller = (call > 0).then_some(CallId(call));
            let call = Call { group: GroupId(group), caller, deadline };
            if let Err(error) = self.check_running().and_then(|()| self.on_request(call, what, env))
            {
                self.context.out.answer(caller, Err(error));
            }
        }
        self.inputs.requests = requests;
    }

    fn check_running(&self) -> Result<(), Error> {
        self.stopped.as_ref().map_or(Ok(()), |reason| Err(Error::stopped(reason.clone())))
    }

    // To avoid copying the request, this function and its helpers for writes and reads are inlined.
    #[inline(always)]
    fn on_request(
        &mut self,
        call: Call,
        what: Ask,
        env: &mut dyn Environment,
    ) -> Result<(), Error> {
        let indexes = || {
            let running = self.groups.running(call.group);
            running.map(Running::indexes).unwrap_or_default()
        };
        match what {
            Ask::Open { machine, members } => self.open_group(call, machine, members.map(|it| *it)),
            Ask::CloseGroup { deletes } => self.close_group(call, deletes, env),
            Ask::DeleteGroup => self.delete_group(call, env),
            Ask::CloseHost => {
                // Let the commands that wait for the sync complete first.
                self.finish_background_sync(env);
                self.begin_closing(call.caller, call.deadline);
                Ok(())
            }
            Ask::Found => self.order_founding(call.caller, call.deadline),
            Ask::Propose(kind, command) => self.propose(call, kind, command),
            Ask::ProposeOnce { id, command } => {
                let options = &self.context.settings.options;
                let window = options.request_window.as_micros().try_into().unwrap_or(u64::MAX);
                let header =
                    RequestHeader { id: &id, window, max_bytes: options.max_request_bytes };
                self.propose(call, CommandKind::Once, header.before(&command))
            }
            Ask::Read { reader, min_index } => self.add_read(call, reader, min_index),
            Ask::CatchUpWithMembers => self.catch_up_with_members(call),
            Ask::WaitForNewer(index) => {
                let Call { group, caller, deadline } = call;
                let calls = self.calls_with_place(group, |calls| calls.reads.watches())?;
                let watch = Query { caller, reader: Reader::Index, deadline };
                calls.reads.push_local(index.saturating_add(1), watch);
                Ok(())
            }
            Ask::WatchLeadership(term) => self.wait(call, Until::LeadershipChanges(term)),
            Ask::Resign { term, has_failed } => self.resign(call, term, has_failed),
            Ask::WaitUntilVoter(host) => self.wait(call, Until::Votes(HostId(host))),
            Ask::WaitUntilAt { host, address, awaited } => {
                self.wait_until_at(call, HostId(host), &address, awaited)
            }
            Ask::Transfer(host) => self.wait(call, Until::Leads(HostId(host))),
            Ask::HandOver => self.wait(call, Until::AnotherLeads),
            Ask::WaitUntilSafeToStop => {
                let wanted = Confirmation { applied: indexes().0, asked: self.context.now() };
                self.wait(call, Until::OthersHave(wanted))
            }
            Ask::Snapshot => self.snapshot(call, indexes().1),
            Ask::SnapshotFor(slot) => self.snapshot_for(call, indexes().1, &slot),
            Ask::Upgrade => self.inquire(call, Purpose::Upgrade),
            Ask::CheckUpgrade => self.inquire(call, Purpose::CheckUpgrade),
            Ask::Verify => self.inquire(call, Purpose::Verify),
            Ask::SkipCommand(command) => self.inquire(call, Purpose::Skip(command)),
            Ask::FailedCommand => {
                let group = self.groups.for_call(call.group)?;
                self.context.out.answer(call.caller, group.failed_command());
                Ok(())
            }
            Ask::Cancel(number) => {
                self.calls(call.group)?.cancel(CallId(number));
                self.context.out.answer(call.caller, Ok(Vec::new()));
                Ok(())
            }
            Ask::Withdraw(number) => self.withdraw(call, CallId(number)),
            Ask::OpenSnapshot(slot) => self.open_snapshot(call, &slot),
            Ask::CheckSnapshot => self.pass_on(call, Running::check_snapshot),
        }
    }

    fn withdraw(&mut self, call: Call, withdrawn: CallId) -> Result<(), Error> {
        if call.group == HOST_GROUP {
            self.withdraw_order(withdrawn);
        } else {
            self.groups.for_call(call.group)?.withdraw(withdrawn, &mut self.context);
        }
        self.context.out.answer(call.caller, Ok(Vec::new()));
        Ok(())
    }

    fn resign(&mut self, call: Call, term: u64, has_failed: bool) -> Result<(), Error> {
        if has_failed {
            let reason = "the leader's task has failed: this member gives up its term, so that the \
                          task starts again here or on another member";
            self.context.warn(call.group, reason);
        }
        self.pass_on(call, |group, context| group.resign(term, context))
    }

    fn snapshot(&mut self, call: Call, index: Index) -> Result<(), Error> {
        self.with_running(call.group, |group, _| {
            group.keep_for_call(index);
            Ok(())
        });
        self.wait(call, Until::Saved(index))
    }

    fn snapshot_for(&mut self, call: Call, index: Index, slot: &BackupSlot) -> Result<(), Error> {
        self.with_running(call.group, |group, _| {
            group.keep_for_backup(index, slot.watch());
            Ok(())
        });
        self.wait(call, Until::Saved(index))
    }

    fn open_snapshot(&mut self, call: Call, slot: &BackupSlot) -> Result<(), Error> {
        self.calls(call.group)?;
        let storage = self.context.disk.folder.group(call.group.0)?;
        match Source::open(&storage, self.context.clocks.time) {
            Ok(source) => slot.put(source),
            Err(error) => {
                self.pass_on(Call { caller: None, ..call }, Running::check_snapshot)?;
                return Err(error);
            }
        }
        self.context.out.answer(call.caller, Ok(Vec::new()));
        Ok(())
    }

    /// Passes a call that has no result of its own to the group, if the group is running.
    fn pass_on(
        &mut self,
        call: Call,
        act: impl FnOnce(&mut Running, &mut Context),
    ) -> Result<(), Error> {
        self.calls(call.group)?;
        self.with_running(call.group, |group, context| {
            act(group, context);
            Ok(())
        });
        self.context.out.answer(call.caller, Ok(Vec::new()));
        Ok(())
    }

    fn calls(&mut self, id: GroupId) -> Result<&mut Calls, Error> {
        self.groups.for_call(id)?.calls()
    }

    fn inquire(&mut self, call: Call, purpose: Purpose) -> Result<(), Error> {
        let group = self.groups.for_call(call.group)?;
        group.inquire(purpose, call.caller, call.deadline, &mut self.context)
    }

    /// Returns a group's pending calls, so that the caller can add a new call. `count` must return
    /// how many calls of the same kind as the new call are pending. Fails if that number has
    /// reached [`MAX_WAITS`].
    fn calls_with_place(
        &mut self,
        id: GroupId,
        count: fn(&Calls) -> usize,
    ) -> Result<&mut Calls, Error> {
        let calls = self.groups.for_call(id)?.calls()?;
        if calls.is_full(&mut self.context.out, |calls| count(calls) >= MAX_WAITS) {
            let reason = format!(
                "{MAX_WAITS} watches or other waiting calls are already pending in this group: \
                 let several clients share one call"
            );
            return Err(Error::not_accepted(reason));
        }
        Ok(calls)
    }

    /// Urgent calls may fill `max_waiting_bytes` a second time, so that they pass a full queue.
    #[inline(always)]
    fn calls_with_room(&mut self, id: GroupId, is_urgent: bool) -> Result<&mut Calls, Error> {
        let limit = self.context.settings.options.max_waiting_bytes;
        let limit = if is_urgent { limit.saturating_mul(2) } else { limit };
        let calls = self.groups.for_call(id)?.calls()?;
        if calls.is_full(&mut self.context.out, |calls| calls.bytes() > limit) {
            return Err(Error::not_accepted("too many calls wait on this host"));
        }
        Ok(calls)
    }

    #[inline(always)]
    fn propose(&mut self, call: Call, kind: CommandKind, command: Vec<u8>) -> Result<(), Error> {
        let proposal = Proposal::new(call.caller, kind, command, self.context.now(), call.deadline);
        self.calls_with_room(call.group, proposal.is_urgent())?.proposals.push(proposal);
        Ok(())
    }

    #[inline(always)]
    fn add_read(
        &mut self,
        call: Call,
        reader: Reader,
        min_index: Option<u64>,
    ) -> Result<(), Error> {
        let query = Query { caller: call.caller, reader, deadline: call.deadline };
        let reads = &mut self.calls_with_room(call.group, false)?.reads;
        match min_index {
            Some(min_index) => reads.push_local(min_index, query),
            None => reads.push(query),
        }
        Ok(())
    }

    /// A restored group holds its reads while it waits for its hosts, but it has only one voter.
    fn catch_up_with_members(&mut self, call: Call) -> Result<(), Error> {
        match self.groups.running(call.group).is_some_and(|group| group.awaits_hosts) {
            true => self.wait(call, Until::CaughtUp),
            false => self.add_read(call, Reader::Index, None),
        }
    }

    fn wait_until_at(
        &mut self,
        call: Call,
        host: HostId,
        address: &str,
        awaited: Awaited,
    ) -> Result<(), Error> {
        let context = &mut self.context;
        let mut at = None;
        if host != context.host() {
            at = Some(context.peers.directory.ask_who_is_at(host, address));
            context.have_members_changed = true;
        } else if let Some(own) = &context.settings.address
            && Address::differ(own, address)
        {
            return Err(Error::unknown(format!("host {host} runs at {own}: {STOP_IT}")));
        }
        let wanted = Confirmation { applied: Index::ZERO, asked: context.now() };
        self.wait(call, Until::HasRole { host, at, awaited, wanted })
    }

    fn wait(
        &mut self,
        Call { group: id, caller, deadline }: Call,
        until: Until,
    ) -> Result<(), Error> {
        let wait = Wait { caller, deadline, until };
        let is_running = self.groups.running(id).is_some();
        let calls = self.calls_with_place(id, |calls| calls.waits.iter().len())?;
        let mut result = Ok(());
        match wait.until {
            _ if is_running => self.with_running(id, |group, context| {
                result = group.wait(wait, context);
                Ok(())
            }),
            Until::Leads(host) => {
                result = Err(Error::not_accepted(format!(
                    "host {host} is not a member yet: the group has not started here"
                )));
            }
            Until::LeadershipChanges(1..) => self.context.out.answer(caller, number_answer(0)),
            _ => calls.waits.push(wait),
        }
        result
    }

    fn open_group(
        &mut self,
        Call { group: id, caller, .. }: Call,
        machine: Box<dyn StateMachine>,
        members: Option<BTreeMap<u64, String>>,
    ) -> Result<(), Error> {
        check_group_id(id)?;
        if self.groups.get(id).is_some() {
            return Err(Error::misuse(format!("group {id} is open already")));
        }
        self.groups.insert(id, Group::open(id, (machine, members), caller, &mut self.context));
        Ok(())
    }

    fn delete_group(&mut self, call: Call, env: &mut dyn Environment) -> Result<(), Error> {
        if self.groups.get(call.group).is_some_and(|group| !group.has_ended()) {
            return Err(Error::misuse(format!(
                "group {} runs or waits on this host: close the group or the host, or remove a \
                 running member from its group",
                call.group
            )));
        }
        self.close_group(call, true, env)
    }

    fn close_group(
        &mut self,
        call: Call,
        deletes: bool,
        env: &mut dyn Environment,
    ) -> Result<(), Error> {
        self.finish_background_sync(env);
        self.check_running()?;
        self.cancel_transfers(call.group, env);
        check_group_id(call.group)?;
        if self.groups.get(call.group).is_none() {
            self.groups.insert(call.group, Group::closed(call.group));
        }
        if let Some(group) = self.groups.touch(call.group) {
            group.close((call.caller, call.deadline, Ok(Vec::new())), deletes, &mut self.context);
        }
        Ok(())
    }
}

fn check_group_id(id: GroupId) -> Result<(), Error> {
    if id == HOST_GROUP {
        Err(Error::misuse("group 0 is reserved for the host: use an id above zero"))
    } else {
        Ok(())
    }
}
