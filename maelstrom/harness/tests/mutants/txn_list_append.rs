//! Tests that the txn-list-append checker rejects broken databases, called *mutants*.
//!
//! Each mutant adds one bug to the same small database. The first node is the primary: it executes all transactions,
//! and the other nodes forward their transactions to it. Each mutant runs under a particular set of faults. As a
//! control, the bug-free database must pass the checker under the same faults.

use std::cell::RefCell;
use std::collections::BTreeMap;

use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, ms, secs};
use eddy_harness::workload;
use glomers::prelude::*;
use tokio::time::sleep;

use crate::fault_profile::FaultProfile;
use crate::suite::{Mutant, MutantSuite};

/// The bug that is injected into the database.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Bug {
    /// No bug.
    None,
    /// Transactions read from a snapshot. If two concurrent transactions write the same key, the later one is aborted.
    /// This is snapshot isolation, which allows write skew: two transactions can both commit although each reads a key
    /// that the other writes.
    WriteSkew,
    /// Transactions read from a snapshot, and the last writer wins.
    LostUpdate,
    /// A transaction's writes are visible before it commits. Some transactions are later rolled back, and the client is
    /// told that they aborted.
    DirtyRead,
    /// Other transactions can see the writes of a transaction that has executed only some of its micro-operations.
    IntermediateRead,
    /// Every node serves read-only transactions from its own stale replica.
    StaleRead,
    /// A node that cannot reach the primary takes over without a majority.
    SplitBrain,
}

pub(crate) static SUITE: MutantSuite = MutantSuite::new(
    &workload::TxnListAppend,
    |profile, seed| run(Bug::None, profile, seed),
    &[
        Mutant {
            flaw: "refuse only the second of two writes to a snapshot",
            profile: FaultProfile::LowLatency,
            anomaly: "G2-item",
            run: |profile, seed| run(Bug::WriteSkew, profile, seed),
        },
        Mutant {
            flaw: "let the last writer win",
            profile: FaultProfile::LowLatency,
            anomaly: "lost-update",
            run: |profile, seed| run(Bug::LostUpdate, profile, seed),
        },
        Mutant {
            flaw: "show a transaction and then undo it",
            profile: FaultProfile::LowLatency,
            anomaly: "G1a",
            run: |profile, seed| run(Bug::DirtyRead, profile, seed),
        },
        Mutant {
            flaw: "show a transaction between its steps",
            profile: FaultProfile::LowLatency,
            anomaly: "G1b",
            run: |profile, seed| run(Bug::IntermediateRead, profile, seed),
        },
        Mutant {
            flaw: "read from a copy that lags",
            profile: FaultProfile::LowLatency,
            anomaly: "G-single-item-realtime",
            run: |profile, seed| run(Bug::StaleRead, profile, seed),
        },
        Mutant {
            flaw: "decide without a majority",
            profile: FaultProfile::IsolatedNode,
            anomaly: "incompatible-order",
            run: |profile, seed| run(Bug::SplitBrain, profile, seed),
        },
    ],
);

type Lists = BTreeMap<u64, Vec<u64>>;

/// A micro-operation: `["r", key, [...]]` or `["append", key, element]`.
type MicroOp = (String, u64, Value);

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    Txn {
        txn: Vec<MicroOp>,
    },
    /// A copy of the lists, sent from the primary to the other nodes.
    Copy {
        lists: Vec<(u64, Vec<u64>)>,
    },
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Reply {
    TxnOk { txn: Vec<MicroOp> },
}

struct Database {
    bug: Bug,
    lists: RefCell<Lists>,
}

impl Node for Database {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        let txn = match request {
            Request::Txn { txn } => txn,
            Request::Copy { lists } => {
                *self.lists.borrow_mut() = lists.into_iter().collect();
                return Ok(None);
            }
        };
        let primary = &*cx.nodes()[0];
        let is_read_only = txn.iter().all(|(f, ..)| f == "r");
        if primary == cx.id() || (is_read_only && self.bug == Bug::StaleRead) {
            return self.execute(txn, cx).await.map(Some);
        }
        let request = Request::Txn { txn };
        match cx.call_within(ms(300), primary, &request).await {
            Err(error) if self.bug == Bug::SplitBrain && !error.is_definite() => {
                let Request::Txn { txn } = request else {
                    unreachable!("the other nodes forward transactions")
                };
                self.execute(txn, cx).await.map(Some)
            }
            outcome => outcome.map(Some),
        }
    }
}

