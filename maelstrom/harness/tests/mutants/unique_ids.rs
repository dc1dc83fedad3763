//! Mutants for the unique-ids workload. A *mutant* is an implementation with one deliberate flaw. The checker must
//! reject every mutant.

use std::cell::Cell;

use ::unique_ids::Strategy;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, secs};
use eddy_harness::workload;
use glomers::prelude::*;
use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;
use serde_json::json;

use crate::fault_profile::FaultProfile;
use crate::suite::{Mutant, MutantSuite};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Scheme {
    /// The correct scheme. An ID combines the node's ID, its incarnation and a counter. The *incarnation* is a random
    /// number that the node picks each time it starts.
    IncarnationAndCounter,
    /// The wall-clock time in milliseconds, and nothing else.
    Clock,
    /// The node ID, the wall clock in milliseconds, and a counter that is reset whenever the millisecond changes.
    ClockAndCounter,
    /// A random 20-bit number.
    FewRandomBits,
    /// Random numbers from a generator that gets the same seed after every restart.
    SameSeed,
    /// A shared counter in lin-kv. Nodes increment it with a read and a write, instead of a compare-and-set.
    SharedCounter,
    /// The node ID and a counter. After a restart, the node reads its counter from lww-kv, which may return a stale
    /// value.
    StaleCounter,
}

pub(crate) static SUITE: MutantSuite = MutantSuite::new(
    &workload::UniqueIds,
    |profile, seed| run(Scheme::IncarnationAndCounter, profile, seed),
    &[
        Mutant {
            flaw: "use a counter without the node's id",
            profile: FaultProfile::NoFaults,
            anomaly: "duplicated",
            run: |profile, seed| run_lesson_solution(Strategy::Count, profile, seed),
        },
        Mutant {
            flaw: "count from zero after a restart",
            profile: FaultProfile::Kills,
            anomaly: "duplicated",
            run: |profile, seed| run_lesson_solution(Strategy::Simple, profile, seed),
        },
        Mutant {
            flaw: "use the clock without the node's id",
            profile: FaultProfile::NoFaults,
            anomaly: "duplicated",
            run: |profile, seed| run(Scheme::Clock, profile, seed),
        },
        Mutant {
            flaw: "use the same id for requests in one millisecond",
            profile: FaultProfile::NoFaults,
            anomaly: "duplicated",
            run: |profile, seed| run_lesson_solution(Strategy::Clock, profile, seed),
        },
        Mutant {
            flaw: "count within a millisecond and assume that clocks never step back",
            profile: FaultProfile::ClockSkew,
            anomaly: "duplicated",
            run: |profile, seed| run(Scheme::ClockAndCounter, profile, seed),
        },
        Mutant {
            flaw: "use 20 random bits",
            profile: FaultProfile::NoFaults,
            anomaly: "duplicated",
            run: |profile, seed| run(Scheme::FewRandomBits, profile, seed),
        },
        Mutant {
            flaw: "generate 64 bits from the same seed in each incarnation",
            profile: FaultProfile::Kills,
            anomaly: "duplicated",
            run: |profile, seed| run(Scheme::SameSeed, profile, seed),
        },
        Mutant {
            flaw: "increment a counter in lin-kv without compare-and-set",
            profile: FaultProfile::LowLatency,
            anomaly: "duplicated",
            run: |profile, seed| run(Scheme::SharedCounter, profile, seed),
        },
        Mutant {
            flaw: "continue from a stale count in lww-kv after a restart",
            profile: FaultProfile::Kills,
            anomaly: "duplicated",
            run: |profile, seed| run(Scheme::StaleCounter, profile, seed),
        },
    ],
);

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    Generate,
}

struct IdGenerator {
    scheme: Scheme,
    /// A random number that is picked at startup. The `SameSeed` scheme stores the node's index here instead, and uses
    /// that index as its seed.
    incarnation: u64,
    count: Cell<u64>,
    /// The timestamp of the last ID, in milliseconds.
    last_ms: Cell<u128>,
}

impl IdGenerator {
    fn new(scheme: Scheme, cx: &Context) -> Self {
        let incarnation = match scheme {
            Scheme::SameSeed => {
                let node_index = cx.nodes().iter().position(|node| **node == *cx.id());
                node_index.expect("the node list includes this node") as u64
            }
            _ => cx.rng().random(),
        };
        Self {
            scheme,
            incarnation,
            count: Cell::new(0),
            last_ms: Cell::new(0),
        }
    }

    fn next_count(&self) -> u64 {
        self.count.replace(self.count.get() + 1)
    }

    async fn generate(&self, cx: &Context) -> Result<String> {
        let node_id = cx.id();
        let now_ms = cx.wall_clock().as_millis();
        Ok(match self.scheme {
            Scheme::IncarnationAndCounter => {
                format!("{node_id} {} {}", self.incarnation, self.next_count())
            }
            Scheme::Clock => now_ms.to_string(),
            Scheme::ClockAndCounter => {
                if self.last_ms.replace(now_ms) != now_ms {
                    self.count.set(0);
                }
                format!("{node_id} {now_ms} {}", self.next_count())
            }
            Scheme::FewRandomBits => cx.rng().random_range(0..1_u32 << 20).to_string(),
            Scheme::SameSeed => {
                let mut rng = ChaCha8Rng::seed_from_u64(self.incarnation);
                // Skip the numbers that were already used. Each `u64` takes two 32-bit words of the stream.
                rng.set_word_pos(u128::from(2 * self.next_count()));
                rng.random::<u64>().to_string()
            }
            Scheme::SharedCounter => {
                let count = cx.lin_kv().read::<u64>("count").await?.unwrap_or(0);
                cx.lin_kv().write("count", count + 1).await?;
                count.to_string()
            }
            Scheme::StaleCounter => {
                if self.count.get() == 0 {
                    let count = cx.lww_kv().read::<u64>(node_id).await?.unwrap_or(0);
                    self.count.update(|current| current.max(count));
                }
                let count = self.next_count();
                cx.lww_kv().write(node_id, count + 1).await?;
                format!("{node_id} {count}")
            }
        })
    }
}

impl Node for IdGenerator {
    type Request = Request;
    type Reply = Value;

    async fn handle(&self, Request::Generate: Request, cx: &Context) -> Result<Value> {
        Ok(json!({ "type": "generate_ok", "id": self.generate(cx).await? }))
    }
}

fn run(scheme: Scheme, profile: FaultProfile, seed: Seed) -> Run {
    run_workload(
        profile,
        Simulation::new(seed).nodes(3, move |cx: &Context| IdGenerator::new(scheme, cx)),
    )
}

/// Runs one of the deliberately incorrect solutions from the unique-ids lesson.
fn run_lesson_solution(strategy: Strategy, profile: FaultProfile, seed: Seed) -> Run {
    run_workload(
        profile,
        Simulation::new(seed).nodes(3, move |cx: &Context| strategy.node(cx)),
    )
}

fn run_workload(profile: FaultProfile, simulation: Simulation) -> Run {
    // The run must be long, because killing a node blocks its clients until their requests time out after 5 s.
    let load = Load::of(workload::UniqueIds)
        .rate(100.0)
        .time_limit(secs(30));
    profile.apply_to(simulation).run(load.concurrency(9))
}

#[test]
fn every_mutant_shows_its_expected_anomaly() {
    SUITE.assert_mutants_rejected();
}

#[test]
fn correct_version_is_accepted() {
    SUITE.assert_correct_version_accepted();
}
