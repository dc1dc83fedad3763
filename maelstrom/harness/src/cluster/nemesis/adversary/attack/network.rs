//! The network faults of the *adversary*, a nemesis that reacts to the cluster's traffic. It partitions the network,
//! drops messages, and later delivers some of the dropped messages.
//!
//! An attack proceeds in rounds. A typical round isolates one node, the **victim**. The adversary picks the node that
//! appears to be the leader. The **failover time** is the time that the cluster takes to replace an isolated leader.
//! The adversary expresses its delays as multiples of that time.

use rand::RngExt;
use rand::seq::SliceRandom;

use super::{Attack, format_node_names};
use crate::cluster::nemesis::adversary::round::Cut;
use crate::cluster::nemesis::partition::{Blocked, cut_links, end_partition, split_nodes};
use crate::cluster::nemesis::{Fault, FaultContext, FaultRecord, Loss};
use crate::cluster::net::{DroppedMessage, EndpointId};
use crate::edn::Value;
use crate::tools::text::counted;

/// The probability of dropping each message, in a round that has message loss.
const LOSS_PROBABILITY: f64 = 0.2;

/// When the adversary considers a dropped message for late delivery, it delivers the message with this probability.
/// Late delivery is meant to reorder messages, so the value is well below 1. If all of the messages were delivered,
/// they would arrive largely in their original order.
const LATE_DELIVERY_PROBABILITY: f64 = 0.25;

/// How many of the most recently dropped messages are considered for late delivery. A three-node Raft cluster loses
/// about this many messages in two rounds.
const RECENT_MESSAGE_COUNT: usize = 60;

/// How many dropped messages are considered for late delivery when a new leader appears. Only messages that were sent
/// by or to the new leader are eligible.
const NEW_LEADER_MESSAGE_COUNT: usize = 200;

/// Once the adversary decides to deliver a dropped message, the message arrives within this fraction of the failover
/// time.
const MAX_LATE_DELAY_FACTOR: f64 = 0.02;

impl Attack {
    pub(super) fn connected_nodes(&self, cx: &FaultContext<'_>) -> Vec<usize> {
        (0..cx.nodes.len())
            .filter(|node| !self.isolated_nodes.contains(node))
            .collect()
    }

    /// Chooses the nodes to isolate in this round, and records the choice in the history. These nodes are the victim
    /// and possibly a few others, but always a minority.
    pub(super) fn choose_isolated_nodes(&mut self, cx: &FaultContext<'_>) {
        let mut connected_nodes = self.connected_nodes(cx);
        let previously_isolated = std::mem::take(&mut self.isolated_nodes);
        let last_broadcaster = self.last_broadcaster.take();
        let Cut::Victim { minority_fraction } = self.round.cut else {
            return;
        };
        if cx.nodes.len() < 2 {
            return;
        }
        connected_nodes.shuffle(&mut self.rng);
        let busiest_sender = || {
            let nodes = connected_nodes.iter().copied();
            nodes.max_by_key(|node| self.traffic.recent_send_count(*node))
        };
        // The likely leader is the node that last sent a broadcast or, failing that, the busiest sender.
        let victim = last_broadcaster
            .or_else(busiest_sender)
            .expect("a majority of the nodes is still connected");
        let max_minority_size = (cx.nodes.len() - 1) / 2;
        let other_isolated_nodes: Vec<usize> = connected_nodes
            .into_iter()
            .filter(|node| *node != victim)
            .take((minority_fraction * max_minority_size as f64) as usize)
            .collect();

        let is_in_charge = last_broadcaster.is_some();
        let text = describe_isolation(
            victim,
            is_in_charge,
            &other_isolated_nodes,
            &previously_isolated,
            cx,
        );
        self.record_description("isolate", text);
        self.isolated_nodes = [victim].into_iter().chain(other_isolated_nodes).collect();
    }

    /// Replaces the current partition with the partition that this round calls for (its `Cut`).
    pub(super) fn apply_cut(&mut self, cx: &mut FaultContext<'_>) {
        self.blocked_links = match self.round.cut {
            Cut::Victim { .. } => {
                let nodes_with_isolated_first =
                    [self.isolated_nodes.clone(), self.connected_nodes(cx)].concat();
                split_nodes(&nodes_with_isolated_first, self.isolated_nodes.len())
            }
            Cut::RandomLinks => self.choose_random_links(cx),
            Cut::Heal => Blocked::new(),
        };
        if self.partition.is_some() && !has_blocked_links(&self.blocked_links) {
            self.record_description("heal", "Healed the network.".to_owned());
        }
        self.set_partition(&self.blocked_links.clone(), cx);
    }

    fn choose_random_links(&mut self, cx: &FaultContext<'_>) -> Blocked {
        let mut blocked = Blocked::new();
        let mut link_count = 0;
        for a in 0..cx.nodes.len() {
            for b in 0..a {
                if self.rng.random() {
                    blocked.entry(a).or_default().insert(b);
                    blocked.entry(b).or_default().insert(a);
                    link_count += 1;
                }
            }
        }
        if link_count > 0 {
            let links = counted(link_count, "link");
            self.record_description("cut", format!("Cut {links} at random, and no other."));
        }
        blocked
    }

