//! The screen of `eddy test NAME --swarm`: the first bug or that there is none, and what the search covered.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use eddy_bench::terminal::{Colour, print, print_in};
use eddy_bench::text::{counted, list};
use serde_json::{Value as Json, json};

use super::challenge::{crash_details, program_options};
use crate::results::{Assessment, RunResult, SwarmResult, SwarmRun};
use crate::spec::{TestOptions, quoted, this_program};
use crate::suite::Strategy;
use crate::table::{Table, aligned, wrapped};

/// How many times as many seeds a longer search is suggested to run.
const LONGER: u64 = 10;

/// The result of a swarm, for the command that a person gave.
pub struct SwarmScreen<'a> {
    /// The challenge or workload, as the person named it.
    pub name: &'a str,
    pub options: &'a TestOptions,
    /// The options that were given beside the program, the seeds and the form of the output.
    pub extra_options: &'a [String],
    pub result: &'a SwarmResult,
}

/// What the runs of one strategy covered.
struct Coverage {
    runs: usize,
    preempted: usize,
    nodes: [usize; 2],
    clients_per_node: [usize; 2],
    latency_ms: [usize; 2],
    operations: usize,
    faults: Vec<String>,
}

impl Coverage {
    /// Sums up at least one run.
    fn of(runs: &[&SwarmRun]) -> Coverage {
        let range = |value: fn(&SwarmRun) -> usize| {
            let values = runs.iter().map(|run| value(run));
            [values.clone().min(), values.max()].map(Option::unwrap_or_default)
        };
        Coverage {
            runs: runs.len(),
            preempted: runs.iter().filter(|run| run.is_preempted).count(),
            nodes: range(|run| run.settings.nodes.len()),
            clients_per_node: range(|run| run.settings.concurrency / run.settings.nodes.len()),
            latency_ms: range(|run| run.settings.latency.as_millis() as usize),
            operations: runs.iter().map(|run| run.result.operations).sum(),
            faults: runs[0].faults.clone(),
        }
    }
}

