//! Tests that the txn-rw-register checker rejects broken databases, called *mutants*. Each mutant has one flaw, and is
//! checked against an isolation level that forbids this flaw. The checker must report the expected anomaly.
//!
//! Each mutant must also pass at the strongest isolation level that it really provides. This shows that the checker
//! rejects the mutant only because of its flaw.

mod databases;

use std::collections::BTreeMap;

use databases::*;
use eddy_harness::check::txn::TxnAnalysis;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, for_seeds, secs};
use eddy_harness::workload;
use glomers::prelude::*;

use crate::fault_profile::FaultProfile;
use crate::suite::{Mutant, MutantSuite};

/// The correct version of the database (`Serial`), followed by its mutants. Each `flaw` completes the phrase "nodes
/// that ...".
pub(crate) static SUITE: MutantSuite = MutantSuite::new(
    &workload::TxnRwRegister,
    |profile, seed| run::<Serial>("strict-serializable", profile, seed),
    &[
        Mutant {
            flaw: "undo a transaction that others have read (checked for read committed)",
            profile: FaultProfile::NoFaults,
            anomaly: "G1a",
            run: |profile, seed| run::<RollsBack>("read-committed", profile, seed),
        },
        Mutant {
            flaw: "show each write of a transaction at once (checked for read committed)",
            profile: FaultProfile::NoFaults,
            anomaly: "G1b",
            run: |profile, seed| run::<WritesInPlace>("read-committed", profile, seed),
        },
        Mutant {
            flaw: "show all writes before they read (checked for read committed)",
            profile: FaultProfile::NoFaults,
            anomaly: "G1c",
            run: |profile, seed| run::<WritesBeforeReading>("read-committed", profile, seed),
        },
        Mutant {
            flaw: "read values before they are written (checked for read uncommitted)",
            profile: FaultProfile::NoFaults,
            anomaly: "cyclic-versions",
            run: |profile, seed| run::<ReadsPendingWrites>("read-uncommitted", profile, seed),
        },
        Mutant {
            flaw: "do not see their own writes (checked for read atomic)",
            profile: FaultProfile::NoFaults,
            anomaly: "internal",
            run: |profile, seed| run::<IgnoresOwnWrites>("read-atomic", profile, seed),
        },
        Mutant {
            flaw: "read from before and after another transaction (checked for consistent view)",
            profile: FaultProfile::NoFaults,
            anomaly: "G-single-item",
            run: |profile, seed| run::<ReadCommitted>("consistent-view", profile, seed),
        },
        Mutant {
            flaw: "overwrite what another transaction wrote after their snapshot (checked for cursor stability)",
            profile: FaultProfile::NoFaults,
            anomaly: "lost-update",
            run: |profile, seed| run::<NoConflictCheck>("cursor-stability", profile, seed),
        },
        Mutant {
            flaw: "refuse only the second of two writes to a snapshot (checked for serializable)",
            profile: FaultProfile::NoFaults,
            anomaly: "G2-item",
            run: |profile, seed| run::<SnapshotIsolation>("serializable", profile, seed),
        },
        Mutant {
            flaw: "read from a copy that lags (checked for strict serializable)",
            profile: FaultProfile::NoFaults,
            anomaly: "G-single-item-realtime",
            run: |profile, seed| run::<StaleReplica>("strict-serializable", profile, seed),
        },
    ],
);

/// A single-node transaction engine.
trait Database: Default + 'static {
    async fn execute(&self, txn: &mut [MicroOp], cx: &Context) -> Result<()>;
}

/// A micro-operation: `[function, key, value]`, where the function is `r` (read) or `w` (write).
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

/// A node that serves transactions from a [`Database`].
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
async fn random_pause(cx: &Context) {
    let duration = Duration::from_millis(cx.rng().random_range(0..10));
    tokio::time::sleep(duration).await;
}

/// Returns the last value that the transaction writes to each register.
fn last_write_per_key(txn: &[MicroOp]) -> Registers {
    let writes = txn.iter().filter(|(function, ..)| *function == W);
    writes
        .filter_map(|&(_, key, value)| Some((key, value?)))
        .collect()
}

/// Executes a transaction, but buffers its writes and returns them instead of applying them. A read returns the
/// buffered value if the transaction has written the key. Otherwise the value comes from the `read` callback.
fn execute_buffered(txn: &mut [MicroOp], mut read: impl FnMut(i64) -> Option<i64>) -> Registers {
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

/// Runs a database under high contention, and checks the history against the isolation level `level`.
fn run<D: Database>(level: &str, profile: FaultProfile, seed: Seed) -> Run {
    let cluster = Simulation::new(seed).nodes(1, |_: &Context| Server(D::default()));
    let load = Load::of(workload::TxnRwRegister)
        .consistency_model(level)
        .rate(400.0)
        .concurrency(8)
        .key_count(4);
    let run = profile.apply_to(cluster).run(load.time_limit(secs(10)));
    assert_eq!(run.protocol_violations(), 0);
    run
}

#[test]
fn every_mutant_shows_its_expected_anomaly() {
    SUITE.assert_mutants_rejected();
}

#[test]
fn correct_version_is_accepted() {
    SUITE.assert_correct_version_accepted();
}

/// Shows that the checker rejects each mutant only because of its flaw.
#[test]
fn mutants_pass_at_their_actual_isolation_levels() {
    let assert_accepted = |run: fn(&str, FaultProfile, Seed) -> Run, level: &str| {
        for_seeds(2, |seed| {
            run(level, FaultProfile::NoFaults, seed).assert_safe()
        });
    };
    assert_accepted(run::<RollsBack>, "read-uncommitted");
    assert_accepted(run::<WritesInPlace>, "read-uncommitted");
    assert_accepted(run::<WritesBeforeReading>, "read-uncommitted");
    assert_accepted(run::<IgnoresOwnWrites>, "monotonic-atomic-view");
    assert_accepted(run::<ReadCommitted>, "monotonic-atomic-view");
    assert_accepted(run::<NoConflictCheck>, "read-atomic");
    assert_accepted(run::<SnapshotIsolation>, "snapshot-isolation");
    assert_accepted(run::<StaleReplica>, "serializable");
}

/// Transactions can read each other's writes (G1c) without any aborted reads (G1a) or intermediate reads (G1b).
#[test]
fn writing_before_reading_causes_g1c_but_not_g1a_or_g1b() {
    let run = run::<WritesBeforeReading>("read-committed", FaultProfile::NoFaults, Seed(0));
    let analysis = run
        .results()
        .workload_as::<TxnAnalysis>()
        .expect("the workload has transactions");
    let types = analysis.anomaly_types();
    assert!(types.contains(&"G1c"), "{types:?}");
    assert!(
        !types.contains(&"G1a") && !types.contains(&"G1b"),
        "{types:?}"
    );
}
