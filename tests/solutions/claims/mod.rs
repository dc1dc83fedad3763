//! Tests the solutions under the faults that they claim to tolerate, for safety and for progress.

mod backlog;
mod combined_faults;
mod crashes;
mod gray_failures;
mod lasting_fault;
mod table;

use std::rc::Rc;
use std::time::Duration;

use book::catalog::{Challenge, challenge};
use eddy_harness::simulation::{Load, ms};
use eddy_harness::steering::{Command, Schedule, ScheduledCommand};
use glomers::{AnyNode, Context, Result};

use self::table::Row;

// `challenges/README.md` states the conditions of these tests. Keep it up to date with them.

/// The highest mean latency. The tests of Maelstrom's options cover slow networks.
const MAX_LATENCY: Duration = ms(20);

/// The operations per second of [`Row::load`].
const RATE: f64 = 20.0;

impl Row {
    fn catalog_entry(&self) -> Challenge {
        challenge(&self.challenge).expect("the challenge is in the book's catalog")
    }

    /// Returns the function that creates the nodes of one run.
    fn node_factory(&self) -> impl Fn(&Context) -> Result<AnyNode> + Clone + use<> {
        // The catalog has only the hardened echo.
        let make_node = if self.challenge == "echo" {
            Rc::new(|_: &Context| Ok(AnyNode::new(echo::SimpleEcho)))
        } else {
            let steps = self.catalog_entry().steps;
            let step = steps.iter().find(|step| step.name == "simple");
            step.expect("the challenge has that strategy")
                .node_factory()
        };
        move |cx| make_node(cx)
    }

    /// Returns a light load, which a node can serve even if it is cut off.
    fn load(&self) -> Load {
        let challenge = self.catalog_entry();
        let load = challenge.options.iter().fold(
            Load::of_any(challenge.workload).rate(RATE),
            |load, (name, value)| load.option(name, value),
        );
        if self.has_queues() {
            // The longest job takes 2 s.
            load.option("ms-per-unit", 20)
                .option("capacities", 4)
                .option("skew", 0.3)
                .option("load", 0.1)
        } else {
            load
        }
    }

    /// Returns whether requests wait for a limited capacity. The workload's options then replace its rate.
    fn has_queues(&self) -> bool {
        self.challenge == "jobs"
    }
}

fn node_names(count: usize) -> Vec<String> {
    (0..count).map(|index| format!("n{index}")).collect()
}

fn schedule(mut timeline: Vec<(Duration, Command)>) -> Schedule {
    timeline.sort_by_key(|(at, _)| *at);
    Schedule::new(
        timeline
            .into_iter()
            .map(|(at, command)| ScheduledCommand { at, command }),
    )
}

fn cut(senders: &[String], receivers: &[String], one_way: bool) -> Command {
    Command::Cut {
        groups: vec![senders.to_vec(), receivers.to_vec()],
        one_way,
    }
}
