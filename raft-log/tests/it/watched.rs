//! A simulated disk that counts bytes read and written, and runs a test's hooks during calls.

use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use raftcore_log::{Disk, DiskFile, Folder, Options, SimDisk};

type Action = Box<dyn FnMut() + Send>;

#[derive(Default)]
pub(crate) struct Watch {
    /// The total bytes written: the data of synced writes, plus the zeros that fill new files.
    pub(crate) written: AtomicU64,
    pub(crate) read: AtomicU64,
    /// Runs once, before the next read of a file or before the next file is opened.
    pub(crate) before_read: Mutex<Option<Action>>,
    /// Runs before every synced write.
    pub(crate) before_write: Mutex<Option<Action>>,
    /// If set, folder syncs are skipped. The simulated disk copies all file names on each folder
    /// sync, which is slow with many files.
    pub(crate) skips_folder_syncs: AtomicBool,
}

impl Watch {
    fn on_read(&self) {
        let action = self.before_read.lock().unwrap().take();
        if let Some(mut action) = action {
            action();
        }
    }
}

/// Opens a folder on the instrumented disk.
pub(crate) fn open(disk: &SimDisk, options: &Options) -> (Folder, Arc<Watch>) {
    let watch = Arc::<Watch>::default();
    let watched = Watched { inner: disk.clone(), watch: watch.clone() };
    (Folder::open_on(Arc::new(watched), options).unwrap(), watch)
}

struct Watched<T> {
    inner: T,
    watch: Arc<Watch>,
}

impl Disk for Watched<SimDisk> {
    fn list(&self) -> io::Result<Vec<String>> {
        self.inner.list()
    }

    fn open(&self, name: &str) -> io::Result<Arc<dyn DiskFile>> {
        self.watch.on_read();
        Ok(Arc::new(Watched { inner: self.inner.open(name)?, watch: self.watch.clone() }))
    }

    fn create(&self, name: &str) -> io::Result<Arc<dyn DiskFile>> {
        Ok(Arc::new(Watched { inner: self.inner.create(name)?, watch: self.watch.clone() }))
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        self.inner.rename(from, to)
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        self.inner.remove(name)
    }

    fn sync(&self) -> io::Result<()> {
        if self.watch.skips_folder_syncs.load(Ordering::Relaxed) {
            Ok(())
        } else {
            self.inner.sync()
        }
    }

    fn random(&self) -> u64 {
        self.inner.random()
    }
}

impl DiskFile for Watched<Arc<dyn DiskFile>> {
    fn bytes(&self) -> io::Result<u64> {
        self.inner.bytes()
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        self.watch.on_read();
        self.watch.read.fetch_add(out.len() as u64, Ordering::Relaxed);
        self.inner.read(offset, out)
    }

    fn write(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.inner.write(offset, bytes)
    }

    fn write_synced(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        if let Some(action) = &mut *self.watch.before_write.lock().unwrap() {
            action();
        }
        self.watch.written.fetch_add(bytes.len() as u64, Ordering::Relaxed);
        self.inner.write_synced(offset, bytes)
    }

    fn allocate(&self, bytes: u64) -> io::Result<()> {
        self.watch.written.fetch_add(bytes.saturating_sub(self.bytes()?), Ordering::Relaxed);
        self.inner.allocate(bytes)
    }

    fn sync(&self) -> io::Result<()> {
        self.inner.sync()
    }
}
