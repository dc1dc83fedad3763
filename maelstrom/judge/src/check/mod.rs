//! The checkers: from a finished history to a verdict.
//!
//! Each checker is a function from a [`History`] to its own typed analysis, which knows its
//! [`Verdict`], prints itself under Maelstrom's result keys, and explains itself: a verdict that is
//! not `valid` comes with the smallest piece of history that shows why.

pub mod availability;
mod contradiction;
pub mod counter;
pub mod exceptions;
pub mod findings;
pub mod linearizable;
pub mod log;
mod numbers;
pub mod object;
pub mod references;
pub mod set_full;
pub mod stats;
pub mod txn;

#[cfg(test)]
pub(crate) mod tests;

use std::any::Any;
use std::fmt::Debug;

use crate::chart::Chart;
use crate::edn::Value;
use crate::history::{History, NotWellFormed};

pub use crate::external::models;
pub use availability::Availability;
pub use contradiction::{Contradiction, Flaw};
pub use references::cite;

/// A key in the results of a workload whose verdict is unknown only because Maelstrom's checker crashes on the history. Its
/// value is whether Eddy's checker, which can finish, found the history valid.
pub const VALID_IN_EDDY: &str = "valid-in-eddy?";

/// What a checker thinks of a run. The order is the order of severity, so that the verdict of
/// several checkers is their [`max`](Ord::max): invalid beats unknown, unknown beats valid.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verdict {
    /// Nothing wrong was found.
    #[default]
    Valid,
    /// It could not be decided.
    Unknown,
    /// An anomaly was found.
    Invalid,
}

impl Verdict {
    /// `Valid` if `valid`, else `Invalid`.
    pub fn from_valid(valid: bool) -> Verdict {
        if valid {
            Verdict::Valid
        } else {
            Verdict::Invalid
        }
    }

    /// The verdict that a results map states under `:valid?`; one that states none is valid.
    pub fn of_results(results: &Value) -> Verdict {
        match results.get("valid?") {
            None | Some(Value::Bool(true)) => Verdict::Valid,
            Some(Value::Bool(false)) => Verdict::Invalid,
            Some(_) => Verdict::Unknown,
        }
    }

    /// The value under `:valid?`: `true`, `:unknown` or `false`.
    pub fn to_edn(self) -> Value {
        match self {
            Verdict::Valid => Value::Bool(true),
            Verdict::Unknown => Value::keyword("unknown"),
            Verdict::Invalid => Value::Bool(false),
        }
    }

    /// The name: `valid`, `unknown` or `invalid`.
    pub fn name(self) -> &'static str {
        match self {
            Verdict::Valid => "valid",
            Verdict::Unknown => "unknown",
            Verdict::Invalid => "invalid",
        }
    }

    /// The exit code of a run with this verdict.
    pub fn exit_code(self) -> u8 {
        match self {
            Verdict::Valid => 0,
            Verdict::Invalid => 1,
            Verdict::Unknown => 2,
        }
    }
}

/// Is told the verdict on a key as soon as it is known, by checkers that judge key by key.
pub type OnKey<'a> = &'a dyn Fn(&Value, Verdict);

/// What every checker's analysis can say about itself.
///
/// The type of an analysis is known to those who ask for it:
/// `Results::workload_as` of the bench gives it back.
pub trait Analysis: Any + Debug {
    /// The verdict.
    fn verdict(&self) -> Verdict;

    /// The results map under Maelstrom's keys, `:valid?` among them.
    fn to_edn(&self) -> Value;

    /// Whether the history proves an anomaly by itself, however it might have continued. This decides about
    /// runs that were interrupted. A value that is missing at the end proves nothing, since it may have been on
    /// its way; a read of a value that was never written does.
    fn proves_anomaly(&self) -> bool {
        false
    }

    /// What is wrong, the most important first. Empty if nothing needs an explanation.
    fn findings(&self) -> Vec<Finding> {
        Vec::new()
    }

    /// The same as data, an entry for each example: what pages show one after the other, and where an explanation of
    /// the cause starts. By default each finding is one.
    fn contradictions(&self) -> Vec<Contradiction> {
        let findings = self.findings().into_iter();
        findings.map(Contradiction::from).collect()
    }

