//! Checks and explains a stored history again. Every command that says what went wrong in a Maelstrom run gets that
//! from here, and so does `eddy analyze` for any history.

use std::cell::RefCell;
use std::rc::Rc;

use anyhow::anyhow;

use super::{PendingRun, Run, RunTrace};
use crate::analysis::ending::Observations;
use crate::analysis::maelstrom_run::{Disagreement, MaelstromRun, adopt_maelstrom_verdict};
use crate::cluster::host::Interrupted;
use crate::cluster::net::MemoryLog;
use crate::history::{self, History, Kind, Operation};
use crate::run::audits::audit_history;
use crate::run::check::Verdict;
use crate::run::phases::{Outcome, Plan};
use crate::run::store::{RunDirectory, RunRecord, RunState};
use crate::run::warning::Warning;
use crate::run::workload::{AnyWorkload, Settings};
use crate::tools::seed::Seed;
use crate::tools::text::counted;

/// Where a history comes from.
#[derive(Clone, Copy)]
pub enum Source<'a> {
    /// The history is that of the run in this directory.
    Run(&'a RunDirectory),
    /// The history is a file in this directory. The user may have edited it, so Eddy's messages may not fit it.
    FileIn(&'a RunDirectory),
    /// The history is a file by itself.
    File,
}

impl<'a> Source<'a> {
    /// Returns the directory that holds the history, if that may be a run's.
    fn directory(self) -> Option<&'a RunDirectory> {
        match self {
            Source::Run(directory) | Source::FileIn(directory) => Some(directory),
            Source::File => None,
        }
    }

    fn run(self) -> Option<&'a RunDirectory> {
        match self {
            Source::Run(directory) => Some(directory),
            Source::FileIn(_) | Source::File => None,
        }
    }
}

impl Run {
    /// Checks and explains a history. `settings` may differ from those in the run's `record`. If they do not, and the
    /// files of a Maelstrom run lack something that the check needs, the verdict is Maelstrom's.
    #[doc(hidden)]
    pub fn read(
        history: History,
        source: Source<'_>,
        record: Option<RunRecord>,
        workload: &AnyWorkload,
        settings: &Settings,
    ) -> Run {
        let own_settings = record.as_ref().map_or_else(
            || Settings::with_unknown_nodes(&**workload),
            |record| record.settings(&**workload),
        );
        let reader = Reader {
            source,
            record,
            workload,
            settings,
            has_other_options: settings.availability != own_settings.availability
                || !settings.options.iter().eq(own_settings.options.iter()),
        };
        let (history, gap) = reader.checkable_part(history);
        let mut run = match source.directory() {
            Some(directory) if directory.has_maelstrom_files() => {
                reader.read_maelstrom_run(directory, history, gap)
            }
            _ => reader.read_own_run(history, gap),
        };
        match source.run().map(RunDirectory::stacks) {
            Some(Ok(stacks)) => run.stacks = stacks,
            Some(Err(error)) => run
                .problems
                .push(format!("the nodes' stacks cannot be read: {error:#}")),
            None => {}
        }
        run
    }
}

/// Returns the reason why a run's `history.edn` cannot be read in full, in parentheses after a space.
fn parse_error(directory: &RunDirectory) -> Option<String> {
    let file = directory.file("history.edn");
    let error = file.is_file().then(|| history::read_file(&file))?.err()?;
    Some(format!(" ({error:#})"))
}

struct Reader<'a> {
    source: Source<'a>,
    record: Option<RunRecord>,
    workload: &'a AnyWorkload,
    settings: &'a Settings,
    /// Whether `settings` differ from the run's. Maelstrom's verdict does not apply to them.
    has_other_options: bool,
}

