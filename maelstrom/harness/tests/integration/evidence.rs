//! Tests that failures other than a stall get the evidence in the messages, and that ordinary traffic is left out.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use eddy_harness::analysis::explanation::{Explanation, Record};
use eddy_harness::nemesis::{Fault, Partition};
use eddy_harness::simulation::{Load, Run, Simulation, ms, secs};
use eddy_harness::workload::{GCounter, GSet, Workload};
use glomers::prelude::*;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Flaw {
    /// n0 stops fetching its peers' counts after one fetch has failed.
    StopsFetching,
    /// From 1 s on, n0 sends the same batch to its peers again and again.
    RepeatsOldBatch,
    /// The fetches are correct, but every read returns one too few.
    Undercounts,
    /// Every node reports that it leads term 1 once it has heard from a peer.
    ClaimsLead,
}

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    Add {
        element: Option<i64>,
        delta: Option<i64>,
    },
    Read,
    Fetch,
    Gossip {
        elements: BTreeSet<i64>,
    },
}

/// A counter whose nodes fetch each other's counts, or a set whose nodes gossip.
#[derive(Default)]
struct State {
    counts: BTreeMap<String, i64>,
    elements: BTreeSet<i64>,
}

struct Replica {
    flaw: Flaw,
    state: Rc<RefCell<State>>,
}

async fn replicate(flaw: Flaw, state: Rc<RefCell<State>>, cx: Context) {
    let mut elements = BTreeSet::new();
    for round in 0.. {
        cx.sleep(ms(200)).await;
        let is_flawed = cx.id() == "n0";
        if !(is_flawed && flaw == Flaw::RepeatsOldBatch && round >= 5) {
            elements = state.borrow().elements.clone();
        }
        for peer in cx.peers() {
            let request = match flaw {
                Flaw::StopsFetching | Flaw::Undercounts => Request::Fetch,
                _ => Request::Gossip {
                    elements: elements.clone(),
                },
            };
            match cx.call_within::<Value>(ms(100), peer, &request).await {
                Ok(reply) => {
                    let count = reply["count"]
                        .as_i64()
                        .map(|count| (peer.to_string(), count));
                    state.borrow_mut().counts.extend(count);
                }
                Err(_) if is_flawed => return,
                Err(_) => {}
            }
        }
    }
}

impl Node for Replica {
    type Request = Request;
    type Reply = Value;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Value> {
        let mut state = self.state.borrow_mut();
        Ok(match request {
            Request::Add { element, delta } => {
                state.elements.extend(element);
                *state.counts.entry(cx.id().to_owned()).or_default() += delta.unwrap_or(0);
                json!({ "type": "add_ok" })
            }
            Request::Read => {
                let value = match self.flaw {
                    Flaw::StopsFetching => json!(state.counts.values().sum::<i64>()),
                    Flaw::Undercounts => json!(state.counts.values().sum::<i64>() - 1),
                    _ => json!(state.elements),
                };
                json!({ "type": "read_ok", "value": value })
            }
            Request::Fetch => json!({ "type": "fetch_ok", "count": state.counts.get(cx.id()) }),
            Request::Gossip { elements } => {
                state.elements.extend(elements);
                if self.flaw == Flaw::ClaimsLead {
                    cx.show(|| json!({ "role": "leader", "term": 1 }));
                }
                json!({ "type": "gossip_ok" })
            }
        })
    }
}

fn cluster(flaw: Flaw) -> Simulation {
    let start = move |cx: &Context| {
        cx.log("started");
        let state = Rc::<RefCell<State>>::default();
        cx.spawn(replicate(flaw, state.clone(), cx.clone()));
        Replica { flaw, state }
    };
    Simulation::new(1).nodes(3, start).record_all_messages()
}

fn load(workload: impl Workload + 'static) -> Load {
    Load::of(workload).rate(20.0).time_limit(secs(3))
}

fn explain(run: &Run) -> Explanation {
    story_audit::assert_truthful(run);
    let results = run.explained_results();
    results
        .diagnosis()
        .expect("the run has an explanation")
        .clone()
}

/// Returns the types of the messages among the events.
fn message_types(run: &Run, explanation: &Explanation) -> BTreeSet<String> {
    let table = run.message_table();
    let is_shown = |id| {
        explanation
            .events
            .iter()
            .any(|event| event.record == Record::Message(id))
    };
    let rows = table.rows.iter().filter(|row| is_shown(row.id));
    rows.map(|row| table.kinds[row.kind].clone()).collect()
}

#[test]
fn wrong_sum_is_blamed_on_the_fetch_that_was_never_retried() {
    for has_recovery_check in [false, true] {
        let mut simulation =
            cluster(Flaw::StopsFetching).nemesis(Partition::halves().between(secs(1), secs(2)));
        if has_recovery_check {
            simulation = simulation.check_convergence();
        }
        let run = simulation.run(load(GCounter));
        let explanation = explain(&run);
        assert_eq!(
            explanation.cause_name,
            Some("silent-link"),
            "{explanation:#?}"
        );
        assert!(message_types(&run, &explanation).contains("fetch"));
    }
}

#[test]
fn value_missing_from_every_batch_was_not_forwarded() {
    let run = cluster(Flaw::RepeatsOldBatch).run(load(GSet));
    let explanation = explain(&run);
    assert_eq!(
        explanation.cause_name,
        Some("not-forwarded"),
        "{explanation:#?}"
    );
}

#[test]
fn startup_lines_are_not_quoted() {
    let run = cluster(Flaw::RepeatsOldBatch).run(load(GSet));
    assert_eq!(run.explained_results().log_excerpt(), []);
}

#[test]
fn healthy_fetches_are_not_shown_beside_a_wrong_sum() {
    let run = cluster(Flaw::Undercounts).run(load(GCounter));
    let explanation = explain(&run);
    assert_eq!(explanation.cause_name, None, "{explanation:#?}");
    assert_eq!(message_types(&run, &explanation), BTreeSet::new());
}

#[test]
fn two_leaders_are_shown_with_the_messages_before_their_reports() {
    let run = cluster(Flaw::ClaimsLead).watch_states().run(load(GSet));
    run.assert_valid();
    let explanation = explain(&run);
    assert_eq!(explanation.anomaly, "two-leaders");
    assert!(message_types(&run, &explanation).contains("gossip"));
}
