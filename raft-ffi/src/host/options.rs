//! Options of a host.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use std::ffi::{CStr, c_char, c_void};
use std::ptr;
use std::sync::Arc;
use std::time::Duration;

use ::raftcore_host::{FirstStart, Options, Tls, binding};

use crate::abi::failure::Failure;
use crate::abi::sized;
use crate::abi::slice::{self, raftcore_ids, raftcore_slice};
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

/// Selects whether a host bootstraps (founds) a new group or waits to join an existing one. It
/// applies only if the host's data folder has never held a member of that group; later starts
/// ignore it.
pub type raftcore_first_start = i32;
/// The host founds the group if the members option lists the host, and otherwise waits to be added.
/// A host that has lost its disk looks like a new host. So on a network, the founders wait until an
/// operator runs "raftcore found FOLDER" on one of them, unless one is already a founder of another
/// group. If the host's own address and those of all members are loopback IP addresses or
/// localhost, it only waits 2.5 election timeouts for members of an existing group.
pub const RAFTCORE_FIRST_START_AUTO: raftcore_first_start = 0;
/// The host founds the group without an operator: at once on loopback addresses, and otherwise
/// after 2.5 election timeouts, and at least 2.5 s. Founders that have lost their folders can then
/// found a second, empty group.
pub const RAFTCORE_FIRST_START_FOUND: raftcore_first_start = 1;
/// The host never founds a group, and waits to be added.
pub const RAFTCORE_FIRST_START_JOIN: raftcore_first_start = 2;

