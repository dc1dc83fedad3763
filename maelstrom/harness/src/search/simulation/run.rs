//! The assertions and metrics that a test in Rust uses on a [`Run`].

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use crate::analysis::ending::{Conclusion, Ending, Observations};
use crate::analysis::run::{PendingRun, Run};
use crate::cluster::host::Host;
use crate::cluster::net::{FaultCounts, Journal};
use crate::cluster::trace::NodeState;
use crate::history::{History, Kind};
use crate::run::check::log::ErrorType;
use crate::run::check::set_full::SetAnalysis;
use crate::run::check::{Analysis, Availability, Results, Verdict};
use crate::run::observer::NoopObserver;
use crate::run::phases::{self, Plan, Recovery};
use crate::run::warning::{Warning, WarningKind, Weight};
use crate::tools::panics;

/// Returns the first index at which two lists differ, and their items at that index.
fn first_difference<T: PartialEq>([a, b]: [&[T]; 2]) -> Option<(usize, [Option<&T>; 2])> {
    (0..a.len().max(b.len()))
        .map(|index| (index, [a.get(index), b.get(index)]))
        .find(|(_, [a, b])| a != b)
}

impl Run {
    /// Executes a plan and checks the outcome. `host` is the environment that runs the nodes. All messages are kept in
    /// memory.
    #[doc(hidden)]
    pub fn perform(mut plan: Plan, mut host: impl Host, description: String) -> Run {
        let pending = PendingRun::new(&plan, description).in_memory(&mut plan);
        pending.check(phases::run(plan, &mut host, &mut NoopObserver))
    }

    /// Fails the test. The message has the seed, the problem, and where the nodes wait.
    fn fail(&self, problem: String) -> ! {
        let headline = format!("seed {}: {}", self.start.seed, self.description());
        let lines = [vec![headline, problem], self.stacks().lines()].concat();
        panic!("{}", lines.join("\n"));
    }

    /// Asserts that the run passes as a run of `eddy test 3c` does, apart from the challenge's limits. The run must be
    /// valid, and no warning may prove a bug. If the run has a [convergence check](super::Simulation::check_convergence),
    /// that check must have seen the cluster work.
    pub fn assert_passed(&self) {
        let conclusion = self.ending().conclusion();
        if conclusion == Conclusion::Passed {
            return;
        }
        self.assert_valid();
        let warnings = Vec::from_iter(self.warnings().iter().map(Warning::to_string));
        self.fail(format!(
            "the run is valid, but did not pass ({conclusion:?}):\n{}",
            warnings.join("\n")
        ));
    }

    /// Returns how the run ended, by the rules for a run of a swarm.
    #[doc(hidden)]
    pub fn ending_in_swarm(&self) -> Ending {
        let mut observations = Observations::of(&self.results);
        observations.rules.looks_only_for_bugs = true;
        observations.ending(self.warnings())
    }

    /// Asserts that no node crashed, even after the history, and that all checkers accept the run. The panic message
    /// explains the failure.
    pub fn assert_valid(&self) {
        self.assert_not_aborted();
        self.assert_verdict(self.verdict(), self.results.explanation());
    }

    /// Asserts that the run completed and that the workload's checker accepts it. The other checkers are ignored.
    ///
    /// Use this instead of `assert_valid` if frequent faults can prevent progress. Unlike `assert_valid`, this method
    /// accepts a run in which some kinds of operation never succeed.
    ///
    /// This method also accepts the verdict `Unknown` if there may have been nothing to check. That is the case if
    /// fewer than two operations succeeded, or if the run has [scripted clients](super::Load::client).
    pub fn assert_safe(&self) {
        self.assert_not_aborted();
        let analysis = self.results.workload();
        let ok_operations = self.history().iter().filter(|op| op.kind == Kind::Ok);
        let may_be_unknown = self.start.has_scripted_clients || ok_operations.take(2).count() < 2;
        if analysis.verdict() == Verdict::Unknown && may_be_unknown {
            return;
        }
        self.assert_verdict(analysis.verdict(), analysis.explanation());
    }

    fn assert_not_aborted(&self) {
        if let Some(failure) = &self.outcome.failure {
            self.fail(format!("the run was aborted: {failure:#}"));
        }
        let mut warnings = self.warnings().iter();
        if let Some(crash) = warnings.find(|warning| warning.kind == WarningKind::AbortedCheck) {
            self.fail(format!(
                "the run was aborted after its history: {}",
                crash.first
            ));
        }
    }

