//! Tests Eddy's warnings about bugs that Maelstrom's checkers miss. A node with such a bug must trigger a warning, and
//! a correct node must not. Also tests that a panic in a node aborts the run.

use std::collections::BTreeMap;
use std::rc::Rc;

use eddy_harness::check::Verdict;
use eddy_harness::nemesis::{Fault, Partition};
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, WarningKind, secs};
use eddy_harness::workload;
use glomers::prelude::*;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Flaw {
    None,
    ReadsZeroForMissingKeys,
    IgnoresOwnWrites,
    NeverRetries,
    /// Keeps the replicated write that arrives last, instead of the write with the highest version.
    KeepsLastArrival,
    NeverReplicates,
    PanicsInHandler,
    PanicsInTask,
}

/// A `(version, value)` pair. The version is `(logical time of the write, ID of the writing node)`.
type VersionedValue = ((u64, String), i64);

#[derive(Clone, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    Txn {
        txn: Vec<(String, i64, Option<i64>)>,
    },
    Send {
        key: String,
        msg: i64,
    },
    Poll {
        offsets: BTreeMap<String, usize>,
    },
    CommitOffsets {
        offsets: BTreeMap<String, i64>,
    },
    ListCommittedOffsets {
        keys: Vec<String>,
    },
    Replicate {
        writes: BTreeMap<String, VersionedValue>,
    },
}

/// A node that stores a last-writer-wins map. In the transaction workload, the map holds the registers. In the Kafka
/// workload, it holds the committed offsets.
struct Replica {
    flaw: Flaw,
    values: RefCell<BTreeMap<String, VersionedValue>>,
    /// The Kafka logs. All nodes share them, so that only the committed offsets need replication.
    logs: Rc<RefCell<BTreeMap<String, Vec<i64>>>>,
}

impl Replica {
    fn get(&self, key: &str) -> Option<i64> {
        self.values.borrow().get(key).map(|(_, value)| *value)
    }

    fn write(&self, writes: BTreeMap<String, i64>, cx: &Context) {
        let mut values = self.values.borrow_mut();
        let next_time = values.values().map(|((time, _), _)| time + 1).max();
        let version = (next_time.unwrap_or(0), cx.id().to_string());
        let writes: BTreeMap<String, VersionedValue> = writes
            .into_iter()
            .map(|(key, value)| (key, (version.clone(), value)))
            .collect();
        values.extend(writes.clone());
        let message = Request::Replicate { writes };
        for peer in cx.peers() {
            match self.flaw {
                Flaw::NeverReplicates => {}
                Flaw::NeverRetries => cx.send(peer, &message),
                // Unlike `send`, `deliver` retries until the peer replies.
                _ => cx.deliver(peer, message.clone()),
            }
        }
    }

    fn execute(&self, txn: &mut [(String, i64, Option<i64>)], cx: &Context) {
        let mut writes = BTreeMap::new();
        for (function, key, value) in txn {
            let key = key.to_string();
            if function == "w" {
                writes.extend(value.map(|value| (key, value)));
                continue;
            }
            let own_write = if self.flaw == Flaw::IgnoresOwnWrites {
                None
            } else {
                writes.get(&key)
            };
            let default = (self.flaw == Flaw::ReadsZeroForMissingKeys).then_some(0);
            *value = own_write.copied().or(self.get(&key)).or(default);
        }
        self.write(writes, cx);
    }
}

impl Node for Replica {
    type Request = Request;
    type Reply = Value;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Value> {
        assert!(self.flaw != Flaw::PanicsInHandler, "an invariant broke");
        if self.flaw == Flaw::PanicsInTask {
            cx.spawn(async { panic!("an invariant broke") });
        }
        Ok(match request {
            Request::Txn { mut txn } => {
                self.execute(&mut txn, cx);
                json!({ "type": "txn_ok", "txn": txn })
            }
            Request::Send { key, msg } => {
                let mut logs = self.logs.borrow_mut();
                let log = logs.entry(key).or_default();
                log.push(msg);
                json!({ "type": "send_ok", "offset": log.len() - 1 })
            }
            Request::Poll { offsets } => {
                let logs = self.logs.borrow();
                let msgs: BTreeMap<&String, Vec<_>> = offsets
                    .iter()
                    .filter_map(|(key, &start_offset)| {
                        Some((
                            key,
                            logs.get(key)?
                                .iter()
                                .enumerate()
                                .skip(start_offset)
                                .collect(),
                        ))
                    })
                    .collect();
                json!({ "type": "poll_ok", "msgs": msgs })
            }
            Request::CommitOffsets { offsets } => {
                self.write(offsets, cx);
                json!({ "type": "commit_offsets_ok" })
            }
            Request::ListCommittedOffsets { keys } => {
                let offsets: BTreeMap<&String, i64> = keys
                    .iter()
                    .filter_map(|key| Some((key, self.get(key)?)))
                    .collect();
                json!({ "type": "list_committed_offsets_ok", "offsets": offsets })
            }
            Request::Replicate { writes } => {
                let mut values = self.values.borrow_mut();
                for (key, new_value) in writes {
                    if self.flaw == Flaw::KeepsLastArrival || values.get(&key) < Some(&new_value) {
                        values.insert(key, new_value);
                    }
                }
                json!({ "type": "replicate_ok" })
            }
        })
    }
}

