//! Recommends how to improve a solution, based on the messages that it sent during a run.
//!
//! A workload's *lesson* is a tutorial that improves a solution in named *steps*, such as `star` or `batches`. This
//! module usually recommends the step that reduces the run's largest *cost*. A cost is the number of messages in one
//! category, such as acknowledgements or duplicates. A *value* is a number that a client asked the nodes to broadcast.

use eddy_harness::workload::{DataModel, built_in};
use serde::Serialize;

use super::{Path, Traffic, ValueStats};

/// A cost is reported if it accounts for at least this fraction of all messages. In the last step of the broadcast
/// lesson, all costs are below this threshold. Every earlier step has a cost above it.
const MIN_REPORTED_SHARE: f64 = 0.25;

/// The nodes are considered to use batching if the average message carries at least this many values.
const MIN_VALUES_PER_BATCH: f64 = 2.0;

/// The minimum rate at which batching pays off, in values per second. At a lower rate, a node would collect fewer than
/// two values in a typical batching interval (200 ms).
const MIN_RATE_FOR_BATCHING: f64 = 10.0;

/// A value may wait at a node because the node deliberately holds it back, or merely because of a scheduling delay. A
/// wait counts as deliberate if it takes at least this fraction of the value's total travel time.
const MIN_DELIBERATE_WAIT_SHARE: f64 = 0.1;

/// The maximum number of hops between two nodes in a star topology. In a star, all nodes connect to one hub.
pub const STAR_HOPS: usize = 2;

/// Kafka's use of a service is worth removing from this many messages per operation. Keeping the committed offsets
/// there costs about one, and keeping only the leaders' names costs almost none.
const MIN_KAFKA_SERVICE_MSGS_PER_OP: f64 = 0.25;

/// A recommended step of a lesson, and the reason for recommending it.
#[derive(Debug, PartialEq, Serialize)]
pub struct Advice {
    /// The problem that the run shows.
    pub finding: String,
    /// How to fix the problem.
    pub remedy: String,
    /// The step's name, as passed to `--strategy`.
    pub step: &'static str,
}

impl Advice {
    fn new(step: &'static str, finding: String, remedy: &str) -> Advice {
        Advice {
            finding,
            remedy: remedy.to_owned(),
            step,
        }
    }
}

/// Returns the most useful step of a lesson, or `None` if the run shows no clear problem.
///
/// The lesson is that of the Fly.io challenge with the same data model as `workload`, which is the name of a built-in
/// workload. `max_latency_ms` is the highest latency that the test allows, or `None` if there is no limit.
pub fn advise(traffic: &Traffic, workload: &str, max_latency_ms: Option<f64>) -> Option<Advice> {
    let workload = built_in()
        .into_iter()
        .find(|candidate| candidate.name() == workload)?;
    match workload.data_model()? {
        DataModel::Set => broadcast_advice(traffic, max_latency_ms),
        DataModel::Counter => counter_advice(traffic),
        DataModel::Logs => kafka_advice(traffic),
        DataModel::TxnRegisters => txn_rw_register_advice(traffic),
        _ => None,
    }
}

pub(super) fn format_percent(share: f64) -> String {
    format!("{:.0}%", 100.0 * share)
}

/// Returns advice about the most important problem of a broadcast run. Lost values matter most. Next come a poor
/// topology, then wasted messages, and finally avoidable latency.
fn broadcast_advice(traffic: &Traffic, max_latency_ms: Option<f64>) -> Option<Advice> {
    if traffic.dropped > 0 {
        // Nodes react to dropped messages by retrying, probing their peers and rerouting. That traffic distorts the
        // costs, so look only for values that failed to reach every node (`stats.incomplete`). The lesson's only remedy
        // for those is to retry, so give no advice if the nodes already retry.
        let stats = traffic.values.as_ref()?;
        return (stats.incomplete > 0 && !stats.has_retries)
            .then(|| lost_value_advice(traffic, stats));
    }
    let Some(stats) = &traffic.values else {
        // Without statistics on the values, the only cost that can be measured is the number of replies.
        return piggyback_advice(traffic.share(traffic.replies));
    };
    let cost_advice = largest_cost_advice(traffic, stats);
    // The step `star` fixes the topology, so it takes priority.
    if cost_advice
        .as_ref()
        .is_some_and(|advice| advice.step == "star")
    {
        return cost_advice;
    }
    let Some(slowest_path) = &stats.slowest else {
        return cost_advice;
    };
    max_latency_ms
        .and_then(|limit_ms| long_path_advice(slowest_path, limit_ms))
        .or_else(|| waiting_at_many_hops_advice(slowest_path))
        .or(cost_advice)
        .or_else(|| unsynchronized_batch_advice(slowest_path))
}

