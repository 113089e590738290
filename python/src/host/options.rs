//! The options of a host.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use pyo3::IntoPyObjectExt;
use pyo3::exceptions::{PyTypeError, PyValueError};
use pyo3::prelude::*;
use pyo3::types::{
    PyBool, PyByteArray, PyBytes, PyDict, PyMapping, PyMemoryView, PyString, PyTuple, PyType,
};
use raftcore_host::{FirstStart, Options};

use super::arguments::{Subject, address, argument, bytes_or_text, number, seconds, wrong_type};

value! {
    /// Three PEM files that encrypt and authenticate a host's connections. They are reloaded when
    /// they change.
    Tls (authority, certificate, key) {
        /// The certificates of the certificate authority (CA) that all hosts trust. The file must
        /// contain no other certificates.
        authority: PathBuf,
        /// The certificate of this host. It must be issued for the DNS name or IP address in the
        /// host's address.
        certificate: PathBuf,
        /// The private key of this host's certificate.
        key: PathBuf,
    }
}

impl From<Tls> for raftcore_host::Tls {
    fn from(files: Tls) -> Self {
        let Tls { authority, certificate, key } = files;
        Self { authority, certificate, key }
    }
}

/// Converts the argument `members`, which may be anything that `dict()` accepts.
pub(super) fn members(given: &Bound<'_, PyAny>) -> PyResult<BTreeMap<u64, String>> {
    let py = given.py();
    let members = py.get_type::<PyDict>().call1((given,)).map_err(|cause| {
        let error = wrong_type("members", "a dict from ids to addresses", given);
        error.set_cause(py, Some(cause));
        error
    })?;
    let member = |(id, value)| {
        let id = number(Subject::part("each key", "members"), &id)?;
        Ok((id, address(Subject::part(&format!("item {id}"), "members"), &value)?))
    };
    members.cast::<PyDict>()?.iter().map(member).collect()
}

fn first_start(name: &str, value: &Bound<'_, PyAny>) -> PyResult<FirstStart> {
    const EXPECTED: &str = r#""auto", "found" or "join""#;
    match argument::<String>(name, EXPECTED, value)?.as_str() {
        "auto" => Ok(FirstStart::Auto),
        "found" => Ok(FirstStart::Found),
        "join" => Ok(FirstStart::Join),
        other => {
            let name = Subject::from(name);
            Err(PyValueError::new_err(format!("{name} must be {EXPECTED}, not {other:?}")))
        }
    }
}

/// Converts a number of seconds, where `math.inf` means never.
fn interval(name: &str, value: &Bound<'_, PyAny>) -> PyResult<Duration> {
    let is_never = value.extract::<f64>().is_ok_and(|it| it == f64::INFINITY);
    if is_never { Ok(Duration::MAX) } else { seconds(name, value) }
}

/// Converts an iterable of host ids.
fn host_ids(name: &str, value: &Bound<'_, PyAny>) -> PyResult<Vec<u64>> {
    let not_ids = || wrong_type(name, "an iterable of host ids, such as [1, 2]", value);
    // These types are iterable, but b"1" would name host 49, and a mapping from ids to priorities
    // would lose its priorities.
    if value.is_instance_of::<PyString>()
        || value.is_instance_of::<PyBytes>()
        || value.is_instance_of::<PyByteArray>()
        || value.is_instance_of::<PyMemoryView>()
        || value.cast::<PyMapping>().is_ok()
    {
        return Err(not_ids());
    }
    let items = value.try_iter().map_err(|error| {
        if error.is_instance_of::<PyTypeError>(value.py()) { not_ids() } else { error }
    })?;
    let each = Subject::part("each item", name);
    let id = |item: PyResult<Bound<'_, PyAny>>| {
        let item = item?;
        if item.is_instance_of::<PyBool>() {
            return Err(wrong_type(each, "an int", &item));
        }
        number(each, &item)
    };
    items.map(id).collect()
}

/// Sets the options from a dict of keyword arguments.
pub(super) fn set_options(options: &mut Options, given: &Bound<'_, PyDict>) -> PyResult<()> {
    for (name, value) in given {
        let (name, value) = (name.extract::<&str>()?, &value);
        match name {
            "first_start" => options.first_start = first_start(name, value)?,
            "cluster" => options.cluster = Some(argument(name, "a str", value)?),
            "listen" => options.listen = Some(address(name, value)?),
            "address" => options.address = Some(address(name, value)?),
            "timeout" => options.timeout = seconds(name, value)?,
            "election_timeout" => options.election_timeout = seconds(name, value)?,
            "snapshot_bytes" => options.snapshot_bytes = number(name, value)?,
            "snapshot_entries" => options.snapshot_entries = number(name, value)?,
            "snapshot_bytes_per_second" => options.snapshot_bytes_per_second = number(name, value)?,
            "snapshots_on_demand" => options.snapshots_on_demand = argument(name, "a bool", value)?,
            "max_waiting_bytes" => options.max_waiting_bytes = number(name, value)?,
            "balance_leaders" => options.balance_leaders = argument(name, "a bool", value)?,
            "preferred_leaders" => options.preferred_leaders = host_ids(name, value)?,
            "control" => options.control = argument(name, "a bool", value)?,
            "single_thread" => options.single_thread = argument(name, "a bool", value)?,
            "metadata" => options.metadata = bytes_or_text(name, value)?,
            "persist_interval" => options.persist_interval = Some(seconds(name, value)?),
            "verify_interval" => options.verify_interval = Some(interval(name, value)?),
            "request_window" => options.request_window = seconds(name, value)?,
            "max_request_bytes" => options.max_request_bytes = number(name, value)?,
            "segment_bytes" => options.log.segment_bytes = number(name, value)?,
            "reserve_bytes" => options.log.reserve_bytes = number(name, value)?,
            "memory_bytes" => options.log.memory_bytes = number(name, value)?,
            "allow_unencrypted_network" => {
                options.allow_unencrypted_network = argument(name, "a bool", value)?;
            }
            "tls" => options.tls = Some(argument::<Tls>(name, "a raftcore.Tls", value)?.into()),
            name => return Err(PyTypeError::new_err(format!("unknown option {name}"))),
        }
    }
    Ok(())
}
