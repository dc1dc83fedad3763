//! Tests when the nodes of a simulated cluster start.

use std::collections::BTreeSet;
use std::rc::Rc;

use eddy_harness::simulation::{Load, Simulation, ms, secs};
use eddy_harness::workload::Broadcast;
use glomers::prelude::*;
use serde_json::json;
use tokio::time::Instant;

#[derive(Default)]
struct Times {
    starts: Vec<Instant>,
    topologies: Vec<Instant>,
    first_operation: Option<Instant>,
    greeting_count: usize,
}

/// Records when it starts and what it receives. It greets every other node at once.
struct Witness(Rc<RefCell<Times>>);

impl Node for Witness {
    type Request = Value;
    type Reply = Option<Value>;

    async fn handle(&self, request: Value, _: &Context) -> Result<Option<Value>> {
        let mut times = self.0.borrow_mut();
        match request["type"].as_str().unwrap() {
            "greeting" => {
                times.greeting_count += 1;
                Ok(None)
            }
            "topology" => {
                times.topologies.push(Instant::now());
                Ok(Some(json!({ "type": "topology_ok" })))
            }
            _ => {
                times.first_operation.get_or_insert(Instant::now());
                Err(Error::new(ErrorCode::Abort, "not served"))
            }
        }
    }

    async fn background(&self, cx: &Context) {
        for node in cx.nodes().iter().filter(|node| ***node != *cx.id()) {
            cx.send(node, &json!({ "type": "greeting" }));
        }
    }
}

fn observe(simulation: Simulation, node_count: usize) -> Times {
    let times = Rc::new(RefCell::new(Times::default()));
    let shared = times.clone();
    let load = Load::of(Broadcast).rate(10.0).time_limit(secs(1));
    let run = simulation
        .nodes(node_count, move |_: &Context| {
            shared.borrow_mut().starts.push(Instant::now());
            Witness(shared.clone())
        })
        .run(load);
    assert!(run.failure().is_none(), "{:?}", run.failure());
    times.take()
}

fn spread(times: &[Instant]) -> Duration {
    *times.last().unwrap() - times[0]
}

#[test]
fn seed_spreads_the_starts_and_the_setup_requests() {
    let mut spreads = BTreeSet::new();
    for seed in 1..=5 {
        let times = observe(Simulation::new(seed), 25);
        assert!((ms(100)..=ms(151)).contains(&spread(&times.starts)));
        assert!((ms(30)..=ms(51)).contains(&spread(&times.topologies)));
        spreads.insert(spread(&times.starts));
    }
    assert!(spreads.len() > 1, "{spreads:?}");
}

#[test]
fn clients_wait_for_every_node() {
    let times = observe(Simulation::new(1), 25);
    assert!(times.starts[24] <= times.topologies[0]);
    assert!(times.topologies[24] <= times.first_operation.unwrap());
}

#[test]
fn message_waits_for_a_node_that_has_not_started() {
    for simulation in [Simulation::new(1), Simulation::new(1).reordering()] {
        assert_eq!(observe(simulation, 25).greeting_count, 25 * 24);
    }
}
