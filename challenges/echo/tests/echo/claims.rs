//! Tests the claims that `challenges/README.md` makes about the solutions, within the limits that they state.

use echo::Strategy;
use eddy_harness::workload;
use serde_json::json;
use test_support::claims::broken_replies::{Cluster, Damage, flaw_in_report};
use test_support::claims::{Challenge, Step};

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
