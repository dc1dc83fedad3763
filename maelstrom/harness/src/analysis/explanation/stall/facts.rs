//! States what the record shows about a failure without a known cause. A fact claims no connection to the failure, and
//! is stated only if a healthy cluster would not show it.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value as Json;

use super::Wait;
use super::repetition::{self, Call};
use crate::analysis::explanation::WholeRun;
use crate::analysis::explanation::records::{Records, to_history_time};
use crate::analysis::explanation::rounding::describe_rounded_field;
use crate::cluster::net::is_reply;
use crate::cluster::trace::{MessageRow, Stall};
use crate::run::check::Results;
use crate::run::workload::Decoder;
use crate::tools::text::{counted, list_nodes};

/// The maximum number of lines for each kind of fact.
const LINES_MAX: usize = 2;

/// A few refusals in a row are normal if nodes compete for a key.
const REFUSALS_MIN: usize = 10;

impl Results {
    /// Finds the [facts](Results::facts) of a failed run.
    pub(crate) fn find_facts(&mut self, workload: Decoder<'_>, whole: &WholeRun<'_>) {
        let records = Records::new(workload, self, whole.history, whole.messages);
        let wait = Wait::new(&records, &[], 0);
        let mut facts = Vec::new();
        let mut has_ignored_peer = false;
        if records.has_linked_messages() {
            let unanswered = unanswered(&wait);
            has_ignored_peer = !unanswered.is_empty();
            for lines in [
                unanswered,
                refusals(&wait, whole.stall),
                silent_nodes(&wait),
            ] {
                facts.extend(lines.into_iter().take(LINES_MAX));
            }
        }
        if !self.has_final_cause() {
            facts.extend(describe_rounded_field(&records));
        }
        // The states of a cluster that makes progress differ all the time.
        if whole.stall.is_some() {
            facts.extend(whole.states.side_by_side());
        }
        self.facts = facts;
        self.has_ignored_peer = has_ignored_peer;
    }
}

/// Returns the nodes that answered a client's request to another node. They owe their peers no reply.
fn nodes_serving_for_others(wait: &Wait<'_>) -> BTreeSet<usize> {
    wait.client_requests()
        .filter_map(|row| {
            wait.records
                .answer(row)
                .filter(|reply| reply.src != row.dest)
        })
        .map(|reply| reply.src)
        .collect()
}

/// Describes the unanswered requests between nodes, if their type does get replies and no fault excuses them all.
fn unanswered(wait: &Wait<'_>) -> Vec<String> {
    let records = wait.records;
    let table = wait.table;
    let id = |row: &MessageRow| Some((row.src, row.dest, row.msg_id?));
    // A retry may reuse its `msg_id`, so one reply answers every copy.
    let answered = table.rows.iter().filter(|row| row.answer.is_some());
    let mut seen = BTreeSet::from_iter(answered.filter_map(id));
    let mut by_kind: BTreeMap<usize, Vec<&MessageRow>> = BTreeMap::new();
    let serving = nodes_serving_for_others(wait);
    for row in table.rows.iter().filter(|row| records.is_overdue(row)) {
        if wait.answerable.contains(&row.kind)
            && table.is_between_servers(row)
            && !row.is_relayed()
            && !serving.contains(&row.dest)
            && id(row).is_some_and(|id| seen.insert(id))
            && !is_reply(table.body(row))
        {
            by_kind.entry(row.kind).or_default().push(row);
        }
    }
    by_kind
        .into_values()
        .filter_map(|rows| describe_unanswered(records, rows))
        .collect()
}

/// Describes unanswered requests of one type. Omits a receiver if all its requests arrived near a
/// fault.
fn describe_unanswered(records: &Records<'_>, mut rows: Vec<&MessageRow>) -> Option<String> {
    let table = records.table;
    let nodes: BTreeSet<usize> = rows
        .iter()
        .filter(|row| !records.is_near_fault(row))
        .map(|row| row.dest)
        .collect();
    rows.retain(|row| nodes.contains(&row.dest));
    let first = rows.first()?;
    let [sender, receiver] = table.ends(first);
    Some(format!(
        "{} never answered {} from other nodes. {receiver} received the first from {sender} at {:.3} s: {}",
        list_nodes(nodes.iter().map(|&node| &table.endpoints[node])),
        counted(rows.len(), &format!("{} request", records.kind(first))),
        to_history_time(first.received_us?).as_secs_f64(),
        records.quote(first)
    ))
}

