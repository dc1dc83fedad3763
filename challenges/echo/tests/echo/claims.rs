//! Tests the claims that `docs/guarantees.md` makes about the solutions, within the limits that they state.

use echo::Strategy;
use eddy_harness::workload;
use serde_json::json;
use test_support::claims::broken_replies::{Cluster, Damage, flaw_in_report};
use test_support::claims::odd_requests::{digits, failure_after};
use test_support::claims::{Challenge, Step, slow_network};

fn challenge() -> Challenge {
    let steps = vec![
        Step::new("simple", |_| Strategy::Simple.node()),
        Step::new("hardened", |_| Strategy::Hardened.node()),
    ];
    Challenge {
        has_peer_messages: false,
        ..Challenge::new(env!("CARGO_PKG_NAME"), workload::Echo, steps)
    }
}

test_support::claim_tests!(challenge(), [RunsOnMaelstrom]);

#[test]
fn constant_in_reply_to_is_not_taken_for_a_second_reply() {
    let damage = Damage::Set("in_reply_to".to_owned(), json!(1));
    let (run, _) = Cluster::of_solution(&challenge()).run(|_, _| Some(damage.clone()));
    assert_eq!(flaw_in_report(&run, &damage), None);
}

#[test]
fn hardened_solution_serves_on_a_slow_network() {
    slow_network::assert_serves(&challenge(), &slow_network::LATENCIES);
}

#[test]
fn numbers_keep_their_digits() {
    let failure = failure_after(&challenge().solution("hardened"), async |cluster| {
        for value in digits::values() {
            // The runtime parses a field that comes before the type in another way.
            for request in [
                format!(r#"{{"type":"echo","echo":{value}}}"#),
                format!(r#"{{"echo":{value},"type":"echo"}}"#),
            ] {
                let reply = cluster.call("n0", &request).await.unwrap_or_default();
                assert!(reply.contains(&value), "{value:.200} in {reply:.200}");
            }
        }
    });
    assert_eq!(failure, None);
}
