//! Tests of the recovery check at the end of a run. Nodes that are slow, get stuck or lose data are compared with
//! similar nodes that recover.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use eddy_bench::check::Verdict;
use eddy_bench::nemesis::{Fault, Partition};
use eddy_bench::net::Latency;
use eddy_bench::simulation::{
    Load, Outage, RecoveryStatus, Run, Simulation, WarningKind, ms, secs,
};
use eddy_bench::workload;
use glomers::prelude::*;

fn kinds(run: &Run) -> Vec<WarningKind> {
    let kinds = run.warnings().iter().map(|warning| warning.kind);
    kinds
        .filter(|kind| kind.recovery_status().is_some())
        .collect()
}

fn warning(run: &Run, kind: WarningKind) -> Option<&str> {
    let found = run.warnings().iter().find(|warning| warning.kind == kind);
    found.map(|warning| &*warning.first)
}

#[track_caller]
fn assert_status(run: &Run, status: RecoveryStatus, evidence: &str) {
    let recovery = run.recovery();
    assert_eq!(recovery.status, status, "{recovery:?}");
    let found = recovery.evidence.as_deref().unwrap_or_default();
    assert!(found.contains(evidence), "{found}");
}

fn refusal() -> Value {
    json!({ "type": "error", "code": ErrorCode::TemporarilyUnavailable, "text": "busy" })
}

/// How the nodes of a set spread its elements.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Replication {
    /// Every node sends its whole set to every other node at this interval.
    Gossip(Duration),
    /// A node sends its whole set once after each write.
    OnWrite,
    /// A node retries each value with a 1 s timeout. Once acknowledged, the value is never resent.
    ImpatientRetries,
    /// Like `Gossip`, but round n sends n copies of the message.
    Storm,
    /// Like `Gossip`, but value 3 is acknowledged and dropped.
    DropsValue,
    /// Like `Gossip`, but only n0 answers reads.
    OneReader,
    /// Like `Gossip`, but only one read in five is answered.
    FewReads,
    /// Like `Gossip`, but a node panics on any write after 10 s.
    PanicsLater,
}

#[derive(Clone, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum SetRequest {
    Add { element: i64 },
    Read,
    Merge { elements: BTreeSet<i64> },
}

struct Set {
    replication: Replication,
    elements: Rc<RefCell<BTreeSet<i64>>>,
    reads: RefCell<u64>,
    started: Instant,
}

impl Set {
    fn start(replication: Replication, cx: &Context) -> Set {
        let elements: Rc<RefCell<BTreeSet<i64>>> = Rc::default();
        let interval = match replication {
            Replication::Gossip(interval) => Some(interval),
            Replication::OnWrite | Replication::ImpatientRetries => None,
            _ => Some(ms(500)),
        };
        if let Some(interval) = interval {
            let (elements, task_cx) = (elements.clone(), cx.clone());
            cx.spawn(async move {
                for round in 1.. {
                    task_cx.sleep(interval).await;
                    let copies = if replication == Replication::Storm {
                        round
                    } else {
                        1
                    };
                    for _ in 0..copies {
                        send_to_peers(&elements.borrow(), &task_cx);
                    }
                }
            });
        }
        Set {
            replication,
            elements,
            reads: RefCell::default(),
            started: Instant::now(),
        }
    }
}

fn send_to_peers(elements: &BTreeSet<i64>, cx: &Context) {
    let elements = elements.clone();
    let message = SetRequest::Merge { elements };
    for peer in cx.peers() {
        cx.send(peer, &message);
    }
}

fn retry_impatiently(element: i64, cx: &Context) {
    for peer in cx.peers() {
        let (peer, task_cx) = (peer.clone(), cx.clone());
        let message = SetRequest::Merge {
            elements: [element].into(),
        };
        cx.spawn(async move {
            let call = || task_cx.call_within::<Value>(secs(1), &peer, &message);
            while call().await.is_err() {}
        });
    }
}

impl Node for Set {
    type Request = SetRequest;
    type Reply = Value;