/// Describes the requests of one type that a service kept refusing until the end, for all keys or
/// else for one key.
///
/// Refusals are normal, unless the service accepted no such request at all, the node kept retrying,
/// or its clients were not served.
fn refusals(wait: &Wait<'_>, stall: Option<&Stall>) -> Vec<String> {
    let records = wait.records;
    let table = wait.table;
    let hanging_nodes: BTreeSet<usize> = wait
        .client_requests()
        .filter(|row| row.answer.is_none() && records.is_overdue(row))
        .map(|row| row.dest)
        .collect();
    let accepted: BTreeSet<_> = wait
        .server_requests()
        .filter(|row| row.answer.is_some() && !records.is_refused(row))
        .map(|row| [row.dest, row.kind])
        .collect();
    let is_unusual = |series: &Vec<Call<'_>>| {
        let first = series[0].request;
        let last = series[series.len() - 1].request;
        if series.len() < REFUSALS_MIN || !records.is_refused(first) {
            return false;
        }
        if !accepted.contains(&[first.dest, first.kind]) {
            return true;
        }
        // A service answers the read of a missing key with an error.
        if records.kind(first) == "read" || !records.is_overdue(first) {
            return false;
        }
        let is_in_stall = stall.is_some_and(|stall| last.sent_us >= stall.since_us as i64);
        is_in_stall || hanging_nodes.contains(&first.src) || repetition::are_retries(wait, series)
    };
    let service_key = |row: &MessageRow| {
        records
            .is_to_service(row)
            .then(|| table.data(row).remove("key").unwrap_or_default())
    };

    let mut lines = BTreeMap::new();
    for is_per_key in [false, true] {
        let subject = |row: &MessageRow| {
            service_key(row).map(|key| if is_per_key { key } else { Json::Null })
        };
        for series in repetition::last_series(wait, subject).filter(is_unusual) {
            let last = series[series.len() - 1].request;
            let key = if is_per_key { service_key(last) } else { None };
            // Writes come first, because reads fail if nothing was written.
            let is_read = records.kind(last) == "read";
            lines
                .entry((is_read, [last.src, last.dest, last.kind]))
                .or_insert(describe_refusals(wait, &series, key));
        }
    }
    lines.into_values().collect()
}

/// Describes a series of refused requests, which all have `key` if that is given.
fn describe_refusals(wait: &Wait<'_>, series: &[Call<'_>], key: Option<Json>) -> String {
    let records = wait.records;
    let first = series[0];
    let last = series[series.len() - 1];
    let [node, service] = wait.table.ends(last.request);
    let kind = records.kind(last.request);
    let scope = key.map_or_else(String::new, |key| format!(" for key {key}"));
    format!(
        "{service} answered {node}'s last {} {kind} requests{scope} with {}, from {:.3} s on. The last was {}",
        series.len(),
        repetition::outcome(wait, last.reply),
        to_history_time(first.request.sent_us).as_secs_f64(),
        records.quote(last.request)
    )
}

/// Describes the nodes that received a client's write after their last message to another node or a service.
fn silent_nodes(wait: &Wait<'_>) -> Vec<String> {
    let records = wait.records;
    let table = wait.table;
    let sent = table
        .rows
        .iter()
        .filter(|row| table.is_between_servers(row));
    let serving = nodes_serving_for_others(wait);
    let last_sent = BTreeMap::from_iter(sent.map(|row| (row.src, row.sent_us)));
    let mut nodes_by_time: BTreeMap<Option<i64>, BTreeSet<usize>> = BTreeMap::new();
    for row in wait.client_requests().filter(|row| records.is_overdue(row)) {
        let last_us = last_sent.get(&row.dest).copied();
        let is_after_last_message = last_us < row.received_us;
        if is_after_last_message
            && !serving.contains(&row.dest)
            && records.results.settings().nodes.len() > 1
            && let Some(operation) = row.operation.and_then(|index| records.history.get(index))
            // Adding 0 to a counter needs no message.
            && records.workload.writes(operation).any(|write| write.value.as_int() != Some(0))
        {
            nodes_by_time.entry(last_us).or_default().insert(row.dest);
        }
    }
    let describe = |(last_us, nodes): (Option<i64>, BTreeSet<usize>)| {
        let nodes = list_nodes(nodes.iter().map(|&node| &table.endpoints[node]));
        let period = match last_us.map(to_history_time) {
            Some(at) => format!("after {:.3} s", at.as_secs_f64()),
            None => "in the whole run".to_owned(),
        };
        format!("{nodes} sent no message to another node or a service {period}.")
    };
    nodes_by_time.into_iter().map(describe).collect()
}
