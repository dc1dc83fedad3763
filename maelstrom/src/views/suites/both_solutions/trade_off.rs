//! Says what the hardened solution costs, and what it is for.

use super::Row;
use crate::results::{Bench, Metric, SuiteResult, bytes_per_op, format_metric_value};

/// Returns the whole trade-off between the solutions, if `rows` are of one challenge and both
/// solutions passed. Messages alone would favor whichever solution waits longer.
pub(super) fn describe(rows: &[Row<'_>]) -> Option<String> {
    let program = &rows.first()?.job.suite.bin;
    let is_comparable =
        |row: &Row<'_>| row.job.suite.bin == *program && row.results().all(SuiteResult::is_passing);
    if !rows.iter().all(is_comparable) {
        return None;
    }
    let purpose = purpose(program);
    match featured_part(rows).and_then(costs) {
        Some(costs) => Some(match purpose {
            Some(purpose) => format!("{costs} It is built to {purpose}."),
            None => costs,
        }),
        None => Some(format!("The hardened solution is built to {}.", purpose?)),
    }
}

/// Returns the first part that limits messages, or else the last whose costs can be compared.
fn featured_part<'a>(rows: &'a [Row<'a>]) -> Option<&'a Row<'a>> {
    let mut parts = rows
        .iter()
        .filter(|row| row.one_file.is_some())
        // In real time, each solution meets other faults.
        .filter(|row| row.job.bench == Bench::Simulated || !row.has_faults());
    parts
        .clone()
        .find(|row| row.job.suite.limits.contains_key(&Metric::MsgsPerOp))
        .or_else(|| parts.next_back())
}

fn costs(row: &Row<'_>) -> Option<String> {
    if row
        .results()
        .all(|result| result.worst(&Metric::MsgsPerOp) == Some(0.0))
    {
        return None;
    }
    let values = |metric: &Metric| {
        let values = [row.hardened.worst(metric)?, row.one_file?.worst(metric)?];
        (!row.hides(metric)).then(|| values.map(|value| format_metric_value(metric, value)))
    };
    let [hardened, one_file] = values(&Metric::MsgsPerOp)?;
    let mut text = format!(
        "In {}, hardened sent {hardened} msgs/op (one file: {one_file})",
        row.job.suite.short_name()
    );
    if let Some([hardened, one_file]) = values(&bytes_per_op()) {
        text += &format!(" and {hardened} bytes/op ({one_file})");
    }
    if let Some([hardened, one_file]) = values(&Metric::Median) {
        text += &format!(", at a median latency of {hardened} ms ({one_file})");
    }
    Some(text + ".")
}

/// Returns what a challenge's hardened solution does that its one-file solution does not.
fn purpose(program: &str) -> Option<&'static str> {
    Some(match program {
        "echo" => "parse requests faster",
        "unique-ids" => "keep its IDs unique after a restart",
        "broadcast" => "keep serving after a crash",
        "g-counter" => "let concurrent adds share one write",
        "g-set" | "pn-counter" => "send only what a peer lacks",
        "kafka" => "lose no write if a minority crashes",
        "txn-rw-register" => "catch up after a restart",
        "lin-kv" => "keep its data across crashes",
        "txn-list-append" => "need no storage service",
        "leader-election" => "work without a wall clock",
        "orders" => "shard and store its own data",
        "jobs" => "give all workers one queue",
        _ => return None,
    })
}
