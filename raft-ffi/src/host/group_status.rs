//! Status of a group.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use std::ffi::{CString, c_char};

use ::raftcore_host::{Health, MemberStatus, Status};

use crate::abi::error::raftcore_error;
use crate::abi::owned;
use crate::abi::slice::{Out, raftcore_buffer, raftcore_ids, raftcore_slice};
use crate::abi::status::raftcore_status;
use crate::host::answer::to_c;
use crate::host::group::{self, raftcore_group};

/// The health of a member. If several states apply, the worst is reported.
pub type raftcore_health = i32;
/// The member's health is unknown, because only the leader tracks the health of members.
pub const RAFTCORE_HEALTH_UNKNOWN: raftcore_health = 0;
/// The member applies committed entries within an election timeout.
pub const RAFTCORE_HEALTH_HEALTHY: raftcore_health = 1;
/// The member keeps up with the leader, but a disk sync takes more than a third of an election
/// timeout.
pub const RAFTCORE_HEALTH_SLOW_DISK: raftcore_health = 2;
/// The member is missing log entries, or its state machine has a backlog of entries to apply.
pub const RAFTCORE_HEALTH_BEHIND: raftcore_health = 3;
/// The member's disk is nearly full. Its free space covers only the reserve (reserve_bytes) and the
/// room needed for a snapshot.
pub const RAFTCORE_HEALTH_DISK_FULL: raftcore_health = 4;
/// The member's host is connected, but the group is not open there or has stopped.
pub const RAFTCORE_HEALTH_NOT_RUNNING: raftcore_health = 5;
/// The member's host is disconnected or does not respond.
pub const RAFTCORE_HEALTH_DOWN: raftcore_health = 6;
/// The member's host is running, but has lost its data.
pub const RAFTCORE_HEALTH_LOST: raftcore_health = 7;

/// A member of a group.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_member {
    /// The id of the member's host.
    pub host: u64,
    /// The number that the group assigned to the member, which is distinct from the host id. Member
    /// numbers are never reused.
    pub number: u64,
    /// The member's network address, as stored in the group's replicated state.
    pub address: *const c_char,
    /// On the leader: the number of entries by which the member lags behind. -1 if this host does
    /// not know the lag, or if the member has lost its data.
    pub lag: i64,
    /// Milliseconds since this host last received a message from the member. -1 if it never has, or
    /// if the member is this host.
    pub last_contact_ms: i64,
    /// 1 for a voter; 0 for a member that is catching up or never votes.
    pub is_voter: u32,
    /// Reserved; always zero.
    pub reserved: u32,
    /// 1 if the member's host has lost its disk and runs on a different data folder. The member
    /// casts no vote until it is added again.
    pub is_lost: u32,
    /// Reserved; always zero.
    pub reserved2: u32,
    /// The metadata that the member's host set in raftcore_host_options.metadata.
    pub metadata: raftcore_slice,
    /// 1 if raftcore_group_add_learner added the member, so it is not promoted automatically.
    pub never_votes: u32,
    /// Reserved; always zero.
    pub reserved3: u32,
    /// The member's health, which only the leader knows.
    pub health: raftcore_health,
    /// Reserved; always zero.
    pub reserved4: u32,
    /// How many bytes of the snapshot that this host is sending have reached the member.
    pub snapshot_sent_bytes: u64,
    /// The size of the snapshot that this host is sending to the member; zero if it sends none.
    pub snapshot_total_bytes: u64,
}

/// The members of a group, sorted by raftcore_member.number.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_members {
    /// The first element; NULL when there is none.
    pub items: *const raftcore_member,
    /// The number of elements.
    pub count: usize,
    /// The distance between consecutive elements in bytes.
    pub stride: usize,
}

/// One host's view of a group, at most one tick old.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_group_state {
    /// sizeof(raftcore_group_state) in the library.
    pub struct_size: usize,
    /// The group's id.
    pub group: u64,
    /// This host's id.
    pub host: u64,
    /// The number that the group assigned to this host's member (see raftcore_member.number); zero
    /// until this host is a member.
    pub number: u64,
    /// The id of the leader's host, or zero if this host knows no leader.
    pub leader: u64,
    /// This member's current Raft term.
    pub term: u64,
    /// The commit index.
    pub commit: u64,
    /// The index of the last entry that the state machine has applied.
    pub applied: u64,
    /// The index of the last entry in the log.
    pub last: u64,
    /// The number of commands applied since the group was created.
    pub commands: u64,
    /// The group's members.
    pub members: raftcore_members,
    /// Before the group's first start: the hosts that have not responded yet. In a restored group
    /// that lacks a majority: the hosts that have not joined.
    pub waits_for: raftcore_ids,
    /// The reason why the group has stopped on this host; NULL if it has not stopped.
    pub stopped: *const c_char,
    /// 1 if this member has caught up and sees a leader, so it can serve clients.
    pub is_ready: u32,
    /// 1 if the group is resting (idle): it sends no messages until a call or a failure wakes it.
    pub is_resting: u32,
    /// The state machine version that the group uses; zero before this host is a member.
    pub machine_version: u32,
    /// Reserved; always zero.
    pub reserved: u32,
    /// The index of the command whose failure stopped this member; zero if there is none.
    pub failed_command: u64,
    /// The indexes of the failing commands that an operator has skipped with
    /// raftcore_group_skip_command.
    pub skipped_commands: raftcore_ids,
    /// The number of snapshots that this member has begun to save since the group opened, with
    /// freeze or save. A stub does not count.
    pub saves: u64,
    /// The number of snapshots that the state machine has restored since the group opened.
    pub restores: u64,
    /// The number of calls of persist that have stored the state since the group opened.
    pub persists: u64,
}

sized!(raftcore_group_state since is_ready);

/// Writes a pointer to the group's current status to out. The call never blocks. The caller owns
/// the status and frees it with raftcore_group_state_destroy.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_status(
    group: *const raftcore_group,
    out: *mut *mut raftcore_group_state,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (group, out) = unsafe { (group::of(group)?, Out::required(out, "out")?) };
        out.write(owned::give(Backing::of(group.within(0).status()), Backing::view));
        Ok(())
    })
}

/// Frees the result of raftcore_group_status. NULL is allowed.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_state_destroy(state: *mut raftcore_group_state) {
    // SAFETY: the pointer is NULL or came from `raftcore_group_status`.
    guard!(else (), { unsafe { owned::take_back::<_, Backing>(state) } });
}

/// Writes the status of a group to out as a JSON object. The call never blocks. The caller owns the
/// buffer and frees it with raftcore_buffer_free.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_status_json(
    group: *const raftcore_group,
    out: *mut raftcore_buffer,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (group, out) = unsafe { (group::of(group)?, Out::required(out, "out")?) };
        out.write(raftcore_buffer::owning(group.within(0).status().to_json()));
        Ok(())
    })
}

/// The data that a `raftcore_group_state` points into.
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
            saves: status.saves,
            restores: status.restores,
            persists: status.persists,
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
            snapshot_sent_bytes: member.snapshot_sent_bytes,
            snapshot_total_bytes: member.snapshot_total_bytes,
        }
    }
}
