//! Tests the key-value services `seq-kv` and `lww-kv` against naive reference models.

use std::collections::BTreeMap;

use rand::RngExt;
use serde_json::{Value as Json, json};
use test_support::seeds::seeds;

use crate::cluster::service::seq_kv::RETAINED_STATES;
use crate::cluster::service::{LwwKv, Merges, SeqKv, Service};
use crate::tools::seed::{ChaCha8Rng, Seed};

/// A reference model of `seq-kv`, the sequentially consistent store. Each change creates a new state, and the model
/// stores each state as a full copy of the store.
#[derive(Default)]
struct NaiveSeqKv {
    /// The index of the newest state. The initial, empty state has index 0.
    newest_index: u64,
    /// The most recent states, oldest first. At most `RETAINED_STATES` are kept.
    states: Vec<BTreeMap<String, Json>>,
    /// For each requester (a node that uses the store), the index of the last state that it saw.
    last_seen_indices: BTreeMap<String, u64>,
}

impl Service for NaiveSeqKv {
    fn handle(&mut self, requester: &str, body: &Json, rng: &mut ChaCha8Rng) -> Option<Json> {
        if self.states.is_empty() {
            self.states.push(BTreeMap::new());
        }
        let last_seen_index = self
            .last_seen_indices
            .entry(requester.to_owned())
            .or_default();
        let chosen_index = rng.random_range(*last_seen_index..=self.newest_index);
        // Maelstrom keeps the states in a ring buffer. If the chosen state has been overwritten, Maelstrom uses the
        // newer state that now occupies its slot. The `%` reproduces that behavior.
        let states_back = (self.newest_index - chosen_index) as usize % self.states.len();
        let chosen_state = &self.states[self.states.len() - 1 - states_back];
        let (response, state) = apply_to_store(chosen_state, body);
        if state == *chosen_state {
            *last_seen_index = chosen_index;
            return Some(response);
        }
        let (response, state) = apply_to_store(&self.states[self.states.len() - 1], body);
        self.newest_index += 1;
        *last_seen_index = self.newest_index;
        self.states.push(state);
        if self.states.len() as u64 > RETAINED_STATES {
            self.states.remove(0);
        }
        Some(response)
    }
}

/// A reference model of `lww-kv`, the last-write-wins store, ported directly from Maelstrom. The store has two
/// replicas. On each request, it merges a random source replica into a random destination replica. The model compares
/// every key during a merge, whereas the real service (`LwwKv`) does not.
#[derive(Clone, Default)]
struct NaiveLwwKv {
    /// The logical clock and the entries of each replica.
    replicas: [(u64, Entries); 2],
    /// What happens to the result of a merge. `Lost` discards it, as Maelstrom does, and `Kept` stores it.
    merges: Merges,
}

/// Maps each key to its write timestamp and its value.
type Entries = BTreeMap<String, (u64, Json)>;

impl Service for NaiveLwwKv {
    fn handle(&mut self, _: &str, body: &Json, rng: &mut ChaCha8Rng) -> Option<Json> {
        let source = rng.random_range(0..2);
        let destination = rng.random_range(0..2);
        let serving_replica = rng.random_range(0..2);
        let pre_merge_replicas = self.replicas.clone();
        let (mut clock, mut entries) = pre_merge_replicas[serving_replica].clone();
        let (source_clock, source_entries) = pre_merge_replicas[source].clone();
        let destination_replica = &mut self.replicas[destination];
        destination_replica.0 = destination_replica.0.max(source_clock);
        for (key, entry) in source_entries {
            if destination_replica
                .1
                .get(&key)
                .is_none_or(|existing| existing.0 <= entry.0)
            {
                destination_replica.1.insert(key, entry);
            }
        }
        let values = entries
            .iter()
            .map(|(key, (_, value))| (key.clone(), value.clone()));
        let mut body = body.clone();
        body.as_object_mut()
            .expect("an object")
            .remove("create_if_not_exists");
        let (response, _) = apply_to_store(&values.collect(), &body);
        let written_value = match response["type"].as_str() {
            Some("write_ok") => Some(&body["value"]),
            Some("cas_ok") => Some(&body["to"]),
            _ => None,
        };
        if let Some(value) = written_value {
            entries.insert(body["key"].to_string(), (clock, value.clone()));
            clock += 1;
        }
        if self.merges == Merges::Lost {
            self.replicas = pre_merge_replicas;
        }
        self.replicas[serving_replica] = (clock, entries);
        Some(response)
    }
}

/// Applies a request to a copy of the store. Returns the response and the updated copy.
fn apply_to_store(store: &BTreeMap<String, Json>, body: &Json) -> (Json, BTreeMap<String, Json>) {
    let mut store = store.clone();
    let key = body["key"].to_string();
    let error = |code: u32, text: String| json!({ "type": "error", "code": code, "text": text });
    let response = match (body["type"].as_str(), store.get(&key)) {
        (Some("read"), Some(value)) => json!({ "type": "read_ok", "value": value }),
        (Some("write"), _) => {
            store.insert(key, body["value"].clone());
            json!({ "type": "write_ok" })
        }
        (Some("cas"), Some(value)) if *value != body["from"] => {
            let text = format!("current value {value} is not {}", body["from"]);
            error(22, text)
        }
        (Some("cas"), current) if current.is_some() || body["create_if_not_exists"] == true => {
            store.insert(key, body["to"].clone());
            json!({ "type": "cas_ok" })
        }
        _ => error(20, "key does not exist".to_owned()),
    };
    (response, store)
}

/// Generates a random requester and request body. There are only a few keys, values and requesters, so requests often
/// conflict.
fn random_request(rng: &mut ChaCha8Rng) -> (String, Json) {
    let requester = format!("n{}", rng.random_range(0..4));
    let key = rng.random_range(0..3);
    let from = rng.random_range(0..3);
    let to = rng.random_range(0..3);
    let body = match rng.random_range(0..4) {
        0 => json!({ "type": "read", "key": key }),
        1 => json!({ "type": "write", "key": key, "value": to }),
        2 => json!({ "type": "cas", "key": key, "from": from, "to": to }),
        _ => json!({
            "type": "cas", "key": key, "from": from, "to": to, "create_if_not_exists": true
        }),
    };
    (requester, body)
}

fn assert_same_responses(mut service: impl Service, mut model: impl Service, seed: u64) {
    let mut rng = Seed(seed).stream("requests");
    let mut rngs = [Seed(seed).stream("service"), Seed(seed).stream("service")];
    for _ in 0..400 {
        let (requester, body) = random_request(&mut rng);
        let response = service.handle(&requester, &body, &mut rngs[0]);
        assert_eq!(
            response,
            model.handle(&requester, &body, &mut rngs[1]),
            "to {body}"
        );
    }
}

#[test]
fn seq_kv_matches_its_reference_model() {
    for seed in seeds(40) {
        assert_same_responses(SeqKv::default(), NaiveSeqKv::default(), seed);
    }
}

#[test]
fn lww_kv_matches_its_reference_model() {
    for seed in seeds(40) {
        for merges in [Merges::Lost, Merges::Kept] {
            let model = NaiveLwwKv {
                merges,
                ..NaiveLwwKv::default()
            };
            assert_same_responses(LwwKv::new(merges), model, seed);
        }
    }
}
