//! The methods specific to [`Test`], which configure its load and run real processes.

use std::fmt::Display;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Result, ensure};

use super::{Builder, Load, Run, Test};
use crate::host::{Command, ProcessHost, scratch_directory};
use crate::workload::{AnyWorkload, Settings, Workload};

/// The default number of nodes.
const NODE_COUNT: usize = 5;

impl Test {
    /// Creates a test with default settings. The caller only has to add a node implementation. The defaults are five
    /// nodes, `n0` to `n4`, with one client each, 10 operations per second for 10 s, no latency, no faults, and seed 0.
    pub fn new(workload: impl Workload + 'static) -> Test {
        Builder::with_load(Load::of(workload)).node_count(NODE_COUNT)
    }

    /// Runs this program as the nodes, one process each, in real time.
    ///
    /// ```no_run
    /// let test = eddy_bench::Test::new(eddy_bench::workload::Broadcast);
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

    /// Sets the operations per second, over all clients.
    pub fn rate(self, rate: f64) -> Test {
        self.map_load(|load| load.rate(rate))
    }

    /// Sets the length of the main phase.
    pub fn time_limit(self, time_limit: Duration) -> Test {
        self.map_load(|load| load.time_limit(time_limit))
    }

    /// Sets the number of clients.
    pub fn concurrency(self, concurrency: usize) -> Test {
        self.map_load(|load| load.concurrency(concurrency))
    }

    /// Performs the run and checks it. The standard error of processes is kept until the run ends. If the run aborts,
    /// the failure includes the last lines of that output.
    ///
    /// # Errors
    ///
    /// Returns an error if the test has no nodes, the workload cannot run with these settings, the program cannot be
    /// started, or real processes are combined with a script or outages. A run that aborts later is not an error: see
    /// [`Run::failure`].
    pub fn run(mut self) -> Result<Run> {
        let load = self.load.clone();
        self.validate(&load)?;
        let Some((program, arguments)) = self.program.take() else {
            ensure!(
                self.factory.is_some(),
                "a test needs nodes: call command or simulated"
            );
            return Ok(self.simulate(load));
        };
        ensure!(
            self.scripts.is_empty() && self.outages.is_empty(),
            "scripts and outages need virtual time: call simulated instead of command"
        );
        let command = Command::new(&program, arguments)?;
        let scratch = scratch_directory()?;
        let logs = scratch.path().join("node-logs");
        let mut host =
            ProcessHost::new(command, &self.names(), &logs)?.watch_states(self.watches_states);
        Ok(self.run_on(&mut host, load))
    }

    /// Returns the workload with its settings.
    #[doc(hidden)]
    pub fn setting(&self) -> (AnyWorkload, Settings) {
        (self.load.workload.clone(), self.settings(&self.load))
    }

    /// Performs the run for display, recording all messages and the states that nodes report.
    ///
    /// # Errors
    ///
    /// Returns an error if the test has no simulated nodes, or if the workload cannot run with these settings.
    #[doc(hidden)]
    pub fn watched(self) -> Result<Run> {
        ensure!(
            self.program.is_none(),
            "only simulated nodes can be watched here: call simulated"
        );
        self.record_all_messages().watch_states().run()
    }

    fn map_load(self, change: impl FnOnce(Load) -> Load) -> Test {
        Test {
            load: change(self.load),
            ..self
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workload::{Echo, LinKv};

    fn problem(test: Test) -> String {
        format!("{:#}", test.run().err().expect("the test cannot run"))
    }

    #[test]
    fn test_that_cannot_run_returns_the_reason() {
        assert!(problem(Test::new(Echo)).contains("call command or simulated"));
        let missing = Test::new(Echo).command("./no-such-program", [""; 0]);
        assert!(problem(missing).contains("no-such-program"));
        let one_client = Test::new(LinKv).command("./node", [""; 0]).concurrency(1);
        assert!(problem(one_client).contains("concurrency"));
        let scripted = Test::new(Echo)
            .command("./node", [""; 0])
            .script(|_| async {});
        assert!(problem(scripted).contains("need virtual time"));
    }
}
