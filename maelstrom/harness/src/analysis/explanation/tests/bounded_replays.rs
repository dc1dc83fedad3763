//! Tests when the replays of a simulated run stop, and what the explanation then claims.

use std::sync::Arc;

use glomers::prelude::{Cell, Context, Duration, Node, RefCell, Result, Value as Json, json};

use super::*;
use crate::cluster::host::{NodeFactory, SimulatedHost};
use crate::cluster::nemesis::{Fault, Kill, Nemesis};
use crate::cluster::net::{Intervention, MemoryLog, MessageLog};
use crate::run::observer::{NoopObserver, Observer};
use crate::run::phases::{self, Plan};
use crate::tools::seed::Seed;

/// Hands out consecutive IDs. It starts over after a restart, and after `period` IDs.
struct Counter {
    count: Cell<u64>,
    period: u64,
}

impl Node for Counter {
    type Request = Json;
    type Reply = Json;

    async fn handle(&self, _: Json, _: &Context) -> Result<Json> {
        let id = self.count.replace(self.count.get() + 1) % self.period;
        Ok(json!({ "type": "generate_ok", "id": id }))
    }
}

const TIME_LIMIT: Duration = Duration::from_secs(100);

/// How far a replay got.
#[derive(Debug)]
struct Extent {
    time: Duration,
    messages: u64,
}

/// Explains a run of about 2,000 operations in which a `Counter` is killed repeatedly.
fn explain_kills(period: u64, budget: u64) -> (Explanation, Vec<Extent>) {
    let seed = Seed(1);
    let settings = Settings {
        rate: 20.0,
        time_limit: TIME_LIMIT,
        ..Settings::new(&UniqueIds, vec!["n0".to_owned()])
    };
    let plan = || Plan {
        nemesis: Nemesis::new(vec![Kill::one().every(Duration::from_secs(3))]),
        ..Plan::new(Arc::new(UniqueIds), settings.clone(), seed)
    };
    let host = || {
        let factory = NodeFactory::new(move |_| Counter {
            count: Cell::new(0),
            period,
        });
        SimulatedHost::new(factory, &settings.nodes, seed).unwrap()
    };
    let extents = RefCell::new(Vec::new());
    let replay = |intervention: Intervention, observer: &mut dyn Observer| {
        let plan = plan();
        plan.faults.borrow_mut().intervene(intervention);
        let outcome = phases::run(plan, &mut host(), observer);
        extents.borrow_mut().push(Extent {
            time: outcome.ended_at,
            messages: outcome.message_count,
        });
        Some(outcome)
    };
    let log = MemoryLog::default();
    let logged_plan = Plan {
        message_log: Some(MessageLog::new(log.clone())),
        ..plan()
    };
    let history = phases::run(logged_plan, &mut host(), &mut NoopObserver).history;
    let messages = MessageTable::read(&log.0.borrow()[..]).unwrap();
    let explanation = Explanation::explain(
        Decoder::of(&UniqueIds),
        &check::check(&history, &UniqueIds, &settings, None),
        &history,
        Some(&messages),
        Some(Replayer::Bounded {
            run: &replay,
            workload: &UniqueIds,
            messages_left: budget,
        }),
    );
    (explanation.unwrap(), extents.take())
}

#[test]
fn failing_replay_stops_early_and_passing_replay_runs_to_its_end() {
    let (explanation, replays) = explain_kills(u64::MAX, u64::MAX);
    assert!(
        matches!(explanation.evidence, Some(Support::ReplayDiffers(_))),
        "{explanation:?}"
    );
    let anomaly_at = explanation.events.last().unwrap().at;
    assert!(
        (anomaly_at..TIME_LIMIT / 2).contains(&replays[0].time),
        "{replays:?}"
    );
    assert!(
        replays[1].time > TIME_LIMIT - Duration::from_secs(1),
        "{replays:?}"
    );
}

#[test]
fn bug_that_needs_no_fault_is_refuted_early() {
    let (explanation, replays) = explain_kills(300, u64::MAX);
    assert_eq!(explanation.evidence, Some(Support::NoCause));
    assert_eq!(replays.len(), 2);
    assert!(
        replays.iter().all(|replay| replay.time < TIME_LIMIT / 2),
        "{replays:?}"
    );
}

/// With a period of 1,500, a complete replay would refute the cause. Without a period, it would confirm the cause.
#[test]
fn spent_budget_neither_confirms_nor_refutes() {
    for period in [1_500, u64::MAX] {
        let (explanation, replays) = explain_kills(period, 2_000);
        assert_eq!(
            (explanation.cause_name, explanation.evidence),
            (Some("killed"), Some(Support::ReplayTooLong))
        );
        assert_eq!(
            replays.iter().map(|replay| replay.messages).sum::<u64>(),
            2_000
        );
    }
}

#[test]
fn replay_that_cannot_reach_the_anomaly_is_not_started() {
    let (explanation, replays) = explain_kills(u64::MAX, 10);
    assert_eq!(explanation.evidence, Some(Support::ReplayTooLong));
    assert!(replays.is_empty(), "{replays:?}");
}
