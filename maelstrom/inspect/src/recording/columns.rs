//! Serializes a run's messages and operations for the HTML reports. The format is columnar, with one array per
//! attribute, which compresses well. Each column has a short key, usually one letter.

use std::collections::BTreeSet;
use std::fmt::{self, Display, Formatter};
use std::time::Duration;

use serde::ser::SerializeMap;
use serde::{Serialize, Serializer};

use eddy_checkers::history::{History, Kind, Operation};
use eddy_harness::analysis::explanation::value_in_words;
use eddy_harness::cluster::trace::MessageRow;
use eddy_harness::net::Fate;
use eddy_harness::tools::text::shortened;
use eddy_harness::workload::Decoder;

/// The maximum length, in characters, of the text that shows an operation's value.
const MAX_VALUE_CHARS: usize = 160;

/// The limit that replaces `MAX_VALUE_CHARS` for operations that are evidence of an anomaly. Such an operation's value
/// may be a long list, and users need to search that list for the element that matters.
const MAX_EVIDENCE_CHARS: usize = 20_000;

/// The entry of a numeric column whose value is unknown or does not exist.
const ABSENT: i64 = -1;

/// The messages as columns of numbers, which are computed lazily during serialization.
pub(super) struct MessageColumns<'a> {
    pub rows: &'a [MessageRow],
    /// The *display position* of each endpoint (client, node or service). Reports list the endpoints in the order of
    /// these positions.
    pub positions: Vec<usize>,
    /// The history index of each operation's invocation. The operations are in the same order as in `OperationColumns`.
    pub invocations: Vec<usize>,
}

impl MessageColumns<'_> {
    /// Returns the row of `OperationColumns` that holds the operation that caused a message.
    fn operation_row(&self, message: &MessageRow) -> i64 {
        message
            .operation
            .and_then(|index| self.invocations.binary_search(&index).ok())
            .map_or(ABSENT, |row| row as i64)
    }
}

impl Serialize for MessageColumns<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let rows = || self.rows.iter();
        let fate_names = fate_names();
        let mut columns = serializer.serialize_map(None)?;

        let ids = rows().map(|row| row.id as i64);
        columns.serialize_entry("id", &Column(delta_encode(ids)))?;

        let send_times = rows().map(|row| row.sent_us);
        columns.serialize_entry("t", &Column(delta_encode(send_times)))?;

        let flight_times = rows().map(flight_time_us);
        columns.serialize_entry("l", &Column(flight_times))?;

        let senders = rows().map(|row| self.positions[row.src]);
        columns.serialize_entry("s", &Column(senders))?;

        let receivers = rows().map(|row| self.positions[row.dest]);
        columns.serialize_entry("d", &Column(receivers))?;

        let fates = rows().map(|row| fate_index(row, &fate_names));
        columns.serialize_entry("f", &Column(fates))?;

        let duplicate_flags = rows().map(|row| u8::from(row.is_duplicated));
        columns.serialize_entry("c", &Column(duplicate_flags))?;

        let kinds = rows().map(|row| row.kind);
        columns.serialize_entry("k", &Column(kinds))?;

        let operations = rows().map(|row| self.operation_row(row));
        columns.serialize_entry("o", &Column(operations))?;

        columns.end()
    }
}

fn flight_time_us(row: &MessageRow) -> i64 {
    row.ended_us
        .map_or(ABSENT, |ended_us| ended_us - row.sent_us)
}

/// Returns the index of a message's fate in `fate_names`, whose first entry is `unknown`.
fn fate_index(row: &MessageRow, fate_names: &[&str]) -> usize {
    let name = row.fate.map_or("unknown", Fate::name);
    fate_names
        .iter()
        .position(|candidate| *candidate == name)
        .unwrap_or(0)
}

/// An operation: its invocation, and its completion if there is one.
type Pair<'a> = (&'a Operation, Option<&'a Operation>);

/// The operations of a history as columns. The columns are computed lazily during serialization, because a large run
/// has millions of values.
pub struct OperationColumns<'a> {
    workload: Decoder<'a>,
    pairs: Vec<Pair<'a>>,
    functions: Vec<&'a str>,
    /// The display position of each operation's client.
    clients: Vec<i64>,
    /// The history indices of the operations that are evidence of an anomaly.
    evidence_indices: BTreeSet<usize>,
}

/// Returns the operations of a history as columns. Also returns a list of the distinct function names, such as `read`.
/// Column `f` holds indices into that list.
///
/// `client_position` returns the display position of an operation's client. `evidence_indices` holds the history
/// indices of the operations that are evidence of an anomaly. Long values are normally truncated, but the limit is much
/// higher for those operations.
pub fn operation_columns<'a>(
    workload: Decoder<'a>,
    history: &'a History,
    evidence_indices: BTreeSet<usize>,
    client_position: &dyn Fn(&Operation) -> i64,
) -> (OperationColumns<'a>, Vec<&'a str>) {
    let pairs: Vec<_> = history.pairs().collect();
    let mut functions: Vec<&str> = Vec::new();
    for (invocation, _) in &pairs {
        if !functions.contains(&&*invocation.f) {
            functions.push(&invocation.f);
        }
    }
    let columns = OperationColumns {
        workload,
        clients: pairs.iter().map(|(op, _)| client_position(op)).collect(),
        functions: functions.clone(),
        pairs,
        evidence_indices,
    };
    (columns, functions)
}

