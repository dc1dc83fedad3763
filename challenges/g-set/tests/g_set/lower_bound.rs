//! Computes the earliest time at which an element can reach all nodes, given the partitions of a run.
//!
//! No implementation can deliver an element across a partition before the partition heals. Partitions therefore set a
//! lower bound on an element's latency, and any further delay is due to the implementation. This module computes the
//! lower bound from the history. It assumes ideal nodes, which continuously send everything to all other nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use eddy_harness::edn::Value;
use eddy_harness::history::{Kind, Operation, Process};
use eddy_harness::simulation::Run;

/// The number of nodes in every run.
pub(crate) const NODES: usize = 5;

/// The one-way network latency.
pub(crate) const HOP_LATENCY: Duration = Duration::from_millis(100);

/// Computes three durations for each element, and returns the median of each duration, in this order:
///
/// 1. The stable latency: the time from the element's acknowledgement until the last read that missed the element.
/// 2. The lower bound on that latency.
/// 3. The amount by which the stable latency exceeds the lower bound.
pub(crate) fn median_latencies(run: &Run) -> [Duration; 3] {
    let partitions = Partitions::from_run(run);
    let last_miss_times = find_last_misses(run);
    let latencies = successful_ops(run, "add").map(|(add, ack)| {
        let last_miss = last_miss_times.get(&int_value(&ack.value)).copied();
        let stable_latency = last_miss.map_or_default(|at| at.saturating_sub(ack.time));
        let lower_bound = partitions.earliest_full_delivery(node_of(add), ack.time) - ack.time;
        [
            stable_latency,
            lower_bound,
            stable_latency.saturating_sub(lower_bound),
        ]
    });
    let latencies: Vec<_> = latencies.collect();
    [0, 1, 2].map(|column| {
        let mut values: Vec<Duration> = latencies.iter().map(|row| row[column]).collect();
        values.sort_unstable();
        values[values.len() / 2]
    })
}

/// Returns the index of the node that an operation was sent to.
pub(crate) fn node_of(operation: &Operation) -> usize {
    match operation.process {
        Process::Client(process) => process as usize % NODES,
        Process::Nemesis => unreachable!("the nemesis is not a client"),
    }
}

/// Returns the elements in the reply to a read.
pub(crate) fn elements_in_read(read: &Operation) -> BTreeSet<i64> {
    match &read.value {
        Value::Vector(elements_read) => elements_read.iter().map(int_value).collect(),
        _ => panic!("a read returns a vector: {read:?}"),
    }
}

fn int_value(value: &Value) -> i64 {
    value.as_int().expect("elements are integers")
}

/// Returns the invocation and the completion of each successful operation named `f`.
fn successful_ops<'a>(
    run: &'a Run,
    f: &'a str,
) -> impl Iterator<Item = (&'a Operation, &'a Operation)> {
    run.history()
        .pairs()
        .filter(move |(op, _)| op.f == f)
        .filter_map(|(op, completion)| Some((op, completion?)))
        .filter(|(_, completion)| completion.kind == Kind::Ok)
}

/// Maps each element to the invocation time of the last read that missed the element.
fn find_last_misses(run: &Run) -> BTreeMap<i64, Duration> {
    let mut elements_not_yet_missed: BTreeSet<i64> = successful_ops(run, "add")
        .map(|(_, ack)| int_value(&ack.value))
        .collect();
    let mut misses = BTreeMap::new();
    let mut reads: Vec<_> = successful_ops(run, "read").collect();
    reads.sort_by_key(|(read, _)| std::cmp::Reverse(read.time));
    for (read, completion) in reads {
        let elements_read = elements_in_read(completion);
        for missing_element in elements_not_yet_missed.difference(&elements_read) {
            misses.insert(*missing_element, read.time);
        }
        elements_not_yet_missed.retain(|element| elements_read.contains(element));
    }
    misses
}

/// The partitions of a run, as a chronological list of *phases*. Each phase has a start time and a set of blocked
/// links, given as `(receiver, sender)` pairs. A phase ends when the next phase starts.
struct Partitions(Vec<(Duration, BTreeSet<(usize, usize)>)>);

impl Partitions {
    fn from_run(run: &Run) -> Self {
        let mut partitions = vec![(Duration::ZERO, BTreeSet::new())];
        for op in run.history().iter() {
            match &*op.f {
                "stop-partition" => partitions.push((op.time, BTreeSet::new())),
                "start-partition" => partitions.extend(
                    parse_blocked_links(&op.value).map(|blocked_links| (op.time, blocked_links)),
                ),
                _ => {}
            }
        }
        Self(partitions)
    }

    /// Returns the first moment, at or after `time`, when the link from `sender` to `receiver` is open.
    fn next_open_time(&self, sender: usize, receiver: usize, time: Duration) -> Duration {
        let ends = self.0.iter().skip(1).map(|(start, _)| *start);
        let phases = self.0.iter().zip(ends.chain([Duration::MAX]));
        let mut open_phases = phases.filter(|((_, blocked_links), end)| {
            *end > time && !blocked_links.contains(&(receiver, sender))
        });
        let ((start, _), _) = open_phases
            .next()
            .expect("every partition is healed in the end");
        time.max(*start)
    }

    /// Returns the earliest time at which an element can have reached every node. The element was added on node
    /// `origin` at time `added_at`.
    fn earliest_full_delivery(&self, origin: usize, added_at: Duration) -> Duration {
        let mut arrival_times = [Duration::MAX; NODES];
        arrival_times[origin] = added_at;
        // A shortest path has at most `NODES - 1` hops.
        for _ in 1..NODES {
            for from in 0..NODES {
                for to in 0..NODES {
                    if from != to && arrival_times[from] < Duration::MAX {
                        let arrival =
                            self.next_open_time(from, to, arrival_times[from]) + HOP_LATENCY;
                        arrival_times[to] = arrival_times[to].min(arrival);
                    }
                }
            }
        }
        arrival_times.into_iter().max().expect("there are nodes")
    }
}

/// Returns the links that a partition blocks, as `(receiver, sender)` pairs. For example, `[:isolated {"n1" #{"n2"}}]`
/// means that `n1` receives nothing from `n2`. Returns `None` if `value` does not have this form.
fn parse_blocked_links(value: &Value) -> Option<BTreeSet<(usize, usize)>> {
    let [_, Value::Map(senders_by_receiver)] = value.as_seq()? else {
        return None;
    };
    let parse_node = |name: &Value| name.as_str()?.strip_prefix('n')?.parse().ok();
    let mut blocked_links = BTreeSet::new();
    for (receiver, senders) in senders_by_receiver {
        let Value::Set(senders) = senders else {
            return None;
        };
        for sender in senders.iter() {
            blocked_links.insert((parse_node(receiver)?, parse_node(sender)?));
        }
    }
    Some(blocked_links)
}
