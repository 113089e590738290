//! Decides whether a start may give a cluster its first name, and records what later starts need
//! for that decision.
//!
//! Hosts without a cluster name accept a named one. So a named copy of a data folder that dialed
//! the stored addresses would be taken for a later start of its host, and the original for an old
//! copy. A start with a first name and only new addresses is therefore refused.

use raftcore_log::{Error, GroupStorage};

use crate::engine::formats::records::HostRecords;
use crate::types::options::Options;

/// What a start does about the cluster's name.
pub(super) enum Naming<'a> {
    /// The start has a name, and may run.
    Named,
    /// The start has a first name and only new addresses, so the folder seems to be a copy.
    Refused { name: &'a str },
    /// The start has no name.
    Unnamed {
        addresses: Vec<&'a str>,
        /// A name that was refused earlier. An operator who then moves the host without a name says
        /// that this is no copy. The host may get that name from now on, even if its addresses
        /// change at each start.
        allowed_name: Option<&'a str>,
    },
}

impl<'a> Naming<'a> {
    /// Judges a start with `options`, in which this host has the address `address`.
    pub(super) fn of(stored: &'a HostRecords, options: &'a Options, address: &'a str) -> Self {
        let others = options.members.iter().filter(|(id, _)| **id != options.id);
        let given = others.map(|(_, address)| address.as_str()).chain([address]);
        let addresses: Vec<&str> = given.filter(|it| !it.is_empty()).collect();
        let is_new = |given: &&str| stored.unnamed_at.iter().all(|old| old != given);
        let has_moved = addresses.iter().all(is_new);
        let Some(name) = &options.cluster else {
            let allowed_name = stored.refused_name.as_deref().filter(|_| has_moved);
            return Self::Unnamed { addresses, allowed_name };
        };
        let was_in_unnamed_cluster = !stored.unnamed_at.is_empty() && !stored.others.is_empty();
        if has_moved && was_in_unnamed_cluster && stored.allowed_name.as_ref() != Some(name) {
            Self::Refused { name }
        } else {
            Self::Named
        }
    }

    /// Writes the records that differ from `stored`, without a sync.
    pub(super) fn record(&self, stored: &HostRecords, records: &GroupStorage) -> Result<(), Error> {
        let unnamed_at: &[&str] = match self {
            Self::Refused { name } => return HostRecords::write_refused_name(records, name),
            Self::Named => &[],
            Self::Unnamed { addresses, allowed_name } => {
                if let Some(name) = allowed_name {
                    HostRecords::write_allowed_name(records, name)?;
                }
                addresses
            }
        };
        if stored.unnamed_at != unnamed_at {
            HostRecords::write_unnamed_at(records, unnamed_at)?;
        }
        Ok(())
    }
}