    async fn handle(&self, request: SetRequest, cx: &Context) -> Result<Value> {
        let mut elements = self.elements.borrow_mut();
        Ok(match request {
            SetRequest::Add { element } => {
                let is_late = self.started.elapsed() > secs(10);
                assert!(
                    !(self.replication == Replication::PanicsLater && is_late),
                    "too old"
                );
                if self.replication != Replication::DropsValue || element != 3 {
                    elements.insert(element);
                }
                match self.replication {
                    Replication::OnWrite => send_to_peers(&elements, cx),
                    Replication::ImpatientRetries => retry_impatiently(element, cx),
                    _ => {}
                }
                json!({ "type": "add_ok" })
            }
            SetRequest::Read => {
                let reads = self.reads.replace_with(|reads| *reads + 1);
                match self.replication {
                    Replication::OneReader if cx.id() != "n0" => refusal(),
                    Replication::FewReads if !reads.is_multiple_of(5) => refusal(),
                    _ => json!({ "type": "read_ok", "value": *elements }),
                }
            }
            SetRequest::Merge { elements: new } => {
                elements.extend(new);
                json!({ "type": "merge_ok" })
            }
        })
    }
}

fn sets(replication: Replication) -> Simulation {
    Simulation::new(1)
        .nodes(3, move |cx: &Context| Set::start(replication, cx))
        .check_convergence()
}

fn additions() -> Load {
    Load::of(workload::GSet).rate(30.0).time_limit(secs(3))
}

fn partitioned(simulation: Simulation) -> Simulation {
    simulation.nemesis(Partition::one().always())
}

#[test]
fn late_gossip_is_slow_and_a_dropped_value_is_lost() {
    let prompt = partitioned(sets(Replication::Gossip(secs(1)))).run(additions());
    prompt.assert_valid();
    assert_status(&prompt, RecoveryStatus::Recovered, "");

    let late = partitioned(sets(Replication::Gossip(secs(25)))).run(additions());
    assert_eq!(late.verdict(), Verdict::Invalid);
    assert_eq!(kinds(&late), [WarningKind::LateValues]);
    assert!((secs(21)..secs(28)).contains(&late.recovery().time));

    let lost = partitioned(sets(Replication::DropsValue)).run(additions());
    assert_status(&lost, RecoveryStatus::Lost, "lacked value 3");
}

#[test]
fn values_that_only_a_write_would_repair_are_stuck() {
    let run = partitioned(sets(Replication::OnWrite)).run(additions());
    assert!(run.net().dropped > 0);
    assert_status(&run, RecoveryStatus::Stuck, "had it, with no progress");
}

#[test]
fn check_changes_neither_history_nor_verdict_nor_message_counts() {
    let make = |cx: &Context| Set::start(Replication::Gossip(secs(25)), cx);
    let cluster = || partitioned(Simulation::new(1).nodes(3, make));
    let plain = cluster().run(additions());
    let checked = cluster().outages([Outage::Restart]).run(additions());
    assert!(checked.virtual_time() > plain.virtual_time());
    assert!(plain.history().iter().eq(checked.history().iter()));
    assert_eq!(plain.results().to_edn(), checked.results().to_edn());
}

#[test]
fn replica_that_refuses_reads_is_not_serving() {
    let never = sets(Replication::OneReader).run(additions());
    let evidence = "n1 and n2 refused every read for 6";
    assert_status(&never, RecoveryStatus::Stuck, evidence);

    let rarely = sets(Replication::FewReads).run(additions());
    assert_status(&rarely, RecoveryStatus::Stuck, "of 16 read requests");
}

#[test]
fn post_run_crash_warns_without_changing_the_verdict() {
    let run = sets(Replication::PanicsLater).run(additions());
    run.assert_valid();
    assert_eq!(run.try_recovery(), None);
    let note = warning(&run, WarningKind::AbortedCheck).unwrap();
    assert!(note.contains("too old"), "{note}");
}

#[test]
fn recovery_time_reflects_the_gossip_interval() {
    let outages = [Outage::Partition(secs(30)), Outage::Restart, Outage::Crash];
    let run = sets(Replication::Gossip(secs(4)))
        .outages(outages)
        .run(additions());
    let recovery = run.recovery();
    recovery.assert_within(secs(5));
    assert!(recovery.time > secs(1), "{recovery:?}");
    recovery.assert_fails_over_within(ms(10));
    assert_eq!(recovery.failovers.len(), 2);
}

