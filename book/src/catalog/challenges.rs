//! The list of challenges. Add an entry here for each new challenge.
//!
//! Each challenge has a lesson in the book. A lesson presents a sequence of node implementations, called *steps*, and
//! ends with the full solution.

use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use clap::ValueEnum;
use eddy_harness::simulation::ms;
use eddy_harness::workload::{self, Source, Workload};
use glomers::{AnyNode, Context, Disks, IntoNode, Result};
use raft::Options;

use super::{Challenge, MakeNode, Setting, Step, steps_from_enum};

/// The time that a simulated disk of Raft takes to make a write durable.
const SYNC_TIME: Duration = ms(1);

/// The parameters of a five-node run. The request rate is low, so that the book's readers can follow each message.
const FIVE_NODES: Setting = Setting {
    nodes: 5,
    rate: 3.0,
    latency_ms: 100,
    seconds: 12,
};

/// The parameters of a three-node run. A smaller cluster would lose its majority if one node failed.
const THREE_NODES: Setting = Setting {
    nodes: 3,
    rate: 5.0,
    latency_ms: 20,
    ..FIVE_NODES
};

/// Returns all challenges in reading order.
pub fn all() -> Vec<Challenge> {
    vec![
        challenge(
            "echo",
            workload::Echo,
            // The lesson's `by_hand` step is not listed, because it is a standalone program that cannot run in the
            // simulator.
            vec![Step::new(
                "runtime",
                "The runtime, which calls the node",
                Setting {
                    nodes: 1,
                    ..FIVE_NODES
                },
                |_| any_node(echo::Echo),
            )],
        ),
        challenge(
            "unique-ids",
            workload::UniqueIds,
            steps_from_enum(THREE_NODES, |step: unique_ids::Strategy, cx| step.node(cx)),
        ),
        challenge(
            "broadcast",
            workload::Broadcast,
            steps_from_enum(FIVE_NODES, |step: broadcast::Strategy, cx| {
                step.node(cx, broadcast::Pace::BALANCED)
            }),
        ),
        challenge(
            "g-counter",
            workload::GCounter,
            steps_from_enum(THREE_NODES, |step: g_counter::Strategy, cx| {
                step.node(cx, g_counter::Options::default())
            }),
        ),
        challenge(
            "kafka",
            workload::Kafka,
            steps_from_enum(THREE_NODES, |step: kafka::Strategy, cx| {
                step.node(cx, kafka::Settings::default())
            }),
        ),
        challenge(
            "txn-rw-register",
            workload::TxnRwRegister,
            steps_from_enum(THREE_NODES, |step: txn_rw_register::Strategy, cx| {
                step.node(cx, txn_rw_register::ROUND)
            }),
        )
        .with_options(&[("consistency-models", "monotonic-atomic-view")]),
        challenge(
            "g-set",
            workload::GSet,
            steps_from_enum(FIVE_NODES, |step: g_set::Strategy, cx| {
                step.node(cx, g_set::ROUND)
            }),
        ),
        challenge(
            "pn-counter",
            workload::PnCounter,
            steps_from_enum(FIVE_NODES, |step: pn_counter::Strategy, cx| {
                step.node(cx, pn_counter::ROUND)
            }),
        ),
        challenge("lin-kv", workload::LinKv, lin_kv_steps()),
        challenge("raft", workload::LinKv, vec![raft_step()]),
        challenge(
            "txn-list-append",
            workload::TxnListAppend,
            list_append_steps(),
        ),
        challenge(
            "leader-election",
            workload::LeaderElection,
            leader_election_steps(),
        ),
        challenge("orders", workload::Orders, orders_steps()),
        challenge(
            "jobs",
            workload::Jobs,
            steps_from_enum(FIVE_NODES, |step: jobs::Strategy, cx| Ok(step.node(cx))),
        )
        // With 100 ms per unit of work, an average job takes about a third of a second. Such slow jobs keep the number
        // of jobs in a run small.
        .with_options(&[("ms-per-unit", "100")]),
    ]
}

