//! Logs with one flaw each, which the checker must reject for that flaw.

mod polls;
mod storage;

use std::collections::BTreeMap;

use ::kafka::Strategy;
use eddy_bench::seed::Seed;
use eddy_bench::simulation::{Load, Run, Simulation, secs};
use eddy_bench::workload;
use glomers::prelude::*;

use crate::specimens::{Mutant, MutantSuite};
use crate::world::FaultProfile;
use polls::*;
use storage::*;

type Log = Vec<Value>;

pub static SUITE: MutantSuite = MutantSuite::new(
    &workload::Kafka,
    run::<Correct>,
    &[
        Mutant {
            flaw: "append to a log without compare-and-set",
            profile: FaultProfile::HighLatency,
            anomaly: "inconsistent-offsets",
            run: |profile, seed| run_step(Strategy::ReadWrite, profile, seed),
        },
        Mutant {
            flaw: "lose one message in a hundred",
            profile: FaultProfile::Calm,
            anomaly: "lost-write",
            run: run::<LosesOneInAHundred>,
        },
        Mutant {
            flaw: "acknowledge a message before they store it",
            profile: FaultProfile::Kills,
            anomaly: "lost-write",
            run: run::<AcknowledgesFirst>,
        },
        Mutant {
            flaw: "lose their logs when they are killed",
            profile: FaultProfile::Kills,
            anomaly: "inconsistent-offsets",
            run: |profile, seed| run_step(Strategy::Leader, profile, seed),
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
            profile: FaultProfile::Calm,
            anomaly: "poll-skip",
            run: run::<Distorted<Skips>>,
        },
        Mutant {
            flaw: "skip a message within a poll",
            profile: FaultProfile::Calm,
            anomaly: "int-poll-skip",
            run: run::<Distorted<LeavesGaps>>,
        },
        Mutant {
            flaw: "reverse a poll",
            profile: FaultProfile::Calm,
            anomaly: "int-nonmonotonic-poll",
            run: run::<Distorted<Reverses>>,
        },
        Mutant {
            flaw: "never show the newest message",
            profile: FaultProfile::Calm,
            anomaly: "unseen",
            run: run::<Distorted<HidesTheNewest>>,
        },
        Mutant {
            flaw: "have no messages at n1",
            profile: FaultProfile::Calm,
            anomaly: "unreached",
            run: run::<EmptyPollsOnOneNode>,
        },
        Mutant {
            flaw: "show a message again",
            profile: FaultProfile::Calm,
            anomaly: "nonmonotonic-poll",
            run: run::<RereadsMessages>,
        },
        Mutant {
            flaw: "show a message before it is sent",
            profile: FaultProfile::Calm,
            anomaly: "G1c-realtime",
            run: run_busy::<ReturnsUnsentMessages>,
        },
    ],
);

/// The operations of a log. Each mutant overrides some of them with a flawed version.
trait Logs: Default + 'static {
    /// Appends a message, and returns its offset.
    async fn send(&self, key: &str, msg: Value, cx: &Context) -> Result<usize> {
        Correct.send(key, msg, cx).await
    }

    /// Returns the messages from an offset on.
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

#[derive(Default)]
struct Broker<M>(M);

impl<M: Logs> Node for Broker<M> {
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

fn run<M: Logs>(profile: FaultProfile, seed: Seed) -> Run {
    run_workload(
        profile,
        Simulation::new(seed).nodes(2, |_: &Context| Broker::<M>::default()),
    )
}

/// Runs nodes whose flaw appears only with many concurrent operations.
fn run_busy<M: Logs>(profile: FaultProfile, seed: Seed) -> Run {
    let nodes = Simulation::new(seed).nodes(2, |_: &Context| Broker::<M>::default());
    let load = Load::of(workload::Kafka).rate(500.0).time_limit(secs(4));
    profile.apply_to(nodes).run(load.concurrency(4))
}

/// Runs one of the incorrect steps of the kafka lesson.
fn run_step(step: Strategy, profile: FaultProfile, seed: Seed) -> Run {
    run_workload(
        profile,
        Simulation::new(seed).nodes(2, move |cx: &Context| step.node(cx)),
    )
}

fn run_workload(profile: FaultProfile, nodes: Simulation) -> Run {
    let load = Load::of(workload::Kafka).rate(100.0).time_limit(secs(10));
    profile.apply_to(nodes).run(load.concurrency(4))
}

#[test]
fn every_mutant_is_rejected_for_its_flaw() {
    SUITE.assert_rejected();
}

#[test]
fn correct_logs_are_accepted_where_mutants_are_rejected() {
    SUITE.assert_correct_version_accepted();
}

/// The correct logs: each is stored under its key in lin-kv, and every error is reported.
#[derive(Default)]
struct Correct;

impl Logs for Correct {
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