#[test]
fn node_that_stays_empty_after_a_restart_is_stuck() {
    let run = sets(Replication::ImpatientRetries)
        .outages([Outage::Restart])
        .run(additions());
    run.assert_valid();
    assert_status(&run, RecoveryStatus::Stuck, "was restarted");
}

#[test]
fn retries_that_never_end_under_lag_are_noted() {
    let retries = |replication| {
        let run = sets(replication).outages([Outage::Lag]).run(additions());
        assert_status(&run, RecoveryStatus::Recovered, "");
        warning(&run, WarningKind::EndlessRetry).is_some_and(|it| it.contains("1200 ms"))
    };
    assert!(retries(Replication::ImpatientRetries));
    assert!(!retries(Replication::Gossip(ms(500))));
}

#[test]
fn growing_traffic_is_noted_and_steady_gossip_is_not() {
    let grows = |replication| {
        let run = sets(replication).run(additions());
        assert_status(&run, RecoveryStatus::Recovered, "");
        warning(&run, WarningKind::GrowingTraffic).is_some()
    };
    assert!(grows(Replication::Storm));
    assert!(!grows(Replication::Gossip(ms(20))));
}

/// Decides which requests a node serves. All nodes share their memory, so the register is always linearizable.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ServingPolicy {
    /// n0 serves, and the others redirect.
    Leader,
    /// Like `Leader`, but n0 takes half a second per request.
    SlowLeader,
    /// Each key belongs to n1 or n2, and the others redirect.
    Shards,
    /// No node serves requests between 2 s and this time.
    PausesUntil(Duration),
    /// n2 refuses everything after 8 s.
    LosesOneNode,
    /// Each node serves one request in twenty.
    Rarely,
    /// Each node serves if its peer answers within this time.
    AsksPeer(Duration),
    /// The other nodes depend on n0, and none of them takes over.
    NeedsLeader,
}

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum KvRequest {
    Read { key: u64 },
    Write { key: u64, value: u64 },
    Cas { key: u64, from: u64, to: u64 },
    Ping,
}

struct Register {
    policy: ServingPolicy,
    values: Rc<RefCell<BTreeMap<u64, u64>>>,
    started: Instant,
    requests: RefCell<u64>,
}

impl Register {
    async fn serves(&self, key: u64, cx: &Context) -> bool {
        let (name, age) = (cx.id(), self.started.elapsed());
        let count = self.requests.replace_with(|count| *count + 1);
        let is_reachable = async |peer: &str, timeout| {
            let ping = || cx.call_within::<Value>(timeout, peer, &KvRequest::Ping);
            peer == name || ping().await.is_ok()
        };
        match self.policy {
            ServingPolicy::Leader => name == "n0",
            ServingPolicy::SlowLeader if name == "n0" => {
                cx.sleep(ms(500)).await;
                true
            }
            ServingPolicy::SlowLeader => false,
            ServingPolicy::Shards => name == format!("n{}", 1 + key % 2),
            ServingPolicy::PausesUntil(end) => !(secs(2)..end).contains(&age),
            ServingPolicy::LosesOneNode => name != "n2" || age < secs(8),
            ServingPolicy::Rarely => count.is_multiple_of(20),
            ServingPolicy::AsksPeer(timeout) => {
                is_reachable("n0", timeout).await && is_reachable("n1", timeout).await
            }
            ServingPolicy::NeedsLeader => is_reachable("n0", ms(300)).await,
        }
    }
}

impl Node for Register {
    type Request = KvRequest;
    type Reply = Value;

