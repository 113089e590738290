//! The parts of a group's status that decide about members. Other fields are ignored.

use serde::{Deserialize, Deserializer};
use serde_json::Value;

#[derive(Deserialize)]
pub(super) struct Group {
    #[serde(rename = "group")]
    pub(super) id: u64,
    pub(super) host: u64,
    pub(super) member: u64,
    pub(super) leader: Option<u64>,
    pub(super) term: u64,
    pub(super) applied: u64,
    pub(super) last: u64,
    pub(super) members: Vec<Member>,
}

#[derive(Deserialize)]
pub(super) struct Member {
    pub(super) host: u64,
    #[serde(rename = "member")]
    pub(super) number: u64,
    /// Empty for a founder until it has announced one.
    #[serde(default, deserialize_with = "or_default")]
    pub(super) address: String,
    #[serde(default, deserialize_with = "or_default")]
    pub(super) is_voter: bool,
    #[serde(default, deserialize_with = "or_default")]
    pub(super) is_lost: bool,
    #[serde(default, deserialize_with = "or_default")]
    pub(super) never_votes: bool,
    pub(super) lag: Option<u64>,
    /// A text, because a later release may add states.
    pub(super) health: Option<String>,
}

impl Member {
    pub(super) fn is_down(&self) -> bool {
        self.health.as_deref() == Some("down")
    }
}

fn or_default<'a, D: Deserializer<'a>, T: Deserialize<'a> + Default>(
    from: D,
) -> Result<T, D::Error> {
    Option::deserialize(from).map(Option::unwrap_or_default)
}

pub(super) fn parse(groups: &[Value]) -> Result<Vec<Group>, String> {
    groups.iter().map(Group::deserialize).collect::<Result<_, _>>().map_err(|error| {
        format!("cannot decode the host's status ({error}): use the tool of the host's release")
    })
}
