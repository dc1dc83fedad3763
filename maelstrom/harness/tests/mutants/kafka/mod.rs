//! Tests the checker of the kafka workload with *mutants*. A mutant is a log store with one deliberate flaw, and the
//! checker must report the anomaly that this flaw causes.

mod polls;
mod storage;

use std::collections::BTreeMap;

use ::kafka::{Settings, Strategy};
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, secs};
use eddy_harness::workload;
use glomers::prelude::*;

use crate::fault_profile::FaultProfile;
use crate::suite::{Mutant, MutantSuite};
use polls::*;
use storage::*;

type Log = Vec<Value>;

/// The correct store and its mutants. Each `flaw` completes the phrase "nodes that ...".
pub(crate) static SUITE: MutantSuite = MutantSuite::new(
    &workload::Kafka,
    run::<Correct>,
    &[
        Mutant {
            flaw: "append to a log without compare-and-set",
            profile: FaultProfile::HighLatency,
            anomaly: "inconsistent-offsets",
            run: |profile, seed| run_lesson_solution(Strategy::ReadWrite, profile, seed),
        },
        Mutant {
            flaw: "lose one message in a hundred",
            profile: FaultProfile::NoFaults,
            anomaly: "lost-write",
            run: run::<LosesOneInAHundred>,
        },
        Mutant {
            flaw: "acknowledge a message before they store it",
            profile: FaultProfile::Kills,
            anomaly: "lost-write",
            run: run::<AcknowledgesEarly>,
        },
        Mutant {
            flaw: "lose their logs when they are killed",
            profile: FaultProfile::Kills,
            anomaly: "inconsistent-offsets",
            run: |profile, seed| run_lesson_solution(Strategy::Leader, profile, seed),
        },
        Mutant {
            flaw: "retry a send that may have succeeded",
            profile: FaultProfile::HighLatency,
            anomaly: "duplicate",
            run: run::<RetriesSends>,
        },
        Mutant {
            flaw: "report a definite error for a send that may have succeeded",
            profile: FaultProfile::HighLatency,
            anomaly: "G1a",
            run: run::<ReportsFalseFailures>,
        },
        Mutant {
            flaw: "skip a message between two polls",
            profile: FaultProfile::NoFaults,
            anomaly: "poll-skip",
            run: run::<DistortedPolls<SkipsFirstMessage>>,
        },
        Mutant {
            flaw: "skip a message within a poll",
            profile: FaultProfile::NoFaults,
            anomaly: "int-poll-skip",
            run: run::<DistortedPolls<SkipsMiddleMessage>>,
        },
        Mutant {
            flaw: "reverse a poll",
            profile: FaultProfile::NoFaults,
            anomaly: "int-nonmonotonic-poll",
            run: run::<DistortedPolls<ReversesMessages>>,
        },
        Mutant {
            flaw: "never show the newest message",
            profile: FaultProfile::NoFaults,
            anomaly: "unseen",
            run: run::<DistortedPolls<HidesNewestMessage>>,
        },
        Mutant {
            flaw: "have no messages at n1",
            profile: FaultProfile::NoFaults,
            anomaly: "unreached",
            run: run::<EmptyPollsOnOneNode>,
        },
        Mutant {
            flaw: "show a message again",
            profile: FaultProfile::NoFaults,
            anomaly: "nonmonotonic-poll",
            run: run::<RereadsMessages>,
        },
        Mutant {
            flaw: "show a message before it is sent",
            profile: FaultProfile::NoFaults,
            anomaly: "G1c-realtime",
            run: run_at_high_rate::<ReturnsUnsentMessages>,
        },
    ],
);

