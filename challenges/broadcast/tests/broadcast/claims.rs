//! Tests the claims that `docs/guarantees.md` makes about the solutions, within the limits that they state.

use broadcast::{Pace, Strategy};
use eddy_harness::workload;
use serde_json::json;
use test_support::claims::broken_replies::{Cluster, Damage};
use test_support::claims::{Challenge, Step, WriteAndRead, slow_network};

pub(crate) fn challenge() -> Challenge {
    let steps = Step::all(|strategy: Strategy, cx| strategy.node(cx, Pace::BALANCED));
    Challenge {
        write_and_read: Some(|number| WriteAndRead {
            write: json!({"type": "broadcast", "message": number}),
            read: json!({"type": "read"}),
        }),
        ..Challenge::new(env!("CARGO_PKG_NAME"), workload::Broadcast, steps)
    }
}

test_support::claim_tests!(
    challenge(),
    [
        RunsOnMaelstrom,
        HasDataModel,
        HasWrites,
        SendsPeerRequests,
        SurvivesCrashes,
        BreaksUnderCrashes,
        FailsOver,
        RepliesFromMemory
    ]
);

#[test]
fn elements_of_the_wrong_type_come_before_the_lost_ones() {
    let damage = Damage::Set("messages".to_owned(), json!(["0"]));
    let (run, _) = Cluster::of_solution(&challenge())
        .run(|_, body| (body["type"] == "read_ok").then(|| damage.clone()));
    let breach = run.results().breach().unwrap();
    assert!(
        breach.explains_run && breach.headline.contains(r#""0""#),
        "{breach:?}"
    );
}

#[test]
fn hardened_solution_serves_on_a_slow_network() {
    slow_network::assert_serves(&challenge(), &slow_network::LATENCIES);
}
