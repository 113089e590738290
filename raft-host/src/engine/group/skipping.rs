//! Stores and exchanges the list of skipped commands, for running and stopped members alike.
//! `rules::skips` decides what the list holds.

use raftcore_log::GroupStorage;

use crate::engine::context::Context;
use crate::engine::formats::frame::GroupFrame;
use crate::engine::formats::repairs::Repairs;
use crate::engine::formats::report::History;
use crate::engine::ids::{Endpoint, GroupTag};
use crate::engine::rules::skips::Skips;
use crate::types::error::Error;

/// Durably adds commands to the list.
pub(super) fn add(
    skips: &mut Skips,
    more: &[u64],
    storage: &GroupStorage,
    context: &mut Context,
) -> Result<(), Error> {
    *skips = Skips::new(Repairs::add_skipped(storage, skips.commands(), more)?);
    context.disk.request_sync_for_promise();
    Ok(())
}

/// Handles a `Skips` frame: adopts the sender's list, and responds with this member's unless the
/// frame is a response itself. `own` is this member's history.
pub(super) fn on_frame(
    skips: &mut Skips,
    mut own: History,
    (sender, tag): (Endpoint, GroupTag),
    (other, is_answer): (&History, bool),
    storage: &GroupStorage,
    context: &mut Context,
) {
    let host = sender.host;
    let warning = match skips.compare((context.host(), &own), (host, other)) {
        Err(conflict) => Some(conflict),
        Ok(new) if new.is_empty() => None,
        Ok(new) => Some(match add(skips, &new, storage, context) {
            Err(Error { reason, .. }) => {
                format!(
                    "the list of skipped commands from host {host} could not be stored: {reason}"
                )
            }
            Ok(()) => {
                own.skipped = skips.commands().to_vec();
                skips.note_if_same(other);
                format!("this member also skips commands {new:?}, because host {host} skips them")
            }
        }),
    };
    warning.into_iter().for_each(|reason| context.warn(tag.group, reason));
    if !is_answer {
        let answer = GroupFrame::Skips { history: own, is_answer: true };
        context.peers.send_to_group(sender, tag, answer);
    }
}
