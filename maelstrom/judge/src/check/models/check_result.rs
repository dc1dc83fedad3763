//! Defines `CheckResult`, the result of checking a history against a data model such as a register
//! or a queue.

use super::operations::Attempt;
use eddy_checkers::check::findings::{indented, to_edn};
use eddy_checkers::check::{Analysis, Contradiction, Finding, Verdict};
use eddy_checkers::edn::Value;

/// A verdict and its findings.
#[derive(Clone, Debug, Default)]
pub(super) struct CheckResult {
    pub verdict: Verdict,
    pub findings: Vec<Finding>,
    /// A sequential order of the operations that is consistent with the history. The list holds the
    /// history indices of the operations that took effect. The list is empty if no such order is
    /// known.
    pub order: Vec<usize>,
}

impl CheckResult {
    /// Creates a result with the verdict `Invalid`. `operations` holds the history indices of the
    /// operations that prove the anomaly.
    pub(super) fn invalid(anomaly: &str, text: String, operations: Vec<usize>) -> CheckResult {
        CheckResult {
            verdict: Verdict::Invalid,
            findings: vec![Finding::new(anomaly, text, operations)],
            order: Vec::new(),
        }
    }

    /// Creates a result with the verdict `Invalid`. Its text is `summary`, followed by a list of
    /// the operations in `proof`. Each element of `proof` holds an operation (an `Attempt`) and a
    /// history index. The finding cites that index, which refers to the operation's invocation or
    /// completion.
    pub(super) fn with_proof(
        anomaly: &str,
        summary: &str,
        proof: &[(&Attempt, usize)],
    ) -> CheckResult {
        let lines = proof.iter().map(|(attempt, _)| attempt.describe());
        let text = format!("{summary}:{}", format_operation_list(lines));
        let mut operations: Vec<usize> = proof.iter().map(|(_, index)| *index).collect();
        operations.sort_unstable();
        CheckResult::invalid(anomaly, text, operations)
    }

    /// Creates a result with the verdict `Unknown`. `text` gives the reason.
    pub(super) fn unknown(text: impl Into<String>) -> CheckResult {
        CheckResult {
            verdict: Verdict::Unknown,
            findings: vec![Finding::new("undecided", text, [])],
            order: Vec::new(),
        }
    }

    /// Like `unknown`, if the operation with this history index is the reason.
    pub(super) fn unknown_at(index: usize, text: String) -> CheckResult {
        let mut result = CheckResult::unknown(text);
        result.findings[0].operations.push(index);
        result
    }
}

impl Analysis for CheckResult {
    fn verdict(&self) -> Verdict {
        self.verdict
    }

    fn to_edn(&self) -> Value {
        let mut entries = vec![
            ("valid?", self.verdict.to_edn()),
            ("findings", to_edn(&self.findings)),
        ];
        if !self.order.is_empty() {
            entries.push(("order", Value::vector(self.order.iter().copied())));
        }
        Value::map(entries)
    }

    fn findings(&self) -> Vec<Finding> {
        self.findings.clone()
    }
}

/// Wraps an analysis and adds a list of remarks to it. A remark is a note for the user, and does
/// not affect the verdict.
#[derive(Debug)]
pub(super) struct WithRemarks<A: ?Sized> {
    remarks: Vec<String>,
    analysis: Box<A>,
}

impl<A: ?Sized> WithRemarks<A> {
    pub(super) fn new(remarks: Vec<String>, analysis: Box<A>) -> WithRemarks<A> {
        WithRemarks { remarks, analysis }
    }
}

impl<A: Analysis + ?Sized> Analysis for WithRemarks<A> {
    fn verdict(&self) -> Verdict {
        self.analysis.verdict()
    }

    fn proves_anomaly(&self) -> bool {
        self.analysis.proves_anomaly()
    }

    fn to_edn(&self) -> Value {
        self.analysis.to_edn()
    }

    fn findings(&self) -> Vec<Finding> {
        self.analysis.findings()
    }

    fn contradictions(&self) -> Vec<Contradiction> {
        self.analysis.contradictions()
    }

    fn explanation(&self) -> Option<String> {
        self.analysis.explanation()
    }

    fn remarks(&self) -> Vec<String> {
        self.remarks
            .iter()
            .cloned()
            .chain(self.analysis.remarks())
            .collect()
    }
}

/// The maximum number of operations that an explanation lists.
pub(super) const MAX_LISTED_OPERATIONS: usize = 12;

/// Formats operations as an indented list, one per line, to append to an explanation.
pub(super) fn format_operation_list(lines: impl ExactSizeIterator<Item = String>) -> String {
    indented(lines, MAX_LISTED_OPERATIONS)
}
