//! A TCP relay in front of each host, which can delay bytes or hold them back. Within a connection,
//! the relay never changes, drops or reorders bytes.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::{Arc, Condvar, Mutex, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use crate::support::{Cluster, free_address};

/// The offset of the sender's id in the first frame of a connection.
const SENDER_OFFSET: usize = 29;

/// The host ids of a sender and a receiver.
type Direction = (u64, u64);

#[derive(Default)]
struct Rules {
    delay: Duration,
    /// Maps a (sender, receiver) pair to a connection number. The relay holds back the pair's bytes
    /// on all connections with a lower number.
    held: BTreeMap<Direction, u64>,
    /// The number of the next connection.
    connections: u64,
    has_ended: bool,
}

/// A handle with which a test controls the relays between the hosts.
#[derive(Clone, Default)]
pub(crate) struct Network(Arc<(Mutex<Rules>, Condvar)>);

/// The relays in front of the hosts. Dropping this value ends their threads.
pub(crate) struct Relays {
    pub(crate) network: Network,
    addresses: Vec<String>,
}

impl Relays {
    /// Puts a relay on the address of each of these hosts, none of which may be running yet.
    pub(crate) fn new(cluster: &mut Cluster, hosts: &[u64]) -> Self {
        let (network, mut addresses) = (Network::default(), Vec::new());
        for &host in hosts {
            let (address, target) = (free_address(), free_address());
            let listener = TcpListener::bind(&address).unwrap();
            cluster.addresses.insert(host, address.clone());
            cluster.hidden.insert(host, target.clone());
            addresses.push(address);
            let network = network.clone();
            thread::spawn(move || network.serve(&listener, host, &target));
        }
        Self { network, addresses }
    }
}

impl Drop for Relays {
    fn drop(&mut self) {
        self.network.change(|rules| rules.has_ended = true);
        // Connect once, to wake each accepting thread.
        self.addresses.iter().for_each(|address| drop(TcpStream::connect(address)));
    }
}

impl Network {
    /// Delays all bytes by this time.
    pub(crate) fn delay(&self, delay: Duration) {
        self.change(|rules| rules.delay = delay);
    }

    /// Holds back the bytes from one host to another, on all connections.
    pub(crate) fn hold(&self, from: u64, to: u64) {
        self.change(|rules| rules.held.insert((from, to), u64::MAX));
    }

    /// Like `hold`, but only for existing connections. Later connections are not held.
    pub(crate) fn hold_existing(&self, from: u64, to: u64) {
        self.change(|rules| rules.held.insert((from, to), rules.connections));
    }

    /// Holds back all bytes between `host` and each host in `others`, in both directions.
    pub(crate) fn isolate(&self, host: u64, others: &[u64]) {
        for &other in others {
            self.hold(host, other);
            self.hold(other, host);
        }
    }

    /// Stops holding back the bytes from host `from` to host `to`, and delivers those bytes.
    pub(crate) fn release(&self, from: u64, to: u64) {
        self.change(|rules| rules.held.remove(&(from, to)));
    }

    fn change<T>(&self, change: impl FnOnce(&mut Rules) -> T) -> T {
        let (rules, changed) = &*self.0;
        let result = change(&mut rules.lock().unwrap());
        changed.notify_all();
        result
    }

    fn serve(&self, listener: &TcpListener, host: u64, target: &str) {
        for caller in listener.incoming().map_while(Result::ok) {
            let (number, has_ended) = self.change(|rules| {
                rules.connections += 1;
                (rules.connections - 1, rules.has_ended)
            });
            if has_ended {
                return;
            }
            let (network, target) = (self.clone(), target.to_owned());
            // If relaying fails, the connecting host sees its connection close, as if the target
            // host were down.
            thread::spawn(move || network.connect(caller, number, host, &target));
        }
    }

    fn connect(&self, mut caller: TcpStream, number: u64, to: u64, target: &str) -> io::Result<()> {
        let mut head = [0; SENDER_OFFSET + 8];
        caller.read_exact(&mut head)?;
        let from = u64::from_le_bytes(*head.last_chunk().unwrap());
        let callee = TcpStream::connect(target)?;
        self.pipe(callee.try_clone()?, caller.try_clone()?, number, (to, from))?;
        self.pipe(io::Cursor::new(head).chain(caller), callee, number, (from, to))
    }

    /// Relays one direction of a connection. The closing of the connection is delayed and held back
    /// just like its data.
    fn pipe(
        &self,
        mut from: impl Read + Send + 'static,
        mut to: TcpStream,
        number: u64,
        direction: Direction,
    ) -> io::Result<()> {
        to.set_nodelay(true)?;
        let (sender, chunks) = mpsc::channel();
        thread::spawn(move || {
            let mut buffer = vec![0; 16 << 10];
            while let Ok(len @ 1..) = from.read(&mut buffer) {
                // Ignore a send error: the receiver may have closed the connection.
                let _ = sender.send((Instant::now(), buffer[..len].to_vec()));
            }
        });
        let network = self.clone();
        thread::spawn(move || {
            for (sent, bytes) in chunks {
                network.wait_for_arrival(sent, number, direction);
                if to.write_all(&bytes).is_err() {
                    return;
                }
            }
            network.wait_for_arrival(Instant::now(), number, direction);
            let _ = to.shutdown(Shutdown::Write);
        });
        Ok(())
    }

    fn wait_for_arrival(&self, sent: Instant, number: u64, direction: Direction) {
        let (rules, changed) = &*self.0;
        let delay = rules.lock().unwrap().delay;
        thread::sleep(delay.saturating_sub(sent.elapsed()));
        let is_held = |rules: &mut Rules| {
            !rules.has_ended && rules.held.get(&direction).is_some_and(|below| number < *below)
        };
        drop(changed.wait_while(rules.lock().unwrap(), is_held).unwrap());
    }
}