/// The options of a host. A field that is 0 or NULL takes its default. Strings are UTF-8.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_host_options {
    /// sizeof(raftcore_host_options), set by the caller.
    pub struct_size: usize,
    /// This host's id. It must be above zero, and unique among the hosts of its groups.
    pub id: u64,
    /// The initial members, each of which must have the same list. A host that is not among them
    /// needs listen, and waits until a member adds it. An empty host joins only the cluster that
    /// its options point to, so give it the founders' list or a running member. On a network, a new
    /// folder needs this list or a cluster name.
    pub members: *const raftcore_address,
    /// The number of elements in members.
    pub member_count: usize,
    /// The address to listen on. Default: this host's address in members.
    pub listen: *const c_char,
    /// The address that other hosts use to reach this host. Defaults to the listen address. If the
    /// listen address is a wildcard, defaults to this host's address in members, or to the address
    /// with which it was added to a group.
    pub address: *const c_char,
    /// The default timeout of calls, in milliseconds. Default 10,000.
    pub timeout_ms: u32,
    /// The time without a sign of the leader before an election starts, in milliseconds. A leader
    /// whose process has ended is replaced sooner. Default 1,000.
    pub election_timeout_ms: u32,
    /// A snapshot is taken when the log has grown by this many bytes, or by the size of the last
    /// snapshot if that is larger. From 4 MiB on, a member may take it up to a quarter earlier, so
    /// that the members rarely pause together. Default 64 MiB.
    pub snapshot_bytes: u64,
    /// A snapshot is taken after this many entries, whatever their size. From 1,000,000 on, a
    /// member may take it up to a quarter earlier. Default 1,000,000.
    pub snapshot_entries: u64,
    /// The rate limit for sending snapshots, in bytes per second. Default 256 MiB.
    pub snapshot_bytes_per_second: u64,
    /// The memory limit for the pending calls of each group, in bytes. Further calls are not
    /// accepted. Default 64 MiB.
    pub max_waiting_bytes: u64,
    /// The size of a log file in bytes. Default 16 MiB.
    pub segment_bytes: u64,
    /// Disk space in bytes that is held in reserve, so that already accepted writes can finish when
    /// the disk fills up. Default 16 MiB.
    pub reserve_bytes: u64,
    /// The memory limit for recent log entries, in bytes. Default 64 MiB.
    pub memory_bytes: u64,
    /// A PEM file with the certificates of the certificate authority that all hosts trust. Setting
    /// it enables encryption and authentication. Default none: this host then communicates only
    /// with hosts on the same machine, unless allow_unencrypted_network is 1.
    pub tls_authority: *const c_char,
    /// A file with this host's TLS certificate, issued for the host name or IP address in this
    /// host's network address.
    pub tls_certificate: *const c_char,
    /// A file with the private key for tls_certificate.
    pub tls_key: *const c_char,
    /// 1 allows connections to other machines without encryption or authentication.
    pub allow_unencrypted_network: u32,
    /// Reserved; must be zero.
    pub reserved: u32,
    /// Receives events about leaders, members, snapshots and faults. Without this callback, the
    /// host writes to standard error when there is a warning, when a group stops, and when a new
    /// group waits for its initial members.
    pub on_event: raftcore_event_fn,
    /// Passed to on_event.
    pub event_user_data: *mut c_void,
    /// Called once with event_user_data after the last event, also when opening the host fails. May
    /// be NULL.
    pub event_finalizer: raftcore_finalizer_fn,
    /// Whether this host bootstraps its groups on their first start, or waits to be added to them.
    pub first_start: raftcore_first_start,
    /// Reserved; must be zero.
    pub reserved2: u32,
    /// The name of the cluster, 1 to 255 bytes. Hosts with different cluster names refuse each
    /// other's connections; a host without a name accepts any name. An empty host may join a
    /// cluster that has its name, even if no host in members confirms that. The name is not stored
    /// on disk. Default none.
    pub cluster: *const c_char,
    /// Explicit padding on 32-bit ARM. It ensures that a field added later increases the struct's
    /// size, rather than occupying implicit padding.
    #[cfg(target_arch = "arm")]
    pub unused: u32,
    /// Up to 1,024 bytes of application data about this host, such as the address of its HTTP
    /// server. Every member shows them in its group status. Default none.
    pub metadata: raftcore_slice,
    /// How long a group remembers a request id of raftcore_group_propose_once, in milliseconds.
    /// Default 600,000.
    pub request_window_ms: u64,
    /// The memory limit for request ids and their results in each group, in bytes. Default 64 MiB,
    /// at most 1 GiB.
    pub max_request_bytes: u64,
    /// The maximum time in milliseconds between applying a command and the next call of the state
    /// machine's persist function, plus up to two syncs of the log. By default the host calls
    /// persist only when it takes a snapshot or closes the group.
    pub persist_interval_ms: u32,
    /// If 1, group leaders are spread evenly over the running hosts that have set this option.
    pub balance_leaders: u32,
    /// If 1, the raftcore command-line tool cannot connect to this host. By default the tool
    /// connects through a local socket, which is open to users with write access to the data
    /// folder.
    pub disable_control: u32,
    /// Reserved; must be zero.
    pub reserved3: u32,
    /// If 1, a single thread runs all state machines and read callbacks, their finalizers, and the
    /// answer callbacks. A slow callback then delays all groups. The value 2 is for bindings only.
    /// It is like 1, except that answer callbacks run in the thread pool and must not run
    /// application code.
    pub single_thread: u32,
    /// Reserved; must be zero.
    pub reserved4: u32,
    /// How often the host compares the members' states with raftcore_group_verify, in milliseconds.
    /// A member checks once after it has started, and a leader after each interval in which
    /// commands were applied. A difference only causes a warning and raises a metric. By default
    /// there are no checks.
    pub verify_interval_ms: u64,
    /// The ids of the hosts that should lead. Their order and repeats have no meaning. If this host
    /// is not listed, it hands each group that it leads over to a healthy voter that is. Elections
    /// ignore the list, and an id that a group does not have is ignored there. raftcore_host_open
    /// copies the ids. It fails if one is 0 or at least 2^63, or if items is NULL and count is not
    /// 0. Default RAFTCORE_IDS_INIT: no host is preferred.
    pub preferred_leaders: raftcore_ids,
    /// If 1, the state of a state machine with persist and persisted is saved only for a member
    /// that needs a snapshot, for a backup, and for raftcore_group_snapshot. The log is then
    /// compacted after persist alone, so the data folder cannot rebuild a lost database.
    pub snapshots_on_demand: u32,
    /// Reserved; must be zero.
    pub reserved5: u32,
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
        verify_interval_ms: 0,
        preferred_leaders: raftcore_ids::of(&[]),
        snapshots_on_demand: 0,
        reserved5: 0,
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
/// `options` is NULL or points to options whose strings are NUL-terminated, and whose arrays have
/// the stated lengths.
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
        options.preferred_leaders =
            slice::copy_ids(given.preferred_leaders, "options->preferred_leaders")?;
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
    if given.verify_interval_ms != 0 {
        options.verify_interval = Some(Duration::from_millis(given.verify_interval_ms));
    }
    options.balance_leaders = sized::switch(given.balance_leaders, "options->balance_leaders")?;
    options.snapshots_on_demand =
        sized::switch(given.snapshots_on_demand, "options->snapshots_on_demand")?;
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
    [given.reserved, given.reserved2, given.reserved3, given.reserved4, given.reserved5]
        .into_iter()
        .try_for_each(sized::reserved)?;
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
        0 => false,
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
