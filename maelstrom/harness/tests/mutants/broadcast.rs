//! Mutants for the broadcast workload. A mutant is a node implementation with one deliberate flaw, and the checker must
//! reject it.
//!
//! One mutant is the broadcast lesson's first solution, which sends each value only once. The other mutants are based
//! on a correct protocol. In that protocol, the nodes form a star: the first node is the hub, and the other nodes are
//! its leaves. A node resends a value to a neighbor once per second until the neighbor acknowledges the value. Each
//! flaw breaks one part of the protocol.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use ::broadcast::{Pace, Strategy};
use eddy_harness::check::Verdict;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, ms, secs};
use eddy_harness::workload;
use glomers::prelude::*;
use serde_json::json;
use tokio::time::sleep;

use crate::fault_profile::FaultProfile;
use crate::suite::{Mutant, MutantSuite};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Flaw {
    None,
    /// Nodes do not send values to each other.
    NeverReplicates,
    /// Nodes acknowledge every value from a client, but drop one value in ten.
    DropsSomeClientValues,
    /// The hub does not forward values.
    HubDoesNotForward,
    /// Nodes acknowledge every value from a peer, but drop one value in ten.
    DropsSomePeerValues,
    /// A read returns only the latest 100 values.
    HidesOldValues,
    /// The hub forwards values only to the first of its leaves.
    HubForwardsToOneLeaf,
}

pub(crate) static SUITE: MutantSuite = MutantSuite::new(
    &workload::Broadcast,
    |profile, seed| run(Flaw::None, profile, seed),
    &[
        Mutant {
            flaw: "do not forward values",
            profile: FaultProfile::NoFaults,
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
            profile: FaultProfile::NoFaults,
            anomaly: "lost",
            run: |profile, seed| run(Flaw::DropsSomeClientValues, profile, seed),
        },
        Mutant {
            flaw: "do not forward values as the hub",
            profile: FaultProfile::NoFaults,
            anomaly: "lost",
            run: |profile, seed| run(Flaw::HubDoesNotForward, profile, seed),
        },
        Mutant {
            flaw: "acknowledge values of peers without storing them",
            profile: FaultProfile::NoFaults,
            anomaly: "lost",
            run: |profile, seed| run(Flaw::DropsSomePeerValues, profile, seed),
        },
        Mutant {
            flaw: "show only the latest hundred values",
            profile: FaultProfile::NoFaults,
            anomaly: "lost",
            run: |profile, seed| run(Flaw::HidesOldValues, profile, seed),
        },
        Mutant {
            flaw: "forward values only to the first leaf as the hub",
            profile: FaultProfile::NoFaults,
            anomaly: "lost",
            run: |profile, seed| run(Flaw::HubForwardsToOneLeaf, profile, seed),
        },
    ],
);

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    Topology,
    Broadcast {
        message: i64,
    },
    Read,
    /// Forwards values to a neighbor.
    Values {
        values: BTreeSet<i64>,
    },
    /// Acknowledges forwarded values.
    Seen {
        values: BTreeSet<i64>,
    },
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

    /// Stores the values, and forwards the new ones to this node's neighbors.
    fn store_and_forward(&self, values: &BTreeSet<i64>, cx: &Context) {
        let new_values = values - &self.values.borrow();
        if new_values.is_empty() {
            return;
        }
        self.values.borrow_mut().extend(&new_values);
        for neighbor in self.neighbors(cx) {
            if **neighbor == *cx.sender() {
                continue;
            }
            cx.send(neighbor, &json!({ "type": "values", "values": new_values }));
            let mut unacknowledged = self.unacknowledged.borrow_mut();
            unacknowledged
                .entry(neighbor.clone())
                .or_default()
                .extend(&new_values);
        }
    }

    fn visible_values(&self) -> Vec<i64> {
        let values = self.values.borrow();
        let skip_count = match self.flaw {
            Flaw::HidesOldValues => values.len().saturating_sub(100),
            _ => 0,
        };
        values.iter().skip(skip_count).copied().collect()
    }
}

impl Node for StarNode {
    type Request = Request;
    type Reply = Option<Value>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Value>> {
        Ok(match request {
            Request::Topology => Some(json!({ "type": "topology_ok" })),
            Request::Broadcast { message } => {
                if self.flaw != Flaw::DropsSomeClientValues || message % 10 != 7 {
                    self.store_and_forward(&BTreeSet::from([message]), cx);
                }
                Some(json!({ "type": "broadcast_ok" }))
            }
            Request::Read => Some(json!({ "type": "read_ok", "messages": self.visible_values() })),
            Request::Values { values } => {
                cx.send(cx.sender(), &json!({ "type": "seen", "values": values }));
                let kept_values = match self.flaw {
                    Flaw::DropsSomePeerValues => {
                        values.iter().copied().filter(|v| v % 10 != 7).collect()
                    }
                    _ => values,
                };
                self.store_and_forward(&kept_values, cx);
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

/// Runs the broadcast lesson's first solution, which floods each value without retries.
fn run_flood(profile: FaultProfile, seed: Seed) -> Run {
    run_workload(
        profile,
        Simulation::new(seed).nodes(5, |cx: &Context| Strategy::Flood.node(cx, Pace::BALANCED)),
    )
}

fn run_workload(profile: FaultProfile, simulation: Simulation) -> Run {
    let load = Load::of(workload::Broadcast)
        .rate(30.0)
        .time_limit(secs(10));
    profile.apply_to(simulation).run(load)
}

#[test]
fn every_mutant_shows_its_expected_anomaly() {
    SUITE.assert_mutants_rejected();
}

#[test]
fn correct_version_is_accepted() {
    SUITE.assert_correct_version_accepted();
}

/// A node keeps its values only in memory, so the cluster loses a value if the only node that holds it is killed.
#[test]
fn kill_loses_unreplicated_values() {
    let is_detected = (0..10).any(|seed| {
        let run = run(Flaw::NeverReplicates, FaultProfile::Kills, Seed(seed));
        run.kills() > 0 && run.verdict() == Verdict::Invalid
    });
    assert!(is_detected);
}
