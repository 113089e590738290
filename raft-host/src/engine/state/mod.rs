//! The host's own replicated state in a group: the format version, members, sessions, request ids,
//! the time and the command count. It is identical on all members, and is part of every snapshot.

pub(crate) mod applied;
pub(crate) mod members;
pub(crate) mod prefix;
pub(crate) mod requests;
pub(crate) mod sessions;

use super::formats::{FormatVersion, RandomSeed};
use crate::types::codec::{Put, Take};
use members::Members;
use requests::Requests;
use sessions::Sessions;

/// The state that the host itself replicates in each group, besides the application's state
/// machine.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct State {
    /// The active format version. It is the first byte of the encoded state.
    pub(crate) version: FormatVersion,
    /// The active state machine version. Always 1 while `version` (the format version) is 1.
    pub(crate) machine_version: u32,
    /// How many commands were applied.
    pub(crate) commands: u64,
    /// The timestamp of the last entry, as Unix time in microseconds.
    pub(crate) time: u64,
    pub(crate) members: Members,
    pub(crate) sessions: Sessions,
    /// The request ids of applied commands, with their results. Empty in format version 1.
    pub(crate) requests: Requests,
    /// `Some` from format version 3 on.
    pub(crate) seed: Option<RandomSeed>,
}

impl Default for State {
    fn default() -> Self {
        Self {
            version: FormatVersion::ONE,
            machine_version: 1,
            commands: 0,
            time: 0,
            members: Members::default(),
            sessions: Sessions::default(),
            requests: Requests::default(),
            seed: None,
        }
    }
}

impl State {
    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        out.put_u8(self.version.0 as u8);
        out.put_u64(self.commands);
        out.put_u64(self.time);
        self.members.encode(self.version, out);
        self.sessions.encode(out);
        if self.version >= FormatVersion::TWO {
            self.requests.encode(out);
            out.put_u32(self.machine_version);
        }
        self.seed.iter().for_each(|seed| seed.put(out));
    }

    pub(crate) fn decode(from: &mut Take<'_>) -> Option<Self> {
        let version = FormatVersion(from.u8()?.into());
        if !(FormatVersion::ONE..=FormatVersion::LATEST).contains(&version) {
            return None;
        }
        let commands = from.u64()?;
        let time = from.u64()?;
        let members = Members::decode(version, from)?;
        let sessions = Sessions::decode(from)?;
        let requests = if version >= FormatVersion::TWO {
            Requests::decode(from)?
        } else {
            Requests::default()
        };
        let machine_version = if version >= FormatVersion::TWO { from.u32()? } else { 1 };
        let seed = RandomSeed::take(version, from)?;
        Some(Self { version, machine_version, commands, time, members, sessions, requests, seed })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::formats::command::SessionHeader;
    use crate::engine::ids::{FolderId, HostId, MemberId};

    #[test]
    fn the_state_round_trips_and_corrupt_input_is_rejected() {
        for version in [FormatVersion::ONE, FormatVersion::TWO, FormatVersion::THREE] {
            let mut state = State { version, members: Members::founded(3), ..State::default() };
            state.seed = (version == FormatVersion::THREE).then_some(RandomSeed::new(9));
            state.members.register(MemberId(1), FolderId(5), Some("here".to_owned()));
            state.members.add(version, HostId(1), None);
            state.members.remove(version, HostId(2)).unwrap();
            let session = state.sessions.open(10);
            let header = SessionHeader { session, command: 1, acknowledged: 0 };
            state.sessions.note(header, 11, &Ok(b"result".to_vec()));
            let mut bytes = Vec::new();
            state.encode(&mut bytes);
            assert_eq!(State::decode(&mut Take(&bytes)), Some(state));
            assert!((0..bytes.len()).all(|len| State::decode(&mut Take(&bytes[..len])).is_none()));
        }
    }
}
