//! Explains a Maelstrom run, starting with what Maelstrom's own results do not say.
//!
//! Eddy reads on after a bad line, and its recovery check finds a node that has stopped. Maelstrom does neither, so its
//! checkers report only the consequences.

use super::{MaelstromRun, logs};
use crate::analysis::ending::has_anomaly;
use crate::analysis::evaluation::RunTrace;
use crate::run::check::{Breach, Results};
use crate::run::store::RunSummary;
use crate::run::warning::{Warning, WarningKind};
use crate::tools::text::list_nodes;

impl MaelstromRun {
    /// Adds the explanation to `results`, which come from this run's history. `run` must have this run's warnings.
    pub fn explain(&self, run: &RunSummary<'_>, results: &mut Results) {
        if self.has_all_traffic {
            self.trace.explain_with_paths(run, results);
        } else {
            RunTrace::default().explain(run, results);
        }
        if results.abort_reason().is_none()
            && let Some(breach) = self
                .ignored_node(results)
                .or_else(|| self.stopped_nodes(results))
        {
            results.put_first(breach);
        }
        // The journal lacks the output of an ignored or crashed node, but has every message that
        // its clients and peers received. A breach may refer to further messages.
        if !self.has_all_traffic || results.breach().is_some() {
            results.find_exchange(run, self.trace.complete_messages(), &self.trace.log);
        }
        // The report of a crash and the warning about a stack trace quote the log already.
        let has_trace = self
            .warnings
            .iter()
            .any(|warning| warning.kind == WarningKind::StackTrace);
        if !has_trace && results.abort_reason().is_none() {
            results.exchange.untimed =
                logs::newest_kinds_of_line(&self.directory, &results.exchange.nodes);
        }
    }

    /// Describes the first node that Maelstrom ignored while the history lasted, and names the others.
    fn ignored_node(&self, results: &Results) -> Option<Breach> {
        let ignored = self.ignored_nodes.iter().filter(|node| {
            // A lost start race is reported as the run's ending, and is not the node's fault.
            node.warning.kind != WarningKind::LostStartRace
                && node.since.is_none_or(|since| since < self.history.end())
        });
        let mut warnings = ignored.map(|node| &node.warning);
        let first = warnings.next()?;
        let mut breach = if first.kind.is_violation() {
            Breach::new(first.kind, &first.first)
        } else {
            Breach::of_warning(first)
        };
        let others = Vec::from_iter(warnings.filter_map(|warning| warning.node.as_ref()));
        if !others.is_empty() {
            breach.headline += &format!(" It later ignored {} too.", list_nodes(others));
        }
        // The node's later output is unknown, so an anomaly may have a cause of its own.
        breach.explains_run = !has_anomaly(&results.workload_failures());
        Some(breach)
    }

    /// Describes the nodes that wait for each other or stopped answering, unless a fault excuses that, or the explanation
    /// already says why.
    fn stopped_nodes(&self, results: &Results) -> Option<Breach> {
        let is_explained = results.breach().is_some()
            || results
                .diagnosis()
                .is_some_and(|diagnosis| diagnosis.anomaly == "failed-requests");
        let has_unanswered_request = self
            .warnings_of_kind(WarningKind::UnansweredRequest)
            .next()
            .is_some();
        if is_explained || !has_unanswered_request {
            return None;
        }
        let first = self
            .warnings_of_kind(WarningKind::Deadlock)
            .chain(self.warnings_of_kind(WarningKind::SilentNode))
            .next()?;
        let mut breach = Breach::of_warning(first);
        let others = Vec::from_iter(
            self.warnings_of_kind(first.kind)
                .skip(1)
                .filter_map(|warning| warning.node.as_ref()),
        );
        if first.kind == WarningKind::Deadlock {
            breach.headline.insert_str(0, "Possible deadlock: ");
        } else if !others.is_empty() {
            breach.headline += &format!(" {} stopped answering too.", list_nodes(others));
        }
        breach.explains_run = false;
        Some(breach)
    }

    fn warnings_of_kind(&self, kind: WarningKind) -> impl Iterator<Item = &Warning> {
        self.warnings
            .iter()
            .filter(move |warning| warning.kind == kind)
    }
}
