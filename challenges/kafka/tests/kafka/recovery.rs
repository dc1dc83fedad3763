//! Tests recovery from outages. `docs/guarantees.md` states how long recovery may take.

use eddy_harness::net::Latency;
use eddy_harness::simulation::{Load, ms, secs};
use eddy_harness::workload;
use kafka::Settings;

use test_support::recovery::{Bounds, assert_recovers};

#[test]
fn cluster_recovers_from_outages_within_time_bounds() {
    let cluster = |seed, &(node_count, keeps_disks): &(usize, bool)| {
        if keeps_disks {
            crate::cluster_with_disks(Settings::default(), seed, node_count)
        } else {
            crate::cluster(seed, node_count)
        }
    };
    let cases = [3, 5, 7].map(|node_count| [(node_count, true), (node_count, false)]);
    assert_recovers(&Bounds::WITH_LEADER, &cases.concat(), cluster, |_| {
        Load::of(workload::Kafka)
    });
}

/// With a latency of 600 ms, a round trip takes 1.2 s. That exceeds the default RPC timeout of 1 s.
#[test]
fn send_succeeds_even_if_round_trips_exceed_the_rpc_timeout() {
    let run = crate::cluster(1.into(), 2)
        .latency(Latency::constant(ms(600)))
        .run(crate::load(2, 5.0).time_limit(secs(40)));
    run.assert_safe();
    assert!(crate::Outcomes::of("send", &run).ok > 5);
}
