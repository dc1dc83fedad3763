//! The builder methods that are specific to [`Test`]. A `Test` shares its other methods with `Simulation`. Unlike a
//! `Simulation`, a `Test` stores its own *load* (a workload and its settings), and can run nodes as real processes.

use std::fmt::Display;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Result, ensure};

use super::{Builder, Load, Run, Test};
use crate::cluster::host::Cancellation;
use crate::cluster::host::{Command, ProcessHost, scratch_directory};
use crate::run::workload::{AnyWorkload, Settings, Workload};

/// The default number of nodes.
const DEFAULT_NODE_COUNT: usize = 5;

impl Test {
    /// Creates a test with default settings. The caller only has to add a node implementation.
    ///
    /// By default, there are five nodes, `n0` to `n4`, with one client each. The clients invoke a total of 10
    /// operations per second for 10 s. There is no latency, there are no faults, and the seed is 0.
    pub fn new(workload: impl Workload + 'static) -> Test {
        Builder::with_load(Load::of(workload)).node_count(DEFAULT_NODE_COUNT)
    }

    /// Makes each node a separate process that runs `program` in real time.
    ///
    /// ```no_run
    /// let test = eddy_harness::Test::new(eddy_harness::workload::Broadcast);
    /// test.command("./my-node", ["--verbose"]).run()?.assert_valid();
    /// # anyhow::Ok(())
    /// ```
    pub fn command<A: Into<String>>(
        mut self,
        program: impl Into<PathBuf>,
        arguments: impl IntoIterator<Item = A>,
    ) -> Test {
        let arguments = arguments.into_iter().map(Into::into).collect();
        self.program = Some((program.into(), arguments));
        self
    }

    /// Sets an option of the workload, such as `key-count`.
    ///
    /// # Panics
    ///
    /// Panics if the workload has no such option, or if the value is invalid.
    pub fn option(self, name: &str, value: impl Display) -> Test {
        self.map_load(|load| load.option(name, value))
    }

    /// Sets the number of operations per second, across all clients.
    pub fn rate(self, rate: f64) -> Test {
        self.map_load(|load| load.rate(rate))
    }

    /// Sets the length of the main phase, in which clients generate operations.
    pub fn time_limit(self, time_limit: Duration) -> Test {
        self.map_load(|load| load.time_limit(time_limit))
    }

    /// Sets the number of clients.
    pub fn concurrency(self, concurrency: usize) -> Test {
        self.map_load(|load| load.concurrency(concurrency))
    }

    /// Runs the test and checks its history. If the nodes are processes, their stderr output is kept until the run
    /// ends. If the run aborts, the description of the failure includes the last lines of that output.
    ///
    /// # Errors
    ///
    /// Returns an error if the test has no nodes, if the workload cannot run with these settings, or if the program
    /// cannot be started. Also returns an error if the nodes are processes and the test uses `script` or `outages`,
    /// because those two methods need virtual time.
    ///
    /// If a run starts and then aborts, this method still returns `Ok`, and [`Run::failure`] describes the cause.
    pub fn run(mut self) -> Result<Run> {
        let load = self.load.clone();
        self.validate(&load)?;
        let Some((program, arguments)) = self.program.take() else {
            ensure!(
                self.node_factory.is_some(),
                "a test needs nodes: call command or simulated"
            );
            return Ok(self.simulate(load));
        };
        ensure!(
            self.fault_scripts.is_empty() && self.outages.is_empty(),
            "scripts and outages need virtual time: call simulated instead of command"
        );
        let command = Command::new(&program, arguments)?;
        let scratch_dir = scratch_directory()?;
        let log_dir = scratch_dir.path().join("node-logs");
        let mut host = ProcessHost::new(
            command.into(),
            Cancellation::default(),
            &self.node_names(),
            &log_dir,
        )?
        .watch_states(self.watches_states);
        Ok(self.run_on(&mut host, load))
    }

    /// Returns the workload and its settings, with the defaults filled in.
    #[doc(hidden)]
    pub fn workload_and_settings(&self) -> (AnyWorkload, Settings) {
        (self.load.workload.clone(), self.settings(&self.load))
    }

    /// Runs the test and records all messages and node states, so that the run can be visualized.
    ///
    /// # Errors
    ///
    /// Returns an error if the test has no simulated nodes, or if the workload cannot run with these settings.
    #[doc(hidden)]
    pub fn run_and_record(self) -> Result<Run> {
        ensure!(
            self.program.is_none(),
            "only simulated nodes can be watched here: call simulated"
        );
        self.record_all_messages().watch_states().run()
    }

    fn map_load(self, update: impl FnOnce(Load) -> Load) -> Test {
        Test {
            load: update(self.load),
            ..self
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::workload::{Echo, LinKv};

    fn error_message(test: Test) -> String {
        format!("{:#}", test.run().err().expect("the test cannot run"))
    }

    #[test]
    fn invalid_test_returns_a_descriptive_error() {
        assert!(error_message(Test::new(Echo)).contains("call command or simulated"));
        let missing_program = Test::new(Echo).command("./no-such-program", [""; 0]);
        assert!(error_message(missing_program).contains("no-such-program"));
        let one_client = Test::new(LinKv).command("./node", [""; 0]).concurrency(1);
        assert!(error_message(one_client).contains("concurrency"));
        let with_script = Test::new(Echo)
            .command("./node", [""; 0])
            .script(|_| async {});
        assert!(error_message(with_script).contains("need virtual time"));
    }
}
