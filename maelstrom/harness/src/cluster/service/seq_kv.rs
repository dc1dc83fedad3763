//! `seq-kv`, the sequentially consistent key-value service. All *requesters* (the nodes that use the service) see the
//! same sequence of states, but each requester may lag behind.
//!
//! The store's states are numbered, starting with the empty state 0. A requester's *index* is the number of the last
//! state that it saw. For each request, the store picks a random state between the requester's index and the newest
//! state, and evaluates the request in that state. If the request would change that state, the store discards the
//! result. It applies the request to the newest state instead, which creates a new state. All changes therefore have a
//! total order, and a requester sees its own changes.
//!
//! Maelstrom keeps only the newest [`RETAINED_STATES`] states, in a ring buffer, and this store behaves the same way.
//! If the store picks a state that has been discarded, it uses the newer state that now occupies the same slot. A
//! requester that lags far behind may therefore see a recent state first, and an older state afterward.
//!
//! The states are not stored as separate copies. Instead, each key has a list of *versions*: the values that the key
//! has in the retained states. A request takes O(log n) time for n keys.

use std::collections::{BTreeMap, VecDeque};

use rand::RngExt;
use serde_json::Value as Json;

use super::Service;
use super::kv::{Key, Request};
use crate::tools::seed::ChaCha8Rng;

/// The number of states that the service retains.
pub(super) const RETAINED_STATES: u64 = 32;

/// The sequentially consistent store.
#[derive(Clone, Debug, Default)]
pub(super) struct SeqKv {
    /// The number of the newest state. It starts at 0 and increases by 1 with each new state.
    pub(super) newest_state: u64,
    /// The versions of each key, oldest first. A version is a pair `(state, value)`, where `state` is the number of the
    /// state that the write created.
    versions: BTreeMap<Key, VecDeque<(u64, Json)>>,
    /// One entry for each retained state except the oldest, in order. The entry is the key that was written when the
    /// state was created, or `None` if nothing was written.
    written_keys: VecDeque<Option<Key>>,
    /// The index of each requester. A requester without an entry has index 0.
    requester_indices: BTreeMap<String, u64>,
}

impl Service for SeqKv {
    fn handle(&mut self, requester: &str, body: &Json, rng: &mut ChaCha8Rng) -> Option<Json> {
        let request = Request::parse(body)?;
        let index = rng.random_range(self.index(requester)..=self.newest_state);
        let sampled_value = self.value(&request.key, self.retained_state(index));
        let (response, written_value) = request.apply(sampled_value);
        let changes_state = written_value.is_some_and(|value| sampled_value != Some(&value));
        let (index, response) = if changes_state {
            let response = self.append_state(request);
            (self.newest_state, response)
        } else {
            (index, response)
        };
        self.requester_indices.insert(requester.to_owned(), index);
        Some(response)
    }
}

impl SeqKv {
    /// Returns a requester's index: the number of the last state that it saw.
    pub(super) fn index(&self, requester: &str) -> u64 {
        self.requester_indices.get(requester).copied().unwrap_or(0)
    }

    /// Returns `index` if the state with that number is still retained. Otherwise returns the number of the state that
    /// has replaced it in the ring buffer.
    fn retained_state(&self, index: u64) -> u64 {
        let retained_count = (self.newest_state + 1).min(RETAINED_STATES);
        self.newest_state - (self.newest_state - index) % retained_count
    }

    /// Returns the value of a key in a retained state.
    fn value(&self, key: &Key, state: u64) -> Option<&Json> {
        let mut newest_first = self.versions.get(key)?.iter().rev();
        let version = newest_first.find(|(writing_state, _)| *writing_state <= state);
        version.map(|(_, value)| value)
    }

    /// Creates a new state by applying `request` to the newest state, and returns the response.
    fn append_state(&mut self, request: Request<'_>) -> Json {
        let (response, written_value) = request.apply(self.value(&request.key, self.newest_state));
        self.newest_state += 1;
        let written_key = if let Some(value) = written_value {
            let versions = self.versions.entry(request.key.clone()).or_default();
            versions.push_back((self.newest_state, value));
            Some(request.key)
        } else {
            None
        };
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
            let versions = self
                .versions
                .get_mut(&key)
                .expect("a key that was written has versions");
            while versions
                .get(1)
                .is_some_and(|(writing_state, _)| *writing_state <= oldest_state)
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
    use crate::tools::seed::Seed;

    #[test]
    fn obsolete_versions_are_dropped() {
        let mut rng = Seed(0).stream("service");
        let mut kv = SeqKv::default();
        for value in 0..1000 {
            let body = json!({ "type": "write", "key": value % 7, "value": value });
            kv.handle("n0", &body, &mut rng);
        }
        let version_count: usize = kv.versions.values().map(VecDeque::len).sum();
        // The oldest retained state has one version for each of the seven keys, and each later state adds one version.
        assert_eq!(version_count as u64, 7 + RETAINED_STATES - 1);
    }
}
