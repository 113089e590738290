//! Options of a host.

#![allow(non_camel_case_types, reason = "the names are those of the C header")]

use std::ffi::{CStr, c_char, c_void};
use std::ptr;
use std::sync::Arc;
use std::time::Duration;

use ::raftcore_host::{FirstStart, Options, Tls, binding};

use crate::abi::failure::Failure;
use crate::abi::sized::{self, Growing};
use crate::abi::slice::{self, raftcore_slice};
use crate::abi::status::{RAFTCORE_ERR_MISUSE, RAFTCORE_ERR_TOO_LARGE};
use crate::host::event::{Receiver, raftcore_event_fn};
use crate::storage::callbacks::raftcore_finalizer_fn;

/// A host's id and network address.
/// This struct never grows: no fields will be added.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_address {
    /// The id of the host.
    pub id: u64,
    /// A host name or an IP address, and a port: "db1.example:7001", "[::1]:7001".
    pub address: *const c_char,
}

/// Selects whether a host founds or joins a group of which its folder has never been a member.
/// Later starts ignore it.
pub type raftcore_first_start = i32;
/// The host founds the group if it is listed in members, and otherwise waits to be added. A founder
/// first waits 2.5 election timeouts for members of an existing group to connect, because it may
/// have lost its disk.
pub const RAFTCORE_FIRST_START_AUTO: raftcore_first_start = 0;
/// The host founds the group without waiting for an existing one. Use this only for the cluster's
/// very first start.
pub const RAFTCORE_FIRST_START_FOUND: raftcore_first_start = 1;
/// The host never founds a group, and waits to be added. This is the safe choice for every start
/// after the cluster's first.
pub const RAFTCORE_FIRST_START_JOIN: raftcore_first_start = 2;

/// The options of a host. A field that is 0 or NULL takes its default. Strings are UTF-8.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_host_options {
    /// sizeof(raftcore_host_options), set by the caller.
    pub struct_size: usize,
    /// This host's id. It must be above zero, and unique among the hosts of its groups.
    pub id: u64,
    /// The initial members, which must be the same on all hosts. A host that is not among them
    /// waits until a member adds it.
    pub members: *const raftcore_address,
    /// The number of elements.
    pub member_count: usize,
    /// The address to listen on. Default: this host's address in members.
    pub listen: *const c_char,
    /// The address that other hosts use to reach this host. Default: the listen address; if that is
    /// a wildcard, this host's address in members or the address that it was added with.
    pub address: *const c_char,
    /// The default timeout of calls, in milliseconds. Default 10,000.
    pub timeout_ms: u32,
    /// The minimum time without a leader before an election starts, in milliseconds. Default 1,000.
    pub election_timeout_ms: u32,
    /// A snapshot is taken when the log has grown by this many bytes, or by the size of the last
    /// snapshot if that is larger. Default 64 MiB.
    pub snapshot_bytes: u64,
    /// A snapshot is taken after this many entries, whatever their size. Default 1,000,000.
    pub snapshot_entries: u64,
    /// The rate limit for sending snapshots, in bytes per second. Default 256 MiB.
    pub snapshot_bytes_per_second: u64,
    /// The memory limit for the pending calls of each group, in bytes. Further calls are not
    /// accepted. Default 64 MiB.
    pub max_waiting_bytes: u64,
    /// The size of a log file in bytes. Default 16 MiB.
    pub segment_bytes: u64,
    /// Disk space in bytes that is reserved for writes accepted before the disk became full.
    /// Default 16 MiB.
    pub reserve_bytes: u64,
    /// The memory limit for recent log entries, in bytes. Default 64 MiB.
    pub memory_bytes: u64,
    /// A PEM file with the certificates of the authority that all hosts trust. It enables
    /// encryption and authentication. Default none: this host then talks only to its own machine.
    pub tls_authority: *const c_char,
    /// A file with the certificate of this host, for the name or the IP address in its address.
    pub tls_certificate: *const c_char,
    /// A file with the private key for tls_certificate.
    pub tls_key: *const c_char,
    /// 1 allows connections to other machines without encryption or authentication.
    pub allow_unencrypted_network: u32,
    /// Reserved; always zero.
    pub reserved: u32,
    /// Receives events about leaders, members, snapshots and faults. Default: warnings, stops and
    /// waits for founders are written to standard error.
    pub on_event: raftcore_event_fn,
    /// Passed to on_event.
    pub event_user_data: *mut c_void,
    /// Called once with event_user_data after the last event, also when opening the host fails. May
    /// be NULL.
    pub event_finalizer: raftcore_finalizer_fn,
    /// Whether this host founds its groups or joins them.
    pub first_start: raftcore_first_start,
    /// Reserved; always zero.
    pub reserved2: u32,
    /// The name of the cluster, 1 to 255 bytes. Hosts with different names refuse each other; a
    /// host without a name accepts all. The name is not stored. Default none.
    pub cluster: *const c_char,
    /// Explicit padding on 32-bit ARM, so that fields added later always increase the struct's
    /// size.
    #[cfg(target_arch = "arm")]
    pub unused: u32,
    /// Up to 1,024 bytes that every member shows in its status for this host, such as the address
    /// of its HTTP server. Default none.
    pub metadata: raftcore_slice,
    /// How long a group remembers a request id of raftcore_group_propose_once, in milliseconds.
    /// Default 600,000.
    pub request_window_ms: u64,
    /// The memory limit for request ids and their results in each group, in bytes. Default 64 MiB,
    /// at most 1 GiB.
    pub max_request_bytes: u64,
    /// The interval in milliseconds at which the host calls a state machine's persist function.
    /// Default: only with snapshots, and when the group is closed.
    pub persist_interval_ms: u32,
    /// 1: spread the leaders of the groups evenly over the hosts that are up and have this option.
    pub balance_leaders: u32,
    /// 1: the tool raftcore cannot reach this host. By default it can, through a local socket, for
    /// users who may write the folder.
    pub disable_control: u32,
    /// Reserved; always zero.
    pub reserved3: u32,
    /// 1: one thread runs all state machines, readers, their finalizers and the answer callbacks,
    /// so a slow one delays all groups. This is the default for programs compiled with the header
    /// of 0.1.1. 2 is for bindings only: as 1, but answer callbacks stay in the thread pool, so
    /// they must not run application code.
    pub single_thread: u32,
    /// Reserved; always zero.
    pub reserved4: u32,
}