fn challenge(name: &'static str, workload: impl Workload + 'static, steps: Vec<Step>) -> Challenge {
    let requests = workload.requests().into_iter();
    let client_requests = requests.filter(|spec| spec.from == Source::Client);
    Challenge {
        name,
        requests: client_requests.collect(),
        workload: Arc::new(workload),
        options: &[],
        steps,
    }
}

impl Challenge {
    fn with_options(self, options: &'static [(&'static str, &'static str)]) -> Challenge {
        Challenge { options, ..self }
    }
}

fn any_node(node: impl IntoNode) -> Result<AnyNode> {
    node.into_node().map(AnyNode::new)
}

/// Creates a step whose nodes' disks take [`SYNC_TIME`] for a sync.
fn step_with_slow_disks(
    name: &str,
    summary: &str,
    setting: Setting,
    make_node: impl Fn(&Context) -> Result<AnyNode> + Copy + 'static,
) -> Step {
    Step::with_node_factory(name, summary, setting, move || -> MakeNode {
        let disks = Disks::new(SYNC_TIME);
        Rc::new(move |cx| {
            // Opening a disk consumes a random number. Every step opens one, so that all get the same numbers.
            cx.set_disk(disks.for_node(cx));
            make_node(cx)
        })
    })
}

/// Creates such a step for each variant of the enum `S`.
fn steps_with_slow_disks<S: ValueEnum + Copy + 'static>(
    setting: Setting,
    make_node: impl Fn(S, &Context) -> Result<AnyNode> + Copy + 'static,
) -> Vec<Step> {
    let steps = super::variants::<S>().map(|(strategy, name, summary)| {
        step_with_slow_disks(&name, &summary, setting, move |cx| make_node(strategy, cx))
            .with_aliases_of(strategy)
    });
    steps.collect()
}

fn raft_step() -> Step {
    let setting = Setting {
        nodes: 5,
        ..THREE_NODES
    };
    step_with_slow_disks("raft", "A log that a majority agrees on", setting, |cx| {
        let options = Options::with_request_timeout(lin_kv::REQUEST_TIMEOUT);
        any_node(lin_kv::LinKv::new(cx, options))
    })
}

fn lin_kv_steps() -> Vec<Step> {
    use lin_kv::{REQUEST_TIMEOUT, Strategy, Watched};

    let mut steps = steps_with_slow_disks(THREE_NODES, |step: Strategy, cx| {
        let options = Options::with_request_timeout(REQUEST_TIMEOUT);
        step.node(cx, options)
    });
    // `no-term-check` is a copy of the step `simple` with one deliberate bug: it commits a log entry without checking
    // the entry's term.
    let flawed_step = step_with_slow_disks(
        "no-term-check",
        "The simple Raft without the term check. Wrong: a committed entry can be overwritten",
        THREE_NODES,
        |cx| any_node(Watched::without_term_check(cx)),
    );
    // Keep the full solution as the last step.
    steps.insert(steps.len() - 1, flawed_step);
    steps
}

fn list_append_steps() -> Vec<Step> {
    use txn_list_append::{REQUEST_TIMEOUT, Strategy};

    steps_with_slow_disks(THREE_NODES, |step: Strategy, cx| {
        let options = Options::with_request_timeout(REQUEST_TIMEOUT);
        step.node(cx, options)
    })
}

fn leader_election_steps() -> Vec<Step> {
    use leader_election::{Clock, Strategy, Timing};

    let setting = Setting {
        nodes: 5,
        ..THREE_NODES
    };
    steps_with_slow_disks(setting, |step: Strategy, cx| {
        let clock = Clock::at_rate(1.0);
        step.node(cx, None, Timing::default(), clock)
    })
}

fn orders_steps() -> Vec<Step> {
    use orders::archive::MemoryFiles;
    use orders::{Options, Strategy};

    let setting = Setting {
        nodes: 5,
        ..THREE_NODES
    };
    let steps = super::variants::<Strategy>().map(|(strategy, name, summary)| {
        Step::with_node_factory(&name, &summary, setting, move || {
            let disks = Disks::new(SYNC_TIME);
            let files = MemoryFiles::new(SYNC_TIME);
            Rc::new(move |cx| {
                disks.attach(cx);
                strategy.node(cx, files.of(cx.id()), &Options::default())
            })
        })
        .with_aliases_of(strategy)
    });
    steps.collect()
}