    async fn handle(&self, request: KvRequest, cx: &Context) -> Result<Value> {
        let (KvRequest::Read { key } | KvRequest::Write { key, .. } | KvRequest::Cas { key, .. }) =
            request
        else {
            return Ok(json!({ "type": "ping_ok" }));
        };
        if !self.serves(key, cx).await {
            return Ok(refusal());
        }
        let mut values = self.values.borrow_mut();
        Ok(match (request, values.get(&key).copied()) {
            (KvRequest::Write { value, .. }, _) => {
                values.insert(key, value);
                json!({ "type": "write_ok" })
            }
            (KvRequest::Read { .. }, Some(value)) => json!({ "type": "read_ok", "value": value }),
            (KvRequest::Cas { from, to, .. }, Some(value)) if from == value => {
                values.insert(key, to);
                json!({ "type": "cas_ok" })
            }
            (_, Some(_)) => json!({ "type": "error", "code": ErrorCode::PreconditionFailed }),
            (_, None) => json!({ "type": "error", "code": ErrorCode::KeyDoesNotExist }),
        })
    }
}

fn registers(seed: u64, policy: ServingPolicy) -> Simulation {
    let values = Rc::default();
    let make = move |_: &Context| Register {
        policy,
        values: Rc::clone(&values),
        started: Instant::now(),
        requests: RefCell::default(),
    };
    Simulation::new(seed).nodes(3, make).check_convergence()
}

fn operations(seconds: u64) -> Load {
    Load::of(workload::LinKv)
        .rate(30.0)
        .time_limit(secs(seconds))
}

#[test]
fn nodes_that_redirect_have_recovered() {
    for policy in [
        ServingPolicy::Leader,
        ServingPolicy::SlowLeader,
        ServingPolicy::Shards,
    ] {
        let run = registers(1, policy).run(operations(20));
        assert!(run.ok_fraction() < 0.6, "{}", run.ok_fraction());
        assert_status(&run, RecoveryStatus::Recovered, "");
    }
}

#[test]
fn shards_have_recovered_although_most_requests_go_to_a_node_that_owns_none() {
    let run = registers(1, ServingPolicy::Shards).run(operations(30).concurrency(24));
    assert!(run.ok_fraction() < 0.15, "{}", run.ok_fraction());
    assert_status(&run, RecoveryStatus::Recovered, "");
}

#[test]
fn recovery_status_depends_on_the_length_of_the_pause() {
    let run = |end| registers(1, ServingPolicy::PausesUntil(secs(end))).run(operations(5));
    assert_status(&run(8), RecoveryStatus::Recovered, "");
    assert_status(&run(40), RecoveryStatus::Slow, "full service returned");
    let evidence = "n0, n1 and n2 refused every read for 6";
    assert_status(&run(1000), RecoveryStatus::Stuck, evidence);
}

#[test]
fn single_node_that_stops_serving_is_stuck() {
    let run = registers(1, ServingPolicy::LosesOneNode).run(operations(10));
    run.assert_valid();
    assert_status(&run, RecoveryStatus::Stuck, "n2 refused every write");
}

#[test]
fn cluster_that_serves_only_now_and_then_is_refusing() {
    for (seconds, evidence) in [(20, "of a run without faults"), (5, "one at a time")] {
        let run = registers(1, ServingPolicy::Rarely).run(operations(seconds));
        assert!(kinds(&run).contains(&WarningKind::RefusedRequests));
        assert_status(&run, RecoveryStatus::Stuck, evidence);
    }
}

#[test]
fn cluster_with_timeout_below_latency_is_reported_as_slow() {
    let cluster = registers(1, ServingPolicy::AsksPeer(ms(50))).latency(Latency::constant(ms(80)));
    let run = cluster.run(operations(5));
    assert_status(&run, RecoveryStatus::Slow, "lowered the latency");
}

#[test]
fn majority_that_needs_a_dead_leader_only_gets_a_warning() {
    let mut victims = BTreeSet::new();
    for seed in 1..=6 {
        let cluster = registers(seed, ServingPolicy::NeedsLeader);
        let run = cluster.outages([Outage::Crash]).run(operations(2));
        assert_status(&run, RecoveryStatus::Recovered, "");
        let failover = &run.recovery().failovers[0];
        let is_leader = failover.minority == ["n0"];
        assert_eq!(failover.time.is_none(), is_leader);
        assert_eq!(
            warning(&run, WarningKind::UnavailableMajority).is_some(),
            is_leader
        );
        victims.insert(is_leader);
    }
    assert_eq!(victims.len(), 2);
}
