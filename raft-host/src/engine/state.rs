//! What the host itself replicates in a group, besides the program's state: members and their
//! addresses, sessions, the time and the number of commands. All members change it alike, as they
//! apply the same entries, and it is part of every snapshot.

use std::collections::BTreeMap;

use super::sessions::Sessions;
use crate::codec::{Put, Take};

/// The first byte of the encoded state.
const FORMAT: u8 = 1;

/// A member, as the group wants it.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Member {
    pub(crate) host: u64,
    /// Empty until the member has said it.
    pub(crate) address: String,
    /// The random number of its folder; zero until the member has said it. It votes only after
    /// that, and founders are asked before the first start.
    pub(crate) folder: u128,
    /// Whether it is to be removed. The leader carries that out.
    pub(crate) is_leaving: bool,
}

/// The replicated state of the host in one group.
#[derive(Clone, PartialEq, Debug, Default)]
pub(crate) struct State {
    /// How many commands were applied.
    pub(crate) commands: u64,
    /// The time of the last entry, in microseconds since 1970.
    pub(crate) time: u64,
    /// By their number in the group, which is never used again. They are boxed, because a map has
    /// much unused space.
    pub(crate) members: BTreeMap<u64, Box<Member>>,
    pub(crate) next_member: u64,
    pub(crate) sessions: Sessions,
}

impl State {
    /// A member that the log adds without a command: a founder, whose number is that of its host.
    pub(crate) fn add_founder(&mut self, host: u64) {
        self.members.entry(host).or_insert_with(|| Box::new(Member { host, ..Member::default() }));
        self.next_member = self.next_member.max(host + 1);
    }

    /// The member number of a host that is in the group and stays.
    pub(crate) fn number_of(&self, host: u64) -> Option<u64> {
        let mut members = self.members.iter();
        members.find(|(_, m)| m.host == host && !m.is_leaving).map(|(&number, _)| number)
    }

    /// Adds a host and returns its number. A host that is a member keeps its number.
    pub(crate) fn add_member(&mut self, host: u64, address: String) -> u64 {
        if let Some(number) = self.number_of(host) {
            return number;
        }
        let number = self.next_member;
        self.next_member += 1;
        self.members.insert(number, Box::new(Member { host, address, ..Member::default() }));
        number
    }

    /// Notes that a host is to leave. Returns its number, or why it cannot.
    pub(crate) fn remove_member(&mut self, host: u64) -> Result<u64, String> {
        let number = self.number_of(host);
        let number = number.ok_or_else(|| format!("host {host} is no member"))?;
        if self.members.values().filter(|member| !member.is_leaving).count() == 1 {
            return Err(format!("host {host} is the only member"));
        }
        if let Some(member) = self.members.get_mut(&number) {
            member.is_leaving = true;
        }
        Ok(number)
    }

    /// Notes where a member is, if it knows, and which folder it has. The folder never changes:
    /// another one is another member.
    pub(crate) fn register(&mut self, number: u64, address: &str, folder: u128) -> bool {
        let Some(member) = self.members.get_mut(&number) else { return false };
        if member.folder != 0 && member.folder != folder {
            return false;
        }
        if !address.is_empty() {
            address.clone_into(&mut member.address);
        }
        member.folder = folder;
        true
    }

    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        out.put_u8(FORMAT);
        out.put_u64(self.commands);
        out.put_u64(self.time);
        out.put_u64(self.next_member);
        out.put_u32(self.members.len() as u32);
        for (&number, member) in &self.members {
            out.put_u64(number);
            out.put_u64(member.host);
            out.put_bytes(member.address.as_bytes());
            out.put_u128(member.folder);
            out.put_u8(u8::from(member.is_leaving));
        }
        self.sessions.encode(out);
    }

    pub(crate) fn decode(from: &mut Take<'_>) -> Option<Self> {
        if from.u8()? != FORMAT {
            return None;
        }
        let (commands, time, next_member) = (from.u64()?, from.u64()?, from.u64()?);
        let mut members = BTreeMap::new();
        for _ in 0..from.u32()? {
            let number = from.u64()?;
            let (host, address, folder) = (from.u64()?, from.text()?, from.u128()?);
            let is_leaving = from.u8()? == 1;
            members.insert(number, Box::new(Member { host, address, folder, is_leaving }));
        }
        let sessions = Sessions::decode(from)?;
        Some(Self { commands, time, members, next_member, sessions })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::sessions::SessionHeader;

    fn founded(hosts: &[u64]) -> State {
        let mut state = State::default();
        hosts.iter().for_each(|&host| state.add_founder(host));
        state
    }

    #[test]
    fn a_host_that_comes_back_gets_a_new_number() {
        let mut state = founded(&[1, 2, 3]);
        assert_eq!(state.add_member(2, String::new()), 2);
        assert_eq!(state.remove_member(2), Ok(2));
        assert_eq!(state.add_member(2, "there".to_owned()), 4);
        assert_eq!(state.number_of(2), Some(4));
        assert!(state.remove_member(9).is_err());
    }

    #[test]
    fn a_member_with_another_folder_is_not_registered() {
        let mut state = founded(&[1]);
        assert!(state.register(1, "here", 5) && state.register(1, "there", 5));
        assert!(!state.register(1, "elsewhere", 6) && state.register(1, "", 5));
        assert_eq!(state.members[&1].address, "there");
        assert!(state.remove_member(1).is_err(), "the last member stays");
    }

    #[test]
    fn the_state_is_read_back_and_damage_is_not() {
        let mut state = founded(&[1, 2, 3]);
        state.register(1, "here", 5);
        let session = state.sessions.open(10);
        let header = SessionHeader { session, command: 1, acknowledged: 0 };
        state.sessions.note(header, 11, &Ok(b"result".to_vec()));
        let mut bytes = Vec::new();
        state.encode(&mut bytes);
        assert_eq!(State::decode(&mut Take(&bytes)), Some(state));
        assert!((0..bytes.len()).all(|len| State::decode(&mut Take(&bytes[..len])).is_none()));
    }
}
