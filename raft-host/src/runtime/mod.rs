//! Threads, sockets and TLS around the engine. All logic for Raft groups is in the engine.

mod admission;
pub(crate) mod calls;
mod closing;
mod confined;
mod connection;
#[cfg(unix)]
pub(crate) mod control;
mod driver;
mod environment;
mod events;
mod group_commit;
mod link;
mod listener;
mod log_warnings;
mod names;
pub(crate) mod pending;
mod pool;
pub(crate) mod port;
mod setup;
mod single;
mod sockets;
pub(crate) mod stack;
mod stall;
mod stream;
pub(crate) mod syncs;
mod task;
mod tls;
pub(crate) mod verifier;
mod warnings;
mod workers;

use std::path::Path;
use std::sync::{Arc, Once};

use mio::{Poll, Waker};
use raftcore_log::Folder;

use crate::engine::Engine;
use crate::types::error::Error;
#[cfg(unix)]
use crate::types::lock;
use driver::Driver;
use environment::System;
use link::Input;
pub(crate) use link::Link;
use listener::Listener;
pub(crate) use log_warnings::LogWarnings;
use names::Names;
pub(crate) use setup::{Setup, check_members};
use sockets::Sockets;
pub(crate) use workers::random;

/// Owns the threads of a host. Dropping this value stops them.
#[derive(Debug)]
pub(crate) struct Runtime {
    link: Arc<Link>,
    hand_over: Once,
    /// The control channel for the CLI. `None` if the CLI cannot reach this host, and once the host
    /// closes.
    #[cfg(unix)]
    control: std::sync::Mutex<Option<control::Control>>,
}

impl Runtime {
    pub(crate) const fn link(&self) -> &Arc<Link> {
        &self.link
    }

    pub(crate) fn start(folder: Folder, path: &Path, setup: Setup) -> Result<Self, Error> {
        let Setup { options, listen, identity, warnings } = setup;
        let text = |error: std::io::Error| Error::stopped(error.to_string());
        let listener = Listener::bind(options.listen_address().unwrap_or_default(), &listen)?;
        let address = listener.address;
        let poll = Poll::new().map_err(text)?;
        let waker = Waker::new(poll.registry(), sockets::WAKER).map_err(text)?;
        let own_address = options.address_for_others(address);
        let mut engine = Engine::new(&options, folder, &own_address, random())?;
        engine.keep_replay_file(path);
        engine.use_system_random(workers::secret);
        let addresses = (address.to_string(), &*own_address);
        let link = Arc::new(Link::new(&options, addresses, engine.shared_status(), Some(waker)));
        let names = Names::new(options.election_timeout);
        let sockets = Sockets::new(poll, listener, identity, names, Arc::clone(&link));
        let mut sockets = sockets.map_err(text)?;
        warnings.iter().for_each(|warning| sockets.warn(warning));
        // If a thread cannot be started, dropping `runtime` stops the threads that already run.
        let runtime = Self {
            link,
            hand_over: Once::new(),
            #[cfg(unix)]
            control: Default::default(),
        };
        let link = &runtime.link;
        let single = options.single_thread.then(|| single::start(link, options.for_binding));
        let single = single.transpose().map_err(text)?;
        let system = System::start(sockets, link).map_err(text)?;
        link.pool.start(Driver::new(engine, system), link).map_err(text)?;
        workers::start_watch(link, options.election_timeout, single).map_err(text)?;
        events::start(link, options.on_event).map_err(text)?;
        Ok(runtime)
    }
}

#[cfg(unix)]
impl Runtime {
    /// Starts the control channel for the CLI. If that fails, the host reports a warning and keeps
    /// running.
    pub(crate) fn start_control(&self, folder: &Path, handler: control::Handler) {
        match control::Control::start(folder, handler, &self.link) {
            Ok(control) => *lock(&self.control) = Some(control),
            Err(error) => {
                let reason = format!(
                    "the tool `raftcore` cannot reach this host: {error}: remove the cause and \
                     restart the host, or switch the option `control` off"
                );
                self.link.report(crate::Event::Warning { group: 0, reason });
            }
        }
    }

    fn stop_control(&self) {
        lock(&self.control).take().into_iter().for_each(control::Control::stop);
    }
}

/// Windows has no control channel.
#[cfg(not(unix))]
impl Runtime {
    const fn stop_control(&self) {}
}
