//! Backups.
//!
//! A running group streams a consistent backup with checksums to a sink callback. A new cluster
//! starts from that backup, which it reads from a source callback. Backup and restore work in
//! blocks, so the state may be larger than memory. Sinks and sources follow the rules for state
//! machine functions: they cannot make blocking calls to a host, and may report an error with
//! raftcore_state_machine_fail.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use std::ffi::{c_char, c_void};
use std::io::{self, Read, Write};

use ::raftcore_host::restore_backup;

use crate::abi::error::raftcore_error;
use crate::abi::failure::Failure;
use crate::abi::sized;
use crate::abi::slice::{Out, raftcore_slice};
use crate::abi::status::raftcore_status;
use crate::host::answer::{number_callback, raftcore_number_fn};
use crate::host::failures::call_fallible;
use crate::host::group::{self, raftcore_group};
use crate::host::lifecycle::folder_path;
use crate::host::options::{addresses, raftcore_address};

/// A callback that receives the next chunk of a backup, and must consume all of it. The chunk is
/// not empty, and is valid only during the call. Any status other than RAFTCORE_OK aborts the
/// backup.
pub type raftcore_sink_fn = Option<
    unsafe extern "C-unwind" fn(user_data: *mut c_void, data: raftcore_slice) -> raftcore_status,
>;

/// Reads up to size bytes of a backup into buffer, and writes the byte count to len; 0 means end of
/// input. Any status other than RAFTCORE_OK aborts the restore.
pub type raftcore_source_fn = Option<
    unsafe extern "C-unwind" fn(
        user_data: *mut c_void,
        buffer: *mut c_void,
        size: usize,
        len: *mut usize,
    ) -> raftcore_status,
>;

/// Streams a backup of the group to sink, and writes the index of the backup's last command to out,
/// which may be NULL. The backup contains every command that was acknowledged before this call. On
/// a handle from raftcore_group_local the call needs no quorum, and the backup contains the
/// commands that this member has applied.
///
/// The member stores a snapshot, and the calling thread copies the snapshot to sink while the group
/// keeps running. sink is never called after this call has returned. timeout_ms limits the wait for
/// the quorum, but not the time to store or copy the snapshot; 0 selects the host's default
/// timeout. Closing the host aborts the backup with an error.
///
/// Fails with RAFTCORE_ERR_NOT_ACCEPTED if there is no quorum, or if the state machine's save
/// function, the disk or sink fails. After an error, discard the data that sink has received. The
/// call can always be repeated.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_backup(
    group: *mut raftcore_group,
    sink: raftcore_sink_fn,
    sink_data: *mut c_void,
    timeout_ms: u32,
    out: *mut u64,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (group, out) = unsafe { (group::of(group)?, Out::optional(out)) };
        let mut sink = Sink::new(sink, sink_data)?;
        out.write(group.to_wait(timeout_ms)?.backup(&mut sink)?);
        Ok(())
    })
}

/// As raftcore_group_backup, but returns immediately. A dedicated thread calls sink, and the result
/// is passed to callback, which may run concurrently with other callbacks of the group. sink is
/// never called once callback has begun, so callback can free sink_data. If this call fails,
/// neither sink nor callback is called.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_group_backup_async(
    group: *mut raftcore_group,
    sink: raftcore_sink_fn,
    sink_data: *mut c_void,
    timeout_ms: u32,
    callback: raftcore_number_fn,
    user_data: *mut c_void,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `group` is valid or NULL.
        let group = unsafe { group::of(group) }?.within(timeout_ms);
        let sink = Box::new(Sink::new(sink, sink_data)?);
        group.backup_with(sink, number_callback(callback, user_data)?);
        Ok(())
    })
}

/// A group that was restored from a backup.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_restored {
    /// sizeof(raftcore_restored), set by the caller.
    pub struct_size: usize,
    /// The group's id.
    pub group: u64,
    /// The index of the last command in the backup.
    pub index: u64,
}

sized!(raftcore_restored);

/// Restores a backup into the data folder at path, which then holds the first member of a new
/// cluster. The call reads source to its end on the calling thread, and fills out, which may be
/// NULL. The restored group gets a new internal identifier, which tells it apart from the original
/// group, and a much higher term.
///
/// Restore the backup only on the host with the lowest id in members, while that host is not
/// running. For more groups, repeat the call on the same data folder. Then start that host, and
/// start the other hosts on empty data folders: they join automatically. A state machine with its
/// own durable storage starts with an empty database on every host.
///
/// The group serves no commands and no linearizable reads until a majority of members has accepted
/// its invitation. Give up a host that will not start with raftcore_group_remove_member.
///
/// If the process crashes during the restore, repeat the call. The repeated call succeeds even if
/// the first call had completed, provided that the group has not run since. When restoring several
/// groups, start the host only after all of them are restored.
///
/// Fails with RAFTCORE_ERR_MISUSE if the backup is damaged or truncated, if id or members are
/// wrong, or if the data folder already has the group or belongs to another host. Fails with
/// RAFTCORE_ERR_NOT_ACCEPTED if source fails. Neither of these errors changes anything. Fails with
/// RAFTCORE_ERR_CANNOT_CONTINUE if the data folder is in use or its disk fails.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_host_restore_backup(
    source: raftcore_source_fn,
    source_data: *mut c_void,
    path: *const c_char,
    id: u64,
    members: *const raftcore_address,
    member_count: usize,
    out: *mut raftcore_restored,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        let function = source.ok_or_else(|| Failure::null("source"))?;
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (path, members, out) = unsafe {
            (
                folder_path(path, "path")?,
                addresses(members, member_count, "members")?,
                sized::optional_out(out, "out")?,
            )
        };
        let mut source = Source { function, user_data: source_data };
        let restored = restore_backup(&mut source, &path, id, members)?;
        if let Some(out) = out {
            let struct_size = size_of::<raftcore_restored>();
            let (group, index) = (restored.group, restored.index);
            out.write(raftcore_restored { struct_size, group, index });
        }
        Ok(())
    })
}

/// Adapts a `raftcore_sink_fn` callback to `std::io::Write`.
struct Sink {
    function: unsafe extern "C-unwind" fn(*mut c_void, raftcore_slice) -> raftcore_status,
    user_data: *mut c_void,
}

// SAFETY: the C header documents that the sink callback may be called on another thread.
unsafe impl Send for Sink {}

impl Sink {
    fn new(function: raftcore_sink_fn, user_data: *mut c_void) -> Result<Self, Failure> {
        Ok(Self { function: function.ok_or_else(|| Failure::null("sink"))?, user_data })
    }
}

impl Write for Sink {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if !bytes.is_empty() {
            let data = raftcore_slice::of(bytes);
            // SAFETY: the program supplied the callback and its user_data, and we own the bytes.
            call_fallible("the sink", || unsafe { (self.function)(self.user_data, data) })?;
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Adapts a `raftcore_source_fn` callback to `std::io::Read`.
struct Source {
    function:
        unsafe extern "C-unwind" fn(*mut c_void, *mut c_void, usize, *mut usize) -> raftcore_status,
    user_data: *mut c_void,
}

impl Read for Source {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let (size, mut len) = (buffer.len(), 0);
        if size > 0 {
            // SAFETY: the program supplied the callback and its user_data, and we own the buffer.
            call_fallible("the source", || unsafe {
                (self.function)(self.user_data, buffer.as_mut_ptr().cast(), size, &raw mut len)
            })?;
        }
        if len > size {
            return Err(io::Error::other(format!(
                "the backup source returned {len} bytes for a buffer of {size}"
            )));
        }
        Ok(len)
    }
}