impl Database {
    async fn execute(&self, mut txn: Vec<MicroOp>, cx: &Context) -> Result<Reply> {
        match self.bug {
            Bug::WriteSkew | Bug::LostUpdate => {
                let original_lists = self.lists.borrow().clone();
                let mut snapshot = original_lists.clone();
                for op in &mut txn {
                    apply_micro_op(op, &mut snapshot);
                }
                sleep(ms(20)).await;
                let written_keys = written_keys(&txn);
                let mut lists = self.lists.borrow_mut();
                let has_conflict = written_keys
                    .iter()
                    .any(|key| lists.get(key) != original_lists.get(key));
                if self.bug == Bug::WriteSkew && has_conflict {
                    return Err(Error::txn_conflict(
                        "another transaction wrote the same key",
                    ));
                }
                lists.extend(written_keys.iter().map(|key| (*key, snapshot[key].clone())));
            }
            Bug::IntermediateRead => {
                for op in &mut txn {
                    apply_micro_op(op, &mut self.lists.borrow_mut());
                    sleep(ms(5)).await;
                }
            }
            _ => {
                for op in &mut txn {
                    apply_micro_op(op, &mut self.lists.borrow_mut());
                }
                if self.bug == Bug::DirtyRead && cx.rng().random_bool(0.2) {
                    sleep(ms(20)).await;
                    self.roll_back(&txn);
                    return Err(Error::abort("the transaction was undone"));
                }
            }
        }
        let copy = Request::Copy {
            lists: self.lists_to_replicate(&txn),
        };
        for peer in cx.peers() {
            cx.send(peer, &copy);
        }
        Ok(Reply::TxnOk { txn })
    }

    /// Sending all lists after every transaction takes quadratic time, so only the mutants whose other nodes use their
    /// replicas do that. The rest send the lists that `txn` wrote.
    fn lists_to_replicate(&self, txn: &[MicroOp]) -> Vec<(u64, Vec<u64>)> {
        let uses_replicas = matches!(self.bug, Bug::StaleRead | Bug::SplitBrain);
        let written_keys = written_keys(txn);
        self.lists
            .borrow()
            .iter()
            .filter(|(key, _)| uses_replicas || written_keys.contains(key))
            .map(|(key, list)| (*key, list.clone()))
            .collect()
    }

    fn roll_back(&self, txn: &[MicroOp]) {
        let mut lists = self.lists.borrow_mut();
        for (_, key, element) in txn.iter().filter(|(f, ..)| f == "append") {
            let list = lists.entry(*key).or_default();
            list.retain(|item| Some(*item) != element.as_u64());
        }
    }
}

fn apply_micro_op((f, key, value): &mut MicroOp, lists: &mut Lists) {
    match (f.as_str(), value.as_u64()) {
        ("append", Some(element)) => lists.entry(*key).or_default().push(element),
        _ => {
            *value = lists
                .get(key)
                .map_or(Value::Null, |list| list.clone().into())
        }
    }
}

fn written_keys(txn: &[MicroOp]) -> Vec<u64> {
    let appends = txn.iter().filter(|(f, ..)| f == "append");
    appends.map(|(_, key, _)| *key).collect()
}

fn run(bug: Bug, profile: FaultProfile, seed: Seed) -> Run {
    let make_node = move |_: &Context| Database {
        bug,
        lists: RefCell::default(),
    };
    let cluster = Simulation::new(seed).nodes(3, make_node);
    let load = Load::of(workload::TxnListAppend).rate(100.0);
    profile
        .apply_to(cluster)
        .run(load.time_limit(secs(10)).concurrency(9))
}

#[test]
fn every_mutant_shows_its_expected_anomaly() {
    SUITE.assert_mutants_rejected();
}

#[test]
fn correct_version_is_accepted() {
    SUITE.assert_correct_version_accepted();
}
