//! Tests that a run in which a handler panics is shrunk and explained as that panic.

use eddy_harness::simulation::{Run, explain, ms, secs, shrink, story};
use eddy_harness::{Test, workload};
use glomers::prelude::*;

/// A Kafka node that panics if two sends overlap, like one that holds a borrow across an `await`. Its polls return
/// nothing, so the checker misses every message that was acknowledged before the panic.
#[derive(Default)]
struct OverlapPanics {
    is_sending: Cell<bool>,
    sends: Cell<u64>,
}

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum Request {
    Send {},
    Poll {},
    ListCommittedOffsets {},
}

impl Node for OverlapPanics {
    type Request = Request;
    type Reply = Value;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Value> {
        assert!(
            !cx.peers().is_empty(),
            "only a smaller cluster has this bug"
        );
        Ok(match request {
            Request::Send {} => {
                assert!(!self.is_sending.replace(true), "two sends overlap");
                cx.sleep(ms(10)).await;
                self.is_sending.set(false);
                let sends = self.sends.replace(self.sends.get() + 1);
                json!({"type": "send_ok", "offset": 2 * sends + u64::from(cx.id() == "n1")})
            }
            Request::Poll {} => json!({"type": "poll_ok", "msgs": {}}),
            Request::ListCommittedOffsets {} => {
                json!({"type": "list_committed_offsets_ok", "offsets": {}})
            }
        })
    }
}

/// Runs the Rust starter's test of challenge 5b.
fn simulate(seed: u64) -> Run {
    Test::new(workload::Kafka)
        .node_count(2)
        .concurrency(4)
        .latency(ms(5).into())
        .rate(100.0)
        .time_limit(secs(5))
        .seed(seed)
        .simulated(|_: &Context| OverlapPanics::default())
        .run()
        .expect("the options are valid")
}

#[test]
fn explanation_names_the_panic_instead_of_the_checkers_anomaly() {
    assert!(simulate(1).results().has_workload_anomaly());
    let explanation = explain(|| simulate(1)).expect("the run fails");
    let headline = explanation.headline();
    assert!(headline.contains("two sends overlap"), "{headline}");
}

#[test]
fn shrunk_run_keeps_the_same_panic_and_only_the_requests_that_cause_it() {
    for seed in 1..=5 {
        let run = shrink(60, || simulate(seed)).expect("the run fails");
        let failure = run.failure().expect("the run aborts").to_string();
        assert!(failure.ends_with("two sends overlap"), "{failure}");
        assert_eq!(run.operations(), 2, "seed {seed}: {:#?}", story(&run));
    }
}
