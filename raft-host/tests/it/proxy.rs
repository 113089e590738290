//! A relay between hosts that a test can cut.

use std::io::{Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// Forwards connections to an address, and cuts the first connection that exceeds a byte limit.
pub(crate) struct Proxy {
    pub(crate) address: String,
    /// The number of bytes that the proxy has forwarded to its target host.
    pub(crate) bytes: Arc<AtomicU64>,
    /// The number of connections that the proxy has cut.
    pub(crate) cuts: Arc<AtomicU64>,
}

impl Proxy {
    /// Starts a proxy for `target`. Its threads run until the process exits.
    pub(crate) fn to(target: &str, cut_after: u64) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let (bytes, cuts) = (Arc::new(AtomicU64::new(0)), Arc::new(AtomicU64::new(0)));
        let (target, counters) = (target.to_owned(), (Arc::clone(&bytes), Arc::clone(&cuts)));
        std::thread::spawn(move || {
            for from in listener.incoming().map_while(Result::ok) {
                let Ok(to) = TcpStream::connect(&target) else { continue };
                let back = (to.try_clone().unwrap(), from.try_clone().unwrap());
                std::thread::spawn(move || copy(back.0, back.1, |_| false));
                let (bytes, cuts) = counters.clone();
                let mut own = 0;
                let must_cut = move |len| {
                    own += len;
                    bytes.fetch_add(len, Ordering::Relaxed);
                    own > cut_after
                        && cuts.compare_exchange(0, 1, Ordering::Relaxed, Ordering::Relaxed).is_ok()
                };
                std::thread::spawn(move || copy(from, to, must_cut));
            }
        });
        Self { address, bytes, cuts }
    }
}

fn copy(mut from: TcpStream, mut to: TcpStream, mut must_cut: impl FnMut(u64) -> bool) {
    let mut buffer = vec![0; 64 << 10];
    while let Ok(len @ 1..) = from.read(&mut buffer) {
        if must_cut(len as u64) || to.write_all(&buffer[..len]).is_err() {
            break;
        }
    }
    // Ignore errors: the peer may already have closed the connection.
    let _ = (from.shutdown(Shutdown::Both), to.shutdown(Shutdown::Both));
}
