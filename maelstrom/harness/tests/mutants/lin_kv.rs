//! Tests that the lin-kv checker rejects broken key-value stores, called *mutants*.
//!
//! Each mutant adds one bug to the same small store. The store's first node is the primary: it holds the registers, and
//! the other nodes forward requests to it.
//!
//! Each mutant runs under a set of faults (a `FaultProfile`). The bug-free store must pass under the same faults. This
//! shows that a mutant is rejected because of its bug, not because of the faults.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, ms, secs};
use eddy_harness::workload;
use glomers::prelude::*;
use tokio::time::sleep;

use crate::fault_profile::FaultProfile;
use crate::suite::{Mutant, MutantSuite};

/// The bug that is injected into the store.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Bug {
    /// No bug.
    None,
    /// Every node serves reads from its own stale replica.
    StaleRead,
    /// A node that cannot reach the primary executes the request itself, without consulting a majority.
    SplitBrain,
    /// Compare-and-set is not atomic: it sleeps between the comparison and the write.
    LostUpdate,
    /// A write is visible before it commits. Some writes are then rolled back, and the client gets a definite error.
    DirtyRead,
    /// A forwarded request is retried after a timeout, so it may take effect twice.
    RetriedWrite,
    /// An old snapshot is restored, which overwrites later changes.
    StaleSnapshot,
    /// Changes are acknowledged before they are written to disk.
    UnsyncedWrite,
}

pub(crate) static SUITE: MutantSuite = MutantSuite::new(
    &workload::LinKv,
    |profile, seed| run(Bug::None, profile, seed),
    &[
        Mutant {
            flaw: "read from a copy that lags",
            profile: FaultProfile::LowLatency,
            anomaly: "not linearizable",
            run: |profile, seed| run(Bug::StaleRead, profile, seed),
        },
        Mutant {
            flaw: "decide without a majority",
            profile: FaultProfile::IsolatedNode,
            anomaly: "not linearizable",
            run: |profile, seed| run(Bug::SplitBrain, profile, seed),
        },
        Mutant {
            flaw: "compare and set in two steps",
            profile: FaultProfile::LowLatency,
            anomaly: "not linearizable",
            run: |profile, seed| run(Bug::LostUpdate, profile, seed),
        },
        Mutant {
            flaw: "show a write and then undo it",
            profile: FaultProfile::LowLatency,
            anomaly: "not linearizable",
            run: |profile, seed| run(Bug::DirtyRead, profile, seed),
        },
        Mutant {
            flaw: "retry a write that may have succeeded",
            profile: FaultProfile::LossAndReordering,
            anomaly: "not linearizable",
            run: |profile, seed| run(Bug::RetriedWrite, profile, seed),
        },
        Mutant {
            flaw: "restore an old snapshot",
            profile: FaultProfile::LowLatency,
            anomaly: "not linearizable",
            run: |profile, seed| run(Bug::StaleSnapshot, profile, seed),
        },
        Mutant {
            flaw: "acknowledge a write before it is on the disk",
            profile: FaultProfile::OneKill,
            anomaly: "not linearizable",
            run: |profile, seed| run(Bug::UnsyncedWrite, profile, seed),
        },
    ],
);

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    Read {
        key: u64,
    },
    Write {
        key: u64,
        value: u64,
    },
    Cas {
        key: u64,
        from: u64,
        to: u64,
    },
    /// A copy of the registers, sent from the primary to the other nodes.
    Copy {
        registers: Vec<(u64, u64)>,
    },
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Reply {
    ReadOk { value: u64 },
    WriteOk {},
    CasOk {},
}

struct Store {
    bug: Bug,
    registers: RefCell<BTreeMap<u64, u64>>,
    /// The primary's simulated disk. Its contents survive a crash of the node.
    disk: Disk,
}

type Disk = Rc<RefCell<BTreeMap<u64, u64>>>;

