//! Explains a Maelstrom run, starting with what Maelstrom's own results do not say.
//!
//! Eddy reads on after a bad line, and its recovery check finds a node that has stopped. Maelstrom does neither, so its
//! checkers report only the consequences.

use serde_json::Value as Json;

use super::logs;
use crate::analysis::ending::has_anomaly;
use crate::analysis::run::{Run, RunTrace};
use crate::run::check::{Breach, Results};
use crate::run::store::{IgnoredNode, RunDirectory, RunSummary};
use crate::run::warning::{Subject, Warning, WarningKind};
use crate::tools::text::list_nodes;

/// What the record of a Maelstrom run lacks.
pub(crate) struct Silences {
    /// The nodes whose output Maelstrom stopped reading, earliest first.
    pub(super) ignored_nodes: Vec<IgnoredNode>,
    /// Whether the messages are all that the nodes wrote and read.
    pub(super) has_all_traffic: bool,
}

impl Silences {
    /// Explains the run whose files are in `directory`.
    pub(crate) fn explain(&self, run: &mut Run, directory: &RunDirectory) {
        if self.has_all_traffic {
            run.explain_again(&Json::Null);
        }
        run.with_parts(|run, trace, results| {
            if !self.has_all_traffic {
                RunTrace::default().diagnose(run, results, None);
            }
            if results.abort_reason().is_none()
                && let Some(breach) = self
                    .ignored_node(run, results)
                    .or_else(|| stopped_nodes(run.warnings, results))
            {
                results.put_first(breach);
            }
            // The journal lacks the output of an ignored or crashed node, but has every message that
            // its clients and peers received. A breach may refer to further messages.
            if !self.has_all_traffic || results.breach().is_some() {
                results.find_exchange(run, trace.complete_messages(), &trace.log);
            }
            // The report of a crash and the warning about a stack trace quote the log already.
            let has_trace = of_kind(run.warnings, WarningKind::StackTrace)
                .next()
                .is_some();
            if !has_trace && results.abort_reason().is_none() {
                results.exchange.untimed =
                    logs::newest_kinds_of_line(directory, &results.exchange.nodes);
            }
        });
    }

    /// Describes the first node that Maelstrom ignored while the history lasted, and names the others.
    fn ignored_node(&self, run: &RunSummary<'_>, results: &Results) -> Option<Breach> {
        let ignored = self
            .ignored_nodes
            .iter()
            .filter(|node| node.since.is_none_or(|since| since < run.history.end()));
        let mut warnings = ignored.map(|node| &node.warning);
        let first = warnings.next()?;
        let mut breach = if first.kind.is_violation() {
            Breach::new(first.kind, &first.first).quoting(first)
        } else {
            Breach::of_warning(first)
        };
        let others = Vec::from_iter(warnings.filter_map(|warning| warning.node.as_ref()));
        breach.subject.include(&Subject::of_nodes(&others));
        if !others.is_empty() {
            breach.headline += &format!(" It later ignored {} too.", list_nodes(others));
        }
        // The node's later output is unknown, so an anomaly may have a cause of its own.
        breach.explains_run = !has_anomaly(&results.workload_failures());
        Some(breach)
    }
}

/// Describes the nodes that wait for each other or stopped answering, unless a fault excuses that, or the explanation
/// already says why.
fn stopped_nodes(warnings: &[Warning], results: &Results) -> Option<Breach> {
    let is_explained = results.breach().is_some()
        || results
            .diagnosis()
            .is_some_and(|diagnosis| diagnosis.anomaly == "failed-requests");
    let has_unanswered_request = of_kind(warnings, WarningKind::UnansweredRequest)
        .next()
        .is_some();
    if is_explained || !has_unanswered_request {
        return None;
    }
    let first = of_kind(warnings, WarningKind::Deadlock)
        .chain(of_kind(warnings, WarningKind::SilentNode))
        .next()?;
    let mut breach = Breach::of_warning(first);
    let others = Vec::from_iter(
        of_kind(warnings, first.kind)
            .skip(1)
            .filter_map(|warning| warning.node.as_ref()),
    );
    breach.subject.include(&Subject::of_nodes(&others));
    if first.kind == WarningKind::Deadlock {
        breach.headline.insert_str(0, "Possible deadlock: ");
    } else if !others.is_empty() {
        breach.headline += &format!(" {} stopped answering too.", list_nodes(others));
    }
    breach.explains_run = false;
    Some(breach)
}

fn of_kind(warnings: &[Warning], kind: WarningKind) -> impl Iterator<Item = &Warning> {
    warnings.iter().filter(move |warning| warning.kind == kind)
}