impl SwarmScreen<'_> {
    /// Prints the answer, the coverage and the next steps.
    pub fn print(&self) {
        let SwarmResult {
            runs, wall_time, ..
        } = self.result;
        let (colour, answer) = match self.result.counted.assessment() {
            Assessment::Solved => (Colour::Green, "NO BUG FOUND"),
            Assessment::NotSolved(_) => (Colour::Red, "NOT SOLVED"),
            Assessment::Inconclusive(_) => (Colour::Yellow, "INCONCLUSIVE"),
        };
        let headline = format!(
            "{} under the swarm: {answer} ({} in {:.0} s, {:.0} s of virtual time)",
            self.name,
            counted(runs.len(), "run"),
            wall_time.as_secs_f64(),
            self.virtual_time().as_secs_f64()
        );
        print_in(colour, &headline);
        let parts = [self.remarks(), self.coverage_text(), self.links()];
        print(parts.join("\n").trim_end());
    }

    /// Returns the same for programs.
    pub fn to_json(&self) -> Json {
        let assessment = self.result.counted.assessment();
        let strategies = self.coverage().into_iter().map(|(strategy, covered)| {
            json!({
                "strategy": strategy.name(),
                "runs": covered.runs,
                "preempted": covered.preempted,
                "nodes": covered.nodes,
                "clients-per-node": covered.clients_per_node,
                "latency-ms": covered.latency_ms,
                "operations": covered.operations,
                "faults": covered.faults,
            })
        });
        let failure = self.witness().map(|run| {
            json!({
                "seed": run.seed,
                "anomalies": run.failure_kinds(),
                "explanation": run.explanation,
                "replay": run.replay,
                "directory": run.directory,
            })
        });
        json!({
            "assessment": assessment.name(),
            "reason": self.witness().and_then(RunResult::flaw).as_deref().or(assessment.reason()),
            "runs": self.result.runs.len(),
            "inconclusive": self.inconclusive(),
            "virtual-s": self.virtual_time().as_secs_f64(),
            "wall-s": self.result.wall_time.as_secs_f64(),
            "strategies": Vec::from_iter(strategies),
            "failure": failure,
        })
    }

    fn witness(&self) -> Option<&RunResult> {
        let counted = &self.result.counted;
        counted.witness().map(|index| &counted.runs[index])
    }

    fn virtual_time(&self) -> Duration {
        let runs = self.result.runs.iter();
        runs.map(|run| run.result.virtual_time).sum()
    }

    fn inconclusive(&self) -> usize {
        let runs = self.result.runs.iter();
        runs.filter(|run| run.is_inconclusive()).count()
    }

    fn remarks(&self) -> String {
        let mut remarks = Vec::new();
        if let Some(witness) = self.witness() {
            remarks.extend(witness.flaw().map(|flaw| wrapped(&flaw, "")));
            remarks.extend(crash_details(witness));
            let mut runs = self.result.runs.iter();
            if let Some(run) = runs.find(|run| run.result.seed == witness.seed) {
                let seed = witness.seed.unwrap_or_default();
                remarks.push(wrapped(&format!("Seed {seed}: {}.", run.description), ""));
            }
        } else if let Some(reason) = self.result.counted.assessment().reason() {
            remarks.push(wrapped(reason, ""));
        }
        remarks.iter().map(|remark| format!("{remark}\n")).collect()
    }

    fn coverage(&self) -> BTreeMap<Strategy, Coverage> {
        let runs = &self.result.runs;
        let strategies: BTreeSet<Strategy> = runs.iter().map(|run| run.strategy).collect();
        let covered = |strategy| {
            let own = runs.iter().filter(|run| run.strategy == strategy);
            (strategy, Coverage::of(&Vec::from_iter(own)))
        };
        strategies.into_iter().map(covered).collect()
    }

    fn coverage_text(&self) -> String {
        let range = |[least, most]: [usize; 2]| {
            if least == most {
                least.to_string()
            } else {
                format!("{least} to {most}")
            }
        };
        let mut table = Table::new([
            "strategy",
            "runs",
            "preempted",
            "nodes",
            "clients per node",
            "latency ms",
            "operations",
        ]);
        let mut faults: Vec<String> = Vec::new();
        for (strategy, covered) in self.coverage() {
            table.push([
                strategy.name().to_owned(),
                covered.runs.to_string(),
                covered.preempted.to_string(),
                range(covered.nodes),
                range(covered.clients_per_node),
                range(covered.latency_ms),
                covered.operations.to_string(),
            ]);
            faults.extend(covered.faults);
        }
        faults.sort();
        faults.dedup();
        let mut notes = if faults.is_empty() {
            "Faults: none.".to_owned()
        } else {
            format!("Faults: {}.", list(faults))
        };
        if self.inconclusive() > 0 {
            let runs = counted(self.inconclusive(), "run");
            notes += &format!(" In {runs}, too few requests succeeded for a verdict.");
        }
        format!("{}{}\n", table.to_text(), wrapped(&notes, ""))
    }

    fn links(&self) -> String {
        let extra = self.extra_options.iter().map(|word| quoted(word) + " ");
        let command = |options: String| {
            format!(
                "{} test {} --swarm {options} {}{}",
                this_program(),
                quoted(self.name),
                String::from_iter(extra.clone()),
                program_options(self.options)
            )
        };
        let mut links = Vec::new();
        let last_seed = self.result.runs.last().and_then(|run| run.result.seed);
        if let Some(run) = self.witness() {
            links.extend(run.replay.clone().map(|replay| ("replay:", replay)));
            links.extend(run.report().map(|it| ("report:", it.display().to_string())));
            let has_bug = self.result.runs.last().is_some_and(SwarmRun::has_failed);
            if !self.options.shrink && has_bug && !run.anomalies.is_empty() {
                let shrink = command(format!("--seed {} --shrink", run.seed.unwrap_or_default()));
                links.push(("next:", format!("{shrink}  # the smallest run that fails")));
            }
        } else if let Some(last) = last_seed.filter(|_| !self.result.counted.is_interrupted) {
            let more = LONGER * self.result.runs.len() as u64;
            let (from, to) = (last.saturating_add(1), last.saturating_add(more));
            let longer = command(format!("--seeds {from}..{to}"));
            links.push(("next:", format!("{longer}  # a longer search")));
        }
        let rows = links
            .into_iter()
            .map(|(name, it)| vec![name.to_owned(), it]);
        aligned(&Vec::from_iter(rows))
    }
}
