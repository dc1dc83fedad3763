//! `lww-kv`: a last-write-wins key-value store with two replicas. On every request, the store may *merge* one replica
//! (the source) into the other (the destination).

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::str::FromStr;

use rand::RngExt;
use serde_json::Value as Json;

use super::Service;
use super::kv::{Key, Request};
use crate::tools::seed::ChaCha8Rng;

/// What happens to the result of a merge between the replicas of `lww-kv`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Merges {
    /// Every merge is lost, so the replicas never converge and a read may be stale at any time. This matches Maelstrom,
    /// which computes a merge on every request but applies the request to the unmerged state. The updated state then
    /// overwrites the merged state.
    #[default]
    Lost,
    /// Merges are kept, so the replicas converge after a few requests. This seems to be what Maelstrom's code intends.
    /// However, a merge is still lost if its destination is the replica that serves the request.
    Kept,
}

impl FromStr for Merges {
    type Err = String;

    fn from_str(name: &str) -> Result<Merges, String> {
        match name {
            // "upstream" means "as in Maelstrom".
            "upstream" => Ok(Merges::Lost),
            "merging" => Ok(Merges::Kept),
            _ => Err("must be one of upstream, merging".to_owned()),
        }
    }
}

impl fmt::Display for Merges {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Merges::Lost => "upstream",
            Merges::Kept => "merging",
        })
    }
}

/// A store with two replicas. For every request, the store makes three independent random choices: the source of a
/// merge, the destination of that merge, and the replica that serves the request. The request sees the state from
/// before the merge. [`Merges`] determines whether the merge is kept.
///
/// Maelstrom's documentation mentions five replicas, but its code has two.
#[derive(Clone, Debug, Default)]
pub(super) struct LwwKv {
    replicas: [Replica; 2],
    merges: Merges,
}

#[derive(Clone, Debug, Default)]
struct Replica {
    /// The timestamp of the next write, which is greater than every entry's timestamp.
    clock: u64,
    entries: BTreeMap<Key, Entry>,
    /// The keys that this replica has written since it was last merged into the other replica.
    unmerged_keys: BTreeSet<Key>,
}

#[derive(Clone, Debug)]
struct Entry {
    timestamp: u64,
    value: Json,
}

impl Service for LwwKv {
    fn handle(&mut self, _: &str, body: &Json, rng: &mut ChaCha8Rng) -> Option<Json> {
        let request = Request::parse(body)?.for_lww_kv();
        let mut pick_replica = || rng.random_range(0..self.replicas.len());
        let source = pick_replica();
        let destination = pick_replica();
        let serving_replica = pick_replica();
        if self.merges == Merges::Kept && serving_replica != destination {
            self.merge(source, destination);
        }
        Some(self.replicas[serving_replica].apply_request(request))
    }
}

impl LwwKv {
    /// Creates an empty store.
    pub(super) fn new(merges: Merges) -> LwwKv {
        LwwKv {
            merges,
            ..LwwKv::default()
        }
    }

    /// Merges the entries of `source` into `destination`. For each key, the entry with the higher timestamp wins, and
    /// `source` wins ties. Does nothing if `source` equals `destination`.
    fn merge(&mut self, source: usize, destination: usize) {
        let Ok([source, destination]) = self.replicas.get_disjoint_mut([source, destination])
        else {
            return;
        };
        destination.clock = destination.clock.max(source.clock);
        for key in std::mem::take(&mut source.unmerged_keys) {
            let entry = &source.entries[&key];
            let existing = destination.entries.get(&key);
            if existing.is_none_or(|existing| existing.timestamp <= entry.timestamp) {
                destination.unmerged_keys.remove(&key);
                destination.entries.insert(key, entry.clone());
            }
        }
    }
}

impl Replica {
    fn apply_request(&mut self, request: Request<'_>) -> Json {
        let current = self.entries.get(&request.key).map(|entry| &entry.value);
        let (response, written_value) = request.apply(current);
        if let Some(value) = written_value {
            let timestamp = self.clock;
            self.clock += 1;
            self.unmerged_keys.insert(request.key.clone());
            self.entries.insert(request.key, Entry { timestamp, value });
        }
        response
    }
}
