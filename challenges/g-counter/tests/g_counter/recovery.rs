//! Tests recovery from outages. `docs/performance.md` documents the time bounds.

use eddy_harness::net::Latency;
use eddy_harness::simulation::{Load, Simulation, ms, secs};
use eddy_harness::workload;
use g_counter::{Ack, GCounter};
use glomers::Context;

use test_support::recovery::{Bounds, assert_recovers};

/// Creates a node that acknowledges an `add` once the seq-kv service has stored it. The node refreshes its cache of the
/// other nodes' counts at the default interval.
fn node(_: &Context) -> GCounter {
    GCounter::new(Ack::SeqKv, Ack::SeqKv.period())
}

#[test]
fn cluster_recovers_from_outages_within_time_bounds() {
    let cluster = |seed, &node_count: &usize| Simulation::new(seed).nodes(node_count, node);
    assert_recovers(&Bounds::ALWAYS_AVAILABLE, &[3], cluster, |_| {
        Load::of(workload::GCounter)
    });
}

/// A round trip takes 1.2 s, which is longer than the default timeout of 1 s for a call to seq-kv. The test counts
/// `cas_ok` replies, because each such reply shows that seq-kv has stored a write.
#[test]
fn adds_are_stored_even_if_round_trips_exceed_the_call_timeout() {
    let run = Simulation::new(1)
        .nodes(2, node)
        .latency(Latency::constant(ms(600)))
        .record_all_messages()
        .run(Load::of(workload::GCounter).rate(1.0).time_limit(secs(40)));
    run.assert_safe();
    let events = run.journal().events().iter();
    let cas_replies = events.filter(|event| format!("{event:?}").contains("cas_ok"));
    assert!(cas_replies.count() > 12);
}
