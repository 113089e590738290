//! The configuration of a node.

use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;
use pyo3::types::{PyDict, PyTuple, PyType};
use raftcore::{Index, MemoryStorage, Node};

use crate::common::enums::ReadOnly;
use crate::common::errors::{guarded, raise};
use crate::common::value::represent;

/// Generates the class `Config` from a list of fields, whose names and types match the core's.
macro_rules! config {
    ($($(#[$doc:meta])* $field:ident: $kind:ty = $default:tt,)*) => {
        /// The configuration of a node. All arguments are keyword-only, and the constructor
        /// validates them.
        ///
        /// `seed` randomizes the election timeouts; by default it is a random number from the
        /// operating system. Raises ConfigError for invalid values.
        #[pyclass(frozen, eq, module = "raftcore")]
        #[derive(PartialEq, Eq)]
        pub(crate) struct Config {
            pub(crate) inner: raftcore::Config,
        }

        #[pymethods]
        impl Config {
            #[new]
            #[pyo3(signature = (
                *, id, seed=None, applied=0, membership_index=None, read_only=ReadOnly(0),
                $($field=$default),*
            ))]
            #[allow(clippy::too_many_arguments, reason = "these are Python keyword arguments")]
            fn new(
                py: Python<'_>,
                id: u64,
                seed: Option<u64>,
                applied: u64,
                membership_index: Option<u64>,
                read_only: ReadOnly,
                $($field: $kind),*
            ) -> PyResult<Self> {
                let seed = match seed {
                    Some(seed) => seed,
                    None => random_seed(py)?,
                };
                let mut inner = raftcore::Config::new(id, seed);
                $(inner.$field = $field;)*
                inner.read_only = match read_only.0 {
                    1 => raftcore::ReadOnly::LeaseBased,
                    2 => raftcore::ReadOnly::LeaseUnverified,
                    _ => raftcore::ReadOnly::Safe,
                };
                check(&inner)?;
                inner.applied = Index(applied);
                inner.membership_index = membership_index.map(Index);
                Ok(Self { inner })
            }

            /// This node's id. It must not be zero, one of the two highest 64-bit values, or an id
            /// that the group has used before.
            #[getter]
            const fn id(&self) -> u64 {
                self.inner.id
            }

            /// Seeds the randomized election timeouts.
            #[getter]
            const fn seed(&self) -> u64 {
                self.inner.seed
            }

            /// For a restart: the index of the last entry that the application's state already
            /// contains. That state may come from the application's own storage or from a snapshot.
            /// The node returns only later entries for applying. `aio.Node` and
            /// `threading.Node` set this index when they restore a snapshot.
            #[getter]
            const fn applied(&self) -> u64 {
                self.inner.applied.0
            }

            /// The log index up to which the stored membership is current. This is the index of the
            /// last membership change that the application applied or rejected. Store this index
            /// together with the membership. At startup, the node replays the later changes from
            /// the log, up to `applied`. If this is None, the node uses the index of the snapshot
            /// that contains the stored membership.
            #[getter]
            fn membership_index(&self) -> Option<u64> {
                self.inner.membership_index.map(|index| index.0)
            }

            /// How the leader confirms linearizable reads.
            #[getter]
            const fn read_only(&self) -> ReadOnly {
                ReadOnly(self.inner.read_only as i32)
            }

            $(
                $(#[$doc])*
                #[getter]
                const fn $field(&self) -> $kind {
                    self.inner.$field
                }
            )*

            /// Returns a copy of the configuration with these fields changed.
            #[pyo3(signature = (**changes))]
            fn replace<'py>(
                this: &Bound<'py, Self>,
                changes: Option<&Bound<'py, PyDict>>,
            ) -> PyResult<Bound<'py, PyAny>> {
                let fields = this.get().fields(this.py())?;
                if let Some(changes) = changes {
                    fields.update(changes.as_mapping())?;
                }
                this.get_type().call((), Some(&fields))
            }

            fn __repr__(&self, py: Python<'_>) -> PyResult<String> {
                let fields = self.fields(py)?;
                let fields: Vec<_> =
                    fields.iter().map(|(name, value)| (name.to_string(), value)).collect();
                let fields: Vec<_> =
                    fields.iter().map(|(name, value)| (name.as_str(), value.clone())).collect();
                represent("Config", &fields)
            }

            fn __hash__(&self) -> u64 {
                self.inner.id ^ self.inner.seed
            }

            #[allow(clippy::type_complexity, reason = "pickle requires this tuple type")]
            fn __reduce__<'py>(
                this: &Bound<'py, Self>,
            ) -> PyResult<(
                Bound<'py, PyAny>,
                (Bound<'py, PyType>, Bound<'py, PyTuple>, Bound<'py, PyDict>),
            )> {
                let py = this.py();
                // The constructor has keyword-only arguments. To pass them when unpickling,
                // `copyreg.__newobj_ex__` is needed.
                let make = py.import("copyreg")?.getattr("__newobj_ex__")?;
                Ok((make, (this.get_type(), PyTuple::empty(py), this.get().fields(py)?)))
            }
        }

        impl Config {
            fn fields<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyDict>> {
                let fields = PyDict::new(py);
                fields.set_item("id", self.id())?;
                fields.set_item("seed", self.seed())?;
                fields.set_item("applied", self.applied())?;
                fields.set_item("membership_index", self.membership_index())?;
                fields.set_item("read_only", self.read_only())?;
                $(fields.set_item(stringify!($field), self.$field())?;)*
                Ok(fields)
            }
        }

        /// Returns the core's default configuration, so that a test can compare it with Python's.
        #[pyfunction]
        pub(crate) fn _config_defaults(py: Python<'_>) -> PyResult<Bound<'_, PyAny>> {
            Config { inner: raftcore::Config::new(1, 0) }.into_bound_py_any(py)
        }
    };
}

