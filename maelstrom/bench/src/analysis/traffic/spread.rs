//! Measures how the clients' values spread from node to node.

use foldhash::{HashMap, HashSet};
use serde::Serialize;
use std::collections::hash_map::Entry;

use super::values::Values;
use super::{Message, is_dropped, nodes};
use crate::trace::{MessageRow, MessageTable};

/// Why values cannot be followed through the messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Untraceable {
    /// Some messages are too long to read in full.
    LongMessages,
    /// The messages do not contain the values as plain integers.
    NotInMessages,
}

/// Statistics on how the clients' values spread.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct ValueStats {
    /// The number of values that clients added.
    pub values: usize,
    /// The number of values that clients added per second.
    pub per_second: f64,
    /// The number of values that are missing from at least one node, judging by its received messages and its reads.
    pub incomplete: usize,
    /// The number of messages that arrived with at least one value.
    pub carriers: usize,
    /// The number of times that a value arrived at a node.
    pub deliveries: usize,
    /// The number of deliveries of a value that the node already had, from a sender that had not delivered it before.
    pub duplicates: usize,
    /// The number of deliveries of a value that the same sender had already delivered to the node.
    pub resent: usize,
    /// The number of links over which values arrived. Each direction between two nodes is a link.
    pub links: usize,
    /// The number of links in a spanning tree of the cluster.
    pub tree_links: usize,
    /// The path of the value that took longest to reach its last node.
    pub slowest: Option<Path>,
    /// Whether a node resent a value over a link that had dropped it.
    #[serde(skip)]
    pub(super) has_retries: bool,
    /// What the messages were spent on.
    #[serde(skip)]
    pub(super) costs: Costs,
}

/// The delivered messages, broken down by purpose. A message with several values is split evenly among them. A reply to
/// a wasted message counts toward the same category as that message. Replies to useful messages are counted separately.
#[derive(Debug, Default)]
pub(super) struct Costs {
    /// Messages with values that were new to the receiver.
    pub useful: f64,
    /// All bare replies, which are replies that carry no value.
    pub bare_replies: f64,
    /// The bare replies to useful messages.
    pub acknowledgements: f64,
    /// The bare replies to duplicates. `duplicates` includes them.
    pub replies_to_duplicates: f64,
    /// Messages with values that had already come from another node.
    pub duplicates: f64,
    /// Messages with values that had already come from the same node.
    pub resent: f64,
    /// Messages in which every value had already come from the same node. `resent` includes them.
    pub repeated: f64,
    /// Messages without any value.
    pub empty: f64,
    /// Messages with values on links that a spanning tree would not need. The tree is assumed to keep the busiest
    /// links.
    pub spare_links: f64,
}

/// The path of a value, starting at the node that received it from a client.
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

/// When a node first received a value, and in which message. `message` is `None` if the value came from a client.
#[derive(Clone, Copy)]
struct Receipt<'a> {
    at_us: i64,
    message: Option<&'a MessageRow>,
}

/// The first receipt of each value at each node.
type Receipts<'a> = HashMap<(usize, i64), Receipt<'a>>;

