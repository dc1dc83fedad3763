//! Recovery from outages. `DESIGN.md` states the bounds.

use eddy_bench::net::Latency;
use eddy_bench::simulation::{Load, ms, secs};
use eddy_bench::workload;
use glomers::Context;
use kafka::Variant;
use serde_json::json;

use crate::driven::Driven;
use crate::outages::{Bounds, assert_recovers};

#[test]
fn cluster_recovers_from_every_outage_within_the_bounds() {
    let bounds = Bounds {
        recovery: secs(3),
        failover: secs(4),
    };
    for count in [3, 5] {
        let cluster = |seed| crate::cluster(seed, count);
        assert_recovers(&bounds, cluster, || Load::of(workload::Kafka));
    }
}

#[test]
fn sends_succeed_if_round_trips_exceed_the_call_timeout() {
    let run = crate::cluster(1.into(), 2)
        .latency(Latency::constant(ms(600)))
        .run(crate::load(2, 5.0).time_limit(secs(40)));
    run.assert_safe();
    assert!(crate::Outcomes::of("send", &run).ok > 5);
}

#[test]
fn message_that_is_too_deep_for_a_batch_is_rejected() {
    for variant in [Variant::Simple, Variant::InSync] {
        let make = move |cx: &Context| variant.node(cx);
        let mut node = Driven::start("n0", &["n0"], make).expect("the node starts");
        for (levels, code) in [(100, None), (101, Some(12)), (125, Some(12))] {
            let msg = (0..levels).fold(json!(0), |inner, _| json!([inner]));
            node.send(
                "c1",
                json!({"type": "send", "msg_id": 1, "key": "a", "msg": msg}),
            );
            let reply = node.next_body().expect("the node replies");
            assert_eq!(reply["code"].as_u64(), code, "{variant:?}, {levels} levels");
        }
    }
}
