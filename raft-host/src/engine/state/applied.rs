//! What entries do to the member table and the Raft configuration. A running member and a quorum
//! recovery both apply entries through this module, so they agree on the members.

use raftcore::{ConfState, Entry, Membership, Position, wire};

use super::State;
use super::members::Member;
use crate::engine::failure::Failure;
use crate::engine::formats::FormatVersion;
use crate::engine::formats::command::MemberRequest;
use crate::engine::formats::decision::Decision;
use crate::engine::formats::verdicts::Verdicts;
use crate::types::error::{Answer, Error, number_answer};

/// The state that results from the applied entries.
#[derive(Default)]
pub(crate) struct Applied {
    /// The last applied entry.
    pub(crate) position: Position,
    pub(crate) state: State,
    /// The Raft configuration after the last applied entry. The Raft node may already have a newer
    /// one.
    pub(crate) configuration: Membership,
    /// Unlike `state`, this can differ between healthy members.
    pub(crate) verdicts: Verdicts,
}

impl Applied {
    pub(crate) fn on_configuration(&mut self, entry: &Entry) {
        let Self { state, configuration, .. } = self;
        if let Some(new) = configuration_after(entry, configuration) {
            state.members.on_configuration(state.version, configuration, &new);
            *configuration = new;
        }
        self.drop_departed_in_version_one();
    }

    /// Returns the members whose removal the decision completes.
    pub(crate) fn on_decision(&mut self, decision: &Decision) -> Vec<Member> {
        if let Decision::RaiseVersion(_, seed) = *decision {
            self.state.seed = self.state.seed.or(seed);
        }
        self.state.members.decide(&mut self.state.version, decision, &self.configuration)
    }

    /// Returns the result for the call that made the request.
    pub(crate) fn on_request(&mut self, request: MemberRequest<'_>) -> Answer {
        let State { members, version, .. } = &mut self.state;
        let member = match request {
            MemberRequest::Add { host, address } => Ok(members.add(*version, host, address)),
            MemberRequest::AddLearner { host, address } => members
                .add_learner(host, address)
                .ok_or_else(|| format!("host {host} was added as a voter: remove it first")),
            MemberRequest::Remove { host } => {
                let removed = members.remove(*version, host);
                self.drop_departed_in_version_one();
                removed.map_err(|reason| reason.to_string())
            }
            MemberRequest::Register { member, folder, address, metadata } => {
                members.register(member, folder, address);
                if let Some(metadata) = metadata.filter(|_| *version >= FormatVersion::TWO) {
                    members.set_metadata(member, folder, metadata);
                }
                return Ok(Vec::new());
            }
        };
        number_answer(member.map_err(|reason| Error::rejected(reason.into_bytes()))?.0)
    }

    /// If the group uses format version 1, drops removed members from the member table at once.
    /// Later versions keep a removed member in the table until the leader has marked the removal as
    /// final.
    fn drop_departed_in_version_one(&mut self) {
        if self.state.version < FormatVersion::TWO {
            self.state.members.drop_departed(&self.configuration);
        }
    }
}

/// Converts a stored configuration to the core's validated `Membership`.
pub(crate) fn configuration_of(stored: &ConfState) -> Result<Membership, Failure> {
    Membership::from_conf_state(stored).map_err(|_| Failure::UnknownFormat)
}

/// Returns the configuration that results from applying `entry` to `before`. Returns `None` for a
/// change that cannot be applied, which every Raft node also skips.
pub(crate) fn configuration_after(entry: &Entry, before: &Membership) -> Option<Membership> {
    before.apply(&wire::decode_conf_change(entry).ok()??.into()).ok()
}
