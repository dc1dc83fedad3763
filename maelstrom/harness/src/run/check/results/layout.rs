//! Formats `results.edn` with Maelstrom's key order and line breaks.
//!
//! Users' scripts read that file with `grep` and `sed`, so they depend on both the order and the line breaks. A
//! [`Value`] sorts the keys of its maps, which loses Maelstrom's order. To restore the order, this module looks up each
//! map's keys in `KEY_ORDERS`.

use std::cmp::Reverse;

use crate::edn::{Layout, Map, Value};

/// The layout of Maelstrom's pretty printer.
pub(super) const MAELSTROM_LAYOUT: Layout = Layout {
    width: 70,
    key_order: Some(sorted_entries),
};

/// The key order for each kind of map in Maelstrom's results. Each string is a space-separated list of keys.
const KEY_ORDERS: &[&str] = &[
    // Maps that occur in all workloads.
    "latency-graph rate-graph valid?",
    "valid? count ok-count fail-count info-count by-f",
    "valid? ok-fraction",
    "all clients servers valid?",
    "send-count recv-count msg-count msgs-per-op",
    "valid? exceptions",
    "count class example",
    "valid? error",
    "index time type process f value exception error final? poll-ms",
    // Echo, unique-ids, counters and sets.
    "valid? errors final-reads acceptable",
    "type echo in_reply_to msg_id",
    "valid? attempted-count acknowledged-count duplicated-count duplicated range",
    "worst-stale duplicated-count valid? lost-count lost stable-count stale-count stale never-read-count \
     stable-latencies attempt-count lost-latencies never-read duplicated",
    "element outcome stable-latency lost-latency known last-absent",
    // Kafka.
    "valid? worst-realtime-lag bad-error-types error-types info-txn-causes",
    "time process key lag",
    "count errs",
    "time unseen messages",
    "key values delta skipped op ops",
    "key value count offsets",
    "key offset index values",
    "key value index max-read-index writer max-read",
    // Lin-kv.
    "valid? results failures",
    "linearizable timeline valid?",
    "valid? model configs final-paths previous-ok last-op op",
    "model last-op pending",
    "op model",
    // Transactions.
    "valid? anomaly-types anomalies not also-not",
    "cycle steps type",
    "type key value value' a-mop-index b-mop-index",
    "type a' b",
    "key value values txns",
    "op mop writer element expected duplicates",
    "key scc sources",
];

/// Returns a map's entries in Maelstrom's order. The order comes from the best-matching list in `KEY_ORDERS`, which is
/// the list that has the most keys in common with the map. Keys that are missing from that list come last. Numeric
/// keys, such as quantiles, are sorted in ascending order.
fn sorted_entries(map: &Map) -> Vec<(&Value, &Value)> {
    let position_in = |order: &str, key: &Value| {
        let name = key.as_keyword()?;
        order.split(' ').position(|known_key| known_key == name)
    };
    let shared_key_count =
        |order: &str| map.keys().filter_map(|key| position_in(order, key)).count();
    // Unlike `max_by_key`, this picks the first of several equally good lists.
    let best_order = KEY_ORDERS
        .iter()
        .min_by_key(|order| Reverse(shared_key_count(order)));
    let order = best_order.copied().unwrap_or_default();
    let rank = |key: &Value| position_in(order, key).unwrap_or(usize::MAX);
    let number = |key: &Value| key.as_number().unwrap_or(f64::INFINITY);
    let mut entries: Vec<_> = map.iter().collect();
    entries.sort_by(|(a, _), (b, _)| {
        let by_rank = rank(a).cmp(&rank(b));
        by_rank.then(number(a).total_cmp(&number(b)))
    });
    entries
}

#[cfg(test)]
mod tests {
    use std::fmt::{self, Formatter};
    use std::path::Path;

    use super::*;
    use crate::edn::{self, InOrder};

    /// A parsed `results.edn`. Parsing sorts the keys, so printing this value has to restore their original order.
    struct ParsedResults(Value);

    impl fmt::Display for ParsedResults {
        fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
            let keys = "perf timeline exceptions stats availability net workload valid?";
            let entry = |key| (key, self.0.get(key).expect(key).clone());
            InOrder(keys.split(' ').map(entry).collect()).write(&MAELSTROM_LAYOUT, f)
        }
    }

    #[test]
    fn maelstrom_results_round_trip_byte_for_byte() {
        let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden");
        for run in [
            "broadcast-ok",
            "broadcast-forget",
            "echo-plain-two",
            "echo-silent",
            "echo-wrong",
            "g-counter-local",
            "g-set-forget",
            "kafka-pollskip",
            "kafka-single",
            "list-append-committed-committed",
            "pn-counter-flip",
            "rw-register-refuse",
            "unique-ids-dup-three",
        ] {
            let text = std::fs::read_to_string(golden.join(run).join("results.edn")).unwrap();
            let output = format!("{:#}", ParsedResults(edn::parse(&text).unwrap()));
            assert_eq!(output, text.trim_end(), "{run}");
        }
    }
}