fn lost_value_advice(traffic: &Traffic, stats: &ValueStats) -> Advice {
    let finding = format!(
        "The network dropped {} messages, and {} of {} values had not reached every node when the history ended.",
        traffic.dropped, stats.incomplete, stats.values
    );
    Advice::new(
        "retry",
        finding,
        "Retry each message until it is acknowledged.",
    )
}

/// Recommends a star topology if the network delays along `path` alone add up to the latency limit or more.
fn long_path_advice(path: &Path, limit_ms: f64) -> Option<Advice> {
    (path.hops.len() > STAR_HOPS && path.network_ms() >= limit_ms).then(|| {
        let finding = format!(
            "The slowest value needs {} hops and {:.0} ms in the network alone, and the limit is {limit_ms} ms.",
            path.hops.len(),
            path.network_ms()
        );
        let remedy = "Use a shallower tree. In a star, every path has at most two hops.";
        Advice::new("star", finding, remedy)
    })
}

/// Recommends a star topology if `path` has many hops, and the value spends more time waiting at nodes than in the
/// network.
fn waiting_at_many_hops_advice(path: &Path) -> Option<Advice> {
    (path.hops.len() > STAR_HOPS && path.waiting_ms() > path.network_ms()).then(|| {
        let finding = format!(
            "The slowest value needs {} hops, and waits at nodes for {:.0} of its {:.0} ms.",
            path.hops.len(),
            path.waiting_ms(),
            path.waiting_ms() + path.network_ms()
        );
        let remedy =
            "Every hop adds a wait for the next batch, so use a shallower tree, such as a star.";
        Advice::new("star", finding, remedy)
    })
}

/// A number of messages, and the advice that would reduce it.
struct Cost {
    messages: f64,
    advice: Advice,
}

/// Returns the advice for the largest cost, or `None` if all costs are below `MIN_REPORTED_SHARE`.
fn largest_cost_advice(traffic: &Traffic, stats: &ValueStats) -> Option<Advice> {
    let costs = [
        empty_message_cost(traffic, stats),
        Some(resend_cost(traffic, stats)),
        Some(topology_cost(traffic, stats)),
        per_message_cost(traffic, stats),
    ];
    costs
        .into_iter()
        .flatten()
        .filter(|cost| share_of_messages(traffic, cost.messages) >= MIN_REPORTED_SHARE)
        .max_by(|a, b| a.messages.total_cmp(&b.messages))
        .map(|cost| cost.advice)
}

fn is_busy(stats: &ValueStats) -> bool {
    stats.per_second >= MIN_RATE_FOR_BATCHING
}

fn is_batched(stats: &ValueStats) -> bool {
    stats.per_message() >= MIN_VALUES_PER_BATCH
}

fn share_of_messages(traffic: &Traffic, messages: f64) -> f64 {
    messages / traffic.messages as f64
}

fn describe_cost(traffic: &Traffic, messages: f64, purpose: &str) -> String {
    format!(
        "{} of the messages are spent on {purpose}.",
        format_percent(share_of_messages(traffic, messages))
    )
}

/// Returns the cost of messages without values. They count only in a busy run. In a quiet run, even
/// a good design sends many empty messages as heartbeats.
fn empty_message_cost(traffic: &Traffic, stats: &ValueStats) -> Option<Cost> {
    if !is_busy(stats) {
        return None;
    }
    let messages = stats.costs.empty;
    let finding = describe_cost(traffic, messages, "exchanges that carry no value");
    let remedy = "Send a batch only when a value is waiting for that neighbor.";
    let advice = Advice::new("batches", finding, remedy);
    Some(Cost { messages, advice })
}

