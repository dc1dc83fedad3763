//! `seq-kv`: all requesters see the same sequence of states, but each may lag behind.
//!
//! The store's states are numbered, starting with the empty state 0. Each requester has an index, which is the last
//! state that it saw. Its next request is evaluated on a random state between that index and the newest state. If the
//! request would change that state, it is evaluated again on the newest state and creates a new state. All changes
//! therefore have a total order, and a requester sees its own changes.
//!
//! Only the newest [`STATES_HELD`] states are kept, in a ring. As in Maelstrom, the index of a requester that lags
//! further behind wraps around to newer states, so the requester may see the store go backward.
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
pub const STATES_HELD: u64 = 32;

/// The sequentially consistent store.
#[derive(Clone, Debug, Default)]
pub struct SeqKv {
    /// The number of the newest state, which equals the number of requests that created a state.
    pub(super) newest: u64,
    /// The values of each key, oldest first, each with the number of the first state that has it.
    versions: BTreeMap<Key, VecDeque<(u64, Json)>>,
    /// The key that each recent state wrote, oldest first, or `None` for a state that equals its predecessor. Has fewer
    /// than `STATES_HELD` entries.
    assigned: VecDeque<Option<Key>>,
    /// The index of each requester. A requester without an entry has index 0.
    indices: BTreeMap<String, u64>,
}

impl Service for SeqKv {
    fn handle(&mut self, requester: &str, body: &Json, rng: &mut ChaCha8Rng) -> Option<Json> {
        let request = Request::parse(body)?;
        let index = rng.random_range(self.index(requester)..=self.newest);
        let stale_value = self.value(&request.key, self.retained_state(index));
        let (response, written_value) = request.apply(stale_value);
        let (index, response) =
            match written_value.is_none() || written_value.as_ref() == stale_value {
                true => (index, response),
                false => {
                    let response = self.append(request);
                    (self.newest, response)
                }
            };
        self.indices.insert(requester.to_owned(), index);
        Some(response)
    }
}

impl SeqKv {
    /// Returns the index of a requester, which is the state that its last request saw.
    pub fn index(&self, requester: &str) -> u64 {
        self.indices.get(requester).copied().unwrap_or(0)
    }

    /// Maps `index` to a retained state: the state itself, or the state that has replaced it in the ring.
    fn retained_state(&self, index: u64) -> u64 {
        let states_held = (self.newest + 1).min(STATES_HELD);
        self.newest - (self.newest - index) % states_held
    }

    /// Returns the value of a key in a retained state.
    fn value(&self, key: &Key, state: u64) -> Option<&Json> {
        let mut newest_first = self.versions.get(key)?.iter().rev();
        let version = newest_first.find(|(since, _)| *since <= state);
        version.map(|(_, value)| value)
    }

    /// Makes a new state by applying `request` to the newest one, and returns the response.
    fn append(&mut self, request: Request) -> Json {
        let (response, assigned) = request.apply(self.value(&request.key, self.newest));
        self.newest += 1;
        let assigned = assigned.map(|value| {
            let versions = self.versions.entry(request.key.clone()).or_default();
            versions.push_back((self.newest, value));
            request.key
        });
        self.assigned.push_back(assigned);
        if self.assigned.len() as u64 == STATES_HELD {
            self.forget_oldest();
        }
        response
    }

    /// Drops the oldest state, and any value that was visible only in that state.
    fn forget_oldest(&mut self) {
        if let Some(Some(key)) = self.assigned.pop_front() {
            let oldest = self.newest + 1 - STATES_HELD;
            let versions = self.versions.get_mut(&key);
            let versions = versions.expect("a key that was assigned has versions");
            while versions.get(1).is_some_and(|(since, _)| *since <= oldest) {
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
    fn value_that_is_in_no_retained_state_is_dropped() {
        let mut rng = Seed(0).stream("service");
        let mut kv = SeqKv::default();
        for value in 0..1000 {
            let body = json!({ "type": "write", "key": value % 7, "value": value });
            kv.handle("n0", &body, &mut rng);
        }
        let kept: usize = kv.versions.values().map(VecDeque::len).sum();
        // Seven keys in the oldest state, and one assignment for each state since.
        assert_eq!(kept as u64, 7 + STATES_HELD - 1);
    }
}
