//! Broadcast nodes with one flaw each, which the checker must reject.
//!
//! One mutant is the first step of the broadcast lesson, which sends each value only once. The others are based on a
//! correct protocol that sends values over a star topology, and retries every second until the neighbor acknowledges
//! them. Each flaw breaks one part of that protocol.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use ::broadcast::Strategy;
use eddy_bench::check::Verdict;
use eddy_bench::seed::Seed;
use eddy_bench::simulation::{Load, Run, Simulation, ms, secs};
use eddy_bench::workload;
use glomers::prelude::*;
use serde_json::json;
use tokio::time::sleep;

use crate::specimens::{Mutant, MutantSuite};
use crate::world::FaultProfile;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Flaw {
    None,
    /// Nodes do not send values to each other.
    NeverReplicates,
    /// Nodes acknowledge one value in ten to the client without storing it.
    DropsOneOfTen,
    /// The hub does not forward values.
    HubDoesNotForward,
    /// Nodes acknowledge values of peers without storing them.
    AcknowledgesWithoutStoring,
    /// Reads list only the latest hundred values.
    ForgetsOldValues,
    /// The hub forwards values only to the first of its leaves.
    HubForwardsToOneLeaf,
}

pub static SUITE: MutantSuite = MutantSuite::new(
    &workload::Broadcast,
    |profile, seed| run(Flaw::None, profile, seed),
    &[
        Mutant {
            flaw: "do not forward values",
            profile: FaultProfile::Calm,
            anomaly: "lost",
            run: |profile, seed| run(Flaw::NeverReplicates, profile, seed),
        },
        Mutant {
            flaw: "forward each value only once",
            profile: FaultProfile::Loss,
            anomaly: "lost",
            run: run_flood,
        },
        Mutant {
            flaw: "forward each value only once",
            profile: FaultProfile::Partitions,
            anomaly: "lost",
            run: run_flood,
        },
        Mutant {
            flaw: "acknowledge one value in ten without storing it",
            profile: FaultProfile::Calm,
            anomaly: "lost",
            run: |profile, seed| run(Flaw::DropsOneOfTen, profile, seed),
        },
        Mutant {
            flaw: "do not forward values as the hub",
            profile: FaultProfile::Calm,
            anomaly: "lost",
            run: |profile, seed| run(Flaw::HubDoesNotForward, profile, seed),
        },
        Mutant {
            flaw: "acknowledge values of peers without storing them",
            profile: FaultProfile::Calm,
            anomaly: "lost",
            run: |profile, seed| run(Flaw::AcknowledgesWithoutStoring, profile, seed),
        },
        Mutant {
            flaw: "show only the latest hundred values",
            profile: FaultProfile::Calm,
            anomaly: "lost",
            run: |profile, seed| run(Flaw::ForgetsOldValues, profile, seed),
        },
        Mutant {
            flaw: "forward values only to the first leaf as the hub",
            profile: FaultProfile::Calm,
            anomaly: "lost",
            run: |profile, seed| run(Flaw::HubForwardsToOneLeaf, profile, seed),
        },
    ],
);

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    Topology,
    Broadcast { message: i64 },
    Read,
    Values { values: BTreeSet<i64> },
    Seen { values: BTreeSet<i64> },
}

struct StarNode {
    flaw: Flaw,
    values: RefCell<BTreeSet<i64>>,
    /// The values that each neighbor has not acknowledged.
    unacknowledged: RefCell<BTreeMap<NodeId, BTreeSet<i64>>>,
}

impl StarNode {
    fn new(flaw: Flaw) -> Self {
        Self {
            flaw,
            values: RefCell::default(),
            unacknowledged: RefCell::default(),
        }
    }

