//! A PN-counter CRDT, and typical mistakes in it, which the checker must reject. One mutant is the first step of the
//! lesson. Each of the others differs from the correct counter in one line.

use std::cell::RefCell;
use std::collections::BTreeMap;

use ::pn_counter::Strategy;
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
    /// A node keeps the greater of two totals, as if totals could only grow.
    Maximum,
    /// A node adds a received total to the previous total, as if it were a delta.
    Sum,
    /// A node keeps the total that arrived last, although messages overtake each other.
    LastArrival,
    /// A restarted node keeps its name, but its sequence numbers start over.
    KeepsName,
}

pub static SUITE: MutantSuite = MutantSuite::new(
    &workload::PnCounter,
    |profile, seed| run(Flaw::None, profile, seed),
    &[
        Mutant {
            flaw: "merge totals by their maximum",
            profile: FaultProfile::Calm,
            anomaly: "impossible sum",
            run: |profile, seed| run(Flaw::Maximum, profile, seed),
        },
        Mutant {
            flaw: "add received totals as if they were deltas",
            profile: FaultProfile::Calm,
            anomaly: "impossible sum",
            run: |profile, seed| run(Flaw::Sum, profile, seed),
        },
        Mutant {
            flaw: "keep the total that arrived last",
            profile: FaultProfile::Reordering,
            anomaly: "impossible sum",
            run: |profile, seed| run(Flaw::LastArrival, profile, seed),
        },
        Mutant {
            flaw: "keep their name after a restart but not their total",
            profile: FaultProfile::Kills,
            anomaly: "impossible sum",
            run: |profile, seed| run(Flaw::KeepsName, profile, seed),
        },
        Mutant {
            flaw: "send each change to the others only once",
            profile: FaultProfile::Partitions,
            anomaly: "impossible sum",
            run: run_lesson_step,
        },
    ],
);

/// The sequence number and the total of each node incarnation.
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
            Flaw::KeepsName => 0,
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
        for (name, (number, total)) in received {
            if name == self.incarnation_name {
                continue;
            }
            let stored = totals.entry(name).or_default();
            match self.flaw {
                Flaw::Maximum => *stored = (number, total.max(stored.1)),
                Flaw::Sum if number > stored.0 => *stored = (number, total + stored.1),
                Flaw::LastArrival => *stored = (number, total),
                _ => *stored = (*stored).max((number, total)),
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
                let (number, total) = totals.entry(self.incarnation_name.clone()).or_default();
                (*number, *total) = (*number + 1, *total + delta);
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

/// Runs the first step of the pn-counter lesson.
fn run_lesson_step(profile: FaultProfile, seed: Seed) -> Run {
    run_workload(
        profile,
        Simulation::new(seed).nodes(3, |cx: &Context| Strategy::Changes.node(cx)),
    )
}

fn run_workload(profile: FaultProfile, nodes: Simulation) -> Run {
    let load = Load::of(workload::PnCounter)
        .rate(20.0)
        .time_limit(secs(10));
    profile.apply_to(nodes).run(load)
}

#[test]
fn every_mutant_is_rejected_for_its_flaw() {
    SUITE.assert_rejected();
}

#[test]
fn correct_counter_is_accepted_where_mutants_are_rejected() {
    SUITE.assert_correct_version_accepted();
}
