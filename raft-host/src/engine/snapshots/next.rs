//! Decides which snapshot a group saves next: one pure function of its schedule and some facts.

use std::time::Duration;

use super::schedule::{Kind, Schedule};

/// Each field is an observation. Only the first three matter unless the group stores stubs.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Facts {
    /// Whether a received snapshot waits for its restore.
    pub(crate) is_blocked: bool,
    /// Whether the log's growth or a request calls for a snapshot.
    pub(crate) is_due: bool,
    /// Whether a member may have a part of a file at the applied index. Its transfer would resume
    /// with another file of that index and term, and so mix the two.
    pub(crate) may_resume: bool,
    /// Whether a call or a member waits for a snapshot, and cannot use the stored one.
    pub(crate) is_needed: bool,
    /// Whether a call, a backup or a member can use the stored snapshot, and has not opened it yet.
    pub(crate) is_awaited: bool,
    /// Whether a member may still come for the stored snapshot.
    pub(crate) is_undelivered: bool,
    /// Whether the disk is tight, or has no room for another whole snapshot.
    pub(crate) lacks_room: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Next {
    Nothing,
    Save(Kind),
    /// A new term lets the leader replace its file. That needs only the members' votes, whereas a
    /// new entry would need their logs, and so perhaps that file.
    NewTerm,
}

pub(crate) fn next(schedule: &Schedule, facts: Facts, now: Duration) -> Next {
    if facts.is_blocked || !schedule.may_begin(now) {
        return Next::Nothing;
    }
    if schedule.is_unreadable() && facts.may_resume {
        return Next::NewTerm;
    }
    if !schedule.stores_stubs() {
        return if facts.is_due { Next::Save(Kind::Whole) } else { Next::Nothing };
    }
    // A stub frees the space of a whole snapshot, which the log or the next one may need.
    let is_in_the_way = schedule.has_copy() && facts.lacks_room;
    if facts.is_needed && !is_in_the_way {
        return Next::Save(Kind::Whole);
    }
    let has_served = schedule.has_temporary_copy() && !facts.is_undelivered;
    let is_due = facts.is_due || is_in_the_way || has_served;
    if is_due && !facts.is_awaited && !facts.may_resume {
        Next::Save(Kind::Stub)
    } else {
        Next::Nothing
    }
}

#[cfg(test)]
mod tests {
    use raftcore::Index;

    use super::super::schedule::Stored;
    use super::*;

    fn all_facts() -> impl Iterator<Item = Facts> {
        (0..1 << 7).map(|bits: u8| {
            let has = |bit: u8| bits >> bit & 1 == 1;
            Facts {
                is_blocked: has(0),
                is_due: has(1),
                may_resume: has(2),
                is_needed: has(3),
                is_awaited: has(4),
                is_undelivered: has(5),
                lacks_room: has(6),
            }
        })
    }

    fn all_schedules() -> impl Iterator<Item = Schedule> {
        (0..1 << 4).map(|bits: u8| {
            let has = |bit: u8| bits >> bit & 1 == 1;
            let kind = if has(0) { Kind::Stub } else { Kind::Whole };
            let mut schedule = Schedule::default();
            schedule.set_stores_stubs(has(1));
            let stored = Stored { index: Index(7), kind, ..Stored::default() };
            schedule.last_called = Index(if has(2) { 7 } else { 0 });
            schedule.on_loaded(stored, 0, 0);
            if has(3) {
                schedule.request_replacement(Duration::ZERO, Duration::ZERO);
            }
            schedule
        })
    }

    #[test]
    fn every_decision_has_a_reason_and_spares_what_others_wait_for() {
        for schedule in all_schedules() {
            for facts in all_facts() {
                let may_mix = schedule.is_unreadable() && facts.may_resume;
                let wants_whole =
                    if schedule.stores_stubs() { facts.is_needed } else { facts.is_due };
                let is_right = match next(&schedule, facts, Duration::ZERO) {
                    Next::Nothing if facts.is_blocked => true,
                    _ if facts.is_blocked => false,
                    Next::NewTerm => may_mix,
                    Next::Save(Kind::Whole) => wants_whole && !may_mix,
                    Next::Save(Kind::Stub) => {
                        schedule.stores_stubs() && !facts.is_awaited && !facts.may_resume
                    }
                    Next::Nothing => !wants_whole || schedule.has_copy() && facts.lacks_room,
                };
                assert!(is_right, "{schedule:?} with {facts:?}");
            }
        }
    }
}
