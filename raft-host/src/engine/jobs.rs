//! Work that takes long: reading old entries, reading and writing snapshots. It is done outside of
//! the engine, by another thread, and its result comes back as an input.

use std::io::{Read, Write};

use bytes::Bytes;
use raftcore::{ConfState, Position, Snapshot};
use raftcore_log::{GroupStorage, SnapshotReader, SnapshotWriter};

use super::apply::call;
use super::group::Failure;
use crate::state_machine::{Frozen, StateMachine};

/// So much of a snapshot travels at a time.
const PART_BYTES: usize = 1 << 20;

/// What a snapshot is made of.
pub(super) enum Source {
    /// A picture of the state. Commands go on meanwhile.
    Frozen(Frozen),
    /// The state machine itself.
    Machine(Box<dyn StateMachine>),
}

/// A piece of work: [`run`](Self::run) it and give the result to the engine.
#[derive(Debug)]
pub struct Job(pub(super) Work);

/// The result of a [`Job`].
#[derive(Debug)]
pub struct Done(pub(super) Finished);

pub(super) enum Work {
    /// Writes a snapshot of the state.
    Save {
        storage: GroupStorage,
        position: Position,
        conf_state: ConfState,
        header: Vec<u8>,
        source: Source,
    },
    /// Restores the state machine.
    Restore { group: u64, reader: SnapshotReader, machine: Box<dyn StateMachine>, mark: Vec<u8> },
    /// Reads entries that a node wants to send and that are on the disk only.
    Fetch { storage: GroupStorage },
    /// Reads what is to be sent next.
    ReadPart { connection: u64, reader: SnapshotReader, offset: u64 },
    /// Writes what was received, and finishes the file after the last part.
    WritePart { transfer: u64, writer: SnapshotWriter, bytes: Bytes, is_last: bool },
}

pub(super) enum Finished {
    Saved {
        group: u64,
        machine: Option<Box<dyn StateMachine>>,
        saved: Result<(Snapshot, u64), Failure>,
    },
    Restored {
        group: u64,
        machine: Box<dyn StateMachine>,
        result: Result<bool, Failure>,
    },
    Fetched {
        group: u64,
        result: Result<(), Failure>,
    },
    PartRead {
        connection: u64,
        reader: SnapshotReader,
        offset: u64,
        part: Result<Bytes, Failure>,
    },
    PartWritten {
        transfer: u64,
        result: Result<Written, Failure>,
    },
}

/// How far a received snapshot has come.
pub(super) enum Written {
    Part(SnapshotWriter),
    All(Snapshot),
}

impl Job {
    /// Whether it calls a state machine, which may take long: other work should not wait for it.
    #[must_use]
    pub const fn is_for_state_machine(&self) -> bool {
        matches!(self.0, Work::Save { .. } | Work::Restore { .. })
    }

    /// Does the work. It may take as long as the disk and the state machine do.
    #[must_use]
    pub fn run(self) -> Done {
        Done(match self.0 {
            Work::Save { storage, position, conf_state, header, source } => {
                let group = storage.id();
                let save = |write: &mut dyn FnMut(&mut dyn Write) -> std::io::Result<()>| {
                    let mut out = storage
                        .write_snapshot(position, conf_state.clone())
                        .map_err(|error| error.to_string())?;
                    let written = out.write_all(&header).and_then(|()| write(&mut out));
                    written.map_err(|error| error.to_string())?;
                    let bytes = out.bytes();
                    Ok((out.finish().map_err(|error| error.to_string())?, bytes))
                };
                match source {
                    Source::Frozen(frozen) => {
                        let mut frozen = Some(frozen);
                        let saved =
                            call(|| save(&mut |out| frozen.take().map_or(Ok(()), |f| f(out))));
                        let saved = saved.and_then(|saved| saved);
                        Finished::Saved { group, machine: None, saved }
                    }
                    Source::Machine(machine) => {
                        let saved = call(|| save(&mut |out| machine.save(out)));
                        let saved = saved.and_then(|saved| saved);
                        Finished::Saved { group, machine: Some(machine), saved }
                    }
                }
            }
            Work::Restore { group, mut reader, mut machine, mark } => {
                let result = call(|| {
                    machine.restore(&mut reader)?;
                    machine.persist(&mark)
                });
                let result = result.and_then(|restored| {
                    restored.map_err(|error| format!("the state was not restored: {error}"))
                });
                Finished::Restored { group, machine, result }
            }
            Work::Fetch { storage } => {
                let result = storage.fetch().map_err(|error| error.to_string());
                Finished::Fetched { group: storage.id(), result }
            }
            Work::ReadPart { connection, mut reader, offset } => {
                reader.seek_to(offset);
                let mut part = Vec::with_capacity(PART_BYTES);
                let read = (&mut reader).take(PART_BYTES as u64).read_to_end(&mut part);
                let part = read.map(|_| part.into()).map_err(|error| error.to_string());
                Finished::PartRead { connection, reader, offset, part }
            }
            Work::WritePart { transfer, mut writer, bytes, is_last } => {
                let written = writer.write_all(&bytes).map_err(|error| error.to_string());
                let result = written.and_then(|()| {
                    if !is_last {
                        return Ok(Written::Part(writer));
                    }
                    writer.finish().map(Written::All).map_err(|error| error.to_string())
                });
                Finished::PartWritten { transfer, result }
            }
        })
    }
}

impl std::fmt::Debug for Work {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Save { .. } => "Save",
            Self::Restore { .. } => "Restore",
            Self::Fetch { .. } => "Fetch",
            Self::ReadPart { .. } => "ReadPart",
            Self::WritePart { .. } => "WritePart",
        })
    }
}

impl std::fmt::Debug for Finished {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Saved { .. } => "Saved",
            Self::Restored { .. } => "Restored",
            Self::Fetched { .. } => "Fetched",
            Self::PartRead { .. } => "PartRead",
            Self::PartWritten { .. } => "PartWritten",
        })
    }
}
