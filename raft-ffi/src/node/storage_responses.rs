//! Tracks the storage responses that the application's storage threads have not yet passed back to
//! the node.

use std::collections::VecDeque;

use raftcore::LocalResponse;

/// Pending storage responses, keyed by their `response_number`.
#[derive(Default)]
pub(crate) struct Awaited {
    /// The `response_number` that was given to the most recently added response.
    count: u64,
    responses: VecDeque<(u64, LocalResponse)>,
}

impl Awaited {
    /// Stores a response, and returns its nonzero number.
    pub(crate) fn add(&mut self, response: LocalResponse) -> u64 {
        self.count = self.count.saturating_add(1);
        self.responses.push_back((self.count, response));
        self.count
    }

    /// Removes and returns the response with this number.
    pub(crate) fn take(&mut self, number: u64) -> Option<LocalResponse> {
        // The response is usually the oldest, so a linear search is fast.
        let place = self.responses.iter().position(|(known, _)| *known == number)?;
        self.responses.remove(place).map(|(_, response)| response)
    }
}