impl<'a> OperationColumns<'a> {
    fn function_index(&self, operation: &Operation) -> Option<usize> {
        self.functions.iter().position(|name| *name == operation.f)
    }

    fn summary(&self, (invocation, completion): Pair<'a>) -> OperationSummary<'a> {
        let is_evidence = |op: &Operation| self.evidence_indices.contains(&op.index);
        OperationSummary {
            workload: self.workload,
            invocation,
            completion,
            is_evidence: is_evidence(invocation) || completion.is_some_and(is_evidence),
        }
    }
}

impl Serialize for OperationColumns<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let pairs = || self.pairs.iter().copied();
        let invocations = || pairs().map(|(invocation, _)| invocation);
        let mut columns = serializer.serialize_map(None)?;

        let indices = invocations().map(|op| op.index as i64);
        columns.serialize_entry("i", &Column(delta_encode(indices)))?;

        let start_times = invocations().map(|op| micros(op.time));
        columns.serialize_entry("t", &Column(delta_encode(start_times)))?;

        let latencies = pairs().map(latency_us);
        columns.serialize_entry("l", &Column(latencies))?;

        let completion_offsets = pairs().map(completion_offset);
        columns.serialize_entry("e", &Column(completion_offsets))?;

        let processes = invocations().map(|op| AsString(op.process));
        columns.serialize_entry("p", &Column(processes))?;

        let functions = invocations().map(|op| self.function_index(op));
        columns.serialize_entry("f", &Column(functions))?;

        let outcomes = pairs().map(|(_, completion)| outcome_code(completion));
        columns.serialize_entry("o", &Column(outcomes))?;

        columns.serialize_entry("c", &self.clients)?;

        let summaries = pairs().map(|pair| AsString(self.summary(pair)));
        columns.serialize_entry("v", &Column(summaries))?;

        columns.end()
    }
}

/// Returns the time from an operation's invocation to its completion.
fn latency_us((invocation, completion): Pair<'_>) -> i64 {
    completion.map_or(ABSENT, |completion| {
        micros(completion.time.saturating_sub(invocation.time))
    })
}

/// Returns the history index of an operation's completion, relative to that of its invocation.
fn completion_offset((invocation, completion): Pair<'_>) -> i64 {
    completion.map_or(ABSENT, |completion| {
        (completion.index - invocation.index) as i64
    })
}

/// Serializes an iterator as a list, without collecting it.
struct Column<I>(I);

impl<I: Iterator<Item: Serialize> + Clone> Serialize for Column<I> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.0.clone())
    }
}

/// Serializes a value as a string through its `Display` implementation.
struct AsString<T>(T);

impl<T: Display> Serialize for AsString<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&self.0)
    }
}

fn micros(time: Duration) -> i64 {
    time.as_micros() as i64
}

/// Encodes an operation's outcome for column `o`. The code 3 means that the operation never completed.
fn outcome_code(completion: Option<&Operation>) -> u8 {
    match completion.map(|completion| completion.kind) {
        Some(Kind::Ok) => 0,
        Some(Kind::Info) => 1,
        Some(Kind::Fail) => 2,
        _ => 3,
    }
}

/// Displays the result of a successful operation, or the argument of any other operation. If the operation has an
/// error, the error comes last.
struct OperationSummary<'a> {
    workload: Decoder<'a>,
    invocation: &'a Operation,
    completion: Option<&'a Operation>,
    /// Whether the operation is evidence of an anomaly.
    is_evidence: bool,
}

impl Display for OperationSummary<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let ok_completion = self
            .completion
            .filter(|completion| completion.kind == Kind::Ok);
        let max_chars = if self.is_evidence {
            MAX_EVIDENCE_CHARS
        } else {
            MAX_VALUE_CHARS
        };
        let text = value_in_words(
            self.workload,
            ok_completion.unwrap_or(self.invocation),
            usize::MAX,
        );
        f.write_str(&shortened(&text, max_chars))?;
        let Some(error) = self
            .completion
            .and_then(|completion| completion.error.as_deref())
        else {
            return Ok(());
        };
        let error_text = shortened(&error.to_prose(), MAX_VALUE_CHARS);
        if error_text.is_empty() {
            return Ok(());
        }
        let separator = if text.is_empty() { "" } else { " · " };
        write!(f, "{separator}{error_text}")
    }
}

/// Returns the names of all possible message *fates*, such as received or lost. Column `f` of `MessageColumns` holds
/// indices into this list.
pub(crate) fn fate_names() -> Vec<&'static str> {
    // Duplication has its own column, `c`.
    let recorded_fates = Fate::ALL.iter().filter(|fate| **fate != Fate::Duplicated);
    ["unknown"]
        .into_iter()
        .chain(recorded_fates.map(|fate| fate.name()))
        .collect()
}

/// Delta-encodes an ascending list, so that it compresses well.
fn delta_encode(values: impl Iterator<Item = i64> + Clone) -> impl Iterator<Item = i64> + Clone {
    values.scan(0, |previous, value| {
        let delta = value - *previous;
        *previous = value;
        Some(delta)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ascending_list_is_delta_encoded() {
        assert!(delta_encode([5, 7, 7, 12].into_iter()).eq([5, 2, 0, 5]));
    }
}
