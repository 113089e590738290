//! The program's state machine, and the tasks that call it. A task takes the state machine along in
//! a job, so the engine never waits for it, and its methods run one at a time.

pub(crate) mod apply;
pub(crate) mod read;

use std::io::Write;
use std::time::Duration;

use raftcore::{ConfState, Position, Snapshot};
use raftcore_log::{GroupStorage, SnapshotReader};

use super::failure::{Failure, guarded};
use super::formats::Version;
use crate::state_machine::{Frozen, StateMachine};
use apply::Application;
use read::ReadBatch;

pub(crate) struct Machine {
    program: Box<dyn StateMachine>,
    /// The version that the state machine was told last.
    version: Version,
    /// What `next_deadline` has returned since the state last changed.
    pub(crate) deadline: Option<Duration>,
    /// What `persisted` has returned, until the member starts. `None` if that was nothing.
    pub(crate) stored_mark: Option<Box<Result<Vec<u8>, Failure>>>,
}

pub(crate) enum Task {
    /// Asks a durable state machine what it has stored.
    Recall,
    Apply(Box<Application>),
    Read(ReadBatch),
    /// If a snapshot follows, it also asks for a frozen copy of the state.
    Persist {
        mark: Vec<u8>,
        freezes: bool,
    },
    Save(Box<Save>),
    Restore {
        reader: Box<SnapshotReader>,
        mark: Vec<u8>,
    },
}

/// The result of a [`Task`].
pub(crate) enum Output {
    Recalled,
    Applied(Box<Application>),
    Read,
    Persisted {
        is_durable: bool,
    },
    /// The state is persisted, and a snapshot is to follow.
    Frozen {
        is_durable: bool,
        copy: Option<Frozen>,
    },
    Saved(Saved),
    Restored,
}

/// A snapshot that was written, with its size.
pub(crate) type Saved = Result<(Snapshot, u64), Failure>;

/// A snapshot that is to be written.
pub(crate) struct Save {
    pub(crate) storage: GroupStorage,
    pub(crate) position: Position,
    pub(crate) conf_state: ConfState,
    pub(crate) header: Vec<u8>,
}

impl Save {
    /// Writes the host's header, then the program's state.
    pub(crate) fn write(
        self,
        write_state: impl FnOnce(&mut dyn Write) -> std::io::Result<()>,
    ) -> Saved {
        let mut writer = self.storage.write_snapshot(self.position, self.conf_state)?;
        writer.write_all(&self.header)?;
        guarded(|| write_state(&mut writer))??;
        let bytes = writer.bytes();
        Ok((writer.finish()?, bytes))
    }
}

impl Task {
    /// The method of the state machine that it calls.
    pub(crate) const fn name(&self) -> &'static str {
        match self {
            Self::Recall => "persisted",
            Self::Apply(_) => "apply",
            Self::Read(_) => "read",
            Self::Persist { .. } => "persist",
            Self::Save(_) => "save",
            Self::Restore { .. } => "restore",
        }
    }
}

impl Machine {
    pub(crate) fn new(program: Box<dyn StateMachine>) -> Self {
        Self { program, version: Version::ONE, deadline: None, stored_mark: None }
    }

    /// Runs a task in a group that has this version.
    pub(crate) fn run(&mut self, task: Task, version: Version) -> Result<Output, Failure> {
        guarded(|| {
            self.raise_version(version);
            self.call(task)
        })?
    }

    fn raise_version(&mut self, version: Version) {
        if version > self.version {
            self.version = version;
            self.program.set_format_version(version.0);
        }
    }

    fn call(&mut self, task: Task) -> Result<Output, Failure> {
        let output = match task {
            Task::Recall => {
                let mark = guarded(|| self.program.persisted()).and_then(|mark| Ok(mark?));
                self.stored_mark = mark.transpose().map(Box::new);
                Output::Recalled
            }
            Task::Apply(mut application) => {
                application.run(self);
                if application.has_failed() {
                    return Ok(Output::Applied(application));
                }
                Output::Applied(application)
            }
            Task::Restore { mut reader, mark } => {
                self.program.restore(&mut *reader).map_err(Failure::NotRestored)?;
                self.program.persist(&mark).map_err(Failure::NotRestored)?;
                Output::Restored
            }
            Task::Read(batch) => {
                batch.run(&*self.program);
                return Ok(Output::Read);
            }
            Task::Persist { mark, freezes } => return self.persist(&mark, freezes),
            Task::Save(save) => return Ok(Output::Saved(save.write(|out| self.program.save(out)))),
        };
        self.deadline = self.program.next_deadline();
        Ok(output)
    }

    fn persist(&mut self, mark: &[u8], freezes: bool) -> Result<Output, Failure> {
        let persisted = self.program.persist(mark);
        let is_durable = persisted.map_err(|error| Failure::MachineFailed(error.to_string()))?;
        Ok(if freezes {
            Output::Frozen { is_durable, copy: self.program.freeze() }
        } else {
            Output::Persisted { is_durable }
        })
    }
}