config! {
    /// Ticks without a message from a leader after which a follower campaigns.
    election_timeout_ticks: u32 = 10,
    /// Ticks between a leader's heartbeats.
    heartbeat_interval_ticks: u32 = 1,
    /// Whether separate append and apply threads process each Ready. They report completion with
    /// `storage_response`, and `advance` is not used.
    async_storage_writes: bool = false,
    /// The maximum size in bytes of the entries in one append message.
    max_message_bytes: u64 = 1048576,
    /// The maximum total size of the committed entries that were returned in a Ready and are not
    /// yet applied. Zero means the value of `max_message_bytes`.
    max_committed_bytes_per_ready: u64 = 0,
    /// The maximum total size of the payloads that a leader has accepted and not yet applied.
    /// Further proposals are dropped. Zero means no limit.
    max_uncommitted_bytes: u64 = 0,
    /// The maximum number of unacknowledged append messages to one member.
    max_inflight_messages: usize = 256,
    /// The maximum payload bytes sent to one member and not yet acknowledged. Zero means no limit.
    max_inflight_bytes: u64 = 0,
    /// Whether a leader steps down after an election timeout without contact with a quorum.
    check_quorum: bool = true,
    /// Whether a node checks that it could win an election before it raises its term (PreVote).
    pre_vote: bool = true,
    /// The maximum number of reads that wait on a leader for confirmation.
    max_pending_reads: usize = 65536,
    /// Whether a follower forwards proposals to the leader.
    forward_proposals: bool = true,
    /// Whether a leader replaces a proposed membership change with an empty entry if another change
    /// is pending, or if the current configuration does not allow the change.
    validate_conf_changes: bool = true,
    /// Whether a leader that is removed or demoted steps down when it applies the change.
    step_down_on_removal: bool = true,
    /// Whether a leader builds one append message for each member when the Ready is taken, instead
    /// of one for each proposal.
    coalesce_appends: bool = true,
    /// Whether vote requests are sent only after the candidate's pending writes are durable.
    votes_wait_for_sync: bool = true,
    /// Whether a request with a stale term always gets a response with the current term.
    answer_stale_requests: bool = true,
    /// The number of ticks after which a leader resends a snapshot if `report_snapshot` was not
    /// called for it. The timeout doubles with each retry. Zero disables resending.
    snapshot_timeout_ticks: u32 = 500,
}

/// Returns a seed from `os.urandom`.
fn random_seed(py: Python<'_>) -> PyResult<u64> {
    let bytes: Vec<u8> = py.import("os")?.call_method1("urandom", (8,))?.extract()?;
    Ok(bytes.iter().fold(0, |seed, byte| seed << 8 | u64::from(*byte)))
}

/// Validates a configuration by creating a throwaway node.
fn check(config: &raftcore::Config) -> PyResult<()> {
    guarded(|| Node::new(config, MemoryStorage::new()).map(|_| ()).map_err(raise))
}
