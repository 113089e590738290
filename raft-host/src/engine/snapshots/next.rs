//! Decides which snapshot a group saves next: one pure function of its schedule and some facts.

use std::time::Duration;

use raftcore::Index;

use super::schedule::{Kind, Schedule};

/// Each field is an observation. Only the first two matter unless the group stores stubs.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Facts {
    /// Whether a received snapshot waits for its restore.
    pub(crate) is_blocked: bool,
    /// Whether the log's growth or a request calls for a snapshot.
    pub(crate) is_due: bool,
    /// Whether a call or a member waits for a snapshot, and cannot use the stored one.
    pub(crate) is_needed: bool,
    /// Whether a call, a backup or a member can use the stored snapshot, and has not opened it yet.
    pub(crate) is_awaited: bool,
    /// Whether the disk is tight, or has no room for another whole snapshot.
    pub(crate) lacks_room: bool,
}

pub(crate) fn next(schedule: &Schedule, facts: Facts, now: Duration) -> Option<Kind> {
    if facts.is_blocked || !schedule.may_begin(now) {
        return None;
    }
    if !schedule.stores_stubs() {
        return facts.is_due.then_some(Kind::Whole);
    }
    // A stub frees the space of a whole snapshot, which the log or the next one may need.
    let is_in_the_way = schedule.has_whole(Index(1)) && facts.lacks_room;
    if facts.is_needed && !is_in_the_way {
        return Some(Kind::Whole);
    }
    ((facts.is_due || is_in_the_way) && !facts.is_awaited).then_some(Kind::Stub)
}
