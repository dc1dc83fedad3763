//! Shared helpers for the broadcast tests: a cluster, a client load, and assertions.

use std::collections::BTreeSet;
use std::time::Duration;

use broadcast::{Pace, Strategy};
use eddy_harness::edn::Value;
use eddy_harness::history::{Kind, Operation, Process};
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, ms, secs};
use eddy_harness::workload;
use glomers::Context;
use test_support::durability::without_disk;

/// Creates a cluster of `Broadcast` nodes with 100 ms of latency between them.
pub(crate) fn cluster(seed: Seed, node_count: usize, pace: Pace) -> Simulation {
    Simulation::new(seed)
        .nodes(node_count, move |cx: &Context| {
            Strategy::Hardened.node(without_disk(cx), pace)
        })
        .latency(Latency::constant(ms(100)))
}

/// Returns the client load that Fly.io's challenges 3d and 3e specify.
pub(crate) fn load() -> Load {
    Load::of(workload::Broadcast)
        .rate(100.0)
        .time_limit(secs(20))
}

/// A value whose broadcast was acknowledged. Records which node acknowledged it, and when.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AcknowledgedValue {
    pub value: i64,
    pub node: usize,
    pub acked_at: Duration,
}

/// A successful read. Records the values that it returned, the node that served it, and when it was invoked.
pub(crate) struct Read {
    pub values: BTreeSet<i64>,
    pub node: usize,
    pub invoked_at: Duration,
}

/// Returns the invocation and the completion of each successful operation named `operation_name`.
fn ok_pairs<'a>(
    run: &'a Run,
    operation_name: &'a str,
) -> impl Iterator<Item = (&'a Operation, &'a Operation)> {
    run.history()
        .pairs()
        .filter(move |(invocation, _)| invocation.f == operation_name)
        .filter_map(|(invocation, completion)| {
            let completion = completion.filter(|operation| operation.kind == Kind::Ok)?;
            Some((invocation, completion))
        })
}

/// Returns the index of the node that an operation was sent to. Assumes that there is one client per node.
fn node_for_operation(operation: &Operation, node_count: usize) -> usize {
    match operation.process {
        Process::Client(client) => client as usize % node_count,
        Process::Nemesis => panic!("the nemesis is not a client"),
    }
}

fn as_integer(value: &Value) -> i64 {
    value.as_int().expect("a value is an integer")
}

pub(crate) fn acknowledged_values(run: &Run, node_count: usize) -> Vec<AcknowledgedValue> {
    let pairs = ok_pairs(run, "broadcast");
    pairs
        .map(|(invocation, completion)| AcknowledgedValue {
            value: as_integer(&invocation.value),
            node: node_for_operation(invocation, node_count),
            acked_at: completion.time,
        })
        .collect()
}

pub(crate) fn reads(run: &Run, node_count: usize) -> Vec<Read> {
    let pairs = ok_pairs(run, "read");
    pairs
        .map(|(invocation, completion)| {
            let read_values = completion.value.as_seq().unwrap_or_default();
            Read {
                values: read_values.iter().map(as_integer).collect(),
                node: node_for_operation(invocation, node_count),
                invoked_at: invocation.time,
            }
        })
        .collect()
}

/// Asserts that the nodes converge within `max_delay` after the network heals at `healed_at`. Every read that starts at
/// `healed_at + max_delay` or later must include every value that was acknowledged before the network healed.
pub(crate) fn assert_converged_after(
    run: &Run,
    node_count: usize,
    healed_at: Duration,
    max_delay: Duration,
) {
    let earlier_values: Vec<_> = acknowledged_values(run, node_count)
        .into_iter()
        .filter(|value| value.acked_at <= healed_at)
        .collect();
    assert!(
        !earlier_values.is_empty(),
        "no value was acknowledged before the heal"
    );
    let late_reads: Vec<Read> = reads(run, node_count);
    let late_reads = late_reads
        .into_iter()
        .filter(|read| read.invoked_at >= healed_at + max_delay);
    let mut checked_count = 0;
    for read in late_reads {
        checked_count += 1;
        let missing = earlier_values
            .iter()
            .find(|value| !read.values.contains(&value.value));
        assert!(
            missing.is_none(),
            "n{} misses {missing:?} at {:?}, healed at {healed_at:?}",
            read.node,
            read.invoked_at
        );
    }
    assert!(
        checked_count > node_count,
        "there were hardly any reads after the heal"
    );
}