/// Returns the cost of values that a sender delivers to the same receiver again.
fn resend_cost(traffic: &Traffic, stats: &ValueStats) -> Cost {
    let rarely_retries = traffic.share(traffic.needless_retries) < MIN_REPORTED_SHARE / 2.0;
    if is_batched(stats) && rarely_retries {
        // The nodes probably gossip periodically, so they have no retry timeout to adjust. A batch
        // is wasted only if all of its values are resent, because a batch with a new value is
        // needed anyway.
        let messages = stats.costs.fully_resent;
        let purpose = "batches whose values the same sender has all delivered before";
        let remedy = "Send a neighbor only the values that it has not acknowledged, and nothing \
                      if there are none.";
        let advice = Advice::new("batches", describe_cost(traffic, messages, purpose), remedy);
        Cost { messages, advice }
    } else {
        let messages = stats.costs.resent;
        let purpose = "values that the same sender has already delivered";
        let remedy = "Send a value again only if it is still unacknowledged after a timeout that \
                      is longer than a round trip.";
        let advice = Advice::new("retry", describe_cost(traffic, messages, purpose), remedy);
        Cost { messages, advice }
    }
}

pub(super) fn resend_advice(traffic: &Traffic, stats: &ValueStats) -> Advice {
    resend_cost(traffic, stats).advice
}

/// Returns the cost of values that reach a node by more than one route.
fn topology_cost(traffic: &Traffic, stats: &ValueStats) -> Cost {
    if is_batched(stats) {
        // A batch is sent even if the receiver already has some of its values, so avoiding
        // duplicates would save no messages. Only removing links would help. Count the messages on
        // the links that a spanning tree does not need.
        return Cost {
            messages: stats.costs.on_redundant_links,
            advice: redundant_link_advice(stats),
        };
    }
    let messages = stats.costs.duplicates;
    let purpose = "values that the receiver already has from another node";
    let advice = duplicate_advice(stats, describe_cost(traffic, messages, purpose));
    Cost { messages, advice }
}

/// Returns the cost of sending each value, or each acknowledgement, in a message of its own.
fn per_message_cost(traffic: &Traffic, stats: &ValueStats) -> Option<Cost> {
    let costs = &stats.costs;
    if is_busy(stats) && !is_batched(stats) {
        return Some(Cost {
            messages: costs.useful + costs.acknowledgements,
            advice: batching_advice(stats),
        });
    }
    let messages = if is_batched(stats) {
        costs.acknowledgements + costs.replies_to_duplicates
    } else {
        costs.acknowledgements
    };
    let advice = piggyback_advice(share_of_messages(traffic, costs.empty_replies))?;
    Some(Cost { messages, advice })
}

fn duplicate_advice(stats: &ValueStats, finding: String) -> Advice {
    let remedy = if stats.links > stats.tree_links {
        "Send values along a spanning tree, such as a star, and never back to their sender. Each node then receives \
         each value once."
    } else {
        "There are no more links than a tree has, so check that a value is never sent back to the node that it came \
         from."
    };
    Advice::new("star", finding, remedy)
}

fn redundant_link_advice(stats: &ValueStats) -> Advice {
    let finding = format!(
        "Batches travel over {} links between nodes, and a spanning tree has only {}.",
        stats.links, stats.tree_links
    );
    let remedy = "Send the batches along a tree, such as a star. Fewer links need fewer batches.";
    Advice::new("star", finding, remedy)
}

fn batching_advice(stats: &ValueStats) -> Advice {
    let finding = format!(
        "A message carries {:.1} values on average, although clients add {:.0} values per second.",
        stats.per_message(),
        stats.per_second
    );
    let mut remedy = "Collect values for a short time and send them in one batch.".to_owned();
    // Each value must reach all other nodes, so it crosses at least as many links as a spanning tree has edges.
    // `tree_links` counts each edge twice, once per direction.
    let rate_per_link =
        stats.per_second * (stats.tree_links / 2) as f64 / stats.links.max(1) as f64;
    if stats.links > stats.tree_links && rate_per_link < MIN_RATE_FOR_BATCHING {
        remedy += &format!(
            " Each of the {} links carries only {rate_per_link:.1} new values per second, so send them through a hub, \
             where batches fill up.",
            stats.links
        );
    }
    let hops = stats.slowest.as_ref().map_or(0, |path| path.hops.len());
    if hops > STAR_HOPS {
        remedy += &format!(
            " A value then waits before each hop, and the slowest path has {hops}, so flatten the tree if latency \
             matters."
        );
    }
    Advice::new("batches", finding, &remedy)
}

