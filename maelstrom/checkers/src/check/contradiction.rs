//! Structured descriptions of anomalies. Diagrams, reports and root-cause explanations are built
//! from these descriptions.

use super::Finding;
use crate::edn::Value;

/// The general category of an anomaly. Each checker has its own names for anomalies, but all
/// checkers share these categories.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Flaw {
    /// Data is missing, although it was acknowledged or observed earlier.
    Lost,
    /// A read returned a value that was not current. Either the value had already been replaced, or
    /// it was only written after the read.
    Stale,
    /// A value that must be unique appears several times.
    Duplicated,
    /// The same values were observed in different orders.
    Disordered,
    /// Several updates were based on the same old value, so they overwrote each other.
    Overwritten,
    /// The dependencies between operations form a cycle.
    Cycle,
    /// Part of a log was skipped.
    Gap,
    /// Two nodes were leader at the same time.
    TwoLeaders,
    /// A total does not add up. For example, a counter's value differs from the sum of its
    /// increments.
    Balance,
    /// The anomaly fits none of the other categories.
    #[default]
    Other,
}

/// A counterexample: a set of operations whose results contradict each other.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct Contradiction {
    /// The name of the anomaly, such as `lost` or `two-leaders-in-a-term`.
    pub anomaly: String,
    /// The category of the anomaly.
    pub flaw: Flaw,
    /// The key of the affected register, list or log, if there is one.
    pub key: Option<Value>,
    /// The affected values, such as a lost value.
    pub values: Vec<Value>,
    /// The history indices of the operations that prove the anomaly. The last operation is the one
    /// that contradicts the others.
    pub operations: Vec<usize>,
    /// A sentence that describes what was expected and what was observed.
    pub text: String,
}

impl Contradiction {
    /// Creates a contradiction in the category `Flaw::Other`, without a key or values.
    pub fn new(
        anomaly: impl Into<String>,
        text: impl Into<String>,
        operations: impl Into<Vec<usize>>,
    ) -> Contradiction {
        Contradiction {
            anomaly: anomaly.into(),
            text: text.into(),
            operations: operations.into(),
            ..Contradiction::default()
        }
    }

    /// Sets the anomaly's category, the affected key and the affected values.
    pub fn about(self, flaw: Flaw, key: Option<Value>, values: Vec<Value>) -> Contradiction {
        Contradiction {
            flaw,
            key,
            values,
            ..self
        }
    }
}

impl From<Contradiction> for Finding {
    fn from(contradiction: Contradiction) -> Finding {
        Finding::new(
            contradiction.anomaly,
            contradiction.text,
            contradiction.operations,
        )
    }
}

impl From<Finding> for Contradiction {
    fn from(finding: Finding) -> Contradiction {
        Contradiction::new(finding.anomaly, finding.text, finding.operations)
    }
}
