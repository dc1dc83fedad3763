//! Traces how a value spread from node to node, based on the messages that carry it.
//!
//! A `MessageTable` lists a run's messages and endpoints (clients, nodes and services). This module refers to both by
//! their indices in the table. A message's index is called its *row*.

use std::collections::BTreeMap;

use crate::analysis::values::ValueFields;
use crate::cluster::trace::{EndpointRole, MessageTable, role};
use crate::tools::text::list_nodes;

/// The maximum number of hops (deliveries of the value) that `Spread::describe` lists.
const HOPS_MAX: usize = 6;

/// The first arrival of a value at a node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Receipt {
    /// The time, in microseconds since the history began.
    pub at_us: i64,
    /// The row of the message that brought the value from another node or a service. `None` if a client sent the value.
    pub row: Option<usize>,
}

/// The spread of one value: the nodes that it reached, and the messages that failed to deliver it.
pub struct Spread<'a> {
    table: &'a MessageTable,
    /// The value's first arrival at each node or service, keyed by endpoint index.
    pub received: BTreeMap<usize, Receipt>,
    /// The rows of the undelivered messages, in send order.
    missing: Vec<usize>,
}

impl<'a> ValueFields<'a> {
    /// Traces `value` through the cluster. Returns `None` if no node received it from a client. `value` must be one of
    /// the values that were passed to the constructor, [`learn`](ValueFields::learn).
    pub fn spread(&self, value: &str) -> Option<Spread<'a>> {
        Some(Spread::new(
            self.table,
            self.origins(value)?,
            &self.rows_with(value),
        ))
    }
}

impl<'a> Spread<'a> {
    /// Traces a value through the messages in `rows`, which all carry the value. `origins` lists the nodes that
    /// received the value directly from a client, each with the arrival time in microseconds.
    fn new(table: &'a MessageTable, origins: &BTreeMap<usize, i64>, rows: &[usize]) -> Spread<'a> {
        let from_clients = origins
            .iter()
            .map(|(&node, &at_us)| (node, Receipt { at_us, row: None }));
        let from_servers = rows.iter().filter_map(|&row| {
            let message = &table.rows[row];
            let receipt = Receipt {
                at_us: message.received_us?,
                row: Some(row),
            };
            Some((message.dest, receipt))
        });
        let mut received = BTreeMap::new();
        for (node, receipt) in from_clients.chain(from_servers) {
            let earliest = received.entry(node).or_insert(receipt);
            *earliest = receipt.min(*earliest);
        }
        let undelivered = rows
            .iter()
            .copied()
            .filter(|&row| table.rows[row].received_us.is_none());
        Spread {
            table,
            received,
            missing: undelivered.collect(),
        }
    }

    /// Returns the chain of messages that brought the value to `endpoint`, as a list of rows. The chain starts at a
    /// node that received the value from a client. Returns `None` if the value did not reach `endpoint`.
    pub(crate) fn path_to(&self, endpoint: usize) -> Option<Vec<usize>> {
        let mut path = Vec::new();
        let mut current = endpoint;
        while let Some(row) = self.received.get(&current)?.row {
            path.push(row);
            current = self.table.rows[row].src;
        }
        path.reverse();
        Some(path)
    }

    /// Returns the rows of the undelivered messages that were addressed to `endpoint`.
    pub(crate) fn undelivered_to(&self, endpoint: usize) -> Vec<usize> {
        let rows = self.missing.iter().copied();
        rows.filter(|&row| self.table.rows[row].dest == endpoint)
            .collect()
    }

    /// Describes in one line which nodes the value reached, and why it did not reach the others. Returns `None` if the
    /// value reached every node.
    pub(super) fn describe(&self, value: &str) -> Option<String> {
        let table = self.table;
        let is_unreached = |endpoint: &usize| {
            let is_node = role(&table.endpoints[*endpoint]) == EndpointRole::Node;
            is_node && !self.received.contains_key(endpoint)
        };
        let unreached_nodes: Vec<usize> = table.order().into_iter().filter(is_unreached).collect();
        if unreached_nodes.is_empty() {
            return None;
        }
        let mut text = format!("The path of value {value}: {}", self.describe_hops());
        let mut nodes_by_reason: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for &node in &unreached_nodes {
            let nodes = nodes_by_reason
                .entry(self.describe_failed_attempts(node))
                .or_default();
            nodes.push(table.endpoints[node].clone());
        }
        for (reason, nodes) in nodes_by_reason {
            text += &format!(". {} never got it: {reason}", list_nodes(&nodes));
        }
        Some(text + ".")
    }

    /// Lists the first deliveries of the value in order, and counts the others.
    fn describe_hops(&self) -> String {
        let table = self.table;
        let mut receipts: Vec<_> = self.received.iter().collect();
        receipts.sort_by_key(|(_, receipt)| (receipt.at_us, receipt.row));
        let hops = receipts.iter().take(HOPS_MAX).map(|(node, receipt)| {
            let to = &table.endpoints[**node];
            let at_secs = receipt.at_us as f64 / 1e6;
            let from = receipt
                .row
                .map_or("a client", |row| table.ends(&table.rows[row])[0]);
            format!("{from} to {to} at {at_secs:.3} s")
        });
        let hops: Vec<String> = hops.collect();
        let mut text = hops.join(", ");
        let remaining = receipts.len().saturating_sub(HOPS_MAX);
        if remaining > 0 {
            text += &format!(", and to {remaining} more nodes");
        }
        text
    }

    /// Returns a clause that explains why the value did not reach `node`.
    pub(super) fn describe_failed_attempts(&self, node: usize) -> String {
        describe_undelivered(self.table, &self.undelivered_to(node))
    }
}

/// Returns a clause that explains why a value did not reach a node. `undelivered_rows` lists the messages that tried to
/// bring the value to that node.
pub(super) fn describe_undelivered(table: &MessageTable, undelivered_rows: &[usize]) -> String {
    let Some(last) = undelivered_rows.last().map(|&row| &table.rows[row]) else {
        return "no node sent it there".to_owned();
    };
    let [from, _] = table.ends(last);
    let cause = table.fate(last);
    match undelivered_rows.len() {
        1 => format!("{from} sent it there once, {cause}, and no node sent it there again"),
        count => format!(
            "none of the {count} messages with it arrived (the last because {cause}), and no node sent it there again"
        ),
    }
}
