//! The socket through which the CLI controls a running host, and the file in the host's data folder
//! that holds the socket's name.
//!
//! The control socket is not in the data folder, for two reasons: tools that copy folders fail on
//! sockets, and a socket path is limited to about 100 bytes. The folder's permissions therefore do
//! not protect the socket, and any local user can connect. So a client must authenticate with a
//! secret, which it reads from the contact file in the data folder.

use std::fs::{self, File, Metadata, OpenOptions, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{FileTypeExt, MetadataExt, OpenOptionsExt, PermissionsExt, fchown};
use std::os::unix::net::UnixListener;
use std::path::{Path, PathBuf};

use raftcore_log::CloseOnFork;

use crate::runtime::workers;
use crate::types::control::{Contact, FILE};

/// Linux has abstract socket names, which vanish with their socket. Elsewhere the socket is a file.
const SOCKET_PREFIX: &str = if cfg!(target_os = "linux") { "@raftcore-" } else { "/tmp/raftcore-" };

/// The file in a host's folder that tells the CLI how to reach the host. It is removed when this
/// value is dropped.
pub(super) struct Published {
    folder: PathBuf,
    pub(super) contact: Contact,
}

impl Published {
    pub(super) fn new(folder: &Path) -> io::Result<(Self, CloseOnFork<UnixListener>)> {
        let folder = folder.canonicalize()?;
        let metadata = folder.metadata()?;
        // Remove the control socket, and the file that names it, if a killed host has left them
        // behind.
        if let Ok(Some(old)) = Contact::read(&folder) {
            remove_socket(&old);
        }
        let path = folder.join(FILE);
        let _ = fs::remove_file(&path);
        let contact = Contact {
            folder: Contact::name_of(&metadata),
            socket: format!("{SOCKET_PREFIX}{}", secret()?),
            tool_secret: secret()?,
            host_secret: secret()?,
        };
        let address = contact.address()?;
        let listener = CloseOnFork::new(UnixListener::bind_addr(&address)?);
        let published = Self { folder, contact };
        listener.set_nonblocking(true)?;
        if let Some(socket) = address.as_pathname() {
            fs::set_permissions(socket, Permissions::from_mode(0o666))?;
        }
        let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&path)?;
        share_with_writers(&file, &published.folder, &metadata);
        file.write_all(published.contact.encode().as_bytes())?;
        Ok((published, listener))
    }
}

impl Drop for Published {
    fn drop(&mut self) {
        remove_socket(&self.contact);
        // Remove the file that names the control socket only if this host wrote it. After an engine
        // failure, another host may have taken over the data folder.
        if Contact::read(&self.folder).is_ok_and(|it| it.as_ref() == Some(&self.contact)) {
            let _ = fs::remove_file(self.folder.join(FILE));
        }
    }
}

fn remove_socket(Contact { socket, .. }: &Contact) {
    let is_ours = socket.strip_prefix(SOCKET_PREFIX).is_some_and(|name| !name.contains('/'));
    let is_socket = || fs::symlink_metadata(socket).is_ok_and(|it| it.file_type().is_socket());
    if !cfg!(target_os = "linux") && is_ours && is_socket() {
        let _ = fs::remove_file(socket);
    }
}

fn secret() -> io::Result<String> {
    let number = workers::secret()
        .map_err(|error| io::Error::other(format!("the system has no random numbers: {error}")))?;
    Ok(format!("{number:032x}"))
}

/// Makes `file` readable by the users who may modify the files in the data folder. If that fails,
/// `file` keeps its stricter permissions.
fn share_with_writers(file: &File, path: &Path, folder: &Metadata) {
    let _ = fchown(file, Some(folder.uid()), None);
    let has_group = fchown(file, None, Some(folder.gid())).is_ok();
    // Users who may write to the data folder get read access to the file. The code below infers
    // write access from the folder's mode bits, so return early if those bits are misleading. With
    // the sticky bit, other users can only add files to the folder. With an ACL, the mode bits have
    // a different meaning.
    if folder.mode() & 0o1000 != 0 || has_acl(path) {
        return;
    }
    let group = if has_group && folder.mode() & 0o020 != 0 { 0o040 } else { 0 };
    let all = if folder.mode() & 0o022 == 0o022 { 0o044 } else { 0 };
    let _ = file.set_permissions(Permissions::from_mode(0o600 | group | all));
}

#[cfg(target_os = "linux")]
fn has_acl(path: &Path) -> bool {
    let names = [c"system.posix_acl_access", c"system.posix_acl_default"];
    names.into_iter().any(|name| rustix::fs::getxattr(path, name, &mut [0u8; 0]).is_ok())
}

#[cfg(not(target_os = "linux"))]
const fn has_acl(_: &Path) -> bool {
    false
}
