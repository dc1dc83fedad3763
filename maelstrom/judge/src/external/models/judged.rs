//! What the checkers of small models say.

use super::operations::Attempt;
use crate::check::findings::{indented, to_edn};
use crate::check::{Analysis, Contradiction, Finding, Verdict};
use crate::edn::Value;

/// A verdict with what was found.
#[derive(Clone, Debug, Default)]
pub(super) struct Judged {
    pub verdict: Verdict,
    pub findings: Vec<Finding>,
    /// The operations that took effect, by index, in an order that explains the history; empty if it is not
    /// known.
    pub order: Vec<usize>,
}

impl Judged {
    /// The history is not what the model allows: these operations show it.
    pub(super) fn invalid(anomaly: &str, text: String, operations: Vec<usize>) -> Judged {
        Judged {
            verdict: Verdict::Invalid,
            findings: vec![Finding::new(anomaly, text, operations)],
            order: Vec::new(),
        }
    }

    /// The same, shown by these operations, each with the index of its entry that counts.
    pub(super) fn shown(anomaly: &str, what: &str, proof: &[(&Attempt, usize)]) -> Judged {
        let lines = proof.iter().map(|(attempt, _)| attempt.line());
        let text = format!("{what}:{}", list(lines));
        let mut operations: Vec<usize> = proof.iter().map(|(_, index)| *index).collect();
        operations.sort_unstable();
        Judged::invalid(anomaly, text, operations)
    }

    /// There is no verdict, for this reason.
    pub(super) fn unknown(text: impl Into<String>) -> Judged {
        Judged {
            verdict: Verdict::Unknown,
            findings: vec![Finding::new("undecided", text, [])],
            order: Vec::new(),
        }
    }
}

impl Analysis for Judged {
    fn verdict(&self) -> Verdict {
        self.verdict
    }

    fn to_edn(&self) -> Value {
        let order = (!self.order.is_empty()).then(|| Value::vector(self.order.iter().copied()));
        let entries = [
            Some(("valid?", self.verdict.to_edn())),
            Some(("findings", to_edn(&self.findings))),
            order.map(|order| ("order", order)),
        ];
        Value::map(entries.into_iter().flatten())
    }

    fn findings(&self) -> Vec<Finding> {
        self.findings.clone()
    }
}

/// An analysis with more remarks.
#[derive(Debug)]
pub(super) struct Noted<A: ?Sized>(pub Vec<String>, pub Box<A>);

impl<A: Analysis + ?Sized> Analysis for Noted<A> {
    fn verdict(&self) -> Verdict {
        self.1.verdict()
    }

    fn proves_anomaly(&self) -> bool {
        self.1.proves_anomaly()
    }

    fn to_edn(&self) -> Value {
        self.1.to_edn()
    }

    fn findings(&self) -> Vec<Finding> {
        self.1.findings()
    }

    fn contradictions(&self) -> Vec<Contradiction> {
        self.1.contradictions()
    }

    fn explanation(&self) -> Option<String> {
        self.1.explanation()
    }

    fn remarks(&self) -> Vec<String> {
        self.0.iter().cloned().chain(self.1.remarks()).collect()
    }
}

/// The number of operations that an explanation lists.
pub(super) const LISTED: usize = 12;

/// Operations on lines of their own, after the text that they explain.
pub(super) fn list(lines: impl ExactSizeIterator<Item = String>) -> String {
    indented(lines, LISTED)
}