    pub(super) fn set_partition(&mut self, blocked: &Blocked, cx: &mut FaultContext<'_>) {
        self.heal_partition(cx);
        if !has_blocked_links(blocked) {
            return;
        }
        let (id, result) = cut_links(blocked, cx);
        self.partition = Some(id);
        self.records.push(FaultRecord {
            f: "start-partition",
            request: Value::keyword("by-adversary"),
            result,
        });
    }

    pub(super) fn heal_partition(&mut self, cx: &mut FaultContext<'_>) {
        if let Some(id) = self.partition.take() {
            self.records.push(end_partition(id, cx));
        }
    }

    pub(super) fn set_loss(&mut self, is_enabled: bool, cx: &mut FaultContext<'_>) {
        if is_enabled && self.loss.is_none() {
            let text = format!(
                "Began to drop {:.0} % of all messages.",
                100.0 * LOSS_PROBABILITY
            );
            self.record_description("loss", text);
            let record = self.loss.insert(Loss::of(LOSS_PROBABILITY)).start(cx);
            self.records.push(record);
        } else if !is_enabled && let Some(mut loss) = self.loss.take() {
            self.record_description("loss", "Stopped dropping messages at random.".to_owned());
            self.records.push(loss.stop(cx));
        }
    }

    pub(super) fn deliver_recent_messages(&mut self, cx: &FaultContext<'_>) {
        self.deliver_random_subset(RECENT_MESSAGE_COUNT, |_| true, "", cx);
    }

    /// Delivers some of the dropped messages that were sent by or to `node`, which has just become the leader. A buggy
    /// leader may treat these messages, or the replies to them, as part of its new term.
    pub(super) fn deliver_messages_involving(&mut self, node: usize, cx: &FaultContext<'_>) {
        let endpoint = EndpointId::of_node(node);
        let involves_node = |dropped: &DroppedMessage| {
            dropped.message.src == endpoint || dropped.message.dest == endpoint
        };
        let description = format!(" from and to {}", cx.nodes[node]);
        self.deliver_random_subset(NEW_LEADER_MESSAGE_COUNT, involves_node, &description, cx);
    }

    /// Delivers some of the dropped messages that were sent to `node`, which has just started an election. A buggy
    /// candidate may count an old vote in the current election.
    pub(super) fn deliver_messages_to(&mut self, node: usize, cx: &FaultContext<'_>) {
        let is_sent_to_node =
            |dropped: &DroppedMessage| dropped.message.dest == EndpointId::of_node(node);
        let description = format!(" to the candidate {}", cx.nodes[node]);
        self.deliver_random_subset(RECENT_MESSAGE_COUNT, is_sent_to_node, &description, cx);
    }

    /// Finds the newest `count` dropped messages that satisfy `is_eligible`, and delivers a random subset of them.
    /// `description` says which messages are eligible, for example `" from and to n1"`. The history shows it after the
    /// words "dropped messages".
    fn deliver_random_subset(
        &mut self,
        count: usize,
        is_eligible: impl Fn(&DroppedMessage) -> bool,
        description: &str,
        cx: &FaultContext<'_>,
    ) {
        let mut faults = cx.faults.borrow_mut();
        let now = faults.network_time(self.now);
        let newest_first = faults
            .dropped()
            .iter()
            .rev()
            .filter(|dropped| is_eligible(dropped));
        let Some(cutoff_time) = newest_first.take(count).last().map(|dropped| dropped.at) else {
            return;
        };
        let mut ages = Vec::new();
        faults.dropped().deliver_late(|dropped| {
            let is_candidate = dropped.at >= cutoff_time && is_eligible(dropped);
            if !is_candidate || !self.rng.random_bool(LATE_DELIVERY_PROBABILITY) {
                return None;
            }
            ages.push(now.saturating_sub(dropped.at));
            Some(now + self.random_failover_multiple(0.0..MAX_LATE_DELAY_FACTOR))
        });
        // `deliver_late` visits the oldest message first.
        if let Some(max_age) = ages.first() {
            let text = format!(
                "Delivered {}{description}, up to {:.1} s late.",
                counted(ages.len(), "dropped message"),
                max_age.as_secs_f64()
            );
            self.record_description("late-messages", text);
        }
    }
}

/// Returns the sentence that the history shows for the isolation of `victim` and `others`.
fn describe_isolation(
    victim: usize,
    is_in_charge: bool,
    others: &[usize],
    reconnected: &[usize],
    cx: &FaultContext<'_>,
) -> String {
    let mut text = format!("Isolated {}", cx.nodes[victim]);
    if is_in_charge {
        text += ", which was in charge";
    }
    if !others.is_empty() {
        text += &format!(", together with {}", format_node_names(others, cx));
    }
    if !reconnected.is_empty() {
        text += &format!(", and reconnected {}", format_node_names(reconnected, cx));
    }
    text + "."
}

fn has_blocked_links(blocked: &Blocked) -> bool {
    blocked.values().any(|senders| !senders.is_empty())
}
