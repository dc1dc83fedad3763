//! Detects the ways of generating IDs that explain a duplicate.

use std::collections::BTreeSet;
use std::ops::Range;

use super::handling::last_hop;
use crate::edn::Value;
use crate::explanation::cause::Cause;
use crate::explanation::records::Records;
use crate::history::{Kind, Operation};

/// IDs count as timestamps if their offset from the clock varies by less than `1 / CLOCK_PRECISION` of the run's
/// duration.
const CLOCK_PRECISION: i128 = 8;

/// The years 2001 to 2100, in nanoseconds since the Unix epoch. Timestamps must lie in this range. A counter can also
/// keep pace with a clock if requests arrive at the right rate, but its values are not plausible dates.
const DATES: Range<i128> = 978_307_200_000_000_000..4_102_444_800_000_000_000;

/// The number of initial IDs that two nodes must have in common. A shorter prefix may match by chance.
const SEQUENCE_MIN: usize = 3;

/// The magnitude above which a double cannot represent every integer.
const EXACT_MAX: f64 = (1_u64 << f64::MANTISSA_DIGITS) as f64;

const UNITS: [(i128, &str); 4] = [
    (1_000_000_000, "seconds"),
    (1_000_000, "milliseconds"),
    (1000, "microseconds"),
    (1, "nanoseconds"),
];

fn ok_completions<'a>(records: &Records<'a>) -> impl Iterator<Item = &'a Operation> {
    records.history.clients().filter(|op| op.kind == Kind::Ok)
}

/// Checks whether all IDs follow the wall clock.
pub(super) fn clock(records: &Records<'_>) -> Option<Cause> {
    let ids = ok_completions(records).map(|op| {
        let id = op
            .value
            .as_int()
            .map(i128::from)
            .or_else(|| op.value.as_str()?.parse::<i64>().ok().map(i128::from));
        Some((id?, op.time.as_nanos() as i128))
    });
    let ids: Vec<(i128, i128)> = ids.collect::<Option<_>>()?;
    let length = ids.last()?.1 - ids.first()?.1;
    let (_, unit) = UNITS.into_iter().find(|(nanos, _)| {
        let clock_offsets = || ids.iter().map(|(id, at)| id * nanos - at);
        let spread = clock_offsets().max().unwrap_or(0) - clock_offsets().min().unwrap_or(0);
        spread * CLOCK_PRECISION < length && DATES.contains(&(ids[0].0 * nanos))
    })?;
    Some(Cause::ClockIds { unit })
}

/// Checks whether the duplicate exceeds the precision of a double, and every large ID looks like a double printed by Go
/// or JavaScript: the shortest significant digits, followed by zeros.
pub(super) fn rounded(records: &Records<'_>, duplicate: &Operation) -> Option<Cause> {
    let as_large_number = |id: &Value| id.as_number().filter(|id| id.abs() >= EXACT_MAX);
    as_large_number(&records.answer(duplicate)?.value)?;
    let ids: BTreeSet<&Value> = ok_completions(records)
        .map(|op| &op.value)
        .filter(|id| as_large_number(id).is_some())
        .collect();
    let is_double = |id: &&Value| {
        !id.is_integer()
            || as_large_number(id).is_some_and(|double| id.words() == double.to_string())
    };
    // A single large ID may be a constant.
    (ids.len() > 1 && ids.iter().all(is_double)).then_some(Cause::RoundedIds)
}

/// Checks whether one node generated both IDs and was killed in between. It does not matter whether the node consulted
/// other servers after the restart, since it evidently did not recover enough state.
pub(super) fn restarted(records: &Records<'_>, operations: [&Operation; 2]) -> Option<Cause> {
    let [first, second] = operations.map(|operation| match last_hop(records, operation) {
        Some(decision) => Some(decision.node),
        None => records.known_node(operation),
    });
    let node = first.filter(|node| second.as_ref() == Some(node))?;
    let kill = records.last_kill(
        &node,
        records.pair(operations[0]).0.time,
        records.answer(operations[1])?.time,
    )?;
    Some(Cause::Killed { kill, node })
}

/// Checks whether the two nodes started with the same sequence of IDs.
pub(super) fn same_sequence(records: &Records<'_>, operations: [&Operation; 2]) -> Option<Cause> {
    let nodes = [
        records.known_node(operations[0])?,
        records.known_node(operations[1])?,
    ];
    let [start, other] = nodes.each_ref().map(|node| {
        let own = ok_completions(records).filter(|op| records.node(op) == *node);
        own.take(SEQUENCE_MIN)
            .map(|op| op.value.clone())
            .collect::<Vec<Value>>()
    });
    let is_sequence =
        start.len() == SEQUENCE_MIN && start.windows(2).all(|pair| pair[0] != pair[1]);
    (nodes[0] != nodes[1] && is_sequence && start == other)
        .then_some(Cause::SameIdSequence { start })
}

#[cfg(test)]
mod tests {
    use crate::explanation::tests::explain_run;
    use crate::workload::UniqueIds;

    #[test]
    fn large_duplicates_are_blamed_on_doubles_only_if_all_large_ids_are_rounded() {
        for (other, cause) in [
            ("7300000000000001000", Some("rounded-ids")),
            ("7300000000000001001", None),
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
