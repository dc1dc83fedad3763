//! Prints the result of `eddy test NAME --swarm`. A *swarm* searches for bugs with many short runs. A run's seed
//! determines the cluster configuration and the faults. The report shows the first bug, if any, and what the search
//! covered.

use std::collections::BTreeMap;

use eddy_harness::run::warning::WarningKind;
use eddy_harness::tools::terminal::print;
use eddy_harness::tools::text::{counted, list};
use serde::Serialize;
use serde_json::{Value as Json, json};

use super::challenge::{build_error, crash_details, last_screen, protocol_command, replay_command};
use super::recovery::Recoveries;
use super::warnings::warning_lines;
use super::{crashes, headline_status};
use crate::results::{Harness, RunResult, SuiteResult, is_handler_problem};
use crate::run::{Line, detail_lines};
use crate::scheduler::{Strategies, Strategy};
use crate::seed::Seed;
use crate::spec::{Reporting, RunPlan, Seeds, TestConfig, own_program_name, shell_quote};
use crate::table::{Table, align_columns, wrap_text};

/// If a swarm finds no bug, the report suggests a longer search, in which the number of runs is multiplied by this
/// factor.
const LONGER_SEARCH_FACTOR: u64 = 10;

/// The report that is printed after a swarm. It holds the swarm's result and command-line options.
pub(super) struct SwarmReport<'a> {
    /// The name of the challenge or workload, as the user typed it.
    pub name: &'a str,
    /// The options that the user passed.
    pub config: &'a TestConfig,
    pub reporting: &'a Reporting,
    pub strategies: &'a Strategies,
    pub result: &'a SuiteResult,
}

/// A summary of the runs that used one strategy. A *strategy* is a way of searching for bugs, such as injecting random
/// faults or applying a high load.
///
/// Each `[usize; 2]` holds the minimum and the maximum across the runs. The field names are the keys in the JSON
/// output.
#[derive(Default, Serialize)]
#[serde(rename_all = "kebab-case")]
struct Coverage {
    strategy: &'static str,
    runs: usize,
    /// The number of runs that used `--preempt`, which pauses a node's threads to expose races.
    preempted: usize,
    nodes: [usize; 2],
    clients_per_node: [usize; 2],
    latency_ms: [usize; 2],
    operations: usize,
    faults: Vec<String>,
}

impl Coverage {
    fn record_run(&mut self, strategy: Strategy, plan: &RunPlan<'_>, run: &RunResult) {
        let settings = &plan.settings;
        let is_first = self.runs == 0;
        let widen = |[low, high]: [usize; 2], value: usize| {
            [
                if is_first { value } else { low.min(value) },
                high.max(value),
            ]
        };
        let node_count = settings.nodes.len();
        self.strategy = strategy.name();
        self.runs += 1;
        self.preempted += usize::from(plan.test.config.preempt);
        self.nodes = widen(self.nodes, node_count);
        self.clients_per_node = widen(self.clients_per_node, settings.concurrency / node_count);
        self.latency_ms = widen(self.latency_ms, settings.latency.as_millis() as usize);
        self.operations += run.counts.operations;
        self.faults = match strategy {
            Strategy::Crashes => vec!["kill".to_owned(), "partition".to_owned()],
            _ => plan.test.config.faults(),
        };
    }
}

