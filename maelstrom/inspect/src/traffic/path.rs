//! Follows the slowest value from its origin to the node that it reached last.
//!
//! Like the connected latency, the times stop while a fault separates those two nodes.

use std::time::Duration;

use eddy_harness::check::set_full::Connectivity;
use eddy_harness::cluster::trace::MessageTable;
use serde::Serialize;

use super::spread::Receipts;
use super::values::TracedValues;

/// The route that a value took through the cluster. It starts at the node that received the value from a client.
#[derive(Debug, Serialize)]
pub struct Path {
    /// The value.
    pub value: i64,
    /// The messages that carried the value.
    pub hops: Vec<Hop>,
}

/// One message on a path.
#[derive(Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct Hop {
    /// The sender.
    pub from: String,
    /// The receiver.
    pub to: String,
    /// How long the sender had the value before it sent this message.
    pub waiting_ms: f64,
    /// How long the message was in the network.
    pub network_ms: f64,
}

/// How faults delayed one hop.
#[derive(Clone, Copy, Debug, Default, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct CutOff {
    /// How long the two ends of the whole path were separated. The hop's own times do not include this.
    pub path_ms: f64,
    /// How long the hop's sender and receiver were separated.
    pub hop_ms: f64,
}

/// What a run's history and results know about its slowest value.
#[derive(Default)]
pub struct PathHints<'a> {
    /// Which nodes could exchange messages at each time, if the history says so.
    pub connectivity: Option<&'a Connectivity>,
    /// The value with the highest connected latency, and the node whose reads missed it.
    pub slowest_read: Option<(i64, &'a str)>,
}

impl Path {
    /// Returns the time that the value spent in the network.
    pub fn network_ms(&self) -> f64 {
        self.hops.iter().map(|hop| hop.network_ms).sum()
    }

    /// Returns the time that the value waited at nodes.
    pub fn waiting_ms(&self) -> f64 {
        self.hops.iter().map(|hop| hop.waiting_ms).sum()
    }
}

impl PathHints<'_> {
    /// Returns the microseconds between two times in which a fault separated two nodes.
    fn apart_us(&self, nodes: [&str; 2], from_us: i64, to_us: i64) -> i64 {
        let time = |micros: i64| Duration::from_micros(micros.max(0) as u64);
        self.connectivity.map_or(0, |connectivity| {
            let apart = connectivity.time_apart(nodes, time(from_us)..time(to_us));
            apart.as_micros() as i64
        })
    }
}

/// Returns the path of the value that reads missed for longest, which is the one that `eddy test` names. If no read
/// missed a value, or a value was lost, returns the path of the value that took longest to arrive.
pub(super) fn slowest_path(
    table: &MessageTable,
    receipts: &Receipts<'_>,
    traced_values: &TracedValues,
    hints: &PathHints<'_>,
) -> Option<(Path, Vec<CutOff>)> {
    let ends = |value: i64, node: usize| {
        [traced_values.origins[&value].node, node].map(|end| &*table.endpoints[end])
    };
    // The value and the node break ties, so the result does not depend on the order of the map.
    let (&(node, value), _) = receipts
        .iter()
        .filter(|(_, receipt)| receipt.message.is_some())
        .max_by_key(|&(&(node, value), receipt)| {
            let is_named = hints.slowest_read == Some((value, &*table.endpoints[node]));
            let start_us = traced_values.origins[&value].at_us;
            let apart_us = hints.apart_us(ends(value, node), start_us, receipt.at_us);
            (is_named, receipt.at_us - start_us - apart_us, value, node)
        })?;

    let milliseconds = |micros: i64| micros as f64 / 1000.0;
    let path_apart_us = |from_us, to_us| hints.apart_us(ends(value, node), from_us, to_us);
    let connected_ms =
        |from_us, to_us| milliseconds(to_us - from_us - path_apart_us(from_us, to_us));
    let mut hops = Vec::new();
    let mut receipt = receipts[&(node, value)];
    while let Some(row) = receipt.message {
        // The path has a gap if a node forwarded the value, but no recorded message had brought it there.
        let previous = *receipts.get(&(row.src, value))?;
        if previous.at_us > row.sent_us || hops.len() > table.endpoints.len() {
            return None;
        }
        let [from, to] = table.ends(row);
        let hop = Hop {
            from: from.to_owned(),
            to: to.to_owned(),
            waiting_ms: connected_ms(previous.at_us, row.sent_us),
            network_ms: connected_ms(row.sent_us, receipt.at_us),
        };
        let cut_off = CutOff {
            path_ms: milliseconds(path_apart_us(previous.at_us, receipt.at_us)),
            hop_ms: milliseconds(hints.apart_us([from, to], previous.at_us, receipt.at_us)),
        };
        hops.push((hop, cut_off));
        receipt = previous;
    }
    let (hops, cut_off) = hops.into_iter().rev().unzip();
    Some((Path { value, hops }, cut_off))
}
