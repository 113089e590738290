//! What the engine's invariants need to know about a batch of reads.

use super::ReadBatch;
use crate::engine::ids::Caller;
use crate::types::lock;

impl ReadBatch {
    /// The callers whose results the engine has not collected yet.
    pub(crate) fn callers(&self) -> Vec<Caller> {
        let progress = lock(&self.0);
        let waiting = progress.waiting.iter().map(|query| query.caller);
        let finished = progress.answers.iter().map(|(call, _)| Some(*call));
        waiting.chain(progress.running.map(|(caller, _)| caller)).chain(finished).collect()
    }
}
