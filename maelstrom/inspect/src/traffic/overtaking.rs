//! Finds the reads that a node answers ahead of a message that had arrived before them.
//!
//! A request waits behind the messages that are already on their way to its node, so a batch and the reads behind it
//! arrive together. A node that handles each message in a thread of its own can then take them in any order.

use foldhash::{HashMap, HashSet};
use serde::Serialize;
use serde_json::Value as Json;

use super::spread::Receipts;
use super::values::TracedValues;
use eddy_harness::cluster::trace::{EndpointRole, MessageRow, MessageTable, role};

/// Two messages arrive *together* if they are at most this far apart, in microseconds. In simulation they are not apart
/// at all, and in real time a little. A node that hides a value for longer holds it back, whatever the order.
const TOGETHER_US: i64 = 5_000;

/// How many reads have overtaken a message. Such a read lacks values that arrived before it and together with it, and
/// no value that arrived earlier.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct Overtaking {
    /// The number of reads that the nodes answered.
    pub reads: usize,
    /// The number of those that overtook a message.
    pub overtaking_reads: usize,
    /// The longest time that an overtaken message had spent in the network.
    pub network_ms: f64,
}

/// The message that first brought a value to a node.
struct Arrival<'a> {
    value: i64,
    at_us: i64,
    message: &'a MessageRow,
}

impl Overtaking {
    pub(super) fn measure(
        table: &MessageTable,
        receipts: &Receipts<'_>,
        traced_values: &TracedValues,
    ) -> Overtaking {
        let arrivals_by_node = arrivals_by_node(receipts, traced_values);
        let mut overtaking = Overtaking::default();
        for read in &table.rows {
            let Some((at_us, reply)) = read.received_us.zip(read.answer) else {
                continue;
            };
            if table.kinds[read.kind] != "read" || !is_from_client(table, read) {
                continue;
            }
            overtaking.reads += 1;
            let arrivals = arrivals_by_node
                .get(&read.dest)
                .map_or_default(Vec::as_slice);
            let count = arrivals
                .partition_point(|arrival| arrival.message.received_order < read.received_order);
            let earlier = &arrivals[..count];
            let is_together = |arrival: &Arrival<'_>| at_us - arrival.at_us <= TOGETHER_US;
            if earlier.last().is_some_and(is_together)
                && let Some(values) = values_in_reply(table, &table.rows[reply])
                && let Some(missed) = earlier
                    .iter()
                    .find(|arrival| !values.contains(&arrival.value))
                && is_together(missed)
            {
                overtaking.overtaking_reads += 1;
                let network_ms = (missed.at_us - missed.message.sent_us) as f64 / 1000.0;
                overtaking.network_ms = overtaking.network_ms.max(network_ms);
            }
        }
        overtaking
    }
}

fn is_from_client(table: &MessageTable, row: &MessageRow) -> bool {
    role(&table.endpoints[row.src]) == EndpointRole::Client
}

/// Returns each node's arrivals in their order. A value that the node never returns was lost rather than overtaken.
fn arrivals_by_node<'a>(
    receipts: &Receipts<'a>,
    traced_values: &TracedValues,
) -> HashMap<usize, Vec<Arrival<'a>>> {
    let mut arrivals_by_node: HashMap<usize, Vec<Arrival<'a>>> = HashMap::default();
    for (&(node, value), receipt) in receipts {
        if let Some(message) = receipt.message
            && traced_values.has_sighting(node, value)
        {
            let at_us = receipt.at_us;
            arrivals_by_node.entry(node).or_default().push(Arrival {
                value,
                at_us,
                message,
            });
        }
    }
    for arrivals in arrivals_by_node.values_mut() {
        arrivals.sort_unstable_by_key(|arrival| arrival.message.received_order);
    }
    arrivals_by_node
}

/// Returns `None` if the reply is an error or was truncated.
fn values_in_reply(table: &MessageTable, reply: &MessageRow) -> Option<HashSet<i64>> {
    // The only list in a reply to a read is the set.
    let body = table.data(reply);
    let values = body.values().find_map(Json::as_array)?;
    values.iter().map(Json::as_i64).collect()
}