/// Recommends piggybacking acknowledgements on other messages, if `share` is large enough. `share` is the fraction of
/// messages that carry nothing but an acknowledgement.
fn piggyback_advice(share: f64) -> Option<Advice> {
    (share >= MIN_REPORTED_SHARE).then(|| {
        Advice::new(
            "hardened",
            format!(
                "{} of the messages are only acknowledgements.",
                format_percent(share)
            ),
            "Piggyback acknowledgements on the messages that travel in the other direction anyway.",
        )
    })
}

/// Recommends synchronizing the nodes' batches if two or more nodes on `path` deliberately hold the value back.
fn unsynchronized_batch_advice(path: &Path) -> Option<Advice> {
    let total_ms = path.waiting_ms() + path.network_ms();
    let wait_count = path
        .hops
        .iter()
        .map(|hop| hop.waiting_ms)
        .filter(|&ms| ms >= MIN_DELIBERATE_WAIT_SHARE * total_ms)
        .count();
    (wait_count >= 2 && path.waiting_ms() > path.network_ms() / 2.0).then(|| {
        let finding = format!(
            "The slowest value waits at {wait_count} nodes, for {:.0} of its {total_ms:.0} ms.",
            path.waiting_ms()
        );
        let remedy = "Time each batch to arrive just before the next node sends its own, so that a value waits once.";
        Advice::new("timed", finding, remedy)
    })
}

/// Describes the load on the key-value services, or returns `None` if the load is low. The load is high if two
/// conditions hold: at least half of all messages involve a service, and the average operation makes at least one
/// service request (two messages).
fn describe_service_load(traffic: &Traffic) -> Option<String> {
    let per_op = traffic.per_op(traffic.with_services);
    let share = traffic.share(traffic.with_services);
    (per_op >= 2.0 && share >= 0.5).then(|| {
        let requests = per_op / 2.0;
        format!("An operation makes {requests:.1} requests to a key-value service on average.")
    })
}

fn counter_advice(traffic: &Traffic) -> Option<Advice> {
    // Each failed compare-and-set wastes four messages: the read, the compare-and-set and their replies.
    let contention = traffic.share(4 * traffic.errors);
    if traffic.with_services > 0 && contention >= 0.5 {
        let finding = format!("{} requests fail with an error.", traffic.errors);
        let remedy = "Give each node a key of its own, so that updates do not conflict.";
        return Some(Advice::new("own-key", finding, remedy));
    }
    let remedy = "Give each node a key of its own, answer reads from memory, and refresh the other nodes' totals in \
                  the background.";
    Some(Advice::new(
        "memory",
        describe_service_load(traffic)?,
        remedy,
    ))
}

fn kafka_advice(traffic: &Traffic) -> Option<Advice> {
    if let Some(finding) = describe_service_load(traffic) {
        let remedy =
            "Give each log a leader that assigns offsets in memory, and forward requests to it.";
        return Some(Advice::new("leader", finding, remedy));
    }
    let share = traffic.share(traffic.with_services);
    let per_op = traffic.per_op(traffic.with_services);
    (share >= MIN_REPORTED_SHARE && per_op >= MIN_KAFKA_SERVICE_MSGS_PER_OP).then(|| {
        let finding = format!(
            "{} of the messages go to or come from a key-value service.",
            format_percent(share)
        );
        let remedy = "Replicate the logs and the committed offsets to every node in periodic batches, so that polls \
                      and commits need no message.";
        Advice::new("simple", finding, remedy)
    })
}

fn txn_rw_register_advice(traffic: &Traffic) -> Option<Advice> {
    let per_op = traffic.per_op(traffic.messages - traffic.with_services);
    // More than half of the transactions contain a write and must be replicated. Without batching, the nodes therefore
    // send more than 0.5 messages per transaction, even if they send no acknowledgements.
    (per_op >= 0.5).then(|| {
        Advice::new(
            "hardened",
            format!("Nodes exchange {per_op:.1} messages per transaction."),
            "Collect the write sets of many transactions and replicate them in one message.",
        )
    })
}
