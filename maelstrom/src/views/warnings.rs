//! Selects the warnings that are printed below the result of several runs.

use std::collections::BTreeSet;

use eddy_harness::warning::{Warning, WarningKind};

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
    let runs = &result.runs;
    let notable_index = result.notable_run_index();
    let other_runs = if result.is_correct() { runs.len() } else { 0 };
    let mut omitted_kinds = BTreeSet::new();
    if runs
        .iter()
        .any(|run| run.warning(WarningKind::UntestedFault).is_none())
    {
        omitted_kinds.insert(WarningKind::UntestedFault);
    }
    let mut lines = Vec::new();
    for index in notable_index.into_iter().chain(0..other_runs) {
        let run = &runs[index];
        let origin = match run.seed {
            _ if other_runs <= 1 => String::new(),
            Some(seed) => format!("seed {seed}: "),
            None => format!("run {}: ", index + 1),
        };
        // The reply to a relayed request is meant to come from another node.
        omitted_kinds.extend(
            run.warning(WarningKind::RelayedMessage)
                .map(|_| WarningKind::ForeignReply),
        );
        for example in &run.warnings {
            if omitted_kinds.insert(example.kind) && !run.reason_covers(example) {
                let text = format!("warning: {origin}{}", describe(example, run));
                lines.push(WarningLine { example, text });
            }
        }
    }
    lines.sort_by_key(|line| {
        (
            // It casts doubt on the replay command, so it must not be cut off.
            line.example.kind != WarningKind::ReplayDiffers,
            line.example.kind.weight(),
            !line.example.kind.is_violation(),
            !is_handler_problem(line.example),
            line.example.kind != WarningKind::RelayedMessage,
        )
    });
    lines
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
        result.runs[1].seed = Some(7);
        for &(run, kind, node) in warnings {
            result.runs[run].warnings.push(Warning {
                kind,
                node: Some(node.to_owned()),
                count: 2,
                first: "text".to_owned(),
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
