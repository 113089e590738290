//! A command that ends the process of every member, and the replay file that identifies it.
//!
//! The engine writes its replay file to the real file system. The simulator gives each host a
//! scratch folder for it, and keeps the file's content with the simulated data folder. Where the
//! command would end the process, the state machine captures that content. The simulator then ends
//! the process before the engine sees the result of the job.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use raftcore_host::Error;
use raftcore_host::engine::{Ask, CommandKind};
use raftcore_host::repair::{self, Crash};
use raftcore_log::{Folder, REPLAY_FILE};

use crate::clients::Call;
use crate::exemptions::allowed;
use crate::failure::check;
use crate::history::lock;
use crate::machine::CRASHING_COMMAND;
use crate::plan::Feature;
use crate::simulator::{Simulator, trace};

/// The scratch folder of a host, and whether a command has ended the host's process.
pub(crate) struct Process {
    folder: PathBuf,
    /// The index of that command, and the content of the replay file at that moment.
    death: Mutex<Option<(u64, Option<Vec<u8>>)>>,
}

/// What the earlier processes have left in a data folder.
#[derive(Debug, Default)]
pub(crate) struct Remains {
    replay_file: Option<Vec<u8>>,
    /// How many processes have ended in the command: in all, and since the last other ending.
    deaths: u32,
    deaths_in_a_row: u32,
}

impl Process {
    pub(crate) fn new() -> Arc<Self> {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        let name = format!("sim-{}-{}", std::process::id(), NEXT.fetch_add(1, Ordering::Relaxed));
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
        fs::create_dir_all(&folder).expect("the scratch folder should be writable");
        Arc::new(Self { folder, death: Mutex::default() })
    }

    /// Called by the state machine at the command that ends the process.
    pub(crate) fn die(&self, index: u64) {
        *lock(&self.death) = Some((index, self.read_file()));
    }

    pub(crate) fn has_died(&self) -> bool {
        lock(&self.death).is_some()
    }

    fn read_file(&self) -> Option<Vec<u8>> {
        fs::read(self.folder.join(REPLAY_FILE)).ok()
    }

    /// Puts the replay file of a data folder into the scratch folder, and returns that folder.
    pub(crate) fn mount(&self, remains: &Remains) -> &Path {
        let path = self.folder.join(REPLAY_FILE);
        let _ = fs::remove_file(&path);
        if let Some(bytes) = &remains.replay_file {
            fs::write(&path, bytes).expect("the scratch folder should be writable");
        }
        &self.folder
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.folder);
    }
}

impl Simulator {
    /// Proposes the command, except in runs with recoveries: see `propose_failing_command`.
    pub(super) fn propose_crashing_command(&mut self, group: usize, host: usize) {
        let is_possible = self.world.is_up(host) && !self.plan.has(Feature::Recover);
        if is_possible && self.random.percent(25) && self.once(Feature::CrashingCommand) {
            let state = &self.hosts[host];
            trace!(self, "a client of {state} proposes a command that ends the process");
            let ask = Ask::Propose(CommandKind::Plain, CRASHING_COMMAND.to_le_bytes().to_vec());
            self.ask(host, group, Call::Other, ask);
        }
    }

    /// Whether a state machine may end its process. Such a call must run outside the event loop.
    pub(crate) fn may_die(&self) -> bool {
        self.operator.used.contains(&Feature::CrashingCommand)
    }

    /// Keeps the replay file of a process that is about to end, because a dropped engine deletes
    /// it. Checks that the file names no command but the one that ends the process, and blames that
    /// command neither too early nor too late.
    pub(crate) fn keep_remains(&mut self, host: usize) {
        let process = self.hosts[host].process.clone().filter(|_| self.world.is_up(host));
        let Some(process) = process else { return };
        let (index, file) = lock(&process.death).take().unzip();
        let remains = &mut self.hosts[host].folder.remains;
        remains.replay_file = file.unwrap_or_else(|| process.read_file());
        remains.deaths += u32::from(index.is_some());
        remains.deaths_in_a_row = if index.is_some() { remains.deaths_in_a_row + 1 } else { 0 };

        let copy = Arc::new(self.world.hosts[host].disk.copy());
        let Ok(folder) = Folder::open_on(copy, &self.options(host).log) else { return };
        let state = &self.hosts[host];
        let Remains { deaths, deaths_in_a_row, .. } = state.folder.remains;
        let crashes = Crash::find_all(&folder, process.mount(&state.folder.remains));
        let crashes = crashes.expect("the log should be intact");
        for crash in &crashes {
            let command = crash.read(&folder).map(|it| it.command).ok();
            let is_guilty = command.is_some_and(|it| it == CRASHING_COMMAND.to_le_bytes());
            check!(is_guilty, "replay", "{state} suspects a harmless command: {crash:?}");
            let is_early = crash.is_blamed && deaths < 2;
            check!(!is_early, "replay", "{state} blames a command after one crash: {crash:?}");
        }
        let is_blamed = crashes.iter().any(|it| it.is_blamed && Some(it.index()) == index);
        check!(
            is_blamed || deaths_in_a_row <= allowed::CRASHES_WITHOUT_BLAME,
            "replay",
            "{state} has ended {deaths_in_a_row} times in command {index:?}, but shows {crashes:?}"
        );
    }

    /// Ends a process that has died in the command. If the host blames the command, the operator
    /// usually skips it, as `raftcore log skip` does.
    pub(crate) fn bury(&mut self, host: usize) {
        trace!(self, "{} dies in a command", self.hosts[host]);
        self.crash(host, None);
        if !self.has_faults || self.random.percent(70) {
            // On a failing or full disk the skip fails, and is repeated after the next crash.
            if let Err(error) = self.skip_blamed(host) {
                trace!(self, "operator: cannot skip the command: {error}");
            }
        }
    }

    fn skip_blamed(&self, host: usize) -> Result<(), Error> {
        let state = &self.hosts[host];
        let Some(process) = &state.process else { return Ok(()) };
        let disk = Arc::new(self.world.hosts[host].disk.clone());
        let folder = Folder::open_on(disk, &self.options(host).log)?;
        let crashes = Crash::find_all(&folder, process.mount(&state.folder.remains))?;
        for crash in crashes.iter().filter(|crash| crash.is_blamed) {
            trace!(self, "operator: skips command {} in the folder of {state}", crash.index());
            crash.record(&folder)?;
            repair::skip_command(&folder, crash.group, crash.index())?;
        }
        Ok(folder.sync()?)
    }
}
