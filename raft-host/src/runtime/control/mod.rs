//! The host's side of the control channel, through which the `raftcore` CLI talks to a running
//! host. The protocol is defined in [`crate::control`].
//!
//! One thread accepts CLI connections and checks each client's secret. Each authenticated client
//! then gets its own thread. The engine's thread is not involved, so the CLI can reach a host even
//! while its disk hangs.

mod contact;
mod problems;
mod status;

use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::os::fd::OwnedFd;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::Path;
use std::sync::{Arc, Weak};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use raftcore_log::{CloseOnFork, open_standard_streams};
use rustix::event::{PollFd, PollFlags, Timespec, poll};

use super::Link;
use super::closing::ThreadKind;
use crate::types::control::{Reply, SECRET_BYTES};
use crate::types::error::Error;
use contact::Published;
pub(super) use problems::Problems;
pub(crate) use status::status;

/// The maximum number of CLI clients that are served at a time.
const MAX_SESSIONS: usize = 16;
/// The maximum number of clients that have not authenticated yet. A new client evicts the oldest.
const MAX_UNIDENTIFIED: usize = 8;
/// Unauthenticated clients are closed after this idle time.
const UNIDENTIFIED_TIMEOUT: Timespec = Timespec { tv_sec: 30, tv_nsec: 0 };
/// The pause after a system call has failed, for example for lack of descriptors.
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// A Unix socket connection, wrapped in `TcpStream` because writes through that type never raise
/// `SIGPIPE`.
pub(crate) type Socket = CloseOnFork<TcpStream>;

/// Serves the request of one authenticated client.
pub(crate) type Handler = fn(&Arc<Socket>, &Arc<Link>) -> io::Result<()>;

fn socket(stream: UnixStream) -> Socket {
    CloseOnFork::new(OwnedFd::from(stream).into())
}

/// The handle that shuts down the control channel.
#[derive(Debug)]
pub(super) struct Control(Socket);

impl Control {
    /// Opens the control channel, through which the CLI reaches the host that runs on this folder.
    pub(super) fn start(folder: &Path, handler: Handler, link: &Arc<Link>) -> io::Result<Self> {
        let (handle, stop) = UnixStream::pair()?;
        let handle = socket(handle);
        let stop = socket(stop);
        let (published, listener) = Published::new(folder)?;
        let server = Server {
            handler,
            published,
            listener,
            stop,
            unidentified: Vec::new(),
            sessions: Vec::new(),
        };
        link.spawn(ThreadKind::Control, |link| server.run(link))?;
        Ok(Self(handle))
    }

    /// Tells the control channel's threads to end. Closing the host waits for them.
    pub(super) fn stop(self) {
        let _ = self.0.shutdown(Shutdown::Both);
    }
}

struct Server {
    handler: Handler,
    published: Published,
    listener: CloseOnFork<UnixListener>,
    /// A socket that becomes readable when the host closes.
    stop: Socket,
    /// Unauthenticated clients, oldest first, each with the part of the secret that it has sent.
    unidentified: Vec<(Socket, Vec<u8>)>,
    sessions: Vec<(JoinHandle<()>, Weak<Socket>)>,
}

impl Server {
    fn run(mut self, link: &Arc<Link>) {
        while self.wait() {
            self.accept();
            for (socket, received) in std::mem::take(&mut self.unidentified) {
                self.read_secret(socket, received, link);
            }
        }
        drop(self.published);
        for socket in self.sessions.iter().filter_map(|(_, socket)| socket.upgrade()) {
            let _ = socket.shutdown(Shutdown::Both);
        }
        // Ignore a panic in a thread that served a CLI client: the panic hook has already reported
        // it.
        self.sessions.into_iter().for_each(|(thread, _)| drop(thread.join()));
    }

    /// Blocks until a socket is readable, or until the unauthenticated clients time out. Returns
    /// whether the host is still open.
    fn wait(&mut self) -> bool {
        let mut watched = vec![
            PollFd::new(&*self.stop, PollFlags::IN),
            PollFd::new(&*self.listener, PollFlags::IN),
        ];
        watched.extend(self.unidentified.iter().map(|(it, _)| PollFd::new(&**it, PollFlags::IN)));
        let polled =
            poll(&mut watched, (!self.unidentified.is_empty()).then_some(&UNIDENTIFIED_TIMEOUT));
        let is_open = watched[0].revents().is_empty();
        match polled {
            Ok(0) => self.unidentified.clear(),
            Ok(_) => {}
            Err(_) => thread::sleep(RETRY_PAUSE),
        }
        is_open
    }

    fn accept(&mut self) {
        let accepted = open_standard_streams().and_then(|()| self.listener.accept());
        match accepted.map(|(stream, _)| socket(stream)) {
            Ok(socket) if socket.set_nonblocking(true).is_ok() => {
                if self.unidentified.len() == MAX_UNIDENTIFIED {
                    self.unidentified.remove(0);
                }
                self.unidentified.push((socket, Vec::new()));
            }
            Err(error) if error.kind() != io::ErrorKind::WouldBlock => thread::sleep(RETRY_PAUSE),
            _ => {}
        }
    }

    /// Reads the available bytes of an unauthenticated client's secret. The client stays queued if
    /// the secret is incomplete, is served if it is correct, and is disconnected if it is wrong.
    fn read_secret(&mut self, mut socket: Socket, mut received: Vec<u8>, link: &Arc<Link>) {
        let mut part = [0; SECRET_BYTES];
        match socket.read(&mut part[received.len()..]) {
            Ok(len @ 1..) => received.extend_from_slice(&part[..len]),
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
            _ => return,
        }
        if received.len() < SECRET_BYTES {
            return self.unidentified.push((socket, received));
        }
        let contact = &self.published.contact;
        // Compare the received secret with the expected one in constant time.
        let pairs = received.iter().zip(contact.tool_secret.as_bytes());
        let difference = pairs.fold(0, |sum, (a, b)| std::hint::black_box(sum | a ^ b));
        if difference == 0 && socket.write_all(contact.host_secret.as_bytes()).is_ok() {
            self.serve(Arc::new(socket), link);
        }
    }

    fn serve(&mut self, socket: Arc<Socket>, link: &Arc<Link>) {
        let ended = self.sessions.extract_if(.., |(thread, _)| thread.is_finished());
        ended.for_each(|(thread, _)| drop(thread.join()));
        if self.sessions.len() < MAX_SESSIONS {
            let own = Arc::clone(&socket);
            let link = Arc::clone(link);
            let handler = self.handler;
            let builder = thread::Builder::new().name("raftcore-tool".to_owned());
            // Ignore an I/O error while serving the client. It means that the client has
            // disconnected or is too slow, so the client cannot be told about it.
            if let Ok(thread) = builder.spawn(move || drop(handler(&own, &link))) {
                return self.sessions.push((thread, Arc::downgrade(&socket)));
            }
        }
        let reason =
            "too many tools are connected to the host: retry when another command has finished";
        let _ = Reply::Failed(Error::not_accepted(reason)).write(&mut &**socket);
    }
}
