//! Tests recovery from outages. `DESIGN.md` documents the time bounds.

use eddy_harness::net::Latency;
use eddy_harness::simulation::{Load, Simulation, ms, secs};
use eddy_harness::workload;
use g_counter::{Ack, GCounter};
use glomers::Context;

use test_support::outages::{Bounds, assert_recovers};

/// Creates a node that acknowledges an `add` once the seq-kv service has stored it. The node refreshes its cache of the
/// other nodes' counts at the default interval.
fn node(_: &Context) -> GCounter {
    GCounter::new(Ack::SeqKv, Ack::SeqKv.period())
}

#[test]
fn cluster_recovers_from_outages_within_time_bounds() {
    // After an outage ends, every node must catch up and serve requests within `recovery`. If a minority is down or cut
    // off, the majority must serve requests within `failover`.
    let bounds = Bounds {
        recovery: secs(4),
        failover: ms(100),
    };
    let cluster = |seed| Simulation::new(seed).nodes(3, node);
    assert_recovers(&bounds, cluster, || Load::of(workload::GCounter));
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