    fn neighbors<'a>(&self, cx: &'a Context) -> &'a [NodeId] {
        let is_hub = *cx.nodes()[0] == *cx.id();
        match self.flaw {
            Flaw::NeverReplicates => &[],
            Flaw::HubDoesNotForward if is_hub => &[],
            Flaw::HubForwardsToOneLeaf if is_hub => &cx.peers()[..cx.peers().len().min(1)],
            _ if is_hub => cx.peers(),
            _ => &cx.nodes()[..1],
        }
    }

    /// Stores values, and forwards those that are new.
    fn learn(&self, values: &BTreeSet<i64>, cx: &Context) {
        let new = values - &self.values.borrow();
        if new.is_empty() {
            return;
        }
        self.values.borrow_mut().extend(&new);
        for neighbor in self.neighbors(cx) {
            if **neighbor == *cx.sender() {
                continue;
            }
            cx.send(neighbor, &json!({ "type": "values", "values": new }));
            let mut unacknowledged = self.unacknowledged.borrow_mut();
            unacknowledged
                .entry(neighbor.clone())
                .or_default()
                .extend(&new);
        }
    }

    fn list(&self) -> Vec<i64> {
        let values = self.values.borrow();
        let skipped = match self.flaw {
            Flaw::ForgetsOldValues => values.len().saturating_sub(100),
            _ => 0,
        };
        values.iter().skip(skipped).copied().collect()
    }
}

impl Node for StarNode {
    type Request = Request;
    type Reply = Option<Value>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Value>> {
        Ok(match request {
            Request::Topology => Some(json!({ "type": "topology_ok" })),
            Request::Broadcast { message } => {
                if self.flaw != Flaw::DropsOneOfTen || message % 10 != 7 {
                    self.learn(&BTreeSet::from([message]), cx);
                }
                Some(json!({ "type": "broadcast_ok" }))
            }
            Request::Read => Some(json!({ "type": "read_ok", "messages": self.list() })),
            Request::Values { values } => {
                cx.send(cx.sender(), &json!({ "type": "seen", "values": values }));
                let stored = match self.flaw {
                    Flaw::AcknowledgesWithoutStoring => {
                        values.iter().copied().filter(|v| v % 10 != 7).collect()
                    }
                    _ => values,
                };
                self.learn(&stored, cx);
                None
            }
            Request::Seen { values } => {
                if let Some(unacknowledged) = self.unacknowledged.borrow_mut().get_mut(cx.sender())
                {
                    unacknowledged.retain(|value| !values.contains(value));
                }
                None
            }
        })
    }

    async fn background(&self, cx: &Context) {
        loop {
            sleep(ms(1000)).await;
            for (neighbor, values) in self.unacknowledged.borrow().iter() {
                if !values.is_empty() {
                    cx.send(neighbor, &json!({ "type": "values", "values": values }));
                }
            }
        }
    }
}

fn run(flaw: Flaw, profile: FaultProfile, seed: Seed) -> Run {
    run_workload(
        profile,
        Simulation::new(seed).nodes(5, move |_: &Context| StarNode::new(flaw)),
    )
}

/// Runs the first step of the lesson.
fn run_flood(profile: FaultProfile, seed: Seed) -> Run {
    run_workload(
        profile,
        Simulation::new(seed).nodes(5, |cx: &Context| Strategy::Flood.node(cx)),
    )
}

fn run_workload(profile: FaultProfile, nodes: Simulation) -> Run {
    let load = Load::of(workload::Broadcast)
        .rate(30.0)
        .time_limit(secs(10));
    profile.apply_to(nodes).run(load)
}

#[test]
fn every_mutant_is_rejected_for_its_flaw() {
    SUITE.assert_rejected();
}

#[test]
fn correct_star_is_accepted_where_mutants_are_rejected() {
    SUITE.assert_correct_version_accepted();
}

/// In-memory broadcast loses a value if the only node that holds it is killed.
#[test]
fn values_that_only_a_killed_node_held_are_lost() {
    let caught = (0..10).any(|seed| {
        let run = run(Flaw::NeverReplicates, FaultProfile::Kills, Seed(seed));
        run.kills() > 0 && run.verdict() == Verdict::Invalid
    });
    assert!(caught);
}
