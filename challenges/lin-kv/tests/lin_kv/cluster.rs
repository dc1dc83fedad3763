//! Shared test helpers for building clusters and loads, and for measuring runs.
//!
//! A compare-and-set correctly fails if the register holds another value, which is the usual case with random values.
//! These tests therefore do not measure availability by the workload's ok-fraction. Instead, they use the fraction of
//! *answered* operations, which either succeeded or were rejected by the register.

use std::time::Duration;

use eddy_bench::history::{Kind, Operation, Process};
use eddy_bench::nemesis::Schedule;
use eddy_bench::net::Latency;
use eddy_bench::seed::Seed;
use eddy_bench::simulation::{Load, Run, Simulation, ms, secs};
use eddy_bench::workload;
use glomers::{Context, Result};
use lin_kv::{LinKv, REQUEST_TIMEOUT};
use raft::{Disks, Options};

/// Latency of a message.
pub const LATENCY: Duration = ms(10);

/// Duration of a disk sync.
pub const SYNC: Duration = ms(2);

/// Time without faults at the end of a run.
pub const FAULT_FREE_TAIL: Duration = secs(6);

/// The maximum recovery time after the last fault. It allows for an election timeout, a second timeout after
/// a split vote, and the round trips.
pub const RECOVERY: Duration = secs(2);

/// Duration of a run.
pub const TIME_LIMIT: Duration = secs(20);

/// Returns the binary's default options.
pub fn options() -> Options {
    Options::with_request_timeout(REQUEST_TIMEOUT)
}

/// Returns a node factory. The nodes' disks survive restarts.
pub fn nodes(
    disks: &Disks,
    options: Options,
) -> impl Fn(&Context) -> Result<LinKv> + Clone + use<> {
    let disks = disks.clone();
    move |cx: &Context| {
        let disk = disks.open(cx.id(), &mut cx.rng());
        LinKv::new(cx, disk, options.clone())
    }
}

/// Returns a simulation of `count` nodes with the given disks and a latency of [`LATENCY`].
pub fn cluster(seed: Seed, count: usize, disks: &Disks) -> Simulation {
    Simulation::new(seed)
        .nodes(count, nodes(disks, options()))
        .latency(Latency::constant(LATENCY))
}

/// Returns the highest load used in published results for this workload, `--rate 100 --concurrency 10n`, with a
/// fault-free period at the end.
pub fn load(count: usize) -> Load {
    Load::of(workload::LinKv)
        .rate(100.0)
        .concurrency(10 * count)
        .time_limit(TIME_LIMIT)
        .fault_free_tail(FAULT_FREE_TAIL)
}

/// Runs `count` nodes under faults and asserts that the run is valid and the cluster recovers.
pub fn run_with_faults(seed: Seed, count: usize, faults: Vec<Schedule>) -> Run {
    let disks = Disks::new(SYNC);
    let simulation = faults
        .into_iter()
        .fold(cluster(seed, count, &disks), Simulation::nemesis);
    let run = simulation.run(load(count));
    assert_recovered(&run);
    run
}

/// Asserts that the run is valid and that every operation after the recovery time was answered.
pub fn assert_recovered(run: &Run) {
    run.assert_valid();
    assert_eq!(run.protocol_violations(), 0);
    let recovered = TIME_LIMIT - FAULT_FREE_TAIL + RECOVERY;
    let late_operations = || operations(run).filter(|(invocation, _)| invocation.time >= recovered);
    assert!(
        late_operations().count() > 200,
        "too few operations after recovery"
    );
    let unanswered = late_operations().filter(|(_, completion)| !is_answered(completion));
    let unanswered: Vec<_> = unanswered.collect();
    assert!(
        unanswered.is_empty(),
        "the cluster has not recovered: {unanswered:?}"
    );
}

/// Returns the invocation and completion of each client operation.
pub fn operations(run: &Run) -> impl Iterator<Item = (&Operation, &Operation)> {
    let pairs = run.history().pairs();
    let pairs = pairs.filter(|(invocation, _)| invocation.is_client());
    pairs.filter_map(|(invocation, completion)| Some((invocation, completion?)))
}

/// Returns whether an operation succeeded, or was rejected because of a missing key or a failed precondition.
pub fn is_answered(completion: &Operation) -> bool {
    let is_rejection = |error: &eddy_bench::edn::Value| {
        let error = error.to_string();
        error.contains(":key-does-not-exist") || error.contains(":precondition-failed")
    };
    match completion.kind {
        Kind::Ok => true,
        Kind::Fail => completion.error.as_deref().is_some_and(is_rejection),
        _ => false,
    }
}

/// Returns the fraction of operations that were answered, among those that began at `from` or later.
pub fn answered_fraction(run: &Run, from: Duration) -> f64 {
    let (mut total, mut answered_count) = (0_u32, 0_u32);
    for (_, completion) in operations(run).filter(|(invocation, _)| invocation.time >= from) {
        total += 1;
        answered_count += u32::from(is_answered(completion));
    }
    f64::from(answered_count) / f64::from(total)
}

/// Returns the node that received an operation. A client keeps its node when its process number
/// changes.
pub fn node_of(invocation: &Operation, count: usize) -> usize {
    match invocation.process {
        Process::Client(id) => id as usize % count,
        Process::Nemesis => unreachable!("only operations of clients are looked at"),
    }
}

/// Returns the sorted latencies of the answered operations of type `f`. Includes only operations that began at `from`
/// or later and whose invocation satisfies `is_selected`.
pub fn latencies(
    run: &Run,
    f: &str,
    from: Duration,
    is_selected: impl Fn(&Operation) -> bool,
) -> Vec<Duration> {
    let matching = operations(run).filter(|(invocation, completion)| {
        invocation.f == f
            && invocation.time >= from
            && is_answered(completion)
            && is_selected(invocation)
    });
    let mut latencies: Vec<Duration> = matching
        .map(|(invocation, completion)| completion.time - invocation.time)
        .collect();
    latencies.sort_unstable();
    latencies
}

/// Prints a run's metrics on one line, for the README.
pub fn print_metrics(scenario: &str, run: &Run) {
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