/// A store of logs, one per key. The default methods are correct, and each mutant replaces some of them with flawed
/// versions.
trait LogStore: Default + 'static {
    /// Appends a message, and returns its offset.
    async fn send(&self, key: &str, msg: Value, cx: &Context) -> Result<usize> {
        Correct.send(key, msg, cx).await
    }

    /// Returns the messages at offset `from` and later, each with its offset.
    async fn poll(&self, key: &str, from: usize, cx: &Context) -> Result<Vec<(usize, Value)>> {
        Correct.poll(key, from, cx).await
    }
}

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    Send { key: String, msg: Value },
    Poll { offsets: BTreeMap<String, usize> },
    CommitOffsets {},
    ListCommittedOffsets {},
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Reply {
    SendOk {
        offset: usize,
    },
    PollOk {
        msgs: BTreeMap<String, Vec<(usize, Value)>>,
    },
    CommitOffsetsOk {},
    ListCommittedOffsetsOk {
        offsets: BTreeMap<String, usize>,
    },
}

/// A node that serves the kafka workload from the log store `S`.
#[derive(Default)]
struct Broker<S>(S);

impl<S: LogStore> Node for Broker<S> {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Reply> {
        Ok(match request {
            Request::Send { key, msg } => Reply::SendOk {
                offset: self.0.send(&key, msg, cx).await?,
            },
            Request::Poll { offsets } => {
                let mut msgs = BTreeMap::new();
                for (key, from) in offsets {
                    let messages = self.0.poll(&key, from, cx).await?;
                    if !messages.is_empty() {
                        msgs.insert(key, messages);
                    }
                }
                Reply::PollOk { msgs }
            }
            Request::CommitOffsets {} => Reply::CommitOffsetsOk {},
            Request::ListCommittedOffsets {} => Reply::ListCommittedOffsetsOk {
                offsets: BTreeMap::new(),
            },
        })
    }
}

fn run<S: LogStore>(profile: FaultProfile, seed: Seed) -> Run {
    run_workload(
        profile,
        Simulation::new(seed).nodes(2, |_: &Context| Broker::<S>::default()),
    )
}

/// Like `run`, but at a high request rate. Some flaws appear only when many operations are concurrent.
fn run_at_high_rate<S: LogStore>(profile: FaultProfile, seed: Seed) -> Run {
    let simulation = Simulation::new(seed).nodes(2, |_: &Context| Broker::<S>::default());
    let load = Load::of(workload::Kafka).rate(500.0).time_limit(secs(4));
    profile.apply_to(simulation).run(load.concurrency(4))
}

/// Runs one of the deliberately incorrect solutions from the kafka lesson.
fn run_lesson_solution(strategy: Strategy, profile: FaultProfile, seed: Seed) -> Run {
    run_workload(
        profile,
        Simulation::new(seed).nodes(2, move |cx: &Context| {
            strategy.node(cx, Settings::default())
        }),
    )
}

fn run_workload(profile: FaultProfile, simulation: Simulation) -> Run {
    let load = Load::of(workload::Kafka).rate(100.0).time_limit(secs(10));
    profile.apply_to(simulation).run(load.concurrency(4))
}

#[test]
fn every_mutant_shows_its_expected_anomaly() {
    SUITE.assert_mutants_rejected();
}

#[test]
fn correct_version_is_accepted() {
    SUITE.assert_correct_version_accepted();
}

/// The correct store. It stores each log as a single value in lin-kv, and returns all errors to the client.
#[derive(Default)]
struct Correct;

impl LogStore for Correct {
    async fn send(&self, key: &str, msg: Value, cx: &Context) -> Result<usize> {
        let append = |log: Option<Log>| {
            let mut log = log.unwrap_or_default();
            log.push(msg.clone());
            log
        };
        Ok(cx.lin_kv().update(key, append).await?.len() - 1)
    }

    async fn poll(&self, key: &str, from: usize, cx: &Context) -> Result<Vec<(usize, Value)>> {
        let log: Log = cx.lin_kv().read(key).await?.unwrap_or_default();
        Ok(log.into_iter().enumerate().skip(from).collect())
    }
}