impl ValueStats {
    /// Follows the values through the messages. Returns `None` if the workload has no values or nothing was sent.
    pub(super) fn of(
        table: &MessageTable,
        messages: &[Message<'_>],
        workload: &str,
    ) -> Result<Option<ValueStats>, Untraceable> {
        if !["broadcast", "g-set"].contains(&workload) || messages.is_empty() {
            return Ok(None);
        }
        let Some(observed) = Values::of(table, messages)? else {
            return Ok(None);
        };
        let origins = &observed.origins;
        let mut receipts: Receipts<'_> = origins
            .iter()
            .map(|(&value, origin)| {
                let at_us = origin.at_us;
                (
                    (origin.node, value),
                    Receipt {
                        at_us,
                        message: None,
                    },
                )
            })
            .collect();
        let nodes = nodes(table);
        let tree_links = 2 * nodes.len().saturating_sub(1);
        let mut spread =
            ValueStats::deliver(messages, &observed.carried, tree_links, &mut receipts);

        let has_value = |node: usize, value: i64| {
            receipts.contains_key(&(node, value)) || observed.was_seen(node, value)
        };
        let is_incomplete = |&&value: &&i64| nodes.iter().any(|&node| !has_value(node, value));
        let times = || origins.values().map(|origin| origin.at_us);
        let span_us = times().max().unwrap_or(0) - times().min().unwrap_or(0);
        spread.has_retries = has_retries(messages, &observed.carried);
        spread.values = origins.len();
        spread.per_second = (origins.len() - 1) as f64 * 1e6 / span_us.max(1) as f64;
        spread.incomplete = origins.keys().filter(is_incomplete).count();
        spread.slowest = receipts
            .iter()
            .filter(|(_, receipt)| receipt.message.is_some())
            .map(|(&(node, value), receipt)| (receipt.at_us - origins[&value].at_us, value, node))
            .max()
            .and_then(|(_, value, node)| path(table, &receipts, value, node));
        Ok(Some(spread))
    }

    /// Replays the messages in arrival order, and classifies each one.
    fn deliver<'a>(
        messages: &[Message<'a>],
        values: &[Vec<i64>],
        tree_links: usize,
        receipts: &mut Receipts<'a>,
    ) -> ValueStats {
        let mut arrivals: Vec<(i64, usize)> = messages
            .iter()
            .enumerate()
            .filter_map(|(index, message)| Some((message.row.received_us?, index)))
            .collect();
        arrivals.sort();
        let mut spread = ValueStats::default();
        let mut delivered = HashSet::default();
        let mut by_link: HashMap<(usize, usize), usize> = HashMap::default();
        let mut bare_replies = 0.0;
        for (at_us, index) in arrivals {
            let Message { row, is_reply, .. } = messages[index];
            let values = &values[index];
            if values.is_empty() {
                *if is_reply {
                    &mut bare_replies
                } else {
                    &mut spread.costs.empty
                } += 1.0;
                continue;
            }
            spread.carriers += 1;
            *by_link.entry((row.src, row.dest)).or_default() += 1;
            spread.deliveries += values.len();
            if values
                .iter()
                .all(|&value| delivered.contains(&(row.src, row.dest, value)))
            {
                spread.costs.repeated += 1.0;
            }
            let weight = 1.0 / values.len() as f64;
            for &value in values {
                if !delivered.insert((row.src, row.dest, value)) {
                    spread.resent += 1;
                    spread.costs.resent += weight;
                } else if let Entry::Vacant(receipt) = receipts.entry((row.dest, value)) {
                    let message = Some(row);
                    receipt.insert(Receipt { at_us, message });
                    spread.costs.useful += weight;
                } else {
                    spread.duplicates += 1;
                    spread.costs.duplicates += weight;
                }
            }
        }
        let mut messages_per_link: Vec<usize> = by_link.into_values().collect();
        messages_per_link.sort();
        spread.links = messages_per_link.len();
        spread.tree_links = tree_links;
        spread.costs.spare_links = messages_per_link
            .iter()
            .rev()
            .skip(tree_links)
            .sum::<usize>() as f64;
        spread.costs.add_replies(bare_replies);
        spread
    }

    /// Returns the mean number of values per message, among messages with at least one value.
    pub fn per_message(&self) -> f64 {
        self.deliveries as f64 / self.carriers.max(1) as f64
    }
}

impl Costs {
    /// Distributes replies evenly over the other messages, because many replies do not identify their request.
    fn add_replies(&mut self, replies: f64) {
        let requests = self.useful + self.duplicates + self.resent + self.empty;
        let per_request = replies / requests.max(1.0);
        self.bare_replies = replies;
        self.acknowledgements = self.useful * per_request;
        self.replies_to_duplicates = self.duplicates * per_request;
        for wasted in [
            &mut self.duplicates,
            &mut self.resent,
            &mut self.repeated,
            &mut self.empty,
            &mut self.spare_links,
        ] {
            *wasted *= 1.0 + per_request;
        }
    }
}

fn has_retries(messages: &[Message<'_>], carried: &[Vec<i64>]) -> bool {
    let mut dropped = HashSet::default();
    messages
        .iter()
        .zip(carried)
        .any(|(Message { row, .. }, values)| {
            let mut sent = values.iter().map(|&value| (row.src, row.dest, value));
            if is_dropped(row) {
                !sent.all(|delivery| dropped.insert(delivery))
            } else {
                sent.any(|delivery| dropped.contains(&delivery))
            }
        })
}

/// Traces a value back from a node to its origin. Returns `None` if some node sent the value before any recorded
/// message delivered it to that node.
fn path(table: &MessageTable, receipts: &Receipts<'_>, value: i64, node: usize) -> Option<Path> {
    let milliseconds = |micros: i64| micros as f64 / 1000.0;
    let mut hops = Vec::new();
    let mut receipt = receipts[&(node, value)];
    while let Some(row) = receipt.message {
        let previous = *receipts.get(&(row.src, value))?;
        if previous.at_us > row.sent_us || hops.len() > table.endpoints.len() {
            return None;
        }
        let [from, to] = table.ends(row).map(str::to_owned);
        hops.push(Hop {
            from,
            to,
            waiting_ms: milliseconds(row.sent_us - previous.at_us),
            network_ms: milliseconds(receipt.at_us - row.sent_us),
        });
        receipt = previous;
    }
    hops.reverse();
    Some(Path { value, hops })
}
