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

/// A host and where it can be reached. Never grows.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_address {
    /// The id of the host.
    pub id: u64,
    /// A host name or an IP address, and a port: "db1.example:7001", "[::1]:7001".
    pub address: *const c_char,
}

/// What a host does in a group that its folder has never been a member of. Later starts ignore it.
pub type raftcore_first_start = i32;
/// It founds the group if members names it, and else waits to be added. A founder first waits 2.5
/// election timeouts for members of an earlier group to connect: it may have lost its disk.
pub const RAFTCORE_FIRST_START_AUTO: raftcore_first_start = 0;
/// It founds the group without that wait. Pass this for the cluster's very first start only.
pub const RAFTCORE_FIRST_START_FOUND: raftcore_first_start = 1;
/// It never founds a group, and waits to be added. This is the safe choice for every start after
/// the cluster's first.
pub const RAFTCORE_FIRST_START_JOIN: raftcore_first_start = 2;

/// How a host is set up. A field of 0 or NULL is the default. Texts are UTF-8.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_host_options {
    /// sizeof(raftcore_host_options), set by the caller.
    pub struct_size: usize,
    /// This process: a number above zero that no other host of its groups has.
    pub id: u64,
    /// The first members, the same on all hosts. A host that is not among them waits until a member
    /// adds it.
    pub members: *const raftcore_address,
    /// How many.
    pub member_count: usize,
    /// Where to listen. Default: at this host's address in members.
    pub listen: *const c_char,
    /// Under which address the others reach this host. Default: where it listens; if that is on all
    /// interfaces, its address in members or the one that it was added with.
    pub address: *const c_char,
    /// After how many milliseconds a call is answered in any case. Default 10,000.
    pub timeout_ms: u32,
    /// After how many milliseconds without a leader an election begins, at least. Default 1,000.
    pub election_timeout_ms: u32,
    /// After so many bytes in the log a snapshot is made, or after as many as the last one had.
    /// Default 64 MiB.
    pub snapshot_bytes: u64,
    /// After so many entries a snapshot is made in any case. Default 1,000,000.
    pub snapshot_entries: u64,
    /// So many bytes of a snapshot are sent in a second, at most. Default 256 MiB.
    pub snapshot_bytes_per_second: u64,
    /// Calls that wait may take so much memory, for each group; others are not accepted. Default
    /// 64 MiB.
    pub max_waiting_bytes: u64,
    /// The size of a log file in bytes. Default 16 MiB.
    pub segment_bytes: u64,
    /// How much space is kept ready on the disk for what was accepted before the disk was full.
    /// Default 16 MiB.
    pub reserve_bytes: u64,
    /// How much memory recent entries of the log may take in bytes. Default 64 MiB.
    pub memory_bytes: u64,
    /// Encryption and proof of identity: a file in PEM form with the certificates of the authority
    /// that all hosts trust. Default none: then this host talks to its own machine only.
    pub tls_authority: *const c_char,
    /// A file with the certificate of this host, for the name or the IP address in its address.
    pub tls_certificate: *const c_char,
    /// A file with its private key.
    pub tls_key: *const c_char,
    /// 1: talk over a network without encryption and without knowing who is at the other end.
    pub allow_unencrypted_network: u32,
    /// Zero.
    pub reserved: u32,
    /// Told of leaders, members, snapshots and faults. Default: warnings, stops and a first start
    /// that waits are written to standard error.
    pub on_event: raftcore_event_fn,
    /// Passed to on_event.
    pub event_user_data: *mut c_void,
    /// Called once with event_user_data when no event comes any more, also when opening the host
    /// fails. May be NULL.
    pub event_finalizer: raftcore_finalizer_fn,
    /// Whether this host founds its groups or joins them.
    pub first_start: raftcore_first_start,
    /// Zero.
    pub reserved2: u32,
    /// The name of the cluster, 1 to 255 bytes. Hosts with different names refuse each other; a
    /// host without one talks to all. It is not stored. Default none.
    pub cluster: *const c_char,
    /// Fills the struct up, so that later fields are not in what an older program leaves unset.
    #[cfg(target_arch = "arm")]
    pub unused: u32,
    /// Up to 1,024 bytes that every member shows in its status for this host, such as the address
    /// of its HTTP server. Default none.
    pub metadata: raftcore_slice,
    /// For how many milliseconds a group remembers the id of raftcore_group_propose_once. Default
    /// 600,000.
    pub request_window_ms: u64,
    /// How much memory those ids and their results may take in each group. Default 64 MiB, at most
    /// 1 GiB.
    pub max_request_bytes: u64,
    /// After how many milliseconds a state machine with persist is asked to persist what it has
    /// applied. Default: only with snapshots, and when the group is closed.
    pub persist_interval_ms: u32,
    /// 1: spread the leaders of the groups evenly over the hosts that are up and have this option.
    pub balance_leaders: u32,
    /// 1: the tool raftcore cannot reach this host. By default it can, through a local socket, for
    /// users who may write the folder.
    pub disable_control: u32,
    /// Zero.
    pub reserved3: u32,
    /// 1: one thread runs all state machines, readers, their finalizers and the callbacks for
    /// answers, so a slow one delays all groups. It is the default for a program that was compiled
    /// with the first header that had a host. 2 is for bindings whose callbacks run no code of the
    /// program: they stay in the pool.
    pub single_thread: u32,
    /// Zero.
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

