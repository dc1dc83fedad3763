//! Explains a duplicate ID by recognizing a flaw in how the nodes generate IDs. Each `detect_` function looks for one
//! cause, and returns `None` if that cause does not fit the run.

use std::collections::BTreeSet;
use std::ops::Range;

use super::handling::execution_on_last_node;
use super::replication::blame_kill_between;
use super::{Attribution, Cause, Draft};
use crate::analysis::explanation::phrases::list;
use crate::analysis::explanation::rounding::{EXACT_INTEGER_MAX, proof_of_rounding};
use crate::edn::Value;
use crate::history::Operation;

/// If IDs are timestamps, the offset between an ID and the time of its reply is nearly constant. The offset must vary
/// by less than the run's duration divided by this number.
const OFFSET_TOLERANCE_DIVISOR: i128 = 8;

/// The years 2001 to 2100, in nanoseconds since the Unix epoch. IDs count as timestamps only if they lie in this range.
/// This rules out a counter that keeps pace with the clock only because requests arrive at a steady rate.
const PLAUSIBLE_TIMESTAMPS: Range<i128> = 978_307_200_000_000_000..4_102_444_800_000_000_000;

/// Two sequences of IDs are considered the same if they share a prefix of this length. A shorter prefix could match by
/// chance.
const MIN_COMMON_PREFIX_LEN: usize = 3;

/// The possible units of a timestamp, as `(nanoseconds per unit, name)`.
const UNITS: [(i128, &str); 4] = [
    (1_000_000_000, "seconds"),
    (1_000_000, "milliseconds"),
    (1000, "microseconds"),
    (1, "nanoseconds"),
];

/// A numeric ID, and the time of the reply that returned it.
struct TimedId {
    value: i128,
    reply_nanos: i128,
}

impl TimedId {
    /// Returns `None` unless the ID is an integer, or a string that holds one.
    fn of(completion: &Operation) -> Option<TimedId> {
        let id = &completion.value;
        let value: i64 = id.as_int().or_else(|| id.as_str()?.parse().ok())?;
        Some(TimedId {
            value: value.into(),
            reply_nanos: completion.time.as_nanos() as i128,
        })
    }
}

/// Detects that all IDs are wall-clock timestamps. If they were rounded, their last digits may have made them unique.
pub(super) fn detect_timestamp_ids<'a>(draft: &Draft<'a>) -> Option<Attribution<'a>> {
    let records = draft.records;
    let ids: Vec<TimedId> = records
        .successes()
        .map(TimedId::of)
        .collect::<Option<_>>()?;
    if proof_of_rounding(&ids.iter().map(|id| id.value).collect()).is_some() {
        return None;
    }
    let first = ids.first()?;
    let run_nanos = ids.last()?.reply_nanos - first.reply_nanos;
    let (_, unit) = UNITS.into_iter().find(|(unit_nanos, _)| {
        let clock_offsets = || ids.iter().map(|id| id.value * unit_nanos - id.reply_nanos);
        let spread = clock_offsets().max().unwrap_or(0) - clock_offsets().min().unwrap_or(0);
        spread * OFFSET_TOLERANCE_DIVISOR < run_nanos
            && PLAUSIBLE_TIMESTAMPS.contains(&(first.value * unit_nanos))
    })?;
    let clause = format!("the ids are timestamps in {unit}");
    Some(draft.clone().blame(Cause::ClockIds, clause))
}

