//! Tests that a run ends if its nodes exhaust their budget of messages, and that it continues under heavy traffic.

use std::collections::BTreeSet;

use eddy_harness::nemesis::{Fault, Partition};
use eddy_harness::net::Latency;
use eddy_harness::run::phases::Storm;
use eddy_harness::simulation::{Load, Run, Simulation, ms, secs};
use eddy_harness::workload::GSet;
use glomers::prelude::*;

/// What a node does with a client's new element.
#[derive(Clone, Copy)]
enum Traffic {
    /// Every node that receives the element forwards it to all peers, even if it knew the element.
    ForwardsAlways,
    /// The node retries every 100 ms, and each tenth failure starts a second series of retries.
    SplitsRetries,
    /// The node retries every 10 ms.
    RetriesOften,
    /// The node sends 11,000 copies at once.
    Burst,
    /// The node sends the element once, and two nodes then acknowledge each other's acknowledgements.
    AcknowledgesForever,
}

#[derive(Clone, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    Add { element: i64 },
    Read,
    Merge { element: i64 },
    Ack,
}

struct Flooder {
    traffic: Traffic,
    elements: RefCell<BTreeSet<i64>>,
}

fn retry(cx: &Context, peer: NodeId, message: Request, traffic: Traffic) {
    let (timeout, splits) = match traffic {
        Traffic::SplitsRetries => (ms(100), true),
        _ => (ms(10), false),
    };
    let task_cx = cx.clone();
    cx.spawn(async move {
        for attempt in 1.. {
            let reply = task_cx.call_within::<Value>(timeout, &peer, &message).await;
            if reply.is_ok() {
                return;
            }
            if splits && attempt % 10 == 0 {
                retry(&task_cx, peer.clone(), message.clone(), traffic);
            }
        }
    });
}

impl Node for Flooder {
    type Request = Request;
    type Reply = Value;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Value> {
        if let (Traffic::AcknowledgesForever, Request::Merge { .. } | Request::Ack) =
            (self.traffic, &request)
        {
            cx.send(cx.sender(), &Request::Ack);
            return Ok(Value::Null);
        }
        let (Request::Add { element } | Request::Merge { element }) = request else {
            return Ok(json!({ "type": "read_ok", "value": *self.elements.borrow() }));
        };
        self.elements.borrow_mut().insert(element);
        let is_from_client = matches!(request, Request::Add { .. });
        let message = Request::Merge { element };
        for peer in cx.peers() {
            match self.traffic {
                Traffic::ForwardsAlways => cx.send(peer, &message),
                _ if !is_from_client => {}
                Traffic::AcknowledgesForever => cx.send(peer, &message),
                Traffic::Burst => {
                    for _ in 0..11_000 {
                        cx.send(peer, &message);
                    }
                }
                traffic => retry(cx, peer.clone(), message.clone(), traffic),
            }
        }
        Ok(json!({ "type": "add_ok" }))
    }
}

fn cluster(traffic: Traffic, latency_ms: u64) -> Simulation {
    let make_node = move |_: &Context| Flooder {
        traffic,
        elements: RefCell::default(),
    };
    let simulation = Simulation::new(1).nodes(3, make_node).reordering();
    let latency = Latency::constant(ms(latency_ms));
    simulation.latency(latency).check_convergence()
}

fn load(seconds: u64) -> Load {
    Load::of(GSet).rate(4.0).time_limit(secs(seconds))
}

/// Asserts that a storm soon aborted the run, and that every message in its explanation has the given type.
#[track_caller]
fn assert_storm(run: &Run, message_type: &str) {
    let failure = run.failure().expect("the run aborts");
    assert!(failure.is::<Storm>(), "{failure}");
    let text = failure.to_string();
    let bodies = Vec::from_iter(
        text.lines()
            .filter_map(|line| Some(&line[line.find('{')?..])),
    );
    assert!(!bodies.is_empty(), "{text}");
    for body in bodies {
        assert_eq!(body.parse::<Value>().unwrap()["type"], message_type);
    }
    let sent = run.journal().all().sent;
    assert!(sent < 400_000, "{sent}");
}

#[test]
fn forwarding_known_values_is_a_storm_at_any_latency() {
    for latency_ms in [1, 100] {
        let run = cluster(Traffic::ForwardsAlways, latency_ms).run(load(20));
        assert_storm(&run, "merge");
    }
}

#[test]
fn retries_that_multiply_are_a_storm() {
    let partitioned = cluster(Traffic::SplitsRetries, 1).nemesis(Partition::one().always());
    assert_storm(&partitioned.run(load(20)), "merge");
}

#[test]
fn storm_of_acknowledgements_does_not_blame_the_request() {
    assert_storm(
        &cluster(Traffic::AcknowledgesForever, 1).run(load(20)),
        "ack",
    );
}

#[test]
fn heavy_but_finite_traffic_is_not_a_storm() {
    let partitioned = cluster(Traffic::RetriesOften, 1).nemesis(Partition::one().always());
    for run in [
        partitioned.run(load(20)),
        cluster(Traffic::Burst, 1).run(load(2)),
    ] {
        run.assert_valid();
        assert!(
            run.journal().all().sent > 40_000,
            "{:?}",
            run.journal().all()
        );
        assert!(
            run.warnings()
                .iter()
                .all(|warning| !warning.kind.proves_bug())
        );
    }
}