impl SwarmReport<'_> {
    /// Prints a headline with the overall result. If `is_brief` is false, also prints the details, the coverage and the
    /// suggested next steps.
    pub(super) fn print(&self, is_brief: bool) {
        if self.reporting.json {
            return print(&format!("{:#}", self.to_json()));
        }
        let (color, status) = headline_status(self.result, "NO BUG FOUND");
        let clock = if self.is_simulated() {
            format!(
                "{:.0} s of virtual time",
                self.result.virtual_time().as_secs_f64()
            )
        } else {
            "in real time".to_owned()
        };
        let search = match self.config.crashes {
            Some(budget) => format!("with --crashes {budget}"),
            None => "under the swarm".to_owned(),
        };
        let headline = format!(
            "{} {search}: {status} ({} in {:.0} s, {clock})",
            self.name,
            counted(self.result.runs.len(), "run"),
            self.result.wall_time.as_secs_f64()
        );
        let result = Line::colored(color, headline);
        if is_brief {
            return result.print();
        }
        let mut details = match self.failing_run() {
            Some(run) => self.bug_remarks(run),
            None => [self.doubt_remarks(), self.recovery_remarks()].concat(),
        };
        details.push(format!("\n{}", self.coverage_text().trim_end()));
        last_screen(
            result,
            self.reason().as_deref(),
            details,
            &self.next_steps(),
        )
        .print();
    }

    /// Returns why the search failed or is inconclusive.
    fn reason(&self) -> Option<String> {
        self.failing_run()
            .and_then(RunResult::bug_reason)
            .or_else(|| self.result.assessment().reason().map(str::to_owned))
    }

    /// Returns the result as JSON.
    fn to_json(&self) -> Json {
        let assessment = self.result.assessment();
        let failure = self.failing_run().map(|run| {
            json!({
                "seed": run.origin.seed,
                "anomalies": run.failure_kinds(),
                "explanation": run.explanation(),
                "replay": self.replay_command(run),
                "directory": run.origin.directory,
            })
        });
        json!({
            "assessment": assessment.name(),
            "reason": self.reason(),
            "caveat": self.result.handler_caveat(),
            "runs": self.result.runs.len(),
            "aimed-crashes": crashes::survived_count(&self.result.runs),
            "inconclusive": self.inconclusive_count(),
            "discarded": self.discarded_count(),
            "bench": self.result.bench.name(),
            "virtual-s": self.result.virtual_time().as_secs_f64(),
            "wall-s": self.result.wall_time.as_secs_f64(),
            "strategies": Vec::from_iter(self.coverage().into_values()),
            "recovery": Recoveries(&self.result.runs).to_json(),
            "failure": failure,
        })
    }

    fn failing_run(&self) -> Option<&RunResult> {
        self.result.failing_run()
    }

    fn replay_command(&self, run: &RunResult) -> Option<String> {
        let (_, spec) = self.strategies.test_for_seed(Seed(run.origin.seed?));
        replay_command(self.name, self.config, &spec, run)
    }

    fn inconclusive_count(&self) -> usize {
        let is_inconclusive = |run: &&RunResult| run.verdict().is_some() && run.is_inconclusive();
        self.result.runs.iter().filter(is_inconclusive).count()
    }

    /// Returns the number of runs that were ignored because the machine was overloaded.
    fn discarded_count(&self) -> usize {
        self.result
            .runs
            .iter()
            .filter(|run| run.is_discarded())
            .count()
    }

    fn is_simulated(&self) -> bool {
        self.result.bench == Harness::Simulated
    }

    /// Explains the failure of `run`, and describes the run's configuration.
    fn bug_remarks(&self, run: &RunResult) -> Vec<String> {
        let mut remarks = Vec::new();
        if let Some(details) = crash_details(run) {
            remarks.push(details);
        }
        remarks.extend(detail_lines(run));
        if !run.evidence.file_crashes.is_empty() {
            remarks.push(wrap_text(&run.evidence.file_crashes.join(" "), ""));
        }
        for kind in [WarningKind::StackTrace, WarningKind::ReplayDiffers] {
            if let Some(warning) = run.warning(kind) {
                remarks.push(wrap_text(&format!("warning: {warning}"), ""));
            }
        }
        let seed = Seed(run.origin.seed.unwrap_or_default());
        let (_, spec) = self.strategies.test_for_seed(seed);
        if let Ok(plan) = RunPlan::new(&spec, seed) {
            remarks.push(wrap_text(&format!("Seed {seed}: {}.", plan.summary()), ""));
        }
        if !self.is_simulated() {
            let note = "A run in real time does not replay exactly, so the replay may pass.";
            remarks.push(note.to_owned());
        }
        remarks
    }

    /// Explains why a search without a failing run is inconclusive, or else describes any problems
    /// with the handlers.
    fn doubt_remarks(&self) -> Vec<String> {
        let mut remarks = Vec::new();
        if self.reason().is_some() {
            if let Some(error) = self.result.runs.iter().find_map(build_error) {
                remarks.push(error);
            }
        } else if let Some(caveat) = self.result.handler_caveat() {
            remarks.push(wrap_text(&caveat, ""));
            if let Some(index) = self.result.notable_run_index() {
                remarks.extend(detail_lines(&self.result.runs[index]));
            }
            for warning in warning_lines(self.result) {
                if is_handler_problem(warning.example) {
                    remarks.push(wrap_text(&warning.text, ""));
                }
            }
        }
        remarks
    }

    /// Summarizes how the clusters recovered from crashes and other faults.
    fn recovery_remarks(&self) -> Vec<String> {
        let mut remarks = Vec::new();
        if let Some(budget) = self.config.crashes {
            remarks.push(crashes::summary(&self.result.runs, budget));
        }
        let recoveries = Recoveries(&self.result.runs);
        if let Some(summary) = recoveries.summary() {
            remarks.push(wrap_text(&summary, ""));
        }
        remarks.extend(recoveries.notes().map(|note| wrap_text(&note, "")));
        let (_, spec) = self.strategies.test_for_seed(Seed(1));
        if spec.workload.data_model().is_none() {
            remarks.push(format!(
                "Recovery was not checked, because the workload {} has no data model.",
                spec.workload.name()
            ));
        }
        remarks
    }

    fn coverage(&self) -> BTreeMap<Strategy, Coverage> {
        let mut coverage: BTreeMap<Strategy, Coverage> = BTreeMap::new();
        for run in &self.result.runs {
            let seed = Seed(run.origin.seed.unwrap_or_default());
            let (strategy, spec) = self.strategies.test_for_seed(seed);
            if let Ok(plan) = RunPlan::new(&spec, seed) {
                coverage
                    .entry(strategy)
                    .or_default()
                    .record_run(strategy, &plan, run);
            }
        }
        coverage
    }

    fn coverage_text(&self) -> String {
        let format_range = |[low, high]: [usize; 2]| {
            if low == high {
                low.to_string()
            } else {
                format!("{low} to {high}")
            }
        };
        let mut table = Table::new([
            "mode",
            "runs",
            "preempted",
            "nodes",
            "clients per node",
            "latency ms",
            "operations",
        ]);
        let mut faults: Vec<String> = Vec::new();
        for strategy_coverage in self.coverage().into_values() {
            table.push([
                strategy_coverage.strategy.to_owned(),
                strategy_coverage.runs.to_string(),
                strategy_coverage.preempted.to_string(),
                format_range(strategy_coverage.nodes),
                format_range(strategy_coverage.clients_per_node),
                format_range(strategy_coverage.latency_ms),
                strategy_coverage.operations.to_string(),
            ]);
            faults.extend(strategy_coverage.faults);
        }
        faults.sort();
        faults.dedup();
        // A search that stops early may not have got to its faults, and crashes have their own count.
        let mut notes = if self.reason().is_some() || self.config.crashes.is_some() {
            String::new()
        } else if faults.is_empty() {
            "Faults: none.".to_owned()
        } else {
            format!("Faults: {}.", list(faults))
        };
        if self.inconclusive_count() > 0 {
            let runs = counted(self.inconclusive_count(), "run");
            let purpose = match self.config.crashes {
                Some(_) => "a verdict or an aimed crash",
                None => "a verdict",
            };
            notes += &format!(" In {runs}, too few requests succeeded for {purpose}.");
        }
        if self.discarded_count() > 0 {
            let runs = counted(self.discarded_count(), "run");
            notes += &format!(" Eddy discarded {runs} during which the machine was overloaded.");
        }
        format!("{}{}\n", table.to_text(), wrap_text(notes.trim_start(), ""))
    }

    fn next_steps(&self) -> String {
        let mut rows = Vec::new();
        let mut add_row = |label: &str, text: String| rows.push(vec![label.to_owned(), text]);
        if let Some(index) = self.result.notable_run_index() {
            let run = &self.result.runs[index];
            if let Some(command) = self.replay_command(run) {
                add_row("replay:", command);
            }
            if let Some(report) = run.report_path() {
                add_row("report:", report.display().to_string());
            }
        }
        let next_step = match self.failing_run() {
            Some(run) if run.breach().is_some_and(|breach| breach.explains_run) => {
                Some(protocol_command(&self.strategies.test_for_seed(Seed(1)).1))
            }
            Some(run) => self.shrink_step(run),
            None => self.longer_search_step(),
        };
        if let Some(step) = next_step {
            add_row("next:", step);
        }
        align_columns(&rows)
    }

    /// Returns the command that shrinks a failing run, if that is possible and would help.
    fn shrink_step(&self, run: &RunResult) -> Option<String> {
        let is_shrunk = self.reporting.shrink || self.config.shrunk.is_some();
        let can_shrink = self.is_simulated() && run.looks_only_for_bugs() && !is_shrunk;
        let is_worth_shrinking = run.has_anomaly() || run.has_shrinkable_finding();
        if !can_shrink || !is_worth_shrinking {
            return None;
        }
        let command = self.swarm_command(" --shrink", run.origin.seed, None);
        Some(format!("{command}  # the smallest run that fails"))
    }

    /// Returns the command that continues a finished search with the following seeds.
    fn longer_search_step(&self) -> Option<String> {
        if self.result.is_incomplete() {
            return None;
        }
        let last_seed = self
            .result
            .runs
            .iter()
            .filter_map(|run| run.origin.seed)
            .max()?;
        let extra_seeds = LONGER_SEARCH_FACTOR * self.result.runs.len() as u64;
        let from = last_seed.saturating_add(1);
        let to = last_seed.saturating_add(extra_seeds);
        let flags = if self.is_simulated() {
            ""
        } else {
            " --bench eddy"
        };
        let command = self.swarm_command(flags, None, Some(Seeds::Range(from..=to)));
        Some(format!("{command}  # a longer search"))
    }

    /// Returns the user's command with other seeds and extra `flags`, which start with a space.
    fn swarm_command(&self, flags: &str, seed: Option<u64>, seeds: Option<Seeds>) -> String {
        let config = TestConfig {
            swarm: false,
            seed,
            seeds,
            ..self.config.clone()
        };
        let eddy = own_program_name();
        let name = shell_quote(self.name);
        // `--crashes` implies the swarm.
        let swarm = if config.crashes.is_some() {
            ""
        } else {
            " --swarm"
        };
        format!("{eddy} test {name}{swarm}{flags} {}", config.to_shell())
    }
}
