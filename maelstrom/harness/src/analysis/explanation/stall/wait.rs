//! The part of a run's record in which something should have made progress.

use std::collections::BTreeSet;

use crate::analysis::explanation::records::Records;
use crate::cluster::trace::{MessageRow, MessageTable};

/// A period that lasts until the end of the run, with the requests to search for a cause.
pub(in crate::analysis::explanation) struct Wait<'a> {
    pub records: &'a Records<'a>,
    pub table: &'a MessageTable,
    /// The endpoints that showed the symptom.
    pub stalled: Vec<usize>,
    pub since_us: i64,
    /// The middle of the wait. What stopped before this time has stopped for good.
    pub middle_us: i64,
    /// The run's messages that are not replies, except those to or from a node that is down at the end.
    pub requests: Vec<&'a MessageRow>,
    /// The kinds of message that were ever answered.
    pub answerable: BTreeSet<usize>,
}

impl<'a> Wait<'a> {
    /// Creates the wait from `since_us` to the end of the record.
    pub(super) fn new(records: &'a Records<'a>, nodes: &[String], since_us: i64) -> Wait<'a> {
        let table = records.table;
        let endpoint = |name: &String| records.endpoint_index(name);
        let down: Vec<usize> = records
            .faults
            .iter()
            .filter(|fault| fault.name == "kill" && fault.repair.is_none())
            .flat_map(|kill| &kill.nodes)
            .filter_map(endpoint)
            .collect();
        let requests: Vec<&MessageRow> = table
            .rows
            .iter()
            .filter(|row| !crate::cluster::net::is_reply(table.body(row)))
            .filter(|row| !down.contains(&row.src) && !down.contains(&row.dest))
            .collect();
        Wait {
            records,
            table,
            stalled: nodes.iter().filter_map(endpoint).collect(),
            since_us,
            middle_us: since_us.midpoint(records.history.end().as_micros() as i64),
            answerable: requests
                .iter()
                .filter(|row| row.answer.is_some())
                .map(|row| row.kind)
                .collect(),
            requests,
        }
    }

    pub(super) fn client_requests(&self) -> impl DoubleEndedIterator<Item = &'a MessageRow> {
        self.requests
            .iter()
            .copied()
            .filter(|row| self.records.is_from_client(row))
    }

    pub(super) fn server_requests(&self) -> impl DoubleEndedIterator<Item = &'a MessageRow> {
        self.requests
            .iter()
            .copied()
            .filter(|row| self.table.is_between_servers(row))
    }
}
