//! Rate-limits the runtime's warnings. Persistent faults and unknown clients must not flood the
//! log.

use std::collections::BTreeMap;
use std::time::Duration;

const REPEAT_AFTER: Duration = Duration::from_secs(600);
/// At most this many distinct warnings are reported within one `REPEAT_AFTER` interval.
const MAX_TOPICS: usize = 100;

/// When each kind of warning (topic) was last reported.
#[derive(Default)]
pub(super) struct Warnings(BTreeMap<String, Duration>);

impl Warnings {
    /// Whether the rate limit allows a warning on this topic now. If it does, the warning is
    /// counted as reported.
    pub(super) fn is_due(&mut self, topic: &str, now: Duration) -> bool {
        self.0.retain(|_, last| now < *last + REPEAT_AFTER);
        let is_due = self.0.len() < MAX_TOPICS && !self.0.contains_key(topic);
        if is_due {
            self.0.insert(topic.to_owned(), now);
        }
        is_due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn warnings_are_rate_limited_per_topic_and_the_number_of_topics_is_capped() {
        let mut warnings = Warnings::default();
        let start = Duration::ZERO;
        assert!(warnings.is_due("a", start) && !warnings.is_due("a", REPEAT_AFTER / 2));
        let others = (0..1000).filter(|topic| warnings.is_due(&topic.to_string(), start));
        assert_eq!(others.count(), MAX_TOPICS - 1);
        assert!(warnings.is_due("a", REPEAT_AFTER));
    }
}