    fn assert_verdict(&self, verdict: Verdict, explanation: Option<String>) {
        let summary = match verdict {
            Verdict::Valid => return,
            Verdict::Invalid => "the run is invalid",
            Verdict::Unknown => "it is unknown whether the run is valid",
        };
        self.fail(format!("{summary}: {}", explanation.unwrap_or_default()));
    }

    /// Asserts that both runs have the same operations and the same recorded messages. The panic message shows the
    /// first difference.
    pub fn assert_same(&self, other: &Run) {
        let seed = self.start.seed;
        let events = [self, other].map(|run| run.journal().events());
        if let Some((index, [left, right])) = first_difference(events) {
            panic!("seed {seed}: event {index} differs: {left:?} and {right:?}");
        }
        let operations = [self, other].map(|run| run.history().iter().collect::<Vec<_>>());
        if let Some((index, [left, right])) = first_difference([&operations[0], &operations[1]]) {
            panic!("seed {seed}: operation {index} differs: {left:?} and {right:?}");
        }
        assert_eq!(self.virtual_time(), other.virtual_time(), "seed {seed}");
    }

    /// Returns the verdict. An aborted run is invalid.
    pub fn verdict(&self) -> Verdict {
        match self.outcome.failure {
            Some(_) => Verdict::Invalid,
            None => self.results.verdict(),
        }
    }

    /// Returns the checker results and the history, or `None` if the run aborted.
    pub(super) fn into_checked_history(self) -> Option<(Results, History)> {
        let is_complete = self.failure().is_none();
        is_complete.then(|| (self.results, self.outcome.history.clone()))
    }

    /// Returns the journal, which holds the message counts and the recorded send and receive events.
    pub fn journal(&self) -> &Journal {
        &self.outcome.journal
    }

    /// Returns the states that the nodes reported, in chronological order. States are recorded only with
    /// [`watch_states`](super::Simulation::watch_states).
    #[doc(hidden)]
    pub fn states(&self) -> &[NodeState] {
        &self.outcome.states
    }

    /// Returns the number of messages affected by each kind of network fault.
    pub fn net(&self) -> FaultCounts {
        self.outcome.fault_counts
    }

    /// Returns a hash of the operation times, the message counts and the virtual time.
    pub(super) fn fingerprint(&self) -> u64 {
        let times = self.history().iter().map(|op| op.time.as_nanos() as u64);
        let counts = self.journal().all();
        let parts = times.chain([
            counts.sent,
            counts.received,
            self.virtual_time().as_nanos() as u64,
        ]);
        parts.fold(0, |hash: u64, part| {
            hash.rotate_left(5).wrapping_mul(31).wrapping_add(part)
        })
    }

    /// Returns the names of the problems that made the run fail, such as anomalies or `aborted`. If there are none,
    /// returns the warnings that prove or suggest a bug.
    ///
    /// The Kafka anomaly `unseen` means that an acknowledged message never appeared in a poll. Even correct nodes cause
    /// this anomaly when their clients get no replies, so it is omitted if the run has other problems.
    pub(super) fn failure_kinds(&self) -> BTreeSet<String> {
        if let Some(failure) = self.failure() {
            // A panic on another line is another bug.
            let kind = match panics::location(&format!("{failure:#}")) {
                Some(location) => format!("aborted at {location}"),
                None => "aborted".to_owned(),
            };
            return [kind].into();
        }
        let mut failures = self.results().workload_failures();
        if failures.len() > 1 {
            failures.remove(ErrorType::Unseen.name());
        }
        // Low availability counts as a failure only if every operation had to succeed (`Total`). Shrinking looks for a
        // smaller run that fails in the same way, and a requirement such as 90% success is meaningless in a very small
        // run.
        let availability = self.results().availability();
        if failures.is_empty()
            && availability.required == Some(Availability::Total)
            && availability.verdict() == Verdict::Invalid
        {
            failures.insert("availability".to_owned());
        }
        if failures.is_empty() {
            return self.bug_warning_kinds();
        }
        failures
    }

    /// Returns the names of the warnings that prove or suggest a bug. If the cluster stalled, each
    /// name includes the symptom of the stall.
    fn bug_warning_kinds(&self) -> BTreeSet<String> {
        let suffix = match &self.outcome.recovery_record.stall {
            Some(stall) => format!(" with {:?}", stall.symptom),
            None => String::new(),
        };
        self.warnings()
            .iter()
            .filter(|warning| warning.kind.weight() != Weight::Note)
            .map(|warning| format!("{}{suffix}", warning.kind))
            .collect()
    }

