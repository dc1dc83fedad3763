//! Shared test helpers that build clusters, configure the client load, and measure runs.
//!
//! A compare-and-set must fail if the register does not hold the expected value. The workload picks values at random,
//! so such failures are common. The fraction of successful operations is therefore a poor measure of availability.
//! These tests use the fraction of *answered* operations instead. An operation is answered if it succeeded, or if it
//! was rejected because of a missing key or a failed precondition.

use std::time::Duration;

use eddy_harness::history::{Kind, Operation, Process};
use eddy_harness::nemesis::Schedule;
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, ms, secs};
use eddy_harness::workload;
use glomers::{Context, Disks, Result};
use lin_kv::{LinKv, REQUEST_TIMEOUT};
use raft::Options;

/// The one-way latency of a message.
pub(crate) const LATENCY: Duration = ms(10);

/// Duration of a disk sync.
pub(crate) const SYNC_TIME: Duration = ms(2);

/// Time without faults at the end of a run.
pub(crate) const FAULT_FREE_TAIL: Duration = secs(6);

/// The maximum time that the cluster may take to recover after the last fault. This is enough for one election timeout,
/// a second timeout in case of a split vote, and the election's round trips.
pub(crate) const MAX_RECOVERY_TIME: Duration = secs(2);

/// Duration of a run.
pub(crate) const TIME_LIMIT: Duration = secs(20);

/// Returns the Raft options that the `lin-kv` binary uses by default.
pub(crate) fn options() -> Options {
    Options::with_request_timeout(REQUEST_TIMEOUT)
}

/// Returns a node factory. The nodes' disks survive restarts.
pub(crate) fn node_factory(
    disks: &Disks,
    options: Options,
) -> impl Fn(&Context) -> Result<LinKv> + Clone + use<> {
    let disks = disks.clone();
    move |cx: &Context| {
        cx.set_disk(disks.open(cx.id(), &mut cx.rng()));
        LinKv::new(cx, options.clone())
    }
}

/// Returns a simulation of `node_count` nodes with the given disks and a latency of [`LATENCY`].
pub(crate) fn cluster(seed: Seed, node_count: usize, disks: &Disks) -> Simulation {
    Simulation::new(seed)
        .nodes(node_count, node_factory(disks, options()))
        .latency(Latency::constant(LATENCY))
}

/// Returns a load of 100 operations per second with 10 clients per node, and a fault-free period at the end. This is
/// the highest load in any published benchmark of Maelstrom's lin-kv workload.
pub(crate) fn load(node_count: usize) -> Load {
    Load::of(workload::LinKv)
        .rate(100.0)
        .concurrency(10 * node_count)
        .time_limit(TIME_LIMIT)
        .fault_free_tail(FAULT_FREE_TAIL)
}

/// Runs `node_count` nodes under faults and asserts that the run is valid and the cluster recovers.
pub(crate) fn run_with_faults(seed: Seed, node_count: usize, faults: Vec<Schedule>) -> Run {
    let disks = Disks::new(SYNC_TIME);
    let simulation = faults
        .into_iter()
        .fold(cluster(seed, node_count, &disks), Simulation::nemesis);
    let run = simulation.run(load(node_count));
    assert_recovered(&run);
    run
}

/// Asserts that the run is valid and that the cluster recovered. Once the faults have ended and `MAX_RECOVERY_TIME` has
/// passed, every new operation must be answered.
pub(crate) fn assert_recovered(run: &Run) {
    run.assert_valid();
    assert_eq!(run.protocol_violations(), 0);
    let recovered_at = TIME_LIMIT - FAULT_FREE_TAIL + MAX_RECOVERY_TIME;
    let late_operations =
        || operations(run).filter(|(invocation, _)| invocation.time >= recovered_at);
    assert!(
        late_operations().count() > 200,
        "too few operations after recovery"
    );
    let unanswered: Vec<_> = late_operations()
        .filter(|(_, completion)| !is_answered(completion))
        .collect();
    assert!(
        unanswered.is_empty(),
        "the cluster has not recovered: {unanswered:?}"
    );
}

/// Returns the invocation and completion of each client operation.
pub(crate) fn operations(run: &Run) -> impl Iterator<Item = (&Operation, &Operation)> {
    run.history()
        .pairs()
        .filter(|(invocation, _)| invocation.is_client())
        .filter_map(|(invocation, completion)| Some((invocation, completion?)))
}

/// Returns whether an operation succeeded, or was rejected because of a missing key or a failed precondition.
pub(crate) fn is_answered(completion: &Operation) -> bool {
    let is_rejection = |error: &eddy_harness::edn::Value| {
        let error = error.to_string();
        error.contains(":key-does-not-exist") || error.contains(":precondition-failed")
    };
    match completion.kind {
        Kind::Ok => true,
        Kind::Fail => completion.error.as_deref().is_some_and(is_rejection),
        _ => false,
    }
}

/// Returns the fraction of operations that were answered, among those that began at `start_time` or later.
pub(crate) fn answered_fraction(run: &Run, start_time: Duration) -> f64 {
    let mut total = 0_u32;
    let mut answered_count = 0_u32;
    for (_, completion) in operations(run).filter(|(invocation, _)| invocation.time >= start_time) {
        total += 1;
        answered_count += u32::from(is_answered(completion));
    }
    f64::from(answered_count) / f64::from(total)
}

/// Returns the index of the node that received an operation. A client gets a new process number whenever the outcome of
/// its operation is unknown, but the new number maps to the same node.
pub(crate) fn node_of(invocation: &Operation, node_count: usize) -> usize {
    match invocation.process {
        Process::Client(id) => id as usize % node_count,
        Process::Nemesis => unreachable!("only client operations have a node"),
    }
}

/// Returns the sorted latencies of the answered operations of type `f`, such as `read`. Skips operations that began
/// before `start_time`, and operations for which `is_selected` returns `false`.
pub(crate) fn latencies(
    run: &Run,
    f: &str,
    start_time: Duration,
    is_selected: impl Fn(&Operation) -> bool,
) -> Vec<Duration> {
    let selected_operations = operations(run).filter(|(invocation, completion)| {
        invocation.f == f
            && invocation.time >= start_time
            && is_answered(completion)
            && is_selected(invocation)
    });
    let mut latencies: Vec<Duration> = selected_operations
        .map(|(invocation, completion)| completion.time - invocation.time)
        .collect();
    latencies.sort_unstable();
    latencies
}

/// Prints a run's metrics on one line, so that they can be copied into the README.
pub(crate) fn print_metrics(scenario: &str, run: &Run) {
    eprintln!(
        "{scenario}: answered {:.3}, read {:?}/{:?}, write {:?}/{:?} (median/p99), {:.2} msgs/op",
        answered_fraction(run, Duration::ZERO),
        run.latency_of("read", 0.5),
        run.latency_of("read", 0.99),
        run.latency_of("write", 0.5),
        run.latency_of("write", 0.99),
        run.messages_per_op(),
    );
}
