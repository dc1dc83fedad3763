//! A grow-only set CRDT, and its *mutants*. A mutant is a variant of the set with one typical mistake. The checker must
//! reject every mutant.

use std::cell::RefCell;
use std::collections::BTreeSet;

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
    /// A node sends an element to its peers when a client adds it, but never gossips in the background.
    NeverGossips,
    /// A node keeps the larger of two sets instead of their union.
    KeepsLargerSet,
    /// A node's background gossip sends each element only once. If that gossip is lost, the node does not retry.
    GossipsOnlyOnce,
    /// A node acknowledges an element to the client before it sends the element to its peers. If the node is killed in
    /// between, the element is lost.
    AcknowledgesEarly,
    /// A node acknowledges every element, but discards one in ten.
    DropsOneInTen,
}

/// The mutants to test. Each `flaw` string completes the phrase "nodes that ...".
pub(crate) static SUITE: MutantSuite = MutantSuite::new(
    &workload::GSet,
    |profile, seed| run(Flaw::None, profile, seed),
    &[
        Mutant {
            flaw: "send each element to the others only once",
            profile: FaultProfile::Partitions,
            anomaly: "lost",
            run: |profile, seed| run(Flaw::NeverGossips, profile, seed),
        },
        Mutant {
            flaw: "keep the larger of two sets instead of their union",
            profile: FaultProfile::LowLatency,
            anomaly: "lost",
            run: |profile, seed| run(Flaw::KeepsLargerSet, profile, seed),
        },
        Mutant {
            flaw: "consider every element that they sent delivered",
            profile: FaultProfile::Loss,
            anomaly: "lost",
            run: |profile, seed| run(Flaw::GossipsOnlyOnce, profile, seed),
        },
        Mutant {
            flaw: "acknowledge an element before they send it to a peer",
            profile: FaultProfile::Kills,
            anomaly: "lost",
            run: |profile, seed| run(Flaw::AcknowledgesEarly, profile, seed),
        },
        Mutant {
            flaw: "acknowledge one element in ten without storing it",
            profile: FaultProfile::NoFaults,
            anomaly: "lost",
            run: |profile, seed| run(Flaw::DropsOneInTen, profile, seed),
        },
    ],
);

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    Add { element: i64 },
    Read,
    Gossip { elements: BTreeSet<i64> },
}

struct GSet {
    flaw: Flaw,
    elements: RefCell<BTreeSet<i64>>,
    sent_elements: RefCell<BTreeSet<i64>>,
}

impl GSet {
    fn new(flaw: Flaw) -> Self {
        Self {
            flaw,
            elements: RefCell::default(),
            sent_elements: RefCell::default(),
        }
    }

    fn send_to_peers(&self, elements: &BTreeSet<i64>, cx: &Context) {
        for peer in cx.peers() {
            cx.send(peer, &json!({ "type": "gossip", "elements": elements }));
        }
    }

    fn add(&self, element: i64, cx: &Context) {
        if self.flaw == Flaw::DropsOneInTen && element % 10 == 7 {
            return;
        }
        self.elements.borrow_mut().insert(element);
        if self.flaw != Flaw::AcknowledgesEarly {
            self.send_to_peers(&BTreeSet::from([element]), cx);
        }
    }

    fn merge(&self, received: BTreeSet<i64>) {
        let mut elements = self.elements.borrow_mut();
        match self.flaw {
            Flaw::KeepsLargerSet if received.len() <= elements.len() => {}
            Flaw::KeepsLargerSet => *elements = received,
            _ => elements.extend(received),
        }
    }
}

impl Node for GSet {
    type Request = Request;
    type Reply = Option<Value>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Value>> {
        match request {
            Request::Add { element } => {
                self.add(element, cx);
                Ok(Some(json!({ "type": "add_ok" })))
            }
            Request::Read => {
                let elements = self.elements.borrow();
                Ok(Some(json!({ "type": "read_ok", "value": *elements })))
            }
            Request::Gossip { elements } => {
                self.merge(elements);
                Ok(None)
            }
        }
    }

    async fn background(&self, cx: &Context) {
        if self.flaw == Flaw::NeverGossips {
            return;
        }
        loop {
            sleep(ms(1000)).await;
            let elements = self.elements.borrow().clone();
            if self.flaw == Flaw::GossipsOnlyOnce {
                self.send_to_peers(&(&elements - &self.sent_elements.borrow()), cx);
                *self.sent_elements.borrow_mut() = elements;
            } else {
                self.send_to_peers(&elements, cx);
            }
        }
    }
}

fn run(flaw: Flaw, profile: FaultProfile, seed: Seed) -> Run {
    let simulation = Simulation::new(seed).nodes(3, move |_: &Context| GSet::new(flaw));
    let load = Load::of(workload::GSet).rate(20.0).time_limit(secs(10));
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
