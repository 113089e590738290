//! Options of a host.

#![allow(non_camel_case_types, reason = "the names are those of the C header")]

use std::ffi::{CStr, c_char, c_void};
use std::ptr;
use std::sync::Arc;
use std::time::Duration;

use ::raftcore_host::{Options, Tls};

use crate::abi::failure::Failure;
use crate::abi::sized;
use crate::abi::slice;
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
    /// Told of leaders, members, snapshots and faults.
    pub on_event: raftcore_event_fn,
    /// Passed to on_event.
    pub event_user_data: *mut c_void,
    /// Called once with event_user_data when no event comes any more, also when opening the host
    /// fails. May be NULL.
    pub event_finalizer: raftcore_finalizer_fn,
}

sized!(raftcore_host_options);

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

fn misuse(text: impl Into<String>) -> Failure {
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
    let members = unsafe { slice::array(given.members, given.member_count, "options->members") }?;
    let mut addresses = Vec::with_capacity(members.len());
    for member in members {
        // SAFETY: as promised by the caller.
        let address = unsafe { text(member.address, "options->members->address") }?;
        let address = address.ok_or_else(|| Failure::null("options->members->address"))?;
        if addresses.iter().any(|(id, _)| *id == member.id) {
            return Err(misuse(format!("options->members has host {} twice", member.id)));
        }
        addresses.push((member.id, address));
    }
    let mut options = Options::new(given.id, addresses);
    // SAFETY: as promised by the caller.
    unsafe {
        options.listen = text(given.listen, "options->listen")?;
        options.address = text(given.address, "options->address")?;
        options.tls = tls(&given)?;
    }
    if given.timeout_ms != 0 {
        options.timeout = Duration::from_millis(given.timeout_ms.into());
    }
    if given.election_timeout_ms != 0 {
        options.election_timeout = Duration::from_millis(given.election_timeout_ms.into());
    }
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
    if given.on_event.is_some() || given.event_finalizer.is_some() {
        options.on_event = Some(Arc::new(move |event| receiver.receive(event)));
    }
    Ok(options)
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
