//! Cuts a run into *batches* of consecutive operations, and measures each. Their spread shows how precise the run's
//! metrics are, without further runs.

use std::collections::BTreeMap;
use std::time::Duration;

use eddy_harness::trace::MessageTable;

use super::bytes::server_messages;
use super::{Metric, bytes_per_op};
use crate::edn::Value;
use crate::history::{History, Kind, Operation, quantile};

/// In an official test, a batch lasts about 2 s. Shorter batches would share a round or a retry, and would not be
/// independent. Fewer would estimate the spread poorly.
pub const BATCH_COUNT: usize = 10;

/// The value of each metric in every batch, by the metric's name.
pub type Batches = BTreeMap<String, Vec<f64>>;

/// Measures the operations before the final reads. Omits a metric unless every batch has it.
pub fn measure_batches(
    history: &History,
    messages: &MessageTable,
    has_stable_latency: bool,
) -> Batches {
    let invocations: Vec<&Operation> = history
        .pairs()
        .map(|(invocation, _)| invocation)
        .take_while(|invocation| !invocation.is_final())
        .collect();
    let size = (invocations.len() / BATCH_COUNT).max(1);
    let last_misses = has_stable_latency.then(|| last_misses(history));
    let success = |op: &Operation| history.completion(op).filter(|it| it.kind == Kind::Ok);
    let latency = |op: &&Operation| match &last_misses {
        Some(times) => Some((times.get(element(&op.value)?)?).saturating_sub(success(op)?.time)),
        None => Some(success(op)?.time.saturating_sub(op.time)),
    };
    let mut rows = server_messages(messages)
        .skip_while(|row| row.sent_us < 0)
        .peekable();
    let mut batches = Batches::new();
    for batch in invocations.chunks_exact(size).take(BATCH_COUNT) {
        let end_us = batch[size - 1].time.as_micros() as i64;
        let lengths: Vec<usize> = std::iter::from_fn(|| rows.next_if(|row| row.sent_us <= end_us))
            .map(|row| messages.body(row).len())
            .collect();
        let mut latencies: Vec<Duration> = batch.iter().filter_map(latency).collect();
        latencies.sort_unstable();
        let ms = |fraction| Some(quantile(&latencies, fraction)?.as_secs_f64() * 1000.0);
        let per_op = |total: usize| (!messages.is_truncated()).then(|| total as f64 / size as f64);
        let ok_count = batch.iter().filter_map(|op| success(op)).count();
        for (metric, value) in [
            (Metric::MsgsPerOp, per_op(lengths.len())),
            (bytes_per_op(), per_op(lengths.iter().sum())),
            (Metric::Ok, per_op(ok_count)),
            (Metric::Median, ms(0.5)),
            (Metric::Max, ms(1.0)),
        ] {
            let name = metric.name().to_owned();
            batches.entry(name).or_default().extend(value);
        }
    }
    batches.retain(|_, values| values.len() == BATCH_COUNT);
    batches
}

/// Returns the number of an element of a set. The workloads count their elements from 0.
fn element(value: &Value) -> Option<usize> {
    value.as_int()?.try_into().ok()
}

/// Returns, for each element, the start of the last read that missed it. The checker reports only quantiles of these.
fn last_misses(history: &History) -> Vec<Duration> {
    let count = history.pairs().filter(|(op, _)| op.f != "read").count();
    let mut times = vec![Duration::ZERO; count];
    for (invocation, completion) in history.pairs() {
        if let Some(values) = completion.and_then(|read| read.value.as_seq()) {
            let before = std::mem::replace(&mut times, vec![invocation.time; count]);
            for index in values.iter().filter_map(element).filter(|it| *it < count) {
                times[index] = before[index];
            }
        }
    }
    times
}
