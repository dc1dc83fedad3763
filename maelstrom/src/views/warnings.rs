//! Selects the warnings that are printed below the result of several runs.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use eddy_harness::run::warning::{Warning, WarningKind};

use crate::results::{RunResult, SuiteResult, is_handler_problem};

/// The line about one kind of warning in one run.
pub(super) struct WarningLine<'a> {
    /// The warning that serves as the example.
    pub example: &'a Warning,
    pub text: String,
}

/// Returns one line for each kind of warning, with the most serious first.
///
/// If a run shows a bug, only that run's warnings are returned, without those that its reason already states. Otherwise
/// each line names its run. The warning that a fault dropped nothing is omitted if another run tested the faults.
pub(super) fn warning_lines(result: &SuiteResult) -> Vec<WarningLine<'_>> {
    let result = result.decisive_part();
    let runs = &result.runs;
    let mut run_indices = Vec::from_iter(result.notable_run_index());
    if result.is_correct() {
        run_indices.extend(0..runs.len());
    }
    let names_runs = result.is_correct() && runs.len() > 1;
    let mut omitted_kinds = BTreeSet::new();
    if runs
        .iter()
        .any(|run| run.warning(WarningKind::UntestedFault).is_none())
    {
        omitted_kinds.insert(WarningKind::UntestedFault);
    }
    let mut lines = Vec::new();
    for index in run_indices {
        let run = &runs[index];
        let origin = if names_runs {
            run_prefix(run, index)
        } else {
            String::new()
        };
        // The reply to a relayed request is meant to come from another node.
        if run.warning(WarningKind::RelayedMessage).is_some() {
            omitted_kinds.insert(WarningKind::ForeignReply);
        }
        for example in &run.warnings {
            let is_new_kind = omitted_kinds.insert(example.kind);
            if is_new_kind && !run.reason_covers(example) {
                let text = format!("warning: {origin}{}", describe(example, run));
                lines.push(WarningLine { example, text });
            }
        }
    }
    lines.sort_by_key(|line| display_order(line.example));
    lines
}

fn run_prefix(run: &RunResult, index: usize) -> String {
    match run.origin.seed {
        Some(seed) => format!("seed {seed}: "),
        None => format!("run {}: ", index + 1),
    }
}

/// Returns a key that sorts the most serious warnings first.
fn display_order(warning: &Warning) -> impl Ord + use<> {
    let kind = warning.kind;
    (
        // This warning casts doubt on the replay command, so it must not be cut off.
        Reverse(kind == WarningKind::ReplayDiffers),
        kind.weight(),
        Reverse(kind.is_violation()),
        Reverse(is_handler_problem(warning)),
        Reverse(kind == WarningKind::RelayedMessage),
    )
}

/// Describes the warnings of one kind on all nodes of a run.
fn describe(example: &Warning, run: &RunResult) -> String {
    let total = run.warning_count(example.kind);
    if total == example.count {
        return example.to_string();
    }
    let place = example.node.as_ref().map(|node| format!(" on {node}"));
    format!(
        "{}, for example{}: {}",
        example.kind.counted(total),
        place.unwrap_or_default(),
        example.first
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the lines for two runs. Each warning is given by its run's index, its kind and its node.
    fn lines(warnings: &[(usize, WarningKind, &str)]) -> Vec<String> {
        let mut result = SuiteResult::example_3d(&[1.0, 1.0]);
        result.runs[1].origin.seed = Some(7);
        for &(run, kind, node) in warnings {
            result.runs[run].revise(|_, warnings| {
                warnings.push(Warning {
                    kind,
                    node: Some(node.to_owned()),
                    count: 2,
                    first: "text".to_owned(),
                    subject: Default::default(),
                })
            });
        }
        warning_lines(&result)
            .into_iter()
            .map(|line| line.text)
            .collect()
    }

    #[test]
    fn warning_names_its_seed_and_counts_all_nodes() {
        assert_eq!(
            lines(&[
                (1, WarningKind::LateReply, "n0"),
                (1, WarningKind::LateReply, "n1")
            ]),
            ["warning: seed 7: 4 late replies, for example on n0: text"]
        );
    }

    #[test]
    fn failed_run_has_no_warning_of_another_run() {
        assert_eq!(
            lines(&[
                (0, WarningKind::SilentNode, "n0"),
                (1, WarningKind::TwoLeaders, "n0"),
                (1, WarningKind::LateReply, "n1")
            ]),
            ["warning: n1: 2 late replies, the first: text"]
        );
    }

    #[test]
    fn untested_fault_is_reported_only_if_no_run_tested_it() {
        let untested = [0, 1].map(|run| (run, WarningKind::UntestedFault, "n0"));
        assert_eq!(
            (lines(&untested[..1]).len(), lines(&untested).len()),
            (0, 1)
        );
    }
}
