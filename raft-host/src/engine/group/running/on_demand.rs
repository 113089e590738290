//! Finds out who needs a whole snapshot, on a host with `snapshots_on_demand`. Such a host writes
//! one only while a member or a call waits for it, and stubs otherwise.

use std::time::Duration;

use raftcore::{Index, Storage};

use super::Running;
use super::snapshots::retry_pause;
use crate::engine::backups::source::IsWaiting;
use crate::engine::context::Context;
use crate::engine::ids::MemberId;
use crate::engine::rules::waits::Until;
use crate::engine::snapshots::next::Facts;
use crate::engine::snapshots::schedule::Kind;
use crate::engine::state::applied::configuration_of;

/// How often the pause between two whole snapshots for members can double.
const MAX_DOUBLINGS: u32 = 6;

#[derive(Default)]
pub(super) struct OnDemand {
    /// The backups that have not opened a snapshot yet, each with the entry that it must cover.
    backups: Vec<(Index, IsWaiting)>,
    /// How many whole snapshots were attempted for members since `end_pause`.
    attempts: u32,
    /// The earliest time for the next of those attempts.
    retry_after: Duration,
}

impl OnDemand {
    /// Called when a transfer has succeeded, or the members have changed.
    pub(super) const fn end_pause(&mut self) {
        self.attempts = 0;
        self.retry_after = Duration::ZERO;
    }
}

impl Running {
    pub(super) fn set_stores_stubs(&mut self, stores_stubs: bool) {
        self.snapshots.set_stores_stubs(stores_stubs);
        self.storage.set_stores_stubs(stores_stubs);
    }

    /// Called after the `persist` for a stub. If that has stored nothing, a whole snapshot follows.
    pub(super) fn save_stub(&mut self, context: &mut Context) {
        if self.snapshots.stores_stubs() {
            self.save(Kind::Stub, Some(Box::new(|_| Ok(()))), context);
        } else {
            self.snapshots.on_given_up();
            context.saves.end(self.tag.group);
        }
    }

    /// Completes the facts for a group that stores stubs.
    pub(super) fn with_demand(&self, facts: Facts, context: &Context) -> Facts {
        let space = &context.disk.space;
        let room =
            self.snapshots.room_for(self.snapshots.expected_bytes(), &context.settings.options);
        Facts {
            is_needed: self.is_whole_needed(context),
            is_awaited: self.is_stored_awaited(context),
            lacks_room: space.is_tight() || !space.has_room_for(room) || self.lacks_room(context),
            ..facts
        }
    }

    /// Whether a call or a member waits for a snapshot, and cannot use the stored one.
    fn is_whole_needed(&self, context: &Context) -> bool {
        let is_unserved =
            |until: &Until| matches!(until, Until::Saved(at) if !self.snapshots.has_whole(*at));
        self.calls.waits.any(is_unserved)
            || context.now() >= self.on_demand.retry_after
                && self.members_in_need(context).any(|member| !self.is_stored_for(member))
    }

    /// Whether a call, a backup or a member can use the stored snapshot, and has not opened it yet.
    pub(super) fn is_stored_awaited(&self, context: &Context) -> bool {
        let covers = |index: &Index| self.snapshots.has_whole(*index);
        self.calls.waits.any(|until| matches!(until, Until::Saved(index) if covers(index)))
            || self.on_demand.backups.iter().any(|(at, is_waiting)| is_waiting() && covers(at))
            || self.members_in_need(context).any(|member| self.is_stored_for(member))
            || self.may_resume_transfer()
    }

    /// Whether a transfer could resume with another file for the same index and term, and so mix
    /// the two. That needs a snapshot of which a member may have a part, and no entry since.
    fn may_resume_transfer(&self) -> bool {
        let applied = self.applied_index();
        self.leadership.as_ref().is_some_and(|it| it.sent_snapshot == applied)
            && self.members().iter().any(|it| self.match_index(it.id) < applied)
    }

    /// On the leader: the connected members for which a transfer was ordered and has not begun.
    fn members_in_need(&self, context: &Context) -> impl Iterator<Item = MemberId> {
        let is_in_need = |id: &MemberId| {
            let seen = self.members().get(*id).map(|member| self.observe(member, context));
            seen.is_some_and(|seen| seen.is_host_live && seen.is_running)
                && self.storage.first_index().is_ok_and(|it| self.match_index(*id).next() < it)
        };
        self.leadership.iter().flat_map(|it| &it.awaiting_snapshot).copied().filter(is_in_need)
    }

    /// Whether the stored snapshot can be sent to `member`.
    fn is_stored_for(&self, member: MemberId) -> bool {
        let stored = self.storage.snapshot().ok().filter(|it| self.snapshots.has_whole(it.index()));
        let stored = stored.zip(member.node()).map(|(it, node)| self.offered_to(node, it));
        let configuration = stored.and_then(|it| configuration_of(&it.conf_state).ok());
        configuration.zip(member.node()).is_some_and(|(it, node)| it.contains(node))
    }

    /// Records whether a member waits for the start of a transfer.
    pub(super) fn set_awaits_snapshot(&mut self, member: MemberId, awaits: bool) {
        if let Some(leadership) = &mut self.leadership {
            leadership.awaiting_snapshot.retain(|it| *it != member);
            leadership.awaiting_snapshot.extend(awaits.then_some(member));
        }
    }

    /// Keeps the snapshot that covers `index` until the backup has opened it or has ended.
    pub(crate) fn keep_for_backup(&mut self, index: Index, backup: IsWaiting) {
        self.on_demand.backups.retain(|(_, is_waiting)| is_waiting());
        self.on_demand.backups.push((index, backup));
    }

    /// Called when the writing of a whole snapshot has ended. The pause also follows a success: if
    /// the transfer keeps failing, a tight disk would else alternate between both kinds at once.
    pub(super) fn pause_for_members(&mut self, context: &Context) {
        if self.members_in_need(context).next().is_some() {
            let OnDemand { attempts, retry_after, .. } = &mut self.on_demand;
            *retry_after = context.now() + retry_pause(context) * (1 << *attempts);
            *attempts = MAX_DOUBLINGS.min(*attempts + 1);
        }
    }
}