impl Node for Store {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        if let Request::Copy { registers } = request {
            *self.registers.borrow_mut() = registers.into_iter().collect();
            return Ok(None);
        }
        let primary = &*cx.nodes()[0];
        let is_read = matches!(request, Request::Read { .. });
        if self.is_primary(cx) || (is_read && self.bug == Bug::StaleRead) {
            return self.execute(request, cx).await.map(Some);
        }
        let attempt = async || cx.call_within(ms(300), primary, &request).await;
        let result = match self.bug {
            Bug::RetriedWrite => cx.retry(Backoff::default().within(secs(3)), attempt).await,
            _ => attempt().await,
        };
        match result {
            Err(error) if self.bug == Bug::SplitBrain && !error.is_definite() => {
                self.execute(request, cx).await.map(Some)
            }
            outcome => outcome.map(Some),
        }
    }

    async fn background(&self, cx: &Context) {
        if self.bug == Bug::UnsyncedWrite && self.is_primary(cx) {
            loop {
                sleep(ms(500)).await;
                *self.disk.borrow_mut() = self.registers.borrow().clone();
            }
        }
        if self.bug != Bug::StaleSnapshot {
            return;
        }
        loop {
            sleep(secs(2)).await;
            let snapshot = self.registers.borrow().clone();
            sleep(ms(300)).await;
            *self.registers.borrow_mut() = snapshot;
            cx.log("restored a snapshot");
        }
    }
}

impl Store {
    fn is_primary(&self, cx: &Context) -> bool {
        *cx.nodes()[0] == *cx.id()
    }

    async fn execute(&self, request: Request, cx: &Context) -> Result<Reply> {
        let current_value = |key| self.registers.borrow().get(&key).copied();
        let reply = match request {
            Request::Read { key } => {
                let value = current_value(key).ok_or_else(missing_key_error)?;
                return Ok(Reply::ReadOk { value });
            }
            Request::Write { key, value } => {
                let previous_value = self.registers.borrow_mut().insert(key, value);
                if self.bug == Bug::DirtyRead && cx.rng().random_bool(0.3) {
                    sleep(ms(20)).await;
                    self.undo_write(key, previous_value);
                    return Err(Error::abort("the write was undone"));
                }
                Reply::WriteOk {}
            }
            Request::Cas { key, from, to } => {
                if current_value(key).ok_or_else(missing_key_error)? != from {
                    return Err(Error::precondition_failed("another value"));
                }
                if self.bug == Bug::LostUpdate {
                    sleep(ms(20)).await;
                }
                self.registers.borrow_mut().insert(key, to);
                Reply::CasOk {}
            }
            Request::Copy { .. } => unreachable!("copies are not executed"),
        };
        if self.is_primary(cx) && self.bug != Bug::UnsyncedWrite {
            *self.disk.borrow_mut() = self.registers.borrow().clone();
        }
        let registers = self.registers.borrow().clone().into_iter().collect();
        let copy = Request::Copy { registers };
        for peer in cx.peers() {
            cx.send(peer, &copy);
        }
        Ok(reply)
    }

    fn undo_write(&self, key: u64, previous_value: Option<u64>) {
        let mut registers = self.registers.borrow_mut();
        match previous_value {
            Some(value) => registers.insert(key, value),
            None => registers.remove(&key),
        };
    }
}

fn missing_key_error() -> Error {
    Error::key_does_not_exist("never written")
}

fn run(bug: Bug, profile: FaultProfile, seed: Seed) -> Run {
    let disk = Disk::default();
    let make_node = move |_: &Context| Store {
        bug,
        registers: (*disk).clone(),
        disk: Rc::clone(&disk),
    };
    let cluster = Simulation::new(seed).nodes(3, make_node);
    let load = Load::of(workload::LinKv).rate(200.0).time_limit(secs(10));
    profile.apply_to(cluster).run(load.concurrency(6))
}

#[test]
fn every_mutant_shows_its_expected_anomaly() {
    SUITE.assert_mutants_rejected();
}

#[test]
fn correct_version_is_accepted() {
    SUITE.assert_correct_version_accepted();
}
