//! Tests the search for writes that a limited number of crashes destroys, on a replicated set that lives in memory.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::panic::catch_unwind;

use eddy_harness::analysis::ending::Conclusion;
use eddy_harness::cluster::trace::fault_intervals;
use eddy_harness::nemesis::count_aimed_crashes;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Configuration, Run, Swarm, explain, ms, secs, shrink};
use eddy_harness::workload::{Echo, GSet};
use glomers::prelude::*;
use test_support::seeds::seeds;

/// The number of seeds within which the search must find each flaw.
const SEARCH_SEEDS: u64 = 60;

/// An idle node stops its gossip after this many rounds, which outlast the faults of a run. Waiting for a lost value is
/// then cheap.
const IDLE_ROUNDS_MAX: u32 = 16;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Flaw {
    None,
    /// One replica besides the node's own is enough for an acknowledgement.
    AcknowledgesAtTwo,
    /// The same, and the messages do not show the values.
    AcknowledgesAtTwoInSecret,
    /// A restarted node counts as another node.
    CountsIncarnations,
    /// A read returns values that no quorum has yet.
    ReadsUnsafeValues,
    RefusesWrites,
}

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    Add {
        element: u32,
    },
    Read,
    Gossip {
        holders: Vec<(u32, BTreeSet<String>)>,
    },
}

/// Gossips who holds each value, and acknowledges and shows a value once a quorum holds it.
struct QuorumSet {
    flaw: Flaw,
    name: String,
    holders: RefCell<BTreeMap<u32, BTreeSet<String>>>,
    /// The number of gossip rounds since the node last stored a new value.
    idle_rounds: Cell<u32>,
}

impl QuorumSet {
    fn new(flaw: Flaw, cx: &Context) -> QuorumSet {
        let name = match flaw {
            Flaw::CountsIncarnations => format!("{}@{:?}", cx.id(), cx.wall_clock()),
            _ => cx.id().to_owned(),
        };
        QuorumSet {
            flaw,
            name,
            holders: RefCell::default(),
            idle_rounds: Cell::new(0),
        }
    }

    fn is_safe(&self, value: u32, cx: &Context) -> bool {
        let quorum = match self.flaw {
            Flaw::AcknowledgesAtTwo | Flaw::AcknowledgesAtTwoInSecret => 2,
            _ => cx.nodes().len() / 2 + 1,
        };
        self.holders.borrow()[&value].len() >= quorum
    }

    fn store(&self, value: u32, other_holders: BTreeSet<String>) {
        let mut holders = self.holders.borrow_mut();
        if !holders.contains_key(&value) {
            self.idle_rounds.set(0);
        }
        let holders = holders.entry(value).or_default();
        holders.extend(other_holders);
        holders.insert(self.name.clone());
    }

    /// Encodes or decodes a value.
    fn cipher(&self, value: u32) -> u32 {
        match self.flaw {
            Flaw::AcknowledgesAtTwoInSecret => !value,
            _ => value,
        }
    }
}

impl Node for QuorumSet {
    type Request = Request;
    type Reply = Option<Value>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Value>> {
        match request {
            Request::Add { .. } if self.flaw == Flaw::RefusesWrites => {
                Err(Error::temporarily_unavailable("read-only"))
            }
            Request::Add { element } => {
                self.store(element, BTreeSet::new());
                while !self.is_safe(element, cx) {
                    cx.sleep(ms(50)).await;
                }
                Ok(Some(json!({ "type": "add_ok" })))
            }
            Request::Read => {
                let mut values = Vec::from_iter(self.holders.borrow().keys().copied());
                if self.flaw != Flaw::ReadsUnsafeValues {
                    values.retain(|value| self.is_safe(*value, cx));
                }
                Ok(Some(json!({ "type": "read_ok", "value": values })))
            }
            Request::Gossip { holders } => {
                for (value, holders) in holders {
                    self.store(self.cipher(value), holders);
                }
                Ok(None)
            }
        }
    }

    async fn background(&self, cx: &Context) {
        loop {
            cx.sleep(ms(500)).await;
            if self.idle_rounds.replace(self.idle_rounds.get() + 1) > IDLE_ROUNDS_MAX {
                continue;
            }
            let holders_by_value = self.holders.borrow();
            let holders: Vec<_> = holders_by_value
                .iter()
                .map(|(value, holders)| (self.cipher(*value), holders))
                .collect();
            for peer in cx.peers() {
                cx.send(peer, &json!({ "type": "gossip", "holders": holders }));
            }
        }
    }
}