    /// Why the verdict is not `valid`, in a few lines: what was expected, what was seen, and the
    /// operations that show it. `None` if there is nothing to explain.
    fn explanation(&self) -> Option<String> {
        let texts: Vec<String> = self
            .findings()
            .into_iter()
            .map(|finding| finding.text)
            .collect();
        (!texts.is_empty()).then(|| texts.join("\n"))
    }

    /// What the user should know whatever the verdict is, in whole sentences without a full stop.
    fn remarks(&self) -> Vec<String> {
        Vec::new()
    }

    /// A few values that are missing somewhere. A report describes the way of each from node to node.
    fn values_to_trace(&self) -> Vec<Value> {
        Vec::new()
    }

    /// Figures that the run reached, which tables show and suites set targets for.
    fn figures(&self) -> Vec<Figure> {
        Vec::new()
    }

    /// Pictures for the run's page.
    fn charts(&self, _history: &History) -> Vec<Chart> {
        Vec::new()
    }

    /// Whether upstream's whole analysis breaks on this history, so that the run's verdict is
    /// `unknown` whatever the other checkers say.
    fn aborts_run(&self) -> bool {
        false
    }
}

/// Something wrong that a checker found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// The name of the anomaly, such as `lost` or `two-leaders-in-a-term`.
    pub anomaly: String,
    /// What was expected and what was seen, in whole sentences.
    pub text: String,
    /// The indices in the history of the operations that prove it.
    pub operations: Vec<usize>,
}

impl Finding {
    /// A finding.
    pub fn new(
        anomaly: impl Into<String>,
        text: impl Into<String>,
        operations: impl Into<Vec<usize>>,
    ) -> Finding {
        Finding {
            anomaly: anomaly.into(),
            text: text.into(),
            operations: operations.into(),
        }
    }
}

/// A figure that a run reached.
#[derive(Clone, Debug, PartialEq)]
pub struct Figure {
    /// The name, as suites refer to it, such as `split-brain-ms`. It ends in its unit, if it has
    /// one.
    pub name: String,
    /// The value; `None` if the run has no such value, such as a failover time without a failover.
    pub value: Option<f64>,
}

impl Figure {
    /// A figure with a value.
    pub fn new(name: impl Into<String>, value: f64) -> Figure {
        Figure {
            name: name.into(),
            value: Some(value),
        }
    }
}

/// A checker that could not do its work: the run's verdict becomes `unknown`, not `invalid`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CheckerError {
    /// What stood in its way.
    pub message: String,
    /// Whether it takes the verdicts of all other checkers down with it, as an assertion inside
    /// Jepsen's analysis does.
    pub fatal: bool,
}

impl CheckerError {
    /// An error that leaves the other checkers' verdicts standing.
    pub fn new(message: impl Into<String>) -> CheckerError {
        CheckerError {
            message: message.into(),
            fatal: false,
        }
    }

    /// An error after which the whole analysis counts as undecided.
    pub fn fatal(message: impl Into<String>) -> CheckerError {
        CheckerError {
            message: message.into(),
            fatal: true,
        }
    }
}

impl Analysis for CheckerError {
    fn verdict(&self) -> Verdict {
        Verdict::Unknown
    }

    fn to_edn(&self) -> Value {
        Value::map([
            ("valid?", self.verdict().to_edn()),
            ("error", self.message.as_str().into()),
        ])
    }

    fn explanation(&self) -> Option<String> {
        Some(format!("the checker failed: {}", self.message))
    }

    fn aborts_run(&self) -> bool {
        self.fatal
    }
}

/// A history that is not well-formed gets no verdict, whatever its operations say.
impl Analysis for NotWellFormed {
    fn verdict(&self) -> Verdict {
        Verdict::Unknown
    }

    fn to_edn(&self) -> Value {
        CheckerError::fatal(self.to_string()).to_edn()
    }

    fn findings(&self) -> Vec<Finding> {
        let text = self.to_string();
        vec![Finding::new("not-well-formed", text, [self.operation])]
    }

    fn aborts_run(&self) -> bool {
        true
    }
}
