//! `seq-kv`: all requesters see the same sequence of states, but each requester may lag behind.
//!
//! The store's states are numbered, starting with the empty state 0. Each requester (a node that uses the store) has an
//! **index**, which is the number of the last state that it saw. The requester's next request is evaluated on a random
//! state between that index and the newest state. If the request would change that state, the request is evaluated
//! again on the newest state and creates a new state. All changes therefore have a total order, and a requester sees
//! its own changes.
//!
//! Only the newest [`RETAINED_STATES`] states are kept, in a ring buffer. As in Maelstrom, the number of a discarded
//! state refers to the newer state that now occupies its slot. A requester that lags that far behind may therefore see
//! a recent state first and an older state afterward.
//!
//! All states share one multiversion store. Each key keeps every value that is visible in a retained state, with the
//! number of the state that wrote it. A request costs O(log keys).

use std::collections::{BTreeMap, VecDeque};

use rand::RngExt;
use serde_json::Value as Json;

use super::Service;
use super::kv::{Key, Request};
use crate::seed::ChaCha8Rng;

/// The number of states that the service retains.
pub const RETAINED_STATES: u64 = 32;

/// The sequentially consistent store.
#[derive(Clone, Debug, Default)]
pub struct SeqKv {
    /// The number of the newest state, which equals the number of requests that created a state.
    pub(super) newest_state: u64,
    /// The values of each key, oldest first, each with the number of the state that wrote it.
    versions: BTreeMap<Key, VecDeque<(u64, Json)>>,
    /// The key that each recent state wrote, oldest first, or `None` for a state that equals its predecessor. Has fewer
    /// than `RETAINED_STATES` entries.
    written_keys: VecDeque<Option<Key>>,
    /// The index of each requester. A requester without an entry has index 0.
    requester_indices: BTreeMap<String, u64>,
}

impl Service for SeqKv {
    fn handle(&mut self, requester: &str, body: &Json, rng: &mut ChaCha8Rng) -> Option<Json> {
        let request = Request::parse(body)?;
        let index = rng.random_range(self.index(requester)..=self.newest_state);
        let stale_value = self.value(&request.key, self.retained_state(index));
        let (response, written_value) = request.apply(stale_value);
        let (index, response) = if written_value.is_none() || written_value.as_ref() == stale_value
        {
            (index, response)
        } else {
            let response = self.append_state(request);
            (self.newest_state, response)
        };
        self.requester_indices.insert(requester.to_owned(), index);
        Some(response)
    }
}

impl SeqKv {
    /// Returns a requester's index: the number of the last state that it saw.
    pub fn index(&self, requester: &str) -> u64 {
        self.requester_indices.get(requester).copied().unwrap_or(0)
    }

    /// Maps `index` to a retained state: the state itself, or the state that has replaced it in the ring buffer.
    fn retained_state(&self, index: u64) -> u64 {
        let retained_count = (self.newest_state + 1).min(RETAINED_STATES);
        self.newest_state - (self.newest_state - index) % retained_count
    }

    /// Returns the value of a key in a retained state.
    fn value(&self, key: &Key, state: u64) -> Option<&Json> {
        let mut newest_first = self.versions.get(key)?.iter().rev();
        let version = newest_first.find(|(first_state, _)| *first_state <= state);
        version.map(|(_, value)| value)
    }

    /// Creates a new state by applying `request` to the newest state, and returns the response.
    fn append_state(&mut self, request: Request) -> Json {
        let (response, written_value) = request.apply(self.value(&request.key, self.newest_state));
        self.newest_state += 1;
        let written_key = written_value.map(|value| {
            let versions = self.versions.entry(request.key.clone()).or_default();
            versions.push_back((self.newest_state, value));
            request.key
        });
        self.written_keys.push_back(written_key);
        if self.written_keys.len() as u64 == RETAINED_STATES {
            self.drop_oldest_state();
        }
        response
    }

    /// Drops the oldest state, and any value that was visible only in that state.
    fn drop_oldest_state(&mut self) {
        if let Some(Some(key)) = self.written_keys.pop_front() {
            let oldest_state = self.newest_state + 1 - RETAINED_STATES;
            let versions = self.versions.get_mut(&key);
            let versions = versions.expect("a key that was assigned has versions");
            while versions
                .get(1)
                .is_some_and(|(first_state, _)| *first_state <= oldest_state)
            {
                versions.pop_front();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::seed::Seed;

    #[test]
    fn obsolete_versions_are_dropped() {
        let mut rng = Seed(0).stream("service");
        let mut kv = SeqKv::default();
        for value in 0..1000 {
            let body = json!({ "type": "write", "key": value % 7, "value": value });
            kv.handle("n0", &body, &mut rng);
        }
        let version_count: usize = kv.versions.values().map(VecDeque::len).sum();
        // Seven keys in the oldest state, and one write for each later state.
        assert_eq!(version_count as u64, 7 + RETAINED_STATES - 1);
    }
}