/// A text of the program's; `None` for NULL.
///
/// # Safety
/// `text` is NULL or a text that NUL ends.
pub(super) unsafe fn text(text: *const c_char, name: &str) -> Result<Option<String>, Failure> {
    if text.is_null() {
        return Ok(None);
    }
    // SAFETY: as promised by the caller.
    let text = unsafe { CStr::from_ptr(text) }.to_str();
    let text = text.map_err(|_| misuse(format!("{name} is not UTF-8")))?;
    Ok(Some(text.to_owned()))
}

/// The first members of a host or a group.
///
/// # Safety
/// `members` points to `count` elements, whose texts are NULL or end with NUL.
pub(super) unsafe fn addresses(
    members: *const raftcore_address,
    count: usize,
    name: &str,
) -> Result<Vec<(u64, String)>, Failure> {
    let field = format!("{name}->address");
    let mut addresses = Vec::new();
    // SAFETY: as promised by the caller.
    for member in unsafe { slice::array(members, count, name) }? {
        // SAFETY: as promised by the caller.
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

/// Takes a number unless it stands for the default.
fn set<T: TryFrom<u64>>(field: &mut T, number: u64, name: &str) -> Result<(), Failure> {
    if number != 0 {
        let too_large = |_| {
            let text = format!("options->{name} is {number}, more than this system can have");
            Failure::new(RAFTCORE_ERR_TOO_LARGE, text)
        };
        *field = number.try_into().map_err(too_large)?;
    }
    Ok(())
}

/// # Safety
/// `options` is NULL or points to options, whose texts NUL ends.
pub(super) unsafe fn read(options: *const raftcore_host_options) -> Result<Options, Failure> {
    // SAFETY: as promised by the caller.
    let given = unsafe { sized::read(options, "options", raftcore_host_options::EMPTY) }?;
    // From here on the finalizer is called, whatever is wrong.
    let receiver = Arc::new(Receiver {
        function: given.on_event,
        user_data: given.event_user_data,
        finalizer: given.event_finalizer,
    });
    // SAFETY: as promised by the caller.
    let members = unsafe { addresses(given.members, given.member_count, "options->members") }?;
    let mut options = Options::new(given.id, members);
    // SAFETY: as promised by the caller.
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
        // The header of release d8f9060, which has this size, promises one thread.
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
/// The texts of `options` are NULL or end with NUL.
unsafe fn tls(options: &raftcore_host_options) -> Result<Option<Tls>, Failure> {
    // SAFETY: as promised by the caller.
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
        _ => Err(misuse("options->tls_authority, tls_certificate and tls_key belong together")),
    }
}
