//! Tests that a solution returns a client's numbers with the digits that it was given.

use tokio::time::sleep;

use super::cluster::{Cluster, NODES};
use super::{SETTLE_TIME, failure_after};
use crate::claims::Challenge;

/// Numbers that change if they are parsed as a 64-bit integer or float, and printed again.
const NUMBERS: [&str; 7] = [
    "123456789012345678901234567890",
    "-9223372036854775809",
    "1234567890123456.789",
    "0.10000000000000000001",
    "1.50",
    "1E2",
    "1e999",
];

/// The keys begin above those of the ordinary requests.
const FIRST_KEY: usize = 100;

/// Returns the JSON texts of those numbers, and of a small and a very large value that contain them.
pub fn values() -> Vec<String> {
    let list = NUMBERS.join(",");
    let mut values = Vec::from(NUMBERS.map(str::to_owned));
    values.push(format!(r#"{{"a":[{{"b":[{list}]}}]}}"#));
    values.push(format!("[{}]", vec![list; 1000].join(",")));
    values
}

/// Asserts that all nodes of the hardened solution return each of the [`values`] unchanged, also after all have
/// restarted. `write` returns the body of a request that stores a value under a key, and `read` one that reads the key.
pub fn assert_kept(
    challenge: &Challenge,
    write: fn(usize, &str) -> String,
    read: fn(usize) -> String,
) {
    let values = values();
    let assert_all_read = async |cluster: &Cluster| {
        sleep(SETTLE_TIME).await;
        for (key, value) in (FIRST_KEY..).zip(&values) {
            for node in NODES {
                let reply = cluster.call(node, &read(key)).await.unwrap_or_default();
                assert!(
                    reply.contains(value),
                    "{node}: {value:.200} in {reply:.200}"
                );
            }
        }
    };
    let failure = failure_after(&challenge.solution("hardened"), async |cluster| {
        for ((key, value), node) in (FIRST_KEY..).zip(&values).zip(NODES.iter().cycle()) {
            cluster.call(node, &write(key, value)).await;
        }
        assert_all_read(cluster).await;
        for node in NODES {
            cluster.restart(node).await;
        }
        // A node that gets no request waits this long before it looks for its peers.
        sleep(SETTLE_TIME).await;
        assert_all_read(cluster).await;
    });
    assert_eq!(failure, None);
}