/// Short runs with few writes keep the gossip small.
fn search() -> Swarm {
    Swarm::of(GSet)
        .rate(1.0..=1.0)
        .time_limit(secs(5), secs(0))
        .crashes(2)
}

fn run(config: &Configuration, flaw: Flaw) -> Run {
    config
        .simulation()
        .record_all_messages()
        .nodes(config.nodes, move |cx: &Context| QuorumSet::new(flaw, cx))
        .run(config.load())
}

fn failing_configuration(flaw: Flaw) -> Configuration {
    (0..SEARCH_SEEDS)
        .map(|seed| search().sample(Seed(seed)))
        .find(|config| run(config, flaw).ending_in_swarm().conclusion() == Conclusion::Failed)
        .unwrap_or_else(|| panic!("{flaw:?} was not found"))
}

fn crashed_nodes(run: &Run) -> BTreeSet<String> {
    fault_intervals(run.history())
        .into_iter()
        .filter(|fault| fault.name == "kill")
        .flat_map(|kill| kill.nodes)
        .collect()
}

/// Returns a run for each of the audit's rules about aimed crashes.
pub(crate) fn audited_runs() -> Vec<Run> {
    [Flaw::AcknowledgesAtTwo, Flaw::AcknowledgesAtTwoInSecret]
        .map(|flaw| run(&failing_configuration(flaw), flaw))
        .into()
}

#[test]
fn quorum_survives_and_no_run_exceeds_the_budget() {
    let survived = search().assert_survives(6, |config| {
        let run = run(config, Flaw::None);
        assert_eq!(config.nodes, 5);
        assert!(crashed_nodes(&run).len() <= 2);
        run
    });
    assert!(survived > 0 || !test_support::seeds::has_default_seeds());
}

#[test]
fn each_flaw_is_found_and_explained_by_the_crash_of_its_holders() {
    for (flaw, expected) in [
        (
            Flaw::AcknowledgesAtTwo,
            "acknowledged the write of %, but only % and % had received it when both crashed",
        ),
        (
            Flaw::AcknowledgesAtTwoInSecret,
            "acknowledged the write of %, but it could have reached only % and % when both crashed",
        ),
        (
            Flaw::CountsIncarnations,
            "but only % and % had received it when both crashed",
        ),
        (
            Flaw::ReadsUnsafeValues,
            "showed the write of % to a reader, but",
        ),
    ] {
        let config = failing_configuration(flaw);
        let headline = explain(|| run(&config, flaw)).unwrap().headline();
        assert!(
            story_audit::search(expected, &headline).is_some(),
            "{flaw:?}: {headline}"
        );
        story_audit::assert_truthful(&run(&config, flaw));
    }
}

#[test]
fn shrunk_run_keeps_its_cluster_and_needs_one_aimed_crash() {
    let config = failing_configuration(Flaw::AcknowledgesAtTwo);
    let simulate = || run(&config, Flaw::AcknowledgesAtTwo);
    let smallest = shrink(10, simulate).expect("the run fails");
    assert!(
        smallest.description().contains("5 nodes"),
        "{}",
        smallest.description()
    );
    assert_eq!(count_aimed_crashes(smallest.history()), 1);
    assert!(smallest.operations() < simulate().operations());
}

#[test]
fn run_without_an_acknowledged_write_never_passes() {
    for seed in seeds(3) {
        let run = run(&search().sample(Seed(seed)), Flaw::RefusesWrites);
        assert_eq!(count_aimed_crashes(run.history()), 0);
        assert_ne!(run.ending_in_swarm().conclusion(), Conclusion::Passed);
    }
}

#[test]
fn impossible_searches_panic() {
    assert!(catch_unwind(|| Swarm::of(Echo).crashes(1)).is_err());
    assert!(catch_unwind(|| Swarm::of(GSet).crashes(0)).is_err());
    assert!(catch_unwind(|| Swarm::of(GSet).crashes(3).nodes(2..=5).sample(Seed(1))).is_err());
}
