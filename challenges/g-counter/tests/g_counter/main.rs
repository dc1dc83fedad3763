//! Tests the grow-only counter in simulation.
//!
//! Each node sums the `add` requests that it receives, and stores that total in Maelstrom's seq-kv service. It also
//! caches the other nodes' totals. The *period* is the age at which that cache is refreshed. With `Ack::SeqKv`, a
//! node acknowledges an add after seq-kv has stored it. With `Ack::Local`, the node acknowledges the add once its
//! journal has it.

mod adversary;
mod claims;
mod every_order;
mod foreign_value;
mod local_ack;
mod push;
mod reads;
mod recovery;
mod simple;
mod steps;
mod swarm;

use std::assert_matches;
use std::collections::BTreeSet;
use std::time::Duration;

use eddy_harness::check::Verdict;
use eddy_harness::nemesis::{Fault, Kill, Partition, Pause};
use eddy_harness::net::{EventKind, Latency};
use eddy_harness::run::warning::RecoveryStatus;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, for_each_seed, for_seeds, ms, secs};
use eddy_harness::workload;
use g_counter::{Ack, GCounter, Options};
use glomers::{Context, Result};
use reads::{assert_reads_are_fresh, backward_read_fraction, slowest_read};
use test_support::search::{Bound, search};

fn counter(ack: Ack) -> impl Fn(&Context) -> Result<GCounter> + Clone {
    move |cx| GCounter::new(cx, Options::for_ack(ack))
}

/// Creates a node that does not cache totals, so every read fetches them from seq-kv.
fn uncached_counter(cx: &Context) -> Result<GCounter> {
    let options = Options {
        period: Duration::ZERO,
        ..Options::default()
    };
    GCounter::new(cx, options)
}

/// Returns the client load that Fly.io's challenge 4 (the grow-only counter) specifies.
fn load() -> Load {
    Load::of(workload::GCounter)
        .rate(100.0)
        .time_limit(secs(20))
}

/// Returns the maximum staleness of a read. Once seq-kv has stored an add, all nodes see the add within this time.
fn max_read_lag() -> Duration {
    2 * Ack::SeqKv.period()
}

fn print_metrics(run: &Run) {
    let latency = |op_name, quantile| run.latency_of(op_name, quantile);
    eprintln!(
        "{:.3} messages per op, ok {:.4}, add {:?} {:?}, read {:?} {:?}",
        run.messages_per_op(),
        run.ok_fraction(),
        latency("add", 0.5),
        latency("add", 0.99),
        latency("read", 0.5),
        latency("read", 0.99),
    );
}

/// This is the scenario of Fly.io's challenge 4. The nodes talk only to seq-kv, so partitioning them from each other
/// has no effect.
#[test]
fn partition_does_not_affect_the_counter() {
    for_each_seed(|seed| {
        let run = Simulation::new(seed)
            .nodes(3, counter(Ack::SeqKv))
            .nemesis(Partition::any().every(secs(10)))
            .run(load());
        print_metrics(&run);
        run.assert_valid();
        let mut op_names = run.history().iter().map(|op| &op.f);
        assert!(op_names.any(|f| f == "start-partition"), "no partition");
        assert_eq!(run.net().dropped, 0);
        assert_eq!(run.ok_fraction(), 1.0);
        assert!(run.messages_per_op() <= 0.70, "{}", run.messages_per_op());
        let lag = run.connected_latency(1.0);
        assert!(lag <= ms(1300), "{lag:?}");
        assert_reads_are_fresh(&run, ms(1300));
    });
}

/// Freshness must not come from slow replies. Only a node's first reads, which find an empty cache, wait for seq-kv.
#[test]
fn steady_reads_never_wait_and_lag_by_a_period_and_a_refresh() {
    let round_trip = ms(200);
    for_each_seed(|seed| {
        let run = Simulation::new(seed)
            .nodes(3, counter(Ack::SeqKv))
            .latency(Latency::constant(round_trip / 2))
            .run(load().concurrency(30).time_limit(secs(10)));
        run.assert_valid();
        // The network can hold a client's request behind a message that is in flight, but only for one delay.
        assert!(slowest_read(&run, secs(2)..secs(10)) <= round_trip / 2);
        // A refresh waits for the write in flight, makes its own write, and then reads.
        assert_reads_are_fresh(&run, Ack::SeqKv.period() + 3 * round_trip);
    });
}

#[test]
fn reads_are_fresh_at_any_start_latency_and_load() {
    search(6, 100.0, &[Ack::SeqKv, Ack::Local], |trial, &ack| {
        let cluster = Simulation::new(trial.seed).nodes(3, counter(ack));
        let run = trial.conditions.run(cluster, load(), secs(12), []);
        run.assert_safe();
        let lag = match ack {
            Ack::SeqKv => Bound::of(max_read_lag()),
            Ack::Local => Bound::of(3 * ack.period()).plus_round_trips(1),
        };
        assert_reads_are_fresh(&run, lag.at(trial.conditions.latency));
    });
}

/// The slowest add waits for the write before it, and for its own write.
#[test]
fn add_takes_up_to_two_round_trips() {
    let round_trip = ms(200);
    let run = Simulation::new(Seed(1))
        .nodes(3, counter(Ack::SeqKv))
        .latency(Latency::constant(round_trip / 2))
        .run(load());
    run.assert_valid();
    let slowest = run.latency_of("add", 1.0);
    assert!(slowest > round_trip, "{slowest:?}");
    assert!(slowest <= 2 * round_trip, "{slowest:?}");
}

