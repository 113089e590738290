//! Looking at a group.

#![allow(non_camel_case_types, reason = "the names are those of the C header")]

use std::ffi::{CString, c_char};

use ::raftcore_host::{Health, MemberStatus, Status};

use crate::abi::error::raftcore_error;
use crate::abi::owned;
use crate::abi::slice::{Out, raftcore_buffer, raftcore_ids, raftcore_slice};
use crate::abi::status::raftcore_status;
use crate::host::answer::to_c;
use crate::host::group::{self, raftcore_group};

/// How a member is. The worst state that applies counts.
pub type raftcore_health = i32;
/// Only the leader knows the health of the members.
pub const RAFTCORE_HEALTH_UNKNOWN: raftcore_health = 0;
/// It applies what is committed within an election timeout.
pub const RAFTCORE_HEALTH_HEALTHY: raftcore_health = 1;
/// It does so too, but a sync takes more than a third of an election timeout.
pub const RAFTCORE_HEALTH_SLOW_DISK: raftcore_health = 2;
/// It lacks entries, or they wait for its state machine.
pub const RAFTCORE_HEALTH_BEHIND: raftcore_health = 3;
/// Only the reserve and the room for a snapshot are left of its disk.
pub const RAFTCORE_HEALTH_DISK_FULL: raftcore_health = 4;
/// Its host is connected, but has not opened the group, or has stopped in it.
pub const RAFTCORE_HEALTH_NOT_RUNNING: raftcore_health = 5;
/// Its host is not connected, or is silent.
pub const RAFTCORE_HEALTH_DOWN: raftcore_health = 6;
/// Its host runs without its data.
pub const RAFTCORE_HEALTH_LOST: raftcore_health = 7;

/// A member of a group.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_member {
    /// Its host.
    pub host: u64,
    /// Its number in the group, which is never used again.
    pub number: u64,
    /// Its replicated address.
    pub address: *const c_char,
    /// On the leader: how many entries it is behind. -1: not known here, or it is lost.
    pub lag: i64,
    /// How many milliseconds ago this host last heard from it. -1: never, or it is this host.
    pub last_contact_ms: i64,
    /// 1: it votes. 0: it is catching up, or never votes.
    pub is_voter: u32,
    /// Zero.
    pub reserved: u32,
    /// 1: its host runs on another folder than this member's: it has lost its disk. It does not
    /// count until it is added again.
    pub is_lost: u32,
    /// Zero.
    pub reserved2: u32,
    /// The metadata of its host's options.
    pub metadata: raftcore_slice,
    /// 1: raftcore_group_add_learner has added it, so it does not become a voter by itself.
    pub never_votes: u32,
    /// Zero.
    pub reserved3: u32,
    /// On the leader: how it is.
    pub health: raftcore_health,
    /// Zero.
    pub reserved4: u32,
}

/// The members of a group, by their number.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_members {
    /// The first; NULL when there is none.
    pub items: *const raftcore_member,
    /// How many.
    pub count: usize,
    /// The distance from one to the next in bytes.
    pub stride: usize,
}

/// The state of a group as a host sees it, a tick old at most.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_group_state {
    /// sizeof(raftcore_group_state) in the library.
    pub struct_size: usize,
    /// The group.
    pub group: u64,
    /// This host.
    pub host: u64,
    /// The number of this host as a member of the group; zero before it is one.
    pub number: u64,
    /// The host that leads; zero: none.
    pub leader: u64,
    /// The term.
    pub term: u64,
    /// The last committed entry.
    pub commit: u64,
    /// The last entry that the state machine has applied.
    pub applied: u64,
    /// The last entry of the log.
    pub last: u64,
    /// How many commands were applied since the group exists.
    pub commands: u64,
    /// The members.
    pub members: raftcore_members,
    /// Before the first start: the founders that have not answered yet.
    pub waits_for: raftcore_ids,
    /// Why this host has stopped in this group; NULL: it has not.
    pub stopped: *const c_char,
    /// 1: this member has caught up and sees a leader, so it can serve clients.
    pub is_ready: u32,
    /// 1: the group has nothing to do, and sends nothing until a call or a fault wakes it.
    pub is_resting: u32,
    /// The version of the state machine that is in force; zero before this host is a member.
    pub machine_version: u32,
    /// Zero.
    pub reserved: u32,
    /// The index of the command at which this member has stopped; zero: none.
    pub failed_command: u64,
    /// The indexes of the commands that an operator has skipped.
    pub skipped_commands: raftcore_ids,
}