/// Detects that distinct IDs may have become equal because they were rounded to doubles. The duplicate ID must be large, and
/// every large ID must look like a printed double. Go and JavaScript print only enough significant digits to identify
/// the double, and fill the remaining places with zeros. C, Lua and Python's `int` print its exact value.
pub(super) fn detect_rounded_ids<'a>(
    draft: &Draft<'a>,
    duplicate: &Operation,
) -> Option<Attribution<'a>> {
    let records = draft.records;
    let is_large = |id: &Value| id.as_number().map(f64::abs) >= Some(EXACT_INTEGER_MAX as f64);
    if !is_large(&records.ok_completion(duplicate)?.value) {
        return None;
    }
    let ids: BTreeSet<&Value> = records
        .successes()
        .map(|op| &op.value)
        .filter(|id| is_large(id))
        .collect();
    let is_double = |id: &&Value| {
        let double = id.as_number().unwrap_or_default();
        !id.is_integer() || [format!("{double:.0}"), double.to_string()].contains(&id.to_prose())
    };
    // A Snowflake ID without a sequence number looks the same.
    let clause = "the IDs are above 2^53 and have no more digits than a double, so either the node never sets \
                  the last digits, or they are lost on the way, as in Maelstrom's Go library and in JavaScript; \
                  IDs that are sent as strings lose none";
    // A single large ID may be a constant that happens to look rounded.
    (ids.len() > 1 && ids.iter().all(is_double))
        .then(|| draft.clone().blame(Cause::RoundedIds, clause))
}

/// Detects that a node forgot its earlier IDs when it restarted. `operations` are the two operations that returned the
/// same ID. This cause fits if one node handled both operations and was killed between them.
///
/// It does not matter whether the node tried to recover its state from other servers. The duplicate ID shows that any
/// such recovery was incomplete.
pub(super) fn detect_restart<'a>(
    draft: &Draft<'a>,
    operations: [&Operation; 2],
) -> Option<Attribution<'a>> {
    let records = draft.records;
    let executing_node = |operation| match execution_on_last_node(records, operation) {
        Some(execution) => Some(execution.node),
        None => records.known_node(operation),
    };
    let [first, second] = operations.map(executing_node);
    let node = first?;
    if second? != node {
        return None;
    }
    blame_kill_between(draft, &node, operations, None)
}

/// Detects that the two `operations` ran on different nodes, and that both nodes began by generating the same sequence
/// of IDs.
pub(super) fn detect_same_sequence<'a>(
    draft: &Draft<'a>,
    operations: [&Operation; 2],
) -> Option<Attribution<'a>> {
    let records = draft.records;
    let nodes = [
        records.known_node(operations[0])?,
        records.known_node(operations[1])?,
    ];
    let [prefix, other_prefix] = nodes.each_ref().map(|node| {
        let node_completions = records.successes().filter(|op| records.node(op) == *node);
        node_completions
            .take(MIN_COMMON_PREFIX_LEN)
            .map(|op| op.value.clone())
            .collect::<Vec<Value>>()
    });
    // A node that keeps returning one constant does not generate a sequence.
    let is_sequence =
        prefix.len() == MIN_COMMON_PREFIX_LEN && prefix.array_windows().all(|[a, b]| a != b);
    if nodes[0] == nodes[1] || !is_sequence || prefix != other_prefix {
        return None;
    }
    let start = list(prefix.iter().map(Value::to_prose));
    let clause = format!("both nodes hand out the same sequence, which starts with {start}");
    Some(draft.clone().blame(Cause::SameIdSequence, clause))
}

#[cfg(test)]
mod tests {
    use crate::analysis::explanation::tests::explain_run;
    use crate::run::workload::UniqueIds;

    #[test]
    fn rounding_is_blamed_only_if_all_large_ids_are_rounded() {
        for (other, cause) in [
            ("7300000000000001000", Some("rounded-ids")),
            ("7300000000000001001", None),
            // This is the exact value of the double that Go prints as 7300000000000001000.
            ("7300000000000001024", Some("rounded-ids")),
            ("7300000000000001025", None),
            // This ID is small, so the history has only one distinct large ID. That is not enough evidence.
            ("5", None),
        ] {
            let history: String = ["7300000000000000000", "7300000000000000000", other]
                .map(|id| format!("0 invoke generate nil\n0 ok generate {id}\n"))
                .concat();
            assert_eq!(
                explain_run(&UniqueIds, &history, &[]).cause_name,
                cause,
                "{other}"
            );
        }
    }
}
