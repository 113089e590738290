//! The application's state machine, and the tasks that call it. Each task runs outside the engine,
//! as a `Job` that takes ownership of the state machine. So the engine never blocks on the state
//! machine, and only one of the state machine's methods runs at a time.

pub(crate) mod apply;
pub(crate) mod digest;
mod durability;
pub(crate) mod notes;
mod program;
pub(crate) mod read;
mod save;

use std::time::Duration;

use raftcore_log::SnapshotReader;

use super::failure::{Failure, guarded};
use super::formats::{FormatVersion, RandomSeed};
use crate::types::state_machine::{Frozen, StateMachine};
use apply::Application;
use digest::{Digested, Order};
use durability::{Durability, failed};
use program::Program;
use read::ReadBatch;
pub(crate) use save::{Save, Saved};

pub(crate) struct Machine {
    program: Box<Program>,
    /// The format version and state machine version that were last passed to the state machine.
    format: FormatVersion,
    version: u32,
    /// The result of the state machine's `machine_version` method, once it has been called.
    pub(crate) supported: u32,
    /// The result of its `wanted_format_version` method, once that has been called.
    pub(crate) wanted_format: FormatVersion,
    /// When the state machine's next timer is due, as returned by its `next_deadline` method.
    pub(crate) deadline: Option<Duration>,
    /// The result of the state machine's `persisted` method, kept until the member starts. `None`
    /// if the state machine has persisted nothing.
    pub(crate) stored_mark: Option<Box<Result<Vec<u8>, Failure>>>,
    durability: Durability,
    /// Whether the state machine has `persisted`, so that a start can continue from its database.
    pub(crate) may_be_durable: bool,
}

/// The active versions of a group: the host's format version and the state machine version.
#[derive(Clone, Copy)]
pub(crate) struct Versions {
    pub(crate) format: FormatVersion,
    /// The seed that came with the format.
    pub(crate) seed: Option<RandomSeed>,
    pub(crate) machine: u32,
}

impl Versions {
    pub(crate) const FIRST: Self = Self { format: FormatVersion::ONE, seed: None, machine: 1 };
}

pub(crate) enum Task {
    /// Queries a state machine for its version, and for the `Mark` (host metadata) that it has
    /// persisted with its state.
    Recall {
        /// Whether the folder has a snapshot of the group, or a stub.
        has_snapshot: bool,
    },
    Apply(Box<Application>),
    /// Runs reads. With a mark, it first calls `persist`.
    Read(ReadBatch, Option<Vec<u8>>),
    /// Calls the state machine's `persist`. If `freezes` is set, also requests a point-in-time copy
    /// of the state for the snapshot that follows.
    Persist {
        mark: Vec<u8>,
        freezes: bool,
    },
    Save(Box<Save>),
    /// Computes a digest of the state, after first calling `persist`. The order matters for a state
    /// machine that keeps its state in a database. The digest may be computed from the output of
    /// `save`. That method may need the open transaction to be committed, and `persist` commits it.
    /// A language binding can replace that call with `flush_for_digest`.
    Digest {
        mark: Vec<u8>,
        order: Order,
    },
    Restore {
        reader: Box<SnapshotReader>,
        mark: Vec<u8>,
    },
}

/// The result of a [`Task`].
pub(crate) enum Output {
    Recalled,
    Applied(Box<Application>),
    Read {
        /// The result of `persist`, if that was called.
        is_durable: Option<bool>,
    },
    Persisted {
        is_durable: bool,
    },
    /// The state was persisted in preparation for a snapshot. `copy` is the point-in-time copy that
    /// the state machine's `freeze` returned, if any.
    Frozen {
        is_durable: bool,
        copy: Option<Frozen>,
    },
    Saved(Saved),
    Digested {
        /// The result of `persist`, if that was called.
        is_durable: Option<bool>,
        digest: Box<Digested>,
    },
    /// The state was persisted, and another job must compute the digest from `copy`.
    FrozenForDigest {
        is_durable: bool,
        order: Order,
        copy: Frozen,
    },
    Restored {
        is_durable: bool,
    },
}

/// The state machine's method that a job calls.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Method {
    Persisted,
    Apply,
    Read,
    Persist,
    PersistAndFreeze,
    Save,
    StateDigest,
    Restore,
    Destructor,
}

impl Method {
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Persisted => "persisted",
            Self::Apply => "apply",
            Self::Read => "read",
            Self::Persist => "persist",
            Self::PersistAndFreeze => "persist or freeze",
            Self::Save => "save",
            Self::StateDigest => "state_digest",
            Self::Restore => "restore",
            Self::Destructor => "destructor",
        }
    }
}

impl Task {
    pub(crate) const fn method(&self) -> Method {
        match self {
            Self::Recall { .. } => Method::Persisted,
            Self::Apply(_) => Method::Apply,
            Self::Read(..) => Method::Read,
            Self::Persist { freezes: false, .. } => Method::Persist,
            Self::Persist { freezes: true, .. } => Method::PersistAndFreeze,
            Self::Save(_) => Method::Save,
            Self::Digest { .. } => Method::StateDigest,
            Self::Restore { .. } => Method::Restore,
        }
    }
}

