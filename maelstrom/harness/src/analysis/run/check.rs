//! Checks the outcome of a run. This is the only place that creates a [`Run`].

use std::path::{Path, PathBuf};
use std::rc::Rc;

use super::Run;
use crate::analysis::ending::{Doubt, Ending};
use crate::cluster::host::Host;
use crate::cluster::net::{MemoryLog, MessageLog};
use crate::edn::Value;
use crate::run::check::{self, PassRules, Results, Verdict};
use crate::run::phases::{Outcome, Plan};
use crate::run::store::RunRecord;
use crate::run::warning::{Warning, WarningKind};
use crate::run::workload::{AnyWorkload, Settings};
use crate::tools::seed::Seed;
use crate::tools::stacks::Stacks;

/// What is known about a run before it begins, and is needed once it has ended.
#[derive(Clone)]
pub struct PendingRun {
    pub(crate) workload: AnyWorkload,
    pub(crate) settings: Settings,
    pub(crate) seed: Seed,
    pub(super) rules: PassRules,
    pub(super) description: String,
    pub(super) record: Option<RunRecord>,
    /// The directory to which an observer streams the run, if there is one.
    pub(super) directory: Option<PathBuf>,
    /// The message log, if all messages are kept in memory.
    pub(super) messages: Option<MemoryLog>,
    /// Whether the clients execute fixed lists of operations instead of generated ones.
    pub(crate) has_scripted_clients: bool,
}

impl PendingRun {
    /// Describes the run of `plan`.
    pub fn new(plan: &Plan, description: String) -> PendingRun {
        PendingRun {
            workload: plan.workload.clone(),
            settings: plan.settings.clone(),
            seed: plan.seed,
            rules: plan.rules,
            description,
            record: None,
            directory: None,
            messages: None,
            has_scripted_clients: plan.generator.is_some(),
        }
    }

    /// Makes the run of `plan` keep all messages and the nodes' log lines in memory.
    #[must_use]
    pub fn in_memory(mut self, plan: &mut Plan) -> PendingRun {
        let log = self.messages.insert(MemoryLog::default());
        plan.message_log = Some(MessageLog::new(log.clone()));
        plan.keeps_log = true;
        self
    }

    /// Notes that the run's messages, states and log lines are in `directory`.
    #[must_use]
    pub fn in_directory(mut self, directory: &Path) -> PendingRun {
        self.directory = Some(directory.to_owned());
        self
    }

    /// Adds the parameters that are stored with the run. Their description replaces the present one.
    #[must_use]
    pub fn with_record(mut self, record: RunRecord) -> PendingRun {
        self.description.clone_from(&record.description);
        self.record = Some(record);
        self
    }

    /// Runs the checkers. If the run ended early, its verdict is unknown unless the history so far proves an anomaly.
    pub fn check(self, outcome: Outcome) -> Run {
        let Outcome {
            history, warnings, ..
        } = &outcome;
        let net_stats = outcome.net_stats.clone();
        let mut results = check::check(history, &*self.workload, &self.settings, net_stats);
        results.observe(outcome.recovery_observation, self.rules);
        match (&outcome.failure, outcome.abort_cause) {
            (Some(failure), Some(cause)) => results.abort(outcome.ended_at, cause, failure),
            (Some(_), None) => results.interrupt(outcome.ended_at),
            (None, _) => doubt_if_schedule_differs(&mut results, warnings),
        }
        if results.abort_cause().is_none() {
            results.find_breach(history, warnings);
        }
        Run {
            start: self,
            results,
            warnings: warnings.clone(),
            outcome: Rc::new(outcome),
            stacks: Stacks::default(),
            trace: None,
            disagreement: None,
            page: None,
            problems: Vec::new(),
            has_fault_scripts: false,
        }
    }
}

/// Makes the verdict unknown if the run found nothing, but did not follow its schedule.
fn doubt_if_schedule_differs(results: &mut Results, warnings: &[Warning]) {
    if let Some(mismatch) = warnings
        .iter()
        .find(|warning| warning.kind == WarningKind::ScheduleMismatch)
        && results.verdict() == Verdict::Valid
        && let Some(Doubt::ScheduleMismatch(_)) = Ending::of(results, warnings).doubt()
    {
        let text = format!("the schedule no longer matches the run: {}", mismatch.first);
        let entries = [
            ("error", text.as_str().into()),
            ("valid?", Verdict::Unknown.to_edn()),
        ];
        results.attach("schedule", Value::map(entries));
        results.explain_further(Some(text));
    }
}

impl Run {
    /// If the run failed, asks the nodes on `host` where they wait. The host cannot continue after that.
    #[doc(hidden)]
    pub fn ask_for_stacks(&mut self, host: &mut dyn Host) {
        self.stacks = self
            .outcome
            .ask_for_stacks(host, &self.start.settings.nodes, &self.results);
    }
}
