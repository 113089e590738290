//! Events.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use std::ffi::{c_char, c_void};

use ::raftcore_host::Event;

use crate::abi::slice::raftcore_ids;
use crate::host::answer::to_c;
use crate::host::threads::call_back;
use crate::storage::callbacks::raftcore_finalizer_fn;

/// The kind of an event.
pub type raftcore_event_kind = i32;
/// An event that has no specific kind.
pub const RAFTCORE_EVENT_OTHER: raftcore_event_kind = 0;
/// The group's leader has changed. The event's host field is the new leader, or zero if no leader
/// is known. The leader itself gets this event once its state is up to date.
pub const RAFTCORE_EVENT_LEADER: raftcore_event_kind = 1;
/// The members of a group have changed.
pub const RAFTCORE_EVENT_MEMBERS: raftcore_event_kind = 2;
/// A snapshot was created, sent or received.
pub const RAFTCORE_EVENT_SNAPSHOT: raftcore_event_kind = 3;
/// A new group is waiting for its founders (its initial members).
pub const RAFTCORE_EVENT_WAITS_FOR_FOUNDERS: raftcore_event_kind = 4;
/// A host has become unreachable, or reachable again.
pub const RAFTCORE_EVENT_CONNECTION: raftcore_event_kind = 5;
/// A problem occurred that does not stop the host.
pub const RAFTCORE_EVENT_WARNING: raftcore_event_kind = 6;
/// This host has stopped running a group, because of an error that it cannot recover from.
pub const RAFTCORE_EVENT_STOPPED: raftcore_event_kind = 7;

/// An event for operators. It is valid only during the callback.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_event {
    /// sizeof(raftcore_event) in the library.
    pub struct_size: usize,
    /// The kind of the event.
    pub kind: raftcore_event_kind,
    /// Reserved; always zero.
    pub reserved: u32,
    /// The group's id, or zero if the event concerns all groups.
    pub group: u64,
    /// The id of the host that the event concerns, if any.
    pub host: u64,
    /// For RAFTCORE_EVENT_LEADER, the leader's term. For RAFTCORE_EVENT_SNAPSHOT, the index of the
    /// last entry in the snapshot.
    pub number: u64,
    /// For RAFTCORE_EVENT_MEMBERS, the voters. For RAFTCORE_EVENT_WAITS_FOR_FOUNDERS, the initial
    /// members that the group is waiting for.
    pub hosts: raftcore_ids,
    /// For RAFTCORE_EVENT_MEMBERS, the hosts that are learners (non-voting members).
    pub learners: raftcore_ids,
    /// The event as a line for a log, in UTF-8.
    pub text: *const c_char,
    /// Explicit padding on 32-bit ARM, so that fields added later always increase the struct's
    /// size.
    #[cfg(target_arch = "arm")]
    pub unused: u32,
}

sized!(raftcore_event);

/// Receives events on a thread of the host. If the callback is slow, it gets only the latest
/// events.
pub type raftcore_event_fn =
    Option<unsafe extern "C-unwind" fn(user_data: *mut c_void, event: *const raftcore_event)>;

/// The program's event callback.
pub(super) struct Receiver {
    pub(super) function: raftcore_event_fn,
    pub(super) user_data: *mut c_void,
    pub(super) finalizer: raftcore_finalizer_fn,
}

// SAFETY: the C header documents that the event callback is called on a thread of the host.
unsafe impl Send for Receiver {}
// SAFETY: the C header documents that the event callback runs on a thread of the host, and only one
// thread calls it at a time.
unsafe impl Sync for Receiver {}

impl Receiver {
    pub(super) fn receive(&self, event: &Event) {
        let text = to_c(&event.to_string());
        let mut view = raftcore_event {
            struct_size: size_of::<raftcore_event>(),
            kind: RAFTCORE_EVENT_OTHER,
            reserved: 0,
            group: 0,
            host: 0,
            number: 0,
            hosts: raftcore_ids::of(&[]),
            learners: raftcore_ids::of(&[]),
            text: text.as_ptr(),
            #[cfg(target_arch = "arm")]
            unused: 0,
        };
        match event {
            Event::Leader { group, host, term } => {
                (view.kind, view.group, view.number) = (RAFTCORE_EVENT_LEADER, *group, *term);
                view.host = host.unwrap_or_default();
            }
            Event::Members { group, voters, learners } => {
                (view.kind, view.group) = (RAFTCORE_EVENT_MEMBERS, *group);
                (view.hosts, view.learners) =
                    (raftcore_ids::of(voters), raftcore_ids::of(learners));
            }
            Event::Snapshot { group, index, .. } => {
                (view.kind, view.group, view.number) = (RAFTCORE_EVENT_SNAPSHOT, *group, *index);
            }
            Event::WaitsForFounders { group, hosts } => {
                (view.kind, view.group) = (RAFTCORE_EVENT_WAITS_FOR_FOUNDERS, *group);
                view.hosts = raftcore_ids::of(hosts);
            }
            Event::Connection { host, .. } => {
                (view.kind, view.host) = (RAFTCORE_EVENT_CONNECTION, *host);
            }
            Event::Warning { group, .. } => {
                (view.kind, view.group) = (RAFTCORE_EVENT_WARNING, *group);
            }
            Event::Stopped { group, .. } => {
                (view.kind, view.group) = (RAFTCORE_EVENT_STOPPED, *group);
            }
            _ => {}
        }
        if let Some(function) = self.function {
            // SAFETY: the program supplied the callback and its user_data, and we own the event.
            call_back(|| unsafe { function(self.user_data, &raw const view) });
        }
    }
}

impl Drop for Receiver {
    fn drop(&mut self) {
        if let Some(finalizer) = self.finalizer {
            // SAFETY: the C header promises that the finalizer is called once, after the last
            // event. This is its only call, and no more events follow.
            call_back(|| unsafe { finalizer(self.user_data) });
        }
    }
}