impl Machine {
    pub(crate) fn new(program: Box<dyn StateMachine>) -> Self {
        Self {
            program: Box::new(Program::new(program)),
            format: Versions::FIRST.format,
            version: Versions::FIRST.machine,
            supported: 1,
            wanted_format: FormatVersion::TWO,
            deadline: None,
            stored_mark: None,
            durability: Durability::default(),
            may_be_durable: false,
        }
    }

    /// Runs a task on the state machine. `versions` are the group's active format version and state
    /// machine version.
    pub(crate) fn run(&mut self, task: Task, versions: Versions) -> Result<Output, Failure> {
        guarded(|| {
            self.raise_version(versions.format, versions.seed)?;
            self.raise_machine_version(versions.machine, task.method() == Method::Restore)?;
            self.call(task)
        })?
    }

    fn raise_version(
        &mut self,
        version: FormatVersion,
        seed: Option<RandomSeed>,
    ) -> Result<(), Failure> {
        if version > self.format {
            self.format = version;
            self.program.set_format_version(version.0);
            if let Some(seed) = seed {
                self.program.set_random_seed(seed.0).map_err(failed)?;
            }
        }
        Ok(())
    }

    pub(crate) const fn check_supported(&self, version: u32) -> Result<(), Failure> {
        if version > self.supported {
            return Err(Failure::TooOld { group: version, supported: self.supported });
        }
        Ok(())
    }

    fn raise_machine_version(&mut self, version: u32, will_restore: bool) -> Result<(), Failure> {
        if version > self.version {
            self.check_supported(version)?;
            self.version = version;
            self.tell_machine_version(will_restore)?;
            self.deadline = self.program.next_deadline();
        }
        Ok(())
    }

    fn tell_machine_version(&mut self, will_restore: bool) -> Result<(), Failure> {
        let version = self.version;
        let told = match will_restore {
            true => self.program.on_version_before_restore(version),
            false => self.program.on_version(version),
        };
        told.map_err(|error| Failure::MachineFailed(format!("in on_version({version}): {error}")))
    }

    fn call(&mut self, task: Task) -> Result<Output, Failure> {
        let output = match task {
            Task::Recall { has_snapshot } => {
                self.recall(has_snapshot)?;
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
                // Pass the version to the state machine again, because `restore` may have replaced
                // the whole state machine object.
                if self.version > 1 {
                    self.tell_machine_version(false)?;
                }
                let is_durable =
                    self.durability.persist(&mut **self.program, &mark, Failure::NotRestored)?;
                Output::Restored { is_durable }
            }
            Task::Read(batch, mark) => {
                let is_durable = mark.map(|mark| self.persist(&mark)).transpose()?;
                batch.run(&**self.program);
                self.program.check_after_reads().map_err(failed)?;
                return Ok(Output::Read { is_durable });
            }
            Task::Persist { mark, freezes } => {
                let is_durable = self.persist(&mark)?;
                return Ok(if freezes {
                    Output::Frozen { is_durable, copy: self.program.frozen_copy() }
                } else {
                    Output::Persisted { is_durable }
                });
            }
            Task::Digest { mark, order } => {
                let is_flushed = self.program.flush_for_digest().map_err(failed)?;
                let is_durable = if is_flushed { None } else { Some(self.persist(&mark)?) };
                if let Some(is_durable) = is_durable
                    && let Some(copy) = self.program.frozen_digest()
                {
                    return Ok(Output::FrozenForDigest { is_durable, order, copy });
                }
                let digest = digest::of_machine(&order, &**self.program);
                return Ok(Output::Digested { is_durable, digest });
            }
            Task::Save(save) => return Ok(Output::Saved(save.write(|out| self.program.save(out)))),
        };
        self.deadline = self.program.next_deadline();
        Ok(output)
    }

    fn recall(&mut self, has_snapshot: bool) -> Result<(), Failure> {
        self.supported = self.program.machine_version().max(1);
        self.wanted_format = FormatVersion(self.program.wanted_format_version())
            .clamp(FormatVersion::TWO, FormatVersion::LATEST);
        let mark = self.durability.recall(&mut **self.program);
        self.may_be_durable = !self.durability.lacks_persisted() && self.program.may_be_durable();
        self.stored_mark = mark.transpose().map(Box::new);
        // A snapshot needs no trial: it replaces the whole database, and `persist` follows.
        if self.stored_mark.is_none() && !has_snapshot {
            self.durability.try_out(&mut **self.program)?;
        }
        Ok(())
    }

    fn persist(&mut self, mark: &[u8]) -> Result<bool, Failure> {
        self.durability.persist(&mut **self.program, mark, failed)
    }
}