#[test]
fn acknowledged_adds_survive_kills() {
    for_each_seed(|seed| {
        let run = Simulation::new(seed)
            .nodes(3, counter(Ack::SeqKv))
            .latency(Latency::exponential(ms(100)))
            .nemesis(Kill::one().every(secs(2)))
            .nemesis(Pause::one().every(secs(1)))
            .run(load());
        print_metrics(&run);
        run.assert_valid();
        assert!(run.kills() > 0 && run.pauses() > 0);
        assert!(run.ok_fraction() > 0.9, "{}", run.ok_fraction());
        assert_reads_are_fresh(&run, max_read_lag());
    });
}

/// In this test, a killed node restarts while its earlier messages are still in flight. A write from before the kill
/// can therefore reach seq-kv after a write from the restarted node. If seq-kv accepted the late write, that write
/// would overwrite a newer total, and the checker would report lost adds.
#[test]
fn late_writes_from_a_killed_process_are_rejected() {
    for_seeds(100, |seed| {
        let run = Simulation::new(seed)
            .nodes(3, counter(Ack::SeqKv))
            .latency(Latency::exponential(ms(300)))
            .nemesis(Kill::one().every(ms(150)))
            .run(load().rate(20.0).time_limit(secs(10)).concurrency(12));
        // With these faults, some runs acknowledge no adds at all, and `assert_valid` would reject those runs. Assert
        // only that the counter's values are correct.
        let workload_result = run.results().workload();
        assert_eq!(
            workload_result.verdict(),
            Verdict::Valid,
            "{:?}",
            workload_result.explanation()
        );
        assert!(run.kills() > 10);
    });
}

/// With a period of zero, reads bypass the cache. Every read then includes all previously acknowledged adds, and never
/// returns less than an earlier read.
#[test]
fn reads_with_zero_period_are_up_to_date() {
    for_each_seed(|seed| {
        let run = Simulation::new(seed)
            .nodes(3, uncached_counter)
            .latency(Latency::exponential(ms(10)))
            .nemesis(Kill::one().every(secs(2)))
            .run(load().concurrency(30));
        print_metrics(&run);
        run.assert_valid();
        assert!(run.kills() > 0);
        assert_reads_are_fresh(&run, Duration::ZERO);
        assert_eq!(backward_read_fraction(&run), 0.0);
    });
}

#[test]
fn concurrent_adds_are_batched() {
    for_each_seed(|seed| {
        let run = |concurrency, rate: f64| {
            Simulation::new(seed)
                .nodes(3, counter(Ack::SeqKv))
                .latency(Latency::constant(ms(100)))
                .run(load().rate(rate).concurrency(concurrency))
        };
        let light_run = run(3, 100.0);
        let heavy_run = run(300, 1000.0);
        print_metrics(&light_run);
        print_metrics(&heavy_run);
        light_run.assert_valid();
        heavy_run.assert_valid();
        assert!(heavy_run.messages_per_op() < light_run.messages_per_op() / 5.0);
        assert!(heavy_run.latency_of("add", 0.99) < ms(1000));
    });
}

/// With a mean latency of 400 ms, some requests to seq-kv time out, so nodes retry their writes. If a retry counted an
/// add twice, the run would be invalid. A refresh takes several such round trips, so the final reads can all miss
/// their deadline. The recovery check waits longer, and must read the right sum.
#[test]
fn retried_write_is_applied_once() {
    for_each_seed(|seed| {
        let run = Simulation::new(seed)
            .nodes(3, counter(Ack::SeqKv))
            .latency(Latency::exponential(ms(400)))
            .check_convergence()
            .record_all_messages()
            .run(load());
        print_metrics(&run);
        run.assert_safe();
        let status = run.recovery().status;
        assert_matches!(status, RecoveryStatus::Recovered | RecoveryStatus::Slow);
        let events = run.journal().events().iter();
        let mut distinct_writes = BTreeSet::new();
        let mut retry_count = 0;
        for event in events.filter(|event| event.kind == EventKind::Send) {
            let body: serde_json::Value = serde_json::from_str(&event.message.body).unwrap();
            if body["type"] == "cas" {
                let write = (event.message.src, body["to"].to_string());
                retry_count += u32::from(!distinct_writes.insert(write));
            }
        }
        assert!(retry_count > 0, "no request was retried");
    });
}

/// If clients send nothing until the final reads, nodes send messages only at startup and for those reads.
#[test]
fn idle_counter_sends_no_periodic_messages() {
    for_each_seed(|seed| {
        let run = Simulation::new(seed)
            .nodes(3, counter(Ack::SeqKv))
            .run(Load::of(workload::GCounter).rate(0.0).time_limit(secs(20)));
        run.assert_valid();
        // At startup, each node makes one request to seq-kv, which creates its own key. For the
        // final read, each node makes three requests. It first writes its own key again, which keeps seq-kv from
        // returning stale values. It then reads the keys of the other two nodes. A request and its reply count as two
        // messages.
        let startup_messages = 2;
        let final_read_messages = 3 * 2;
        assert_eq!(
            run.journal().servers.sent,
            3 * (startup_messages + final_read_messages)
        );
    });
}
