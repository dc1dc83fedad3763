//! Tests that the checker of the `pn-counter` workload catches typical mistakes in a PN-counter CRDT.
//!
//! In the correct counter, each node keeps a *total*, the sum of the deltas that its own clients have added. The node
//! tags its total with a sequence number, and gossips both to its peers. For each node, a peer keeps the total that has
//! the highest sequence number.
//!
//! A *mutant* is a counter with one deliberate flaw. Most mutants differ from the correct counter in one line. The
//! remaining mutant is a naive solution that sends each delta only once. It comes from the lesson in
//! `challenges/pn-counter`.
//!
//! An *incarnation* is one lifetime of a node, from startup to the next crash.

use std::cell::RefCell;
use std::collections::BTreeMap;

use ::pn_counter::{ROUND, Strategy};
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
    /// A node keeps the highest total that it has received from each peer. This is wrong because deltas can be
    /// negative.
    KeepsMaximum,
    /// A node treats a received total as a delta, and adds it to the peer's previous total.
    AddsTotals,
    /// A node keeps the total that arrived last. This is wrong because messages can arrive out of order.
    KeepsLastReceived,
    /// A node publishes its total under the same name in every incarnation, instead of choosing a new name after a
    /// restart. This is wrong because a restart resets the total and the sequence number to zero.
    ReusesIncarnationName,
}

pub(crate) static SUITE: MutantSuite = MutantSuite::new(
    &workload::PnCounter,
    |profile, seed| run(Flaw::None, profile, seed),
    &[
        Mutant {
            flaw: "merge totals by their maximum",
            profile: FaultProfile::NoFaults,
            anomaly: "impossible sum",
            run: |profile, seed| run(Flaw::KeepsMaximum, profile, seed),
        },
        Mutant {
            flaw: "add received totals as if they were deltas",
            profile: FaultProfile::NoFaults,
            anomaly: "impossible sum",
            run: |profile, seed| run(Flaw::AddsTotals, profile, seed),
        },
        Mutant {
            flaw: "keep the total that arrived last",
            profile: FaultProfile::Reordering,
            anomaly: "impossible sum",
            run: |profile, seed| run(Flaw::KeepsLastReceived, profile, seed),
        },
        Mutant {
            flaw: "keep their name after a restart but not their total",
            profile: FaultProfile::Kills,
            anomaly: "impossible sum",
            run: |profile, seed| run(Flaw::ReusesIncarnationName, profile, seed),
        },
        Mutant {
            flaw: "send each change to the others only once",
            profile: FaultProfile::Partitions,
            anomaly: "impossible sum",
            run: run_naive_solution,
        },
    ],
);

/// Maps the name of each incarnation to `(sequence number, total)`.
type Totals = BTreeMap<String, (u64, i64)>;

struct PnCounter {
    flaw: Flaw,
    incarnation_name: String,
    totals: RefCell<Totals>,
}

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    Add { delta: i64 },
    Read,
    Gossip { totals: Totals },
}

impl PnCounter {
    fn new(flaw: Flaw, cx: &Context) -> Self {
        let incarnation: u32 = match flaw {
            Flaw::ReusesIncarnationName => 0,
            _ => cx.rng().random(),
        };
        Self {
            flaw,
            incarnation_name: format!("{} {incarnation}", cx.id()),
            totals: RefCell::default(),
        }
    }

    fn send_totals(&self, cx: &Context) {
        for peer in cx.peers() {
            cx.send(
                peer,
                &json!({ "type": "gossip", "totals": *self.totals.borrow() }),
            );
        }
    }

    fn merge(&self, received: Totals) {
        let mut totals = self.totals.borrow_mut();
        for (name, (sequence, total)) in received {
            if name == self.incarnation_name {
                continue;
            }
            let entry = totals.entry(name).or_default();
            match self.flaw {
                Flaw::KeepsMaximum => *entry = (sequence, total.max(entry.1)),
                Flaw::AddsTotals if sequence > entry.0 => *entry = (sequence, total + entry.1),
                Flaw::KeepsLastReceived => *entry = (sequence, total),
                _ => *entry = (*entry).max((sequence, total)),
            }
        }
    }
}

impl Node for PnCounter {
    type Request = Request;
    type Reply = Option<Value>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Value>> {
        match request {
            Request::Add { delta } => {
                let mut totals = self.totals.borrow_mut();
                let (sequence, total) = totals.entry(self.incarnation_name.clone()).or_default();
                *sequence += 1;
                *total += delta;
                drop(totals);
                self.send_totals(cx);
                Ok(Some(json!({ "type": "add_ok" })))
            }
            Request::Read => {
                let totals = self.totals.borrow();
                let sum: i64 = totals.values().map(|(_, total)| total).sum();
                Ok(Some(json!({ "type": "read_ok", "value": sum })))
            }
            Request::Gossip { totals } => {
                self.merge(totals);
                Ok(None)
            }
        }
    }

    async fn background(&self, cx: &Context) {
        loop {
            sleep(ms(500)).await;
            self.send_totals(cx);
        }
    }
}

fn run(flaw: Flaw, profile: FaultProfile, seed: Seed) -> Run {
    run_workload(
        profile,
        Simulation::new(seed).nodes(3, move |cx: &Context| PnCounter::new(flaw, cx)),
    )
}

/// Runs the naive solution that sends each delta only once.
fn run_naive_solution(profile: FaultProfile, seed: Seed) -> Run {
    run_workload(
        profile,
        Simulation::new(seed).nodes(3, |cx: &Context| Strategy::Changes.node(cx, ROUND)),
    )
}

fn run_workload(profile: FaultProfile, simulation: Simulation) -> Run {
    let load = Load::of(workload::PnCounter)
        .rate(20.0)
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
