//! Takes a Ready from a node whose older log entries are only on disk.
//!
//! A node does not read from disk while it builds a Ready, and a leader does not do so in its other
//! calls either. The node skips the entries that are only on disk: entries for a follower that is
//! far behind, or committed entries to apply. This module reads the skipped entries while the node
//! is unlocked, and then tries again to take the Ready.

use std::ptr;

use crate::abi::failure::Failure;
use crate::node::locked_node::{Handle, State};
use crate::node::ready_types::raftcore_ready;
use crate::storage::group_log::GroupLog;

type Taken = Result<*const raftcore_ready, Failure>;

/// Completes an attempt to take a Ready, whose result is `taken`. During that attempt, the node may
/// have needed entries that were not in memory. This function reads those entries from disk. If the
/// attempt gave no Ready, it then calls `take` to try again.
#[inline]
pub(crate) fn finish(node: &Handle, taken: Taken, take: impl FnMut(&mut State) -> Taken) -> Taken {
    match node.backend().group_log() {
        Some(log) => read_missed(node, log, taken, take),
        None => taken,
    }
}

fn read_missed(
    node: &Handle,
    log: &GroupLog,
    mut taken: Taken,
    mut take: impl FnMut(&mut State) -> Taken,
) -> Taken {
    while log.fetch_missed() {
        let has_ready = matches!(&taken, Ok(ready) if !ready.is_null());
        let again = node.call(|state| {
            state.core.retry_appends()?;
            if has_ready { Ok(ptr::null()) } else { take(state) }
        });
        if !has_ready {
            taken = again;
        }
    }
    taken
}

#[cfg(test)]
mod tests {
    use std::io;
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::sync::{Arc, OnceLock, Weak};

    use raftcore::{AppendResponse, Body, ConfState, Config, Index, Message, Rejection, Term};
    use raftcore_log::{Disk, DiskFile, Folder, Options, SimDisk};

    use super::*;
    use crate::node::persist;
    use crate::node::ready_memory::ReadyMemory;
    use crate::storage::backend::Backend;
    use crate::storage::group_log::OpenFolder;
    use crate::storage::log_lines::Journal;
    use crate::values::config::Manner;
    use crate::values::entry;

    /// Counts disk operations, and checks at each one that the node is unlocked.
    #[derive(Clone)]
    struct Watch {
        disk: SimDisk,
        node: Arc<OnceLock<Weak<Handle>>>,
        uses: Arc<AtomicUsize>,
    }

    impl Watch {
        fn look(&self) {
            let Some(node) = self.node.get().and_then(Weak::upgrade) else { return };
            assert!(node.try_lock().is_some(), "the node must be unlocked during a disk operation");
            self.uses.fetch_add(1, Ordering::Relaxed);
        }

        fn watch(&self, file: io::Result<Arc<dyn DiskFile>>) -> io::Result<Arc<dyn DiskFile>> {
            Ok(Arc::new(WatchedFile { file: file?, watch: self.clone() }))
        }
    }

    impl Disk for Watch {
        fn list(&self) -> io::Result<Vec<String>> {
            self.disk.list()
        }

        fn open(&self, name: &str) -> io::Result<Arc<dyn DiskFile>> {
            self.watch(self.disk.open(name))
        }

        fn create(&self, name: &str) -> io::Result<Arc<dyn DiskFile>> {
            self.watch(self.disk.create(name))
        }

        fn rename(&self, from: &str, to: &str) -> io::Result<()> {
            self.disk.rename(from, to)
        }

        fn remove(&self, name: &str) -> io::Result<()> {
            self.disk.remove(name)
        }

        fn sync(&self) -> io::Result<()> {
            self.look();
            self.disk.sync()
        }

        fn random(&self) -> u64 {
            self.disk.random()
        }
    }

    struct WatchedFile {
        file: Arc<dyn DiskFile>,
        watch: Watch,
    }

    impl DiskFile for WatchedFile {
        fn bytes(&self) -> io::Result<u64> {
            self.file.bytes()
        }

        fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
            self.watch.look();
            self.file.read(offset, out)
        }

        fn write(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
            self.watch.look();
            self.file.write(offset, bytes)
        }

        fn write_synced(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
            self.watch.look();
            self.file.write_synced(offset, bytes)
        }

        fn allocate(&self, bytes: u64) -> io::Result<()> {
            self.file.allocate(bytes)
        }

