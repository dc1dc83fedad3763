//! Recommends the lesson step that addresses the largest cost in a run's traffic.

use serde::Serialize;

use super::{Path, Traffic, ValueStats};

/// The fraction of all messages at which a cost becomes worth reporting. Our final broadcast solution stays below this
/// threshold, and every earlier step exceeds it.
const NOTABLE_SHARE: f64 = 0.25;

/// The mean number of values per message below which messages count as not batched.
const BATCHED_VALUES_MIN: f64 = 2.0;

/// The rate, in values per second, below which batching does not pay off. A batch every 200 ms would hold fewer than
/// two values.
const BATCHABLE_RATE_MIN: f64 = 10.0;

/// A wait at one node counts as deliberate, rather than as a scheduling delay, if it takes at least this fraction of
/// the path's total time.
const NOTABLE_WAIT: f64 = 0.1;

/// The number of hops in the longest path through a star.
const STAR_HOPS: usize = 2;

/// A step of a lesson, and why it is the next one to take.
#[derive(Debug, Serialize)]
pub struct Advice {
    /// The problem that the run shows.
    pub finding: String,
    /// What to do about it.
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

/// Returns the step of the workload's lesson that addresses the largest cost, or `None` if no cost stands out.
///
/// `max_latency_ms` is the test's limit for the maximum latency, if it has one.
pub fn advise(traffic: &Traffic, workload: &str, max_latency_ms: Option<f64>) -> Option<Advice> {
    match workload {
        "broadcast" => broadcast(traffic, max_latency_ms),
        "g-counter" => counter(traffic),
        "kafka" => kafka(traffic),
        "txn-rw-register" => registers(traffic),
        _ => None,
    }
}

fn percent(share: f64) -> String {
    format!("{:.0}%", 100.0 * share)
}

/// Returns advice for a broadcast run. The priorities are correctness, then a latency limit that the topology cannot
/// meet, then the number of messages, and finally latency.
fn broadcast(traffic: &Traffic, max_latency_ms: Option<f64>) -> Option<Advice> {
    if traffic.dropped > 0 {
        // With dropped messages, retries, probes and detours distort the costs, so only lost values get advice. If a
        // node retries and still loses values, it has a bug that no step addresses.
        let spread = traffic.values.as_ref()?;
        return (spread.incomplete > 0 && !spread.has_retries)
            .then(|| lost_values(traffic, spread));
    }
    let Some(spread) = &traffic.values else {
        return acknowledgements(traffic.share(traffic.replies));
    };
    let slowest = spread.slowest.as_ref();
    let long_path_advice = || long_path(slowest?, max_latency_ms?);
    match largest_waste(traffic, spread) {
        Some(waste) if waste.step == "star" => Some(waste),
        waste => long_path_advice()
            .or_else(|| wait_at_every_hop(slowest?))
            .or(waste)
            .or_else(|| double_wait(slowest?)),
    }
}

fn lost_values(traffic: &Traffic, spread: &ValueStats) -> Advice {
    let finding = format!(
        "The network dropped {} messages, and {} of {} values never reached every node.",
        traffic.dropped, spread.incomplete, spread.values
    );
    Advice::new(
        "retry",
        finding,
        "Retry each message until it is acknowledged.",
    )
}

fn long_path(path: &Path, limit_ms: f64) -> Option<Advice> {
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

fn wait_at_every_hop(path: &Path) -> Option<Advice> {
    (path.hops.len() > STAR_HOPS && path.waiting_ms() > path.network_ms()).then(|| {
        let finding = format!(
            "The slowest value needs {} hops, and waits at nodes for {:.0} of its {:.0} ms.",
            path.hops.len(),
            path.waiting_ms(),
            path.waiting_ms() + path.network_ms()
        );
        let remedy = "Every hop adds a wait for the next batch, so use a shallower tree, such as a star, or send more often.";
        Advice::new("star", finding, remedy)
    })
}

fn largest_waste(traffic: &Traffic, spread: &ValueStats) -> Option<Advice> {
    let costs = &spread.costs;
    let share = |messages: f64| messages / traffic.messages as f64;
    let spent_on = |messages: f64, purpose: &str| {
        format!(
            "{} of the messages are spent on {purpose}.",
            percent(share(messages))
        )
    };
    let resent = Advice::new(
        "retry",
        spent_on(
            costs.resent,
            "values that the same sender has already delivered",
        ),
        "Send a value again only if it is still unacknowledged after a timeout that is longer than a round trip.",
    );
    let empty = Advice::new(
        "batches",
        spent_on(costs.empty, "exchanges that carry no value"),
        "Send a batch only when a value is waiting for that neighbour.",
    );
    let is_busy = spread.per_second >= BATCHABLE_RATE_MIN;
    // Report empty messages only in a busy run. With few values, heartbeats make up much of the traffic of any design.
    let mut candidates = Vec::from_iter(is_busy.then_some((costs.empty, empty)));
    let is_batched = spread.per_message() >= BATCHED_VALUES_MIN;
    if is_batched && traffic.share(traffic.needless_retries) < NOTABLE_SHARE / 2.0 {
        // This looks like periodic gossip, which has no retry timeout to tune. Count only batches without any new
        // value, because old values that accompany a new one cost no extra messages.
        let finding = spent_on(
            costs.repeated,
            "batches whose values the same sender has all delivered before",
        );
        let remedy = "Send a neighbour only the values that it has not acknowledged, and nothing if there are none.";
        candidates.push((costs.repeated, Advice::new("batches", finding, remedy)));
    } else {
        candidates.push((costs.resent, resent));
    }
    if is_batched {
        // Count redundant links rather than duplicate values. A batch is sent even if the receiver already has some of
        // its values, so only removing links saves messages.
        candidates.push((costs.spare_links, many_links(spread)));
    } else {
        let finding = spent_on(
            costs.duplicates,
            "values that the receiver already has from another node",
        );
        candidates.push((costs.duplicates, duplicates(spread, finding)));
    }
    if !is_batched && is_busy {
        candidates.push((costs.useful + costs.acknowledgements, unbatched(spread)));
    } else {
        let messages = if is_batched {
            costs.acknowledgements + costs.replies_to_duplicates
        } else {
            costs.acknowledgements
        };
        let advice = acknowledgements(share(costs.bare_replies));
        candidates.extend(advice.map(|advice| (messages, advice)));
    }
    candidates
        .into_iter()
        .filter(|(messages, _)| share(*messages) >= NOTABLE_SHARE)
        .max_by(|(a, _), (b, _)| a.total_cmp(b))
        .map(|(_, advice)| advice)
}

fn duplicates(spread: &ValueStats, finding: String) -> Advice {
    let remedy = if spread.links > spread.tree_links {
        "Send values along a spanning tree, such as a star, and never back to their sender. Each node then receives \
         each value once."
    } else {
        "There are no more links than a tree has, so check that a value is never sent back to the node that it came \
         from."
    };
    Advice::new("star", finding, remedy)
}

fn many_links(spread: &ValueStats) -> Advice {
    let finding = format!(
        "Batches travel over {} links between nodes, and a spanning tree has only {}.",
        spread.links, spread.tree_links
    );
    let remedy = "Send the batches along a tree, such as a star. Fewer links need fewer batches.";
    Advice::new("star", finding, remedy)
}

fn unbatched(spread: &ValueStats) -> Advice {
    let finding = format!(
        "A message carries {:.1} values on average, although clients add {:.0} values per second.",
        spread.per_message(),
        spread.per_second
    );
    let mut remedy = "Collect values for a short time and send them in one batch.".to_owned();
    // To reach every other node, each value must cross one link per node. That is half of a spanning tree's directed
    // links.
    let per_link = spread.per_second * (spread.tree_links / 2) as f64 / spread.links.max(1) as f64;
    if spread.links > spread.tree_links && per_link < BATCHABLE_RATE_MIN {
        remedy += &format!(
            " Each of the {} links carries only {per_link:.1} new values per second, so send them through a hub, \
             where batches fill up.",
            spread.links
        );
    }
    let hops = spread.slowest.as_ref().map_or(0, |path| path.hops.len());
    if hops > STAR_HOPS {
        remedy += &format!(
            " A value then waits before each hop, and the slowest path has {hops}, so flatten the tree if latency \
             matters."
        );
    }
    Advice::new("batches", finding, &remedy)
}

fn acknowledgements(share: f64) -> Option<Advice> {
    (share >= NOTABLE_SHARE).then(|| {
        Advice::new(
            "rounds",
            format!(
                "{} of the messages are only acknowledgements.",
                percent(share)
            ),
            "Piggyback acknowledgements on the messages that travel in the other direction anyway.",
        )
    })
}

fn double_wait(path: &Path) -> Option<Advice> {
    let total_ms = path.waiting_ms() + path.network_ms();
    let waits = path.hops.iter().map(|hop| hop.waiting_ms);
    let waits = waits.filter(|&ms| ms >= NOTABLE_WAIT * total_ms).count();
    (waits >= 2 && path.waiting_ms() > path.network_ms() / 2.0).then(|| {
        let finding = format!(
            "The slowest value waits at {waits} nodes, for {:.0} of its {total_ms:.0} ms.",
            path.waiting_ms()
        );
        let remedy = "Time each batch to arrive just before the next node sends its own, so that a value waits once.";
        Advice::new("timed", finding, remedy)
    })
}

/// Returns a finding if operations average at least one service request, which is two messages.
fn service_per_operation(traffic: &Traffic) -> Option<String> {
    let per_op = traffic.per_op(traffic.with_services);
    let share = traffic.share(traffic.with_services);
    (per_op >= 2.0 && share >= 0.5).then(|| {
        let requests = per_op / 2.0;
        format!("An operation makes {requests:.1} requests to a key-value service on average.")
    })
}

fn counter(traffic: &Traffic) -> Option<Advice> {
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
        service_per_operation(traffic)?,
        remedy,
    ))
}

fn kafka(traffic: &Traffic) -> Option<Advice> {
    let remedy =
        "Give each log a leader that assigns offsets in memory, and forward requests to it.";
    Some(Advice::new(
        "leader",
        service_per_operation(traffic)?,
        remedy,
    ))
}

fn registers(traffic: &Traffic) -> Option<Advice> {
    let per_op = traffic.per_op(traffic.messages - traffic.with_services);
    // Most transactions write, so a node that replicates each write set separately exceeds this threshold, even without
    // acknowledgements.
    (per_op >= 0.5).then(|| {
        Advice::new(
            "rounds",
            format!("Nodes exchange {per_op:.1} messages per transaction."),
            "Collect the write sets of many transactions and replicate them in one message.",
        )
    })
}