    /// Stores this failed run under `$EDDY_REPORT_DIR`. `command` is the command line that replays the run. Returns a
    /// line for the user, which says either how to render the run's report or why the run could not be stored.
    pub(super) fn store_failed_run(&self, command: &str) -> String {
        let root = std::env::var_os("EDDY_REPORT_DIR").unwrap_or_else(|| "store".into());
        match self.store(Path::new(&root), self.metadata(Some(command)), None) {
            Ok(results_path) => {
                let run_dir = results_path.parent().unwrap_or(&results_path).display();
                format!("its page: `eddy analyze {run_dir} --report {run_dir}` draws it")
            }
            Err(error) => format!("its page: not written: {error:#}"),
        }
    }

    /// Returns whether the recovery check injected an outage.
    #[doc(hidden)]
    pub fn has_outage(&self) -> bool {
        self.outcome.recovery_record.has_outage()
    }

    /// Returns how many times a node was killed.
    pub fn kills(&self) -> usize {
        self.outcome.kills
    }

    /// Returns how many times a node was paused.
    pub fn pauses(&self) -> usize {
        self.outcome.pauses
    }

    /// Returns how the cluster recovered from the run's faults, and from any [outages](super::Simulation::outages)
    /// (extra faults that are injected after the run).
    ///
    /// # Panics
    ///
    /// Panics if the [convergence check](super::Simulation::check_convergence), which measures the recovery, has no
    /// result. The panic message says why.
    pub fn recovery(&self) -> &Recovery {
        self.outcome.recovery.as_ref().unwrap_or_else(|reason| {
            panic!(
                "seed {}: {}\nthe recovery is unknown: {reason}",
                self.start.seed,
                self.description()
            )
        })
    }

    /// Like [`recovery`](Run::recovery), but returns `None` instead of panicking.
    pub fn try_recovery(&self) -> Option<&Recovery> {
        self.outcome.recovery.as_ref().ok()
    }

    /// Returns the number of protocol violations by nodes.
    pub fn protocol_violations(&self) -> usize {
        self.outcome.protocol_violations()
    }

    /// Returns the virtual time that elapsed during the run.
    pub fn virtual_time(&self) -> Duration {
        self.outcome.elapsed
    }

    /// Returns how many operations the clients invoked.
    pub fn operations(&self) -> usize {
        self.outcome.operations()
    }

    /// Returns the number of server-to-server messages per client operation.
    ///
    /// # Panics
    ///
    /// Panics if there were no operations.
    pub fn messages_per_op(&self) -> f64 {
        let per_op = self
            .outcome
            .journal
            .servers
            .per_op(self.outcome.operations());
        f64::from(per_op.expect("the run had operations"))
    }

    /// Returns a quantile of the stable latencies. In a set workload, a value becomes *stable* once every later read
    /// returns it. Its stable latency is the time from adding the value until then.
    ///
    /// # Panics
    ///
    /// Panics if the workload is not a set workload, or if no value ever became stable.
    pub fn stable_latency(&self, quantile: f64) -> Duration {
        let set_analysis = self
            .results
            .workload_as::<SetAnalysis>()
            .expect("the workload is a set");
        set_analysis
            .stable_latency(quantile)
            .expect("some value became stable")
    }

    /// Returns a quantile of the connected latencies: the time from a write's acknowledgement until the last read that
    /// provably misses it. The clock stops while a fault separates the reader from the node that received the write.
    /// Sets, g-counter, kafka and txn-rw-register have this latency.
    ///
    /// # Panics
    ///
    /// Panics for any other workload, if no value of a set ever became stable, if another write was never seen or no
    /// read could have missed one, or if a custom partition does not record which links it cuts.
    pub fn connected_latency(&self, quantile: f64) -> Duration {
        let latency = match self.results.workload_as::<SetAnalysis>() {
            Some(set_analysis) => set_analysis.connected_latency(quantile),
            None => self.results.staleness().latency(quantile),
        };
        latency.expect("the writes became visible, and the history says which links were cut")
    }

    /// Returns the fraction of operations that succeeded.
    pub fn ok_fraction(&self) -> f64 {
        f64::from(self.results.availability().ok_fraction())
    }

    /// Returns a quantile of the latencies of one kind of operation. `f` names the kind, such as `read`. Only
    /// successful operations count.
    ///
    /// # Panics
    ///
    /// Panics if no such operation succeeded.
    pub fn latency_of(&self, f: &str, quantile: f64) -> Duration {
        let latencies = self.history().ok_latencies(Some(f));
        let latency = latencies.quantile(quantile);
        latency.expect("some operation ended ok")
    }
}
