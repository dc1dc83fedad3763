//! Mutants for the g-counter workload. A *mutant* is a solution with one deliberate flaw, and the checker must reject
//! it.
//!
//! Three mutants are steps of the g-counter lesson. The others implement [`Counter`].

mod node;

use std::cell::Cell;

use ::g_counter::{Options, Strategy};
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, ms, secs};
use eddy_harness::workload;
use glomers::prelude::*;
use tokio::time::sleep;

use crate::fault_profile::FaultProfile;
use crate::suite::{Mutant, MutantSuite};
use node::{Counter, CounterNode};

/// Each `flaw` completes the phrase "nodes that ...".
pub(crate) static SUITE: MutantSuite = MutantSuite::new(
    &workload::GCounter,
    run::<Correct>,
    &[
        Mutant {
            flaw: "do not send their adds to other nodes",
            profile: FaultProfile::NoFaults,
            anomaly: "impossible sum",
            run: run::<NeverReplicates>,
        },
        Mutant {
            flaw: "send each add to the others only once",
            profile: FaultProfile::Partitions,
            anomaly: "impossible sum",
            run: run::<SendsOnce>,
        },
        Mutant {
            flaw: "count from zero after a restart",
            profile: FaultProfile::Kills,
            anomaly: "impossible sum",
            run: |profile, seed| run_lesson_solution(Strategy::OwnKey, profile, seed),
        },
        Mutant {
            flaw: "acknowledge an add before they store it",
            profile: FaultProfile::Kills,
            anomaly: "impossible sum",
            run: run::<AcknowledgesEarly>,
        },
        Mutant {
            flaw: "increment the sum without compare-and-set",
            profile: FaultProfile::HighLatency,
            anomaly: "impossible sum",
            run: |profile, seed| run_lesson_solution(Strategy::OneKey, profile, seed),
        },
        Mutant {
            flaw: "retry an add that may have succeeded",
            profile: FaultProfile::HighLatency,
            anomaly: "impossible sum",
            run: run::<AddsTwice>,
        },
        Mutant {
            flaw: "assume that reads of seq-kv are current",
            profile: FaultProfile::NoFaults,
            anomaly: "impossible sum",
            run: |profile, seed| run_lesson_solution(Strategy::CompareAndSet, profile, seed),
        },
    ],
);

fn run<M: Counter + Default>(profile: FaultProfile, seed: Seed) -> Run {
    run_workload(
        profile,
        Simulation::new(seed).nodes(3, |cx: &Context| {
            cx.set_call_timeout(secs(4));
            CounterNode(M::default())
        }),
    )
}

/// Runs one of the deliberately incorrect solutions from the g-counter lesson.
fn run_lesson_solution(strategy: Strategy, profile: FaultProfile, seed: Seed) -> Run {
    run_workload(
        profile,
        Simulation::new(seed).nodes(3, move |cx: &Context| {
            cx.set_call_timeout(secs(4));
            strategy.node(cx, Options::default())
        }),
    )
}

fn run_workload(profile: FaultProfile, simulation: Simulation) -> Run {
    let load = Load::of(workload::GCounter).rate(20.0).time_limit(secs(10));
    profile.apply_to(simulation).run(load.concurrency(12))
}

#[test]
fn every_mutant_shows_its_expected_anomaly() {
    SUITE.assert_mutants_rejected();
}

#[test]
fn correct_version_is_accepted() {
    SUITE.assert_correct_version_accepted();
}

/// The correct counter. It keeps the sum in a single lin-kv register, and passes every error on to the client.
#[derive(Default)]
struct Correct;

impl Counter for Correct {
    async fn add(&self, delta: u64, cx: &Context) -> Result<()> {
        cx.lin_kv()
            .update("sum", |sum: Option<u64>| sum.unwrap_or(0) + delta)
            .await?;
        Ok(())
    }

    async fn read(&self, cx: &Context) -> Result<u128> {
        Ok(cx.lin_kv().read("sum").await?.unwrap_or(0))
    }
}

/// Counts only the `add` requests from this node's own clients, and never replicates them.
#[derive(Default)]
struct NeverReplicates(Cell<u64>);

impl Counter for NeverReplicates {
    async fn add(&self, delta: u64, _: &Context) -> Result<()> {
        self.0.update(|sum| sum + delta);
        Ok(())
    }

    async fn read(&self, _: &Context) -> Result<u128> {
        Ok(self.0.get().into())
    }
}

/// Forwards each `add` to the other nodes once, and never retries.
#[derive(Default)]
struct SendsOnce(Cell<u64>);

impl Counter for SendsOnce {
    async fn add(&self, delta: u64, cx: &Context) -> Result<()> {
        self.0.update(|sum| sum + delta);
        // Forward the request only if it came from a client. Client IDs start with `c`.
        if cx.sender().starts_with('c') {
            for peer in cx.peers() {
                cx.send(peer, &serde_json::json!({ "type": "add", "delta": delta }));
            }
        }
        Ok(())
    }

    async fn read(&self, _: &Context) -> Result<u128> {
        Ok(self.0.get().into())
    }
}

/// Acknowledges an `add` before storing the delta.
#[derive(Default)]
struct AcknowledgesEarly(Cell<u64>);

impl Counter for AcknowledgesEarly {
    async fn add(&self, delta: u64, _: &Context) -> Result<()> {
        self.0.update(|pending| pending + delta);
        Ok(())
    }

    async fn read(&self, cx: &Context) -> Result<u128> {
        Correct.read(cx).await
    }

    async fn background(&self, cx: &Context) {
        loop {
            sleep(ms(1000)).await;
            let result = Correct.add(self.0.take(), cx).await;
            result.expect("lin-kv without faults returns no errors");
        }
    }
}

/// Retries an `add` that may have succeeded.
#[derive(Default)]
struct AddsTwice;

impl Counter for AddsTwice {
    async fn add(&self, delta: u64, cx: &Context) -> Result<()> {
        let short_timeout_kv = cx.lin_kv().within(ms(500));
        let add = async || {
            short_timeout_kv
                .update("sum", |sum: Option<u64>| sum.unwrap_or(0) + delta)
                .await
        };
        cx.retry(Backoff::default(), add).await?;
        Ok(())
    }

    async fn read(&self, cx: &Context) -> Result<u128> {
        Correct.read(cx).await
    }
}