sized!(raftcore_group_state since is_ready);

/// Writes the address of the state of a group to out. It never waits. The caller owns it and frees
/// it with raftcore_group_state_destroy.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_status(
    group: *const raftcore_group,
    out: *mut *mut raftcore_group_state,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller's promises for its arguments.
        let (group, out) = unsafe { (group::of(group)?, Out::required(out, "out")?) };
        out.write(owned::give(Backing::of(group.within(0).status()), Backing::view));
        Ok(())
    })
}

/// Frees what raftcore_group_status returned. NULL is allowed.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_state_destroy(state: *mut raftcore_group_state) {
    // SAFETY: it is NULL or came from `raftcore_group_status`.
    guard!(else (), { unsafe { owned::take_back::<_, Backing>(state) } });
}

/// Writes the state of a group to out as a JSON object. It never waits. The caller owns the buffer
/// and frees it with raftcore_buffer_free.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_status_json(
    group: *const raftcore_group,
    out: *mut raftcore_buffer,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller's promises for its arguments.
        let (group, out) = unsafe { (group::of(group)?, Out::required(out, "out")?) };
        out.write(raftcore_buffer::owning(group.within(0).status().to_json()));
        Ok(())
    })
}

/// What a `raftcore_group_state` points into.
struct Backing {
    status: Status,
    members: Vec<raftcore_member>,
    _addresses: Vec<CString>,
    stopped: Option<CString>,
}

impl Backing {
    fn of(status: Status) -> Self {
        let addresses: Vec<CString> =
            status.members.iter().map(|member| to_c(&member.address)).collect();
        let members = status.members.iter().zip(&addresses);
        let members = members.map(|(member, address)| raftcore_member::of(member, address));
        let members = members.collect();
        let stopped = status.stopped.as_deref().map(to_c);
        Self { status, members, _addresses: addresses, stopped }
    }

    fn view(&self) -> raftcore_group_state {
        let Self { status, members, .. } = self;
        raftcore_group_state {
            struct_size: size_of::<raftcore_group_state>(),
            group: status.group,
            host: status.host,
            number: status.member,
            leader: status.leader.unwrap_or_default(),
            term: status.term,
            commit: status.commit,
            applied: status.applied,
            last: status.last,
            commands: status.commands,
            members: raftcore_members {
                items: if members.is_empty() { std::ptr::null() } else { members.as_ptr() },
                count: members.len(),
                stride: size_of::<raftcore_member>(),
            },
            waits_for: raftcore_ids::of(&status.waits_for),
            stopped: self.stopped.as_ref().map_or(std::ptr::null(), |text| text.as_ptr()),
            is_ready: status.is_ready.into(),
            is_resting: status.is_resting.into(),
            machine_version: status.machine_version,
            reserved: 0,
            failed_command: status.failed_command.unwrap_or_default(),
            skipped_commands: raftcore_ids::of(&status.skipped_commands),
        }
    }
}

impl raftcore_member {
    fn of(member: &MemberStatus, address: &CString) -> Self {
        let contact = member.last_contact.map(|contact| contact.as_millis());
        Self {
            host: member.host,
            number: member.member,
            address: address.as_ptr(),
            lag: member.lag.map_or(-1, |lag| lag.try_into().unwrap_or(i64::MAX)),
            last_contact_ms: contact.map_or(-1, |ms| ms.try_into().unwrap_or(i64::MAX)),
            is_voter: member.is_voter.into(),
            reserved: 0,
            is_lost: member.is_lost.into(),
            reserved2: 0,
            metadata: raftcore_slice::of(&member.metadata),
            never_votes: member.never_votes.into(),
            reserved3: 0,
            health: match member.health {
                Some(Health::Healthy) => RAFTCORE_HEALTH_HEALTHY,
                Some(Health::SlowDisk) => RAFTCORE_HEALTH_SLOW_DISK,
                Some(Health::Behind) => RAFTCORE_HEALTH_BEHIND,
                Some(Health::DiskFull) => RAFTCORE_HEALTH_DISK_FULL,
                Some(Health::NotRunning) => RAFTCORE_HEALTH_NOT_RUNNING,
                Some(Health::Down) => RAFTCORE_HEALTH_DOWN,
                Some(Health::Lost) => RAFTCORE_HEALTH_LOST,
                _ => RAFTCORE_HEALTH_UNKNOWN,
            },
            reserved4: 0,
        }
    }
}
