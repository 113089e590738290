//! The options and calls of the core that were added after release 0.1.0.

use super::library::{Config, Error, Index, Node, Storage};
use super::values::node_id;
use crate::call::{LaterCall, Setting};

pub fn set(config: &mut Config, setting: Setting) {
    match setting {
        Setting::MembershipIndex(index) => config.membership_index = Some(Index(index)),
        Setting::AnswerStaleRequests(is_on) => config.answer_stale_requests = is_on,
        Setting::SnapshotTimeoutTicks(ticks) => config.snapshot_timeout_ticks = ticks,
        _ => unreachable!("not a setting added after 0.1.0: {setting:?}"),
    }
}

pub fn call<S: Storage>(node: &mut Node<S>, call: &LaterCall) -> Result<(), Error> {
    match *call {
        LaterCall::RecoverLostQuorum => node.recover_lost_quorum(),
        LaterCall::ReportSnapshotSending(to) => node.report_snapshot_sending(node_id(to)),
        LaterCall::RetryAppends => node.retry_appends(),
    }
}