fn cluster(flaw: Flaw) -> Simulation {
    let logs = Rc::default();
    Simulation::new(Seed(1)).nodes(2, move |_: &Context| Replica {
        flaw,
        values: RefCell::default(),
        logs: Rc::clone(&logs),
    })
}

/// Runs the transaction workload. After 1 s, a partition isolates one node. The run ends before the partition heals.
fn run_transactions(simulation: Simulation) -> Run {
    let load = Load::of(workload::TxnRwRegister).consistency_model("read-committed");
    simulation
        .nemesis(Partition::one().between(secs(1), secs(9)))
        .run(load.rate(100.0).time_limit(secs(3)))
}

/// Returns runs that print this module's kinds of sentences.
pub(crate) fn audited_runs() -> Vec<Run> {
    let simulation = cluster(Flaw::NeverRetries).check_convergence();
    vec![run_transactions(simulation.record_all_messages())]
}

fn bug_warnings(run: &Run) -> Vec<WarningKind> {
    let kinds = run.warnings().iter().map(|warning| warning.kind);
    // `SideChannel` warns that nodes share data without sending messages. Ignore it, because these nodes share their
    // Kafka logs on purpose.
    let kinds = kinds.filter(|&kind| kind != WarningKind::SideChannel);
    kinds.filter(|kind| kind.proves_bug()).collect()
}

#[test]
fn flawed_transactions_pass_the_checker_but_cause_warnings() {
    for (flaw, kind) in [
        (Flaw::None, None),
        (
            Flaw::ReadsZeroForMissingKeys,
            Some(WarningKind::UnwrittenValue),
        ),
        (Flaw::IgnoresOwnWrites, Some(WarningKind::OwnWriteMissed)),
        (Flaw::NeverRetries, Some(WarningKind::DivergedReplicas)),
        (Flaw::KeepsLastArrival, Some(WarningKind::DivergedReplicas)),
    ] {
        let run = run_transactions(cluster(flaw).check_convergence());
        assert!(run.net().dropped > 0);
        assert_eq!(run.verdict(), Verdict::Valid, "{kind:?}");
        assert_eq!(bug_warnings(&run), kind.as_slice());
    }
}

#[test]
fn diverged_replicas_show_how_both_values_reached_both_nodes() {
    for (flaw, cause) in [
        (Flaw::KeepsLastArrival, "crossed-updates"),
        (Flaw::NeverRetries, "never-resent"),
    ] {
        let run = run_transactions(cluster(flaw).check_convergence().record_all_messages());
        story_audit::assert_truthful(&run);
        let results = run.explained_results();
        let explanation = results.stall_diagnosis().expect("the replicas differ");
        assert_eq!(explanation.cause_name, Some(cause), "{explanation:#?}");
        assert!(
            (2..=6).contains(&explanation.events.len()),
            "{explanation:#?}"
        );
    }
}

#[test]
fn convergence_check_does_not_change_history_or_message_counts() {
    let unchecked_run = run_transactions(cluster(Flaw::NeverRetries));
    let checked_run = run_transactions(cluster(Flaw::NeverRetries).check_convergence());
    assert!(
        unchecked_run
            .history()
            .iter()
            .eq(checked_run.history().iter())
    );
    assert_eq!(unchecked_run.journal().all(), checked_run.journal().all());
}

#[test]
fn unreplicated_committed_offset_causes_a_warning() {
    let bug_warnings_for = |flaw| {
        let load = Load::of(workload::Kafka).rate(100.0).time_limit(secs(3));
        bug_warnings(&cluster(flaw).check_convergence().run(load))
    };
    assert_eq!(
        bug_warnings_for(Flaw::NeverReplicates),
        [WarningKind::UnreplicatedOffset]
    );
    assert_eq!(bug_warnings_for(Flaw::None), []);
    assert_eq!(bug_warnings_for(Flaw::KeepsLastArrival), []);
}

#[test]
fn panic_in_handler_or_task_aborts_the_run() {
    for flaw in [Flaw::PanicsInHandler, Flaw::PanicsInTask] {
        let run = run_transactions(cluster(flaw));
        let failure = run.failure().expect("the run aborts").to_string();
        assert!(
            failure.contains("panicked at") && failure.ends_with("an invariant broke"),
            "{failure}"
        );
    }
}