sized!(raftcore_host_options since first_start);

impl raftcore_host_options {
    const EMPTY: Self = Self {
        struct_size: size_of::<Self>(),
        id: 0,
        members: ptr::null(),
        member_count: 0,
        listen: ptr::null(),
        address: ptr::null(),
        timeout_ms: 0,
        election_timeout_ms: 0,
        snapshot_bytes: 0,
        snapshot_entries: 0,
        snapshot_bytes_per_second: 0,
        max_waiting_bytes: 0,
        segment_bytes: 0,
        reserve_bytes: 0,
        memory_bytes: 0,
        tls_authority: ptr::null(),
        tls_certificate: ptr::null(),
        tls_key: ptr::null(),
        allow_unencrypted_network: 0,
        reserved: 0,
        on_event: None,
        event_user_data: ptr::null_mut(),
        event_finalizer: None,
        first_start: RAFTCORE_FIRST_START_AUTO,
        reserved2: 0,
        cluster: ptr::null(),
        #[cfg(target_arch = "arm")]
        unused: 0,
        metadata: raftcore_slice::EMPTY,
        request_window_ms: 0,
        max_request_bytes: 0,
        persist_interval_ms: 0,
        balance_leaders: 0,
        disable_control: 0,
        reserved3: 0,
        single_thread: 0,
        reserved4: 0,
    };
}

/// Copies the caller's C string. Returns `None` for NULL.
///
/// # Safety
/// `text` is NULL or a NUL-terminated string.
pub(super) unsafe fn text(text: *const c_char, name: &str) -> Result<Option<String>, Failure> {
    if text.is_null() {
        return Ok(None);
    }
    // SAFETY: the caller upholds this function's safety contract.
    let text = unsafe { CStr::from_ptr(text) }.to_str();
    let text = text.map_err(|_| misuse(format!("{name} is not UTF-8")))?;
    Ok(Some(text.to_owned()))
}

/// Reads the initial members of a host or a group.
///
/// # Safety
/// `members` points to `count` elements, whose strings are NULL or NUL-terminated.
pub(super) unsafe fn addresses(
    members: *const raftcore_address,
    count: usize,
    name: &str,
) -> Result<Vec<(u64, String)>, Failure> {
    let field = format!("{name}->address");
    let mut addresses = Vec::new();
    // SAFETY: the caller upholds this function's safety contract.
    for member in unsafe { slice::array(members, count, name) }? {
        // SAFETY: the caller upholds this function's safety contract.
        let address = unsafe { text(member.address, &field) }?;
        let address = address.ok_or_else(|| Failure::null(&field))?;
        if addresses.iter().any(|(id, _)| *id == member.id) {
            return Err(misuse(format!("{name} has host {} twice", member.id)));
        }
        addresses.push((member.id, address));
    }
    Ok(addresses)
}

pub(super) fn misuse(text: impl Into<String>) -> Failure {
    Failure::new(RAFTCORE_ERR_MISUSE, text.into())
}

/// Sets `field` to `number`, unless `number` is zero, which selects the default.
fn set<T: TryFrom<u64>>(field: &mut T, number: u64, name: &str) -> Result<(), Failure> {
    if number != 0 {
        let too_large = |_| {
            let text = format!("options->{name} is {number}, which is too large for this platform");
            Failure::new(RAFTCORE_ERR_TOO_LARGE, text)
        };
        *field = number.try_into().map_err(too_large)?;
    }
    Ok(())
}

