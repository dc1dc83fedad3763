//! Assigns keys to shards, and shards to nodes. Every node computes the same assignment without communication.
//!
//! A key belongs to the shard with the highest `hash(key, shard)`. This is rendezvous hashing (Thaler and Ravishankar,
//! 1998). If a shard were added, it would take over about the same number of keys from each existing shard, and no
//! other key would move. In contrast, `hash(key) mod shard_count` would move most keys.
//!
//! There are as many shards as nodes, and node *n* is the initial leader of shard *n*.

use glomers::stable_hash;

/// Returns the shard that owns `key`. Keys are spread evenly across the shards.
///
/// # Panics
///
/// Panics if there are no shards.
pub(crate) fn shard_of(key: &str, shard_count: usize) -> usize {
    (0..shard_count)
        .max_by_key(|shard| hash(key, *shard))
        .expect("a cluster has nodes, so it has shards")
}

/// Returns all nodes, starting with the best candidate for storing `shard`. For shard *n*, the order is node *n*, node
/// *n* + 1, and so on, wrapping around after the last node.
pub(crate) fn preferred_nodes(shard: usize, node_count: usize) -> impl Iterator<Item = usize> {
    (0..node_count).map(move |distance| (shard + distance) % node_count)
}

/// Hashes a shard and a key with [`stable_hash`] (FNV-1a), then mixes the bits with the splitmix64 finalizer. The
/// mixing is needed because the high bits decide which hash is highest. For short inputs, the high bits of FNV-1a
/// barely vary.
fn hash(key: &str, shard: usize) -> u64 {
    let shard = (shard as u64).to_le_bytes();
    let hash = stable_hash(&[&shard, key.as_bytes()].concat());
    let hash = (hash ^ (hash >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let hash = (hash ^ (hash >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    hash ^ (hash >> 31)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_spread_evenly_over_shards() {
        for shard_count in [1, 2, 3, 5] {
            let mut keys_per_shard = vec![0; shard_count];
            for key in 0..3000 {
                keys_per_shard[shard_of(&key.to_string(), shard_count)] += 1;
            }
            let expected_count = 3000 / shard_count;
            for count in keys_per_shard {
                assert!(
                    // Each count must be within 10% of the expected count.
                    count * 10 > expected_count * 9 && count * 10 < expected_count * 11,
                    "{count} of {expected_count}"
                );
            }
        }
    }

    #[test]
    fn adding_a_shard_moves_keys_only_to_the_new_shard() {
        for key in 0..1000 {
            let key = key.to_string();
            let before = shard_of(&key, 4);
            let after = shard_of(&key, 5);
            assert!(after == before || after == 4, "{key}: {before} to {after}");
        }
    }

    #[test]
    fn replicas_are_spread_evenly_over_nodes() {
        let mut shards_per_node = [0; 5];
        for shard in 0..5 {
            for node in preferred_nodes(shard, 5).take(3) {
                shards_per_node[node] += 1;
            }
        }
        assert_eq!(shards_per_node, [3; 5]);
    }
}
