//! Layer 4b: how a root reaches a node through its leaves.
//!
//! If only some links are down, the nodes can form several stars, between which only links of leaves work. Values would
//! then cross at the slow pace of anti-entropy. A root therefore asks its leaves in turn to probe each suspect. Such an
//! *indirect probe* and its answer exchange the missing values in both directions.

use tokio::time::Instant;

use crate::timing::backoff;

/// Takes turns among suspects and helpers. There is one request at a time, so a partition costs few extra messages.
pub(crate) struct IndirectProbes {
    last_request_at: Instant,
    request_count: usize,
}

/// Asks `helper` to probe `suspect`.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Request {
    pub(crate) helper: usize,
    pub(crate) suspect: usize,
}

impl IndirectProbes {
    pub(crate) fn new(now: Instant) -> Self {
        Self {
            last_request_at: now,
            request_count: 0,
        }
    }

    /// Returns when the next request is due. The requests back off like the probes of the newest suspect.
    pub(crate) fn due_at(&self, newest_suspicion_at: Instant) -> Instant {
        let last_try = self.last_request_at.max(newest_suspicion_at);
        last_try + backoff(last_try - newest_suspicion_at)
    }

    /// Returns the next request, or `None` if either list is empty. Successive requests try every combination.
    pub(crate) fn next_request(
        &mut self,
        suspects: &[usize],
        helpers: &[usize],
        now: Instant,
    ) -> Option<Request> {
        let turn = self.request_count;
        self.request_count += 1;
        self.last_request_at = now;
        let suspect = suspects[turn.checked_rem(suspects.len())?];
        let helper = helpers[(turn / suspects.len()).checked_rem(helpers.len())?];
        Some(Request { helper, suspect })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_helper_is_asked_about_every_suspect() {
        let now = Instant::now();
        let mut probes = IndirectProbes::new(now);
        let requests = (0..8).filter_map(|_| probes.next_request(&[1, 2], &[3, 4, 5, 6], now));
        assert_eq!(BTreeSet::from_iter(requests).len(), 8);
        assert_eq!(probes.next_request(&[1], &[], now), None);
    }
}