/// # Safety
/// `options` is NULL or points to options whose strings are NUL-terminated.
pub(super) unsafe fn read(options: *const raftcore_host_options) -> Result<Options, Failure> {
    // SAFETY: the caller upholds this function's safety contract.
    let given = unsafe { sized::read(options, "options", raftcore_host_options::EMPTY) }?;
    // From here on, dropping `receiver` calls the finalizer, also on every error path.
    let receiver = Arc::new(Receiver {
        function: given.on_event,
        user_data: given.event_user_data,
        finalizer: given.event_finalizer,
    });
    // SAFETY: the caller upholds this function's safety contract.
    let members = unsafe { addresses(given.members, given.member_count, "options->members") }?;
    let mut options = Options::new(given.id, members);
    // SAFETY: the caller upholds this function's safety contract.
    unsafe {
        options.listen = text(given.listen, "options->listen")?;
        options.address = text(given.address, "options->address")?;
        options.cluster = text(given.cluster, "options->cluster")?;
        options.tls = tls(&given)?;
        options.metadata =
            slice::array(given.metadata.data, given.metadata.len, "options->metadata")?.to_vec();
    }
    if given.timeout_ms != 0 {
        options.timeout = Duration::from_millis(given.timeout_ms.into());
    }
    if given.election_timeout_ms != 0 {
        options.election_timeout = Duration::from_millis(given.election_timeout_ms.into());
    }
    if given.request_window_ms != 0 {
        options.request_window = Duration::from_millis(given.request_window_ms);
    }
    if given.persist_interval_ms != 0 {
        options.persist_interval = Some(Duration::from_millis(given.persist_interval_ms.into()));
    }
    options.balance_leaders = sized::switch(given.balance_leaders, "options->balance_leaders")?;
    options.control = !sized::switch(given.disable_control, "options->disable_control")?;
    set(&mut options.max_request_bytes, given.max_request_bytes, "max_request_bytes")?;
    set(&mut options.snapshot_bytes, given.snapshot_bytes, "snapshot_bytes")?;
    set(&mut options.snapshot_entries, given.snapshot_entries, "snapshot_entries")?;
    let rate = &mut options.snapshot_bytes_per_second;
    set(rate, given.snapshot_bytes_per_second, "snapshot_bytes_per_second")?;
    set(&mut options.max_waiting_bytes, given.max_waiting_bytes, "max_waiting_bytes")?;
    set(&mut options.log.segment_bytes, given.segment_bytes, "segment_bytes")?;
    set(&mut options.log.reserve_bytes, given.reserve_bytes, "reserve_bytes")?;
    set(&mut options.log.memory_bytes, given.memory_bytes, "memory_bytes")?;
    options.allow_unencrypted_network =
        sized::switch(given.allow_unencrypted_network, "options->allow_unencrypted_network")?;
    sized::reserved(given.reserved)?;
    sized::reserved(given.reserved2)?;
    sized::reserved(given.reserved3)?;
    sized::reserved(given.reserved4)?;
    choose_threads(&given, &mut options)?;
    options.first_start = match given.first_start {
        RAFTCORE_FIRST_START_AUTO => FirstStart::Auto,
        RAFTCORE_FIRST_START_FOUND => FirstStart::Found,
        RAFTCORE_FIRST_START_JOIN => FirstStart::Join,
        other => return Err(Failure::number("options->first_start", other)),
    };
    let default = options.on_event.take().filter(|_| given.on_event.is_none());
    options.on_event = Some(Arc::new(move |event| match &default {
        Some(default) => default(event),
        None => receiver.receive(event),
    }));
    Ok(options)
}

fn choose_threads(given: &raftcore_host_options, options: &mut Options) -> Result<(), Failure> {
    options.single_thread = match given.single_thread {
        // The options had this size in 0.1.1, whose header promises a single thread.
        0 => given.struct_size == raftcore_host_options::FIRST_SIZE,
        1 => true,
        2 => {
            binding::use_own_callbacks(options);
            true
        }
        other => return Err(Failure::number("options->single_thread", other)),
    };
    Ok(())
}

/// # Safety
/// The strings in `options` are NULL or NUL-terminated.
unsafe fn tls(options: &raftcore_host_options) -> Result<Option<Tls>, Failure> {
    // SAFETY: the caller upholds this function's safety contract.
    let files = unsafe {
        [
            text(options.tls_authority, "options->tls_authority")?,
            text(options.tls_certificate, "options->tls_certificate")?,
            text(options.tls_key, "options->tls_key")?,
        ]
    };
    match files {
        [None, None, None] => Ok(None),
        [Some(authority), Some(certificate), Some(key)] => {
            let (authority, certificate) = (authority.into(), certificate.into());
            Ok(Some(Tls { authority, certificate, key: key.into() }))
        }
        _ => Err(misuse(
            "set all three TLS options (tls_authority, tls_certificate, tls_key), or none",
        )),
    }
}
