//! Parses the tokens that describe a membership change in a scenario: `v1` adds voter 1, `l2` adds
//! learner 2, `r3` removes node 3, `u4` updates node 4.

use raftcore::{ConfChangeKind, ConfChangeSingle};

/// Parses membership change tokens, such as `v1`, separated by single spaces. The text of a
/// returned error becomes part of the scenario command's output.
pub(crate) fn read(input: &str) -> Result<Vec<ConfChangeSingle>, String> {
    let input = input.trim();
    if input.is_empty() {
        return Ok(Vec::new());
    }
    input.split(' ').map(step).collect()
}

fn step(token: &str) -> Result<ConfChangeSingle, String> {
    let mut rest = token.chars();
    let letter = rest.next();
    let number = rest.as_str();
    if number.is_empty() {
        return Err(format!("unknown token {token}"));
    }
    let kind = match letter {
        Some('v') => ConfChangeKind::AddVoter,
        Some('l') => ConfChangeKind::AddLearner,
        Some('r') => ConfChangeKind::Remove,
        Some('u') => ConfChangeKind::Update,
        _ => return Err(format!("unknown input: {token}")),
    };
    let node = number.parse().map_err(|_| format!("{number} is not a node id"))?;
    Ok(ConfChangeSingle { kind, node })
}
