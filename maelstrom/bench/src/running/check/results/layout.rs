//! Formats `results.edn` with Maelstrom's key order and line breaks.
//!
//! Scripts read that file with `grep` and `sed`, so they depend on both the order and the line breaks. A [`Value`]
//! keeps its keys sorted, so this module restores the order by matching each map's keys against the known orders.

use std::cmp::Reverse;
use std::fmt::{self, Formatter, Write};

use crate::edn::{Map, Value};

/// A collection stays on one line if it ends at or before this column.
const MAX_WIDTH: usize = 70;

/// The key order of each kind of map in Maelstrom's results.
const KEY_ORDERS: &[&str] = &[
    // Common checkers, and operations.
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

/// Writes the results map, starting each entry on a new line.
pub(super) fn write_results(entries: &[(&str, Value)], out: &mut Formatter<'_>) -> fmt::Result {
    out.write_char('{')?;
    for (index, (key, value)) in entries.iter().enumerate() {
        if index > 0 {
            out.write_str(",\n ")?;
        }
        write!(out, ":{key} ")?;
        write_value(value, Some(key.chars().count() + 3), out)?;
    }
    out.write_char('}')
}

/// Writes a value that starts at `column`, breaking it across lines if it does not fit. If `column` is `None`, the
/// value is always written on one line.
fn write_value(value: &Value, column: Option<usize>, out: &mut dyn Write) -> fmt::Result {
    let column = column.filter(|&column| !fits(value, column));
    let indent_by = |width: usize| column.map(|column| column + width);
    match value {
        Value::Map(map) => {
            out.write_char('{')?;
            for (index, (key, value)) in sorted_entries(map).into_iter().enumerate() {
                if index > 0 {
                    out.write_char(',')?;
                    write_separator(indent_by(1), out)?;
                }
                let key = key.to_string();
                write!(out, "{key} ")?;
                write_value(value, indent_by(key.chars().count() + 2), out)?;
            }
            out.write_char('}')
        }
        Value::Tagged(tagged) if tagged.1.as_map().is_some() => {
            write!(out, "#{}", tagged.0)?;
            write_value(&tagged.1, indent_by(tagged.0.len() + 1), out)
        }
        Value::List(items) => write_items(["(", ")"], items.iter(), indent_by(1), out),
        Value::Vector(items) => write_items(["[", "]"], items.iter(), indent_by(1), out),
        Value::Set(items) => write_items(["#{", "}"], items.iter(), indent_by(2), out),
        _ => write!(out, "{value}"),
    }
}

fn write_items<'a>(
    [open, close]: [&str; 2],
    items: impl Iterator<Item = &'a Value>,
    column: Option<usize>,
    out: &mut dyn Write,
) -> fmt::Result {
    out.write_str(open)?;
    for (index, item) in items.enumerate() {
        if index > 0 {
            write_separator(column, out)?;
        }
        write_value(item, column, out)?;
    }
    out.write_str(close)
}

fn write_separator(column: Option<usize>, out: &mut dyn Write) -> fmt::Result {
    match column {
        None => out.write_char(' '),
        Some(column) => write!(out, "\n{:column$}", ""),
    }
}

/// Returns whether a value that starts at `column` fits on the line. Formatting stops as soon as the line is full.
fn fits(value: &Value, column: usize) -> bool {
    struct RemainingWidth(usize);

    impl Write for RemainingWidth {
        fn write_str(&mut self, text: &str) -> fmt::Result {
            self.0 = self.0.checked_sub(text.len()).ok_or(fmt::Error)?;
            Ok(())
        }
    }

    write!(RemainingWidth(MAX_WIDTH.saturating_sub(column)), "{value}").is_ok()
}

/// Sorts a map's entries using the list in `KEY_ORDERS` that shares the most keys with the map. Keys that are not in
/// that list come last. Numeric keys, such as quantiles, are in ascending order.
fn sorted_entries(map: &Map) -> Vec<(&Value, &Value)> {
    let position_in = |order: &str, key: &Value| {
        let name = key.as_keyword()?;
        order.split(' ').position(|known_key| known_key == name)
    };
    let shared_key_count =
        |order: &str| map.keys().filter_map(|key| position_in(order, key)).count();
    let best_order = KEY_ORDERS
        .iter()
        .min_by_key(|order| Reverse(shared_key_count(order)));
    let order = best_order.copied().unwrap_or_default();
    let rank = |key: &Value| position_in(order, key).unwrap_or(usize::MAX);
    let number = |key: &Value| key.as_number().unwrap_or(f64::INFINITY);
    let mut entries: Vec<_> = map.iter().collect();
    entries.sort_by(|(a, _), (b, _)| (rank(a).cmp(&rank(b))).then(number(a).total_cmp(&number(b))));
    entries
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::edn;

    /// A parsed results map. Parsing sorts the keys, so the original order is lost.
    struct ParsedResults(Value);

    impl fmt::Display for ParsedResults {
        fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
            let keys = "perf timeline exceptions stats availability net workload valid?";
            let entry = |key| (key, self.0.get(key).expect(key).clone());
            write_results(&keys.split(' ').map(entry).collect::<Vec<_>>(), f)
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
            let output = ParsedResults(edn::parse(&text).unwrap()).to_string();
            assert_eq!(output, text.trim_end(), "{run}");
        }
    }
}
