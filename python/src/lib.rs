//! The native module of the Python package `raftcore`: thin wrappers around the core and the host.
//!
//! The modules `core` and `host` both import `common`, and do not import each other. Enums and
//! exceptions are ordinary Python classes (`raftcore/_enums.py`, `raftcore/_errors.py`). The
//! asyncio and threading `Node` classes are also written in Python.
#![deny(unsafe_code)]
#![deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)]

#[macro_use]
mod common;
mod core;
mod host;

use pyo3::prelude::*;
use pyo3::types::PyDict;
use raftcore::{MessageKind, RefusalKind};

/// Returns the names of the core's enum variants in order, so that a test can check that the Python
/// enums match them.
#[pyfunction]
fn _numbered_names(py: Python<'_>) -> PyResult<Bound<'_, PyDict>> {
    let kinds = 0..MessageKind::COUNT as i32;
    let kinds = kinds.filter_map(MessageKind::from_number).map(|kind| format!("{kind:?}"));
    let names = PyDict::new(py);
    names.set_item("MessageKind", kinds.collect::<Vec<_>>())?;
    let reasons = RefusalKind::ALL.map(|reason| format!("{reason:?}"));
    names.set_item("RefusalReason", reasons.to_vec())?;
    Ok(names)
}

/// Runs the tool `raftcore`, and returns its exit code.
#[pyfunction]
fn _run_tool(py: Python<'_>, words: Vec<std::ffi::OsString>) -> PyResult<u8> {
    // Rust's runtime does this for the tool's own executable.
    _open_standard_streams()?;
    Ok(py.detach(|| raftcore_cli::run(words)))
}

/// Opens `/dev/null` for each closed standard stream, so that no file or socket takes its place.
#[pyfunction]
fn _open_standard_streams() -> PyResult<()> {
    Ok(raftcore_log::open_standard_streams()?)
}

/// The native extension module of raftcore. Do not import it directly: use the package `raftcore`.
#[pymodule(gil_used = false)]
mod _raftcore {
    #[pymodule_export]
    use crate::_numbered_names;
    #[pymodule_export]
    use crate::_open_standard_streams;
    #[pymodule_export]
    use crate::_run_tool;
    #[pymodule_export]
    use crate::core::conf_change::{AppliedConfChange, ConfChange, ConfChangeSingle, ConfChangeV2};
    #[pymodule_export]
    use crate::core::config::{_config_defaults, Config};
    #[pymodule_export]
    use crate::core::durable::{DurableStorage, StorageFolder};
    #[pymodule_export]
    use crate::core::entry::{Entries, Entry};
    #[pymodule_export]
    use crate::core::invariants::_InvariantChecks;
    #[pymodule_export]
    use crate::core::message::Message;
    #[pymodule_export]
    use crate::core::node::RawNode;
    #[pymodule_export]
    use crate::core::ready::{Ready, StorageAppend, StorageApply, StorageResponse};
    #[pymodule_export]
    use crate::core::snapshot::Snapshot;
    #[pymodule_export]
    use crate::core::snapshot_file::{_SnapshotReader, _SnapshotWriter};
    #[pymodule_export]
    use crate::core::status::{PeerStatus, Status};
    #[pymodule_export]
    use crate::core::storage::MemoryStorage;
    #[pymodule_export]
    use crate::core::values::{ConfState, HardState, Peer, Position, ReadState, SoftState, Span};
    #[pymodule_export]
    use crate::host::{
        _Host, _Mailbox, _Opening, _Simulation, _SnapshotInput, _SnapshotOutput, _before_exit,
        _check_digest_is_wanted, _decode, _encode, _encode_call, _encode_state, _is_in_callback,
        _plain_text, _receive_into, _restore_backup, _send, At, Group, GroupStatus, HostEvent,
        MemberStatus, MetricValues, Recovered, Restored, Session, Tls, Verification,
        inspect_survivor, recover_lost_quorum, recover_survivor,
    };

    /// The version of the package.
    #[pymodule_export]
    #[allow(non_upper_case_globals, reason = "Python expects the name `__version__`")]
    const __version__: &str = env!("CARGO_PKG_VERSION");

    #[pymodule_init]
    #[allow(clippy::unnecessary_wraps, reason = "PyO3 wants this type")]
    fn init(_module: &pyo3::Bound<'_, pyo3::types::PyModule>) -> pyo3::PyResult<()> {
        crate::common::fork::register_handlers();
        Ok(())
    }
}
