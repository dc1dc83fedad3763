//! Register databases with one flaw each. The checker must reject each of them for its flaw, at the isolation level
//! that forbids the flaw.
//!
//! Each database must also pass at the strongest isolation level that it provides, which shows that it is not rejected
//! for the wrong reason.

mod databases;

use std::collections::BTreeMap;

use databases::*;
use eddy_bench::check::txn::TxnAnalysis;
use eddy_bench::seed::Seed;
use eddy_bench::simulation::{Load, Run, Simulation, secs};
use eddy_bench::workload;
use glomers::prelude::*;

use crate::specimens::{Mutant, MutantSuite};
use crate::world::FaultProfile;

pub static SUITE: MutantSuite = MutantSuite::new(
    &workload::TxnRwRegister,
    |profile, seed| run::<Serial>("strict-serializable", profile, seed),
    &[
        Mutant {
            flaw: "undo a transaction that others have read (checked for read committed)",
            profile: FaultProfile::Calm,
            anomaly: "G1a",
            run: |profile, seed| run::<RollsBack>("read-committed", profile, seed),
        },
        Mutant {
            flaw: "show each write of a transaction at once (checked for read committed)",
            profile: FaultProfile::Calm,
            anomaly: "G1b",
            run: |profile, seed| run::<StepByStep>("read-committed", profile, seed),
        },
        Mutant {
            flaw: "show all writes before they read (checked for read committed)",
            profile: FaultProfile::Calm,
            anomaly: "G1c",
            run: |profile, seed| run::<WritesFirst>("read-committed", profile, seed),
        },
        Mutant {
            flaw: "read values before they are written (checked for read uncommitted)",
            profile: FaultProfile::Calm,
            anomaly: "cyclic-versions",
            run: |profile, seed| run::<ReadsPendingWrites>("read-uncommitted", profile, seed),
        },
        Mutant {
            flaw: "do not see their own writes (checked for read atomic)",
            profile: FaultProfile::Calm,
            anomaly: "internal",
            run: |profile, seed| run::<IgnoresOwnWrites>("read-atomic", profile, seed),
        },
        Mutant {
            flaw: "read from before and after another transaction (checked for consistent view)",
            profile: FaultProfile::Calm,
            anomaly: "G-single-item",
            run: |profile, seed| run::<ReadsCommitted>("consistent-view", profile, seed),
        },
        Mutant {
            flaw: "overwrite what another transaction wrote after their snapshot (checked for cursor stability)",
            profile: FaultProfile::Calm,
            anomaly: "lost-update",
            run: |profile, seed| run::<NoConflictCheck>("cursor-stability", profile, seed),
        },
        Mutant {
            flaw: "refuse only the second of two writes to a snapshot (checked for serializable)",
            profile: FaultProfile::Calm,
            anomaly: "G2-item",
            run: |profile, seed| run::<Snapshots>("serializable", profile, seed),
        },
        Mutant {
            flaw: "read from a copy that lags (checked for strict serializable)",
            profile: FaultProfile::Calm,
            anomaly: "G-single-item-realtime",
            run: |profile, seed| run::<Stale>("strict-serializable", profile, seed),
        },
    ],
);

/// A way of executing transactions on one node.
trait Database: Default + 'static {
    async fn execute(&self, txn: &mut [MicroOp], cx: &Context) -> Result<()>;
}

/// `[f, key, value]`.
type MicroOp = (Function, i64, Option<i64>);

type Registers = BTreeMap<i64, i64>;

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Function {
    R,
    W,
}
use Function::W;

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    Txn { txn: Vec<MicroOp> },
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Reply {
    TxnOk { txn: Vec<MicroOp> },
}

/// The node of a database.
struct Server<D>(D);

impl<D: Database> Node for Server<D> {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, Request::Txn { mut txn }: Request, cx: &Context) -> Result<Reply> {
        self.0.execute(&mut txn, cx).await?;
        Ok(Reply::TxnOk { txn })
    }
}

/// Sleeps for a random time, so that other transactions can run.
async fn pause(cx: &Context) {
    let pause = Duration::from_millis(cx.rng().random_range(0..10));
    tokio::time::sleep(pause).await;
}

/// Returns the last write of a transaction to each of its registers.
fn last_writes(txn: &[MicroOp]) -> Registers {
    let writes = txn.iter().filter(|(function, ..)| *function == W);
    writes
        .filter_map(|&(_, key, value)| Some((key, value?)))
        .collect()
}

/// Executes a transaction against `read`, with its own writes buffered, and returns those writes.
fn perform(txn: &mut [MicroOp], mut read: impl FnMut(i64) -> Option<i64>) -> Registers {
    let mut writes = Registers::new();
    for (function, key, value) in txn {
        match (function, &value) {
            (W, Some(value)) => {
                writes.insert(*key, *value);
            }
            _ => *value = writes.get(key).copied().or_else(|| read(*key)),
        }
    }
    writes
}

/// Runs a database under high contention, checked for an isolation level.
fn run<D: Database>(level: &str, profile: FaultProfile, seed: Seed) -> Run {
    let nodes = Simulation::new(seed).nodes(1, |_: &Context| Server(D::default()));
    let load = Load::of(workload::TxnRwRegister).consistency_model(level);
    let load = load.rate(400.0).concurrency(8).key_count(4);
    let run = profile.apply_to(nodes).run(load.time_limit(secs(10)));
    assert_eq!(run.protocol_violations(), 0);
    run
}

#[test]
fn every_mutant_is_rejected_for_its_flaw() {
    SUITE.assert_rejected();
}

#[test]
fn serial_database_is_accepted_where_mutants_are_rejected() {
    SUITE.assert_correct_version_accepted();
}

/// Shows that no mutant is rejected for the wrong reason.
#[test]
fn every_mutant_is_accepted_at_the_strongest_level_it_satisfies() {
    let assert_accepted = |run: fn(&str, FaultProfile, Seed) -> Run, level: &str| {
        for seed in 0..2 {
            run(level, FaultProfile::Calm, Seed(seed)).assert_safe();
        }
    };
    assert_accepted(run::<RollsBack>, "read-uncommitted");
    assert_accepted(run::<StepByStep>, "read-uncommitted");
    assert_accepted(run::<WritesFirst>, "read-uncommitted");
    assert_accepted(run::<IgnoresOwnWrites>, "monotonic-atomic-view");
    assert_accepted(run::<ReadsCommitted>, "monotonic-atomic-view");
    assert_accepted(run::<NoConflictCheck>, "read-atomic");
    assert_accepted(run::<Snapshots>, "snapshot-isolation");
    assert_accepted(run::<Stale>, "serializable");
}

/// Transactions that read each other's writes (G1c) need not show aborted or intermediate reads (G1a, G1b).
#[test]
fn database_that_writes_before_it_reads_shows_only_g1c() {
    let run = run::<WritesFirst>("read-committed", FaultProfile::Calm, Seed(0));
    let analysis = run.results().workload_as::<TxnAnalysis>();
    let analysis = analysis.expect("the workload has transactions");
    let types = analysis.anomaly_types();
    assert!(types.contains(&"G1c"), "{types:?}");
    assert!(
        !types.contains(&"G1a") && !types.contains(&"G1b"),
        "{types:?}"
    );
}
