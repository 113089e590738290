//! System calls: switching the user, file locks, limits, signals, and connecting with a timeout.
#![cfg_attr(
    unix,
    allow(unsafe_code, reason = "rustix cannot switch the user of all threads, or handle signals")
)]

use std::fs::File;
#[cfg(unix)]
use std::os::unix::net::{SocketAddr, UnixStream};
use std::path::Path;

use crate::failure::Result;

/// If the process runs as root, switches permanently to the user who owns the host's data folder.
/// Root-owned files in that folder would keep the host from starting, and symbolic links in it
/// could redirect root's writes.
#[cfg(unix)]
pub(crate) fn become_owner(folder: &Path) -> Result<()> {
    use std::os::unix::fs::MetadataExt;

    use crate::failure::Failure;

    if !rustix::process::geteuid().is_root() {
        return Ok(());
    }
    let failed = |error| Failure::at(folder, error);
    let path = std::path::absolute(folder).map_err(failed)?;
    let Some(nearest) = path.ancestors().find(|it| it.exists()) else { return Ok(()) };
    // Switch to the user that the host runs as. That user does not always own the folder. For
    // example, in a container root may own it, and give the host access through a Unix group. So
    // use the owner of `IDENTITY_FILE`, which the host created in the folder. Use the folder's
    // owner only if that file cannot be found.
    let log = path.join(crate::folder::IDENTITY_FILE).symlink_metadata();
    let owner = log.or_else(|_| nearest.metadata()).map_err(failed)?;
    let is_shared = owner.is_dir() && owner.mode() & 0o1000 != 0;
    if owner.uid() == 0 || is_shared {
        return Ok(());
    }
    // These calls of libc switch all threads. Those of rustix switch only the calling one.
    // SAFETY: an empty group list needs no pointer, and the other calls take only integers.
    let has_changed = unsafe {
        libc::setgroups(0, std::ptr::null());
        libc::setgid(owner.gid()) == 0 && libc::setuid(owner.uid()) == 0
    };
    let changed = if has_changed { Ok(()) } else { Err(std::io::Error::last_os_error()) };
    changed.and_then(|()| nearest.metadata()).map(drop).map_err(|error| {
        let user = owner.uid();
        let cure = "run the tool as that user, where the host sees the folder";
        Failure::at(folder, format!("cannot use the folder as its owner, {user}: {error}: {cure}"))
    })
}

#[cfg(not(unix))]
pub(crate) const fn become_owner(_: &Path) -> Result<()> {
    Ok(())
}

/// Raises the limit on open files to its maximum. Errors are ignored: if the limit stays too low,
/// opening a file fails later and reports that.
pub(crate) fn allow_many_files() {
    #[cfg(unix)]
    {
        use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
        let maximum = getrlimit(Resource::Nofile).maximum;
        let _ = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum });
    }
}

/// Makes SIGTERM end the process with exit code 0. The first process of a container gets only the
/// signals for which it has a handler: see `pid_namespaces(7)`.
pub(crate) fn exit_on_sigterm() {
    #[cfg(unix)]
    {
        extern "C" fn exit(_: libc::c_int) {
            // SAFETY: `_exit` takes only an integer, and may be called in a signal handler.
            unsafe { libc::_exit(0) }
        }
        // SAFETY: `exit` has the signature of a signal handler.
        unsafe { libc::signal(libc::SIGTERM, exit as *const () as libc::sighandler_t) };
    }
}

/// Locks a file or folder until the returned `File` is dropped. Returns `None` if another process
/// holds the lock, or the file system has no locks. Always `None` on Windows, where the lock would
/// also block this process's writes through other handles.
pub(crate) fn lock(path: &Path) -> Option<File> {
    if cfg!(windows) {
        return None;
    }
    File::open(path).ok().filter(|file| file.try_lock().is_ok())
}

/// Connects to a Unix socket with a timeout. While the listener's backlog is full, `connect` on
/// Linux blocks until the socket's send timeout expires. The standard library can set that timeout
/// only after connecting.
#[cfg(target_os = "linux")]
pub(crate) fn connect(
    address: &SocketAddr,
    timeout: std::time::Duration,
) -> std::io::Result<UnixStream> {
    use std::ffi::OsStr;
    use std::os::linux::net::SocketAddrExt;
    use std::os::unix::ffi::OsStrExt;

    use socket2::{Domain, SockAddr, Socket, Type};

    let name = match (address.as_abstract_name(), address.as_pathname()) {
        (Some(name), _) => [&[0], name].concat(),
        (_, Some(path)) => path.as_os_str().as_bytes().to_vec(),
        _ => return Err(std::io::ErrorKind::InvalidInput.into()),
    };
    let socket = Socket::new(Domain::UNIX, Type::STREAM, None)?;
    socket.set_write_timeout(Some(timeout))?;
    socket.connect(&SockAddr::unix(OsStr::from_bytes(&name))?)?;
    Ok(socket.into())
}

/// Connects without a timeout. Systems other than Linux refuse the connection when the listener's
/// backlog is full, so the call does not block.
#[cfg(all(unix, not(target_os = "linux")))]
pub(crate) fn connect(address: &SocketAddr, _: std::time::Duration) -> std::io::Result<UnixStream> {
    UnixStream::connect_addr(address)
}