        fn sync(&self) -> io::Result<()> {
            self.watch.look();
            self.file.sync()
        }
    }

    /// Starts the only voter of a group from the disk's contents, with no log entries in memory.
    fn start(disk: &SimDisk, coalesces: bool) -> (Arc<Handle>, Watch) {
        let watch = Watch { disk: disk.clone(), node: Arc::default(), uses: Arc::default() };
        let mut options = Options::default();
        (options.segment_bytes, options.reserve_bytes) = (1 << 16, 1 << 16);
        let folder = Folder::open_on(Arc::new(watch.clone()), &options).unwrap();
        let members = ConfState { learners: vec![2], ..ConfState::with_voters([1]) };
        let storage = folder.group(1).or_else(|_| folder.create_group(1, members));
        let log = OpenFolder::new(folder, Journal::default()).group_log(storage.unwrap());
        let backend = Backend::durable(log);
        let manner = Manner { forms: 0, is_async: false, auto_persist: false };
        let mut config = Config::new(1, 1);
        config.coalesce_appends = coalesces;
        let occupied = backend.occupy().unwrap();
        let node = Handle::new(&config, &backend, occupied, ReadyMemory::new(manner)).unwrap();
        let node = Arc::new(node);
        node.call(|state| Ok(state.core.campaign()?)).unwrap();
        assert!(watch.node.set(Arc::downgrade(&node)).is_ok());
        (node, watch)
    }

    /// A summary of the Readies that `drive` has handled.
    #[derive(Default)]
    struct Outcome {
        committed: usize,
        /// The last append to the learner: its previous index and its number of entries.
        sent: (Index, usize),
        /// The number of disk operations that happened while the test was fetching Readies from the
        /// node.
        uses: usize,
    }

    /// Takes and persists Readies until the node has none.
    fn drive(node: &Handle, watch: &Watch) -> Outcome {
        let mut outcome = Outcome::default();
        while node.call(|state| Ok(state.has_news())).unwrap() {
            let before = watch.uses.load(Ordering::Relaxed);
            let taken = node.call(|state| state.take_ready(None));
            let ready = finish(node, taken, |state| state.take_ready(None)).unwrap();
            outcome.uses += watch.uses.load(Ordering::Relaxed) - before;
            if ready.is_null() {
                break;
            }
            node.call(|state| {
                for message in &state.ready.find(ready)?.ready()?.messages {
                    if let Body::Append(append) = &message.body {
                        outcome.sent = (append.prev.index, append.entries.len());
                    }
                }
                Ok(())
            })
            .unwrap();
            // SAFETY: the Ready belongs to the node and is outstanding.
            outcome.committed += unsafe { (*ready).committed.count };
            persist::persist(node, ready, persist::PERSIST_ALL).unwrap();
            node.call(|state| state.advance(ready)).unwrap();
        }
        outcome
    }

    /// Passes the node an append rejection from a learner whose log is empty.
    fn reject(node: &Handle, index: Index) {
        let rejection = Some(Rejection { hint: Index::ZERO, hint_term: Term(0) });
        let body = Body::AppendResponse(AppendResponse { index, rejection });
        let step = |state: &mut State| {
            let (from, term) = (entry::member(2)?, state.core.hard_state().term);
            Ok(state.core.step(Message { to: node.id, from, term, body })?)
        };
        node.call(step).unwrap();
    }

    #[test]
    fn node_is_unlocked_during_disk_io() {
        for coalesces in [true, false] {
            let disk = SimDisk::new(1);
            let (node, watch) = start(&disk, coalesces);
            let first = drive(&node, &watch);
            assert_eq!((first.committed, first.uses), (1, 0));
            for _ in 0..9 {
                node.call(|state| Ok(state.core.propose("payload")?)).unwrap();
            }
            let next = drive(&node, &watch);
            assert_eq!((next.committed, next.uses), (9, 0));
            assert!(watch.uses.load(Ordering::Relaxed) > 0, "it was persisted");
            drop((node, watch));

            let (node, watch) = start(&disk, coalesces);
            let outcome = drive(&node, &watch);
            assert_eq!(outcome.committed, 11);
            assert!(outcome.uses > 0, "expected the entries to be read from disk");
            node.call(|state| Ok(state.core.propose("payload")?)).unwrap();
            drive(&node, &watch);
            reject(&node, outcome.sent.0);
            let outcome = drive(&node, &watch);
            assert_eq!(outcome.sent, (Index::ZERO, 12));
            assert!(outcome.uses > 0, "expected the entries for the learner to be read from disk");
        }
    }
}
