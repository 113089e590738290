//! Opening a group. First, a job asks the state machine for its persisted state. The
//! records in the data folder then decide whether this host resumes as a member, creates the group,
//! or waits to be added to it.

use std::collections::BTreeMap;
use std::time::Duration;

use raftcore::Storage;

use super::founder::Founder;
use super::pending_member::PendingMember;
use super::{Ended, Group, Phase};
use crate::engine::commands::Calls;
use crate::engine::context::Context;
use crate::engine::disk::open_group;
use crate::engine::failure::Failure;
use crate::engine::formats::command::Origin;
use crate::engine::formats::records::GroupRecords;
use crate::engine::ids::{Caller, GroupId};
use crate::engine::jobs::Work;
use crate::engine::machine::{Machine, Task, Versions};
use crate::engine::rules::waits::{Until, Wait};
use crate::types::state_machine::StateMachine;

pub(super) struct Opening {
    /// The pending calls, including the call that opens the group.
    pub(super) calls: Calls,
    /// `None` while the state machine is lent to a job that calls it.
    pub(super) machine: Option<Machine>,
    /// The group's initial members, if the open call overrides those in the host's options.
    members: Option<BTreeMap<u64, String>>,
    /// Whether the group may open now. The engine opens only a limited number of groups per
    /// iteration of its event loop.
    is_admitted: bool,
}

impl Group {
    /// Starts opening a group. The application's call completes when the state machine is restored.
    pub(crate) fn open(
        id: GroupId,
        (machine, members): (Box<dyn StateMachine>, Option<BTreeMap<u64, String>>),
        caller: Caller,
        context: &mut Context,
    ) -> Self {
        let mut calls = Calls::new(Origin(context.random()));
        calls.waits.push(Wait { caller, deadline: Duration::MAX, until: Until::Restored });
        let machine = Machine::new(machine);
        let stored = context.disk.folder.group(id.0);
        let has_snapshot = stored.is_ok_and(|it| !it.snapshot().is_ok_and(|it| it.is_empty()));
        context.out.run(Work::Call {
            group: id,
            machine,
            versions: Versions::FIRST,
            task: Task::Recall { has_snapshot },
        });
        let opening = Opening { calls, machine: None, members, is_admitted: false };
        Self::new(id, Phase::Opening(Box::new(opening)))
    }

    /// A placeholder for a group that is not open, so that the group can be deleted.
    pub(crate) fn closed(id: GroupId) -> Self {
        let ended = Ended { reason: Failure::Closed.to_string(), ..Ended::default() };
        Self::new(id, Phase::Ended(Box::new(ended)))
    }

    pub(crate) fn admit_opening(&mut self) {
        if let Phase::Opening(opening) = &mut self.phase {
            opening.is_admitted = true;
        }
    }

    /// Opens the stored group or creates it, unless it must wait because too many groups are
    /// restoring snapshots.
    pub(super) fn continue_opening(&mut self, context: &mut Context) -> Result<(), Failure> {
        let Phase::Opening(opening) = &mut self.phase else { return Ok(()) };
        if !opening.is_admitted || opening.machine.is_none() {
            return Ok(());
        }
        let (storage, is_created) = open_group(&context.disk.folder, self.id)?;
        if !storage.snapshot()?.is_empty() && !context.restores.begin(self.id) {
            return Ok(());
        }
        let mut records =
            if is_created { GroupRecords::default() } else { GroupRecords::read(&storage)? };
        if records.is_restoring {
            return Err(Failure::RestoreInterrupted);
        }
        context.out.shared_status.set_stored(self.id.0, !records.is_gone());
        if records.member_identity.is_none() {
            // A claim is a stored record that this host has agreed to become a certain member.
            // Earlier releases wrote no claim for a founder, only the list of founders. If this
            // host is a founder, add the missing claim.
            records.claim_as_founder(context.endpoint());
        }
        let calls = std::mem::replace(&mut opening.calls, Calls::new(Origin(0)));
        let pending_member = PendingMember::new(storage, records, opening.machine.take(), calls);
        let members = opening.members.take();
        self.phase = Phase::Joining(Box::new(pending_member));
        self.choose_phase(members, context)?;
        self.publish(context);
        if !self.running().is_some_and(|running| running.is_restoring()) {
            context.restores.end(self.id);
            if let Some(caller) = self.take_opener() {
                context.out.answer(caller, Ok(Vec::new()));
            }
        }
        Ok(())
    }

    fn choose_phase(
        &mut self,
        members: Option<BTreeMap<u64, String>>,
        context: &mut Context,
    ) -> Result<(), Failure> {
        let Phase::Joining(pending_member) = &mut self.phase else { return Ok(()) };
        // Register the initial members' addresses, even if this host is already a member. This host
        // may have been stopped before the leader replicated those addresses to it.
        members.iter().for_each(|members| pending_member.list(members, context));
        if let Some(member_identity) = pending_member.records.member_identity {
            self.phase = Phase::Running(pending_member.start(member_identity, context)?);
            return Ok(());
        }
        let options = &context.settings.options;
        let members = members.as_ref().unwrap_or(&options.members);
        if !pending_member.records.may_found() || !options.founds(members) {
            return pending_member.forget_founders();
        }
        let founder = Box::new(Founder::new(pending_member, members, context)?);
        context.peers.is_joining = false;
        if let Phase::Joining(pending_member) = self.take_phase() {
            self.phase = Phase::Founding(pending_member, founder);
        }
        Ok(())
    }

    /// Removes and returns the caller that is waiting for the group to open, if there is one.
    pub(super) fn take_opener(&mut self) -> Option<Caller> {
        self.phase.calls().ok()?.waits.take_opener()
    }
}