impl Reader<'_> {
    /// Returns the part of a history that can be checked. If that is not the whole run, also returns a clause that says
    /// what is missing.
    fn checkable_part(&self, history: History) -> (History, Option<String>) {
        let lacks_result =
            |entry: &Operation| entry.kind == Kind::Ok && self.workload.lacks_result(entry);
        let first_without_result = history.clients().find(|entry| lacks_result(entry));
        if let Some(first) = first_without_result {
            let count = history
                .clients()
                .filter(|entry| lacks_result(entry))
                .count();
            let gap = format!(
                "history.edn has {} without a result, from {:.1} s on. Maelstrom 0.2.3 writes those results only to \
                 history.txt, which must be complete and in the run's directory",
                counted(count, &first.f),
                first.time.as_secs_f64()
            );
            let mut start = History::default();
            for entry in history.iter().take_while(|entry| entry.index < first.index) {
                start.push_numbered(entry.clone());
            }
            return (start, Some(gap));
        }
        let directory = self.source.directory();
        let count = history
            .clients()
            .filter(|entry| entry.kind != Kind::Invoke)
            .count() as u64;
        let gap = match directory.and_then(RunDirectory::operation_count) {
            Some(expected) if expected > count => Some(match directory {
                Some(directory) if history.is_empty() && !directory.has_history() => {
                    "history.edn is missing".to_owned()
                }
                _ => format!(
                    "the history is truncated: it has {count} of the run's {expected} operations{}",
                    directory.and_then(parse_error).unwrap_or_default()
                ),
            }),
            _ => None,
        };
        (history, gap)
    }

    fn read_own_run(&self, history: History, gap: Option<String>) -> Run {
        let directory = self.source.directory();
        let mut warnings = directory.map_or_default(RunDirectory::warnings);
        let mut derived = audit_history(&**self.workload, &history, self.settings);
        derived.retain(|warning| warnings.iter().all(|known| known.kind != warning.kind));
        warnings.append(&mut derived);

        let mut run = self.check(history, warnings, gap.is_some());
        run.problems.extend(gap);
        if self.source.run().is_none() {
            run.trace = Some(Rc::new(RunTrace::default()));
        }
        let stored = self.source.run().and_then(RunDirectory::results_json);
        if !run.is_spoiled() {
            run.explain_again(&stored.unwrap_or_default()["story"]);
        }
        run
    }

    fn read_maelstrom_run(
        &self,
        directory: &RunDirectory,
        history: History,
        gap: Option<String>,
    ) -> Run {
        let MaelstromRun {
            history,
            warnings,
            trace,
            message_log,
            problems,
            silences,
        } = MaelstromRun::read(directory, history, self.workload, self.settings);
        let mut run = self.check(history, warnings, gap.is_some());
        run.trace = Some(Rc::new(trace));
        run.start.messages =
            message_log.map(|log| MemoryLog(Rc::new(RefCell::new(log.into_bytes()))));
        run.problems = problems;
        // An anomaly in a part of the history is one in the whole, but only under the test's own options.
        let has_proof = gap.is_some() && run.results.verdict() == Verdict::Invalid;
        let lacks_options = self.settings.nodes.is_empty();
        let mut missing = Vec::from_iter(gap);
        if lacks_options {
            missing.push("the test's options are unknown without a complete jepsen.log".to_owned());
        }
        if !missing.is_empty()
            && (lacks_options || !has_proof)
            && !self.has_other_options
            && let Some(stored) = directory.results_edn()
            && run.results.verdict() != Verdict::of_results(&stored)
        {
            adopt_maelstrom_verdict(&mut run.results, &stored, &missing);
        } else {
            run.problems.extend(missing);
            if !run.is_spoiled() {
                silences.explain(&mut run, directory);
            }
        }
        if directory.state() == RunState::Finished
            && let Err(error) = directory.read_results_edn()
        {
            run.problems.push(format!(
                "results.edn cannot be read ({error:#}), so Maelstrom's verdict is unknown"
            ));
        }
        run.disagreement = Disagreement::find(directory, &run.results);
        if let Some(disagreement) = &mut run.disagreement
            && self.has_other_options
        {
            disagreement.reason = "Eddy checked the history with your options".to_owned();
        }
        run
    }

    /// Rebuilds the outcome of the run, and checks it. A history that may have lost its end counts as interrupted.
    fn check(&self, history: History, warnings: Vec<Warning>, is_incomplete: bool) -> Run {
        let directory = self.source.directory();
        let mut outcome = Outcome::of_history(history, warnings);
        // A history has no messages between nodes, so their counts come from the stored results.
        let stored_results = self.source.run().and_then(RunDirectory::results_edn);
        outcome.net_stats = stored_results.and_then(|results| results.get("net").cloned());
        outcome.recovery_observation = directory.map_or_default(RunDirectory::recovery_observation);
        let truncated = directory.filter(|directory| directory.is_history_truncated());
        if let Some((cause, reason)) = truncated.and_then(RunDirectory::abort) {
            outcome.failure = Some(anyhow!(reason));
            outcome.abort_cause = Some(cause);
        } else if truncated.is_some() || is_incomplete {
            outcome.failure = Some(Interrupted.into());
        }

        let stored = self.source.run().and_then(RunDirectory::results_json);
        let seed = Seed(self.record.as_ref().map_or(0, |record| record.seed));
        let plan = Plan {
            rules: Observations::stored_rules(&stored.unwrap_or_default()),
            ..Plan::new(self.workload.clone(), self.settings.clone(), seed)
        };
        let mut pending = PendingRun::new(&plan, String::new());
        if let Some(record) = self.record.clone() {
            pending = pending.with_record(record);
        }
        if let Some(directory) = self.source.run() {
            pending = pending.in_directory(directory.path());
        }
        pending.check(outcome)
    }
}
