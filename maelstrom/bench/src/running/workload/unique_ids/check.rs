//! The unique-ids checker. It checks that all acknowledged IDs are distinct.
//!
//! Two IDs are the same if they have the same value and type: 1, 1.0 and "1" are three IDs. The results include the
//! range of the IDs. As in Maelstrom, IDs that cannot be compared (strings with integers, or objects) make the verdict
//! unknown.

use std::cmp::{Ordering, Reverse};
use std::fmt;

use crate::check::findings::indented;
use crate::check::{Analysis, Contradiction, Finding, Flaw, VALID_IN_EDDY, Verdict, cite};
use crate::edn::Value;
use crate::history::{History, Kind, Operation};

/// The maximum number of duplicate IDs in the results.
const LISTED_MAX: usize = 48;

/// The maximum number of duplicate IDs in an explanation.
const EXPLAINED_MAX: usize = 8;

/// The result of the unique-ids checker.
#[derive(Clone, Debug)]
pub struct UniqueIdsAnalysis {
    /// The number of IDs requested.
    pub attempted_count: usize,
    /// The number of IDs received.
    pub acknowledged_count: usize,
    /// Every ID that was received more than once, with its count. Sorted by count and then by ID, both descending.
    pub duplicated: Vec<(Value, usize)>,
    /// The smallest and the largest ID, if there are any. An error holds two IDs that cannot be compared.
    pub range: Result<Option<(Value, Value)>, Unordered>,
    explanation: Option<String>,
    /// The operations that received a duplicated id, in the order of `duplicated`.
    receivers: Vec<Vec<usize>>,
}

/// Two IDs that cannot be compared.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unordered(pub Value, pub Value);

/// Checks a history for duplicate IDs.
pub fn check(history: &History) -> UniqueIdsAnalysis {
    let ok = history.clients().filter(|op| op.kind == Kind::Ok);
    let mut answers: Vec<&Operation> = ok.collect();
    // The sort is stable: operations with equal ids stay in their order.
    answers.sort_by_key(|op| &op.value);
    let by_id = || answers.chunk_by(|a, b| a.value == b.value);
    let mut repeated: Vec<&[&Operation]> = by_id().filter(|ops| ops.len() > 1).collect();
    repeated.sort_by_key(|ops| Reverse((ops.len(), &ops[0].value)));

    let range = range(by_id().map(|ops| &ops[0].value));
    let duplicated = repeated.iter().map(|ops| (ops[0].value.clone(), ops.len()));
    let indices = |ops: &&[&Operation]| ops.iter().map(|op| op.index).collect();
    UniqueIdsAnalysis {
        attempted_count: history.pairs().count(),
        acknowledged_count: answers.len(),
        duplicated: duplicated.collect(),
        explanation: explain(range.as_ref().err(), &repeated),
        range,
        receivers: repeated.iter().map(indices).collect(),
    }
}

/// Returns the smallest and the largest ID.
fn range<'a>(ids: impl Iterator<Item = &'a Value>) -> Result<Option<(Value, Value)>, Unordered> {
    let mut range: Option<(&Value, &Value)> = None;
    for id in ids {
        // The first ID is compared with itself, because even a single object is not comparable.
        let (least, greatest) = range.unwrap_or((id, id));
        let unordered = |other: &Value| Unordered(other.clone(), id.clone());
        let below = order(id, least).ok_or_else(|| unordered(least))?;
        let above = order(id, greatest).ok_or_else(|| unordered(greatest))?;
        let least = if below.is_lt() { id } else { least };
        range = Some((least, if above.is_gt() { id } else { greatest }));
    }
    Ok(range.map(|(least, greatest)| (least.clone(), greatest.clone())))
}

/// Compares values as Clojure does: numbers by value regardless of type, vectors by length and then by content, and
/// `nil` before everything. Other values of different types are not comparable.
fn order(a: &Value, b: &Value) -> Option<Ordering> {
    match (a, b) {
        (Value::Nil, _) | (_, Value::Nil) => Some(b.is_nil().cmp(&a.is_nil())),
        (Value::Int(a), Value::Float(b)) => (a.get() as f64).partial_cmp(&b.0),
        (Value::BigInt(a), Value::Float(b)) => a.to_f64().partial_cmp(&b.0),
        (Value::Float(_), Value::Int(_) | Value::BigInt(_)) => order(b, a).map(Ordering::reverse),
        (Value::Int(_) | Value::BigInt(_), Value::Int(_) | Value::BigInt(_))
        | (Value::Float(_), Value::Float(_))
        | (Value::Bool(_), Value::Bool(_))
        | (Value::Str(_), Value::Str(_))
        | (Value::Keyword(_), Value::Keyword(_))
        | (Value::Symbol(_), Value::Symbol(_)) => Some(a.cmp(b)),
        (Value::Vector(a), Value::Vector(b)) if a.len() != b.len() => Some(a.len().cmp(&b.len())),
        (Value::Vector(a), Value::Vector(b)) => {
            let orders = a.iter().zip(b.iter()).map(|(a, b)| order(a, b));
            let mut unequal = orders.filter(|order| *order != Some(Ordering::Equal));
            unequal.next().unwrap_or(Some(Ordering::Equal))
        }
        _ => None,
    }
}

fn explain(unordered: Option<&Unordered>, repeated: &[&[&Operation]]) -> Option<String> {
    let mut lines = Vec::new();
    let examples = repeated.iter().map(|ops| {
        let (id, times) = (&ops[0].value, ops.len());
        let cited: Vec<_> = ops.iter().take(3).map(|op| cite(op)).collect();
        let more = if times > 3 { ", …" } else { "" };
        format!("{id}, {times} times: to {}{more}", cited.join(", "))
    });
    if let count @ 1.. = repeated.len() {
        let examples = indented(examples, EXPLAINED_MAX);
        lines.push(format!("ids handed out more than once: {count}{examples}"));
    }
    if let Some(unordered) = unordered {
        let finding = if repeated.is_empty() {
            "the IDs are unique, but "
        } else {
            ""
        };
        lines.push(format!(
            "{finding}{unordered}. Use only strings or only integers"
        ));
    }
    (!lines.is_empty()).then(|| lines.join("\n"))
}

impl fmt::Display for Unordered {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [a, b] = [&self.0, &self.1].map(|id| id.to_json().to_string());
        write!(
            f,
            "Maelstrom's checker sorts the IDs, and crashes because it cannot compare "
        )?;
        if a == b {
            write!(f, "JSON objects such as {a}")
        } else {
            write!(f, "{a} with {b}")
        }
    }
}

impl Analysis for UniqueIdsAnalysis {
    fn verdict(&self) -> Verdict {
        match &self.range {
            Err(_) => Verdict::Unknown,
            Ok(_) => Verdict::from_valid(self.duplicated.is_empty()),
        }
    }

    fn proves_anomaly(&self) -> bool {
        self.verdict() == Verdict::Invalid
    }

    fn to_edn(&self) -> Value {
        let (least, greatest) = match &self.range {
            Err(unordered) => {
                return Value::map([
                    ("valid?", self.verdict().to_edn()),
                    ("error", unordered.to_string().into()),
                    (VALID_IN_EDDY, self.duplicated.is_empty().into()),
                ]);
            }
            Ok(Some(range)) => range.clone(),
            Ok(None) => (Value::Nil, Value::Nil),
        };
        let listed = self.duplicated.iter().take(LISTED_MAX);
        let duplicated = listed.map(|(id, count)| (id.clone(), (*count).into()));
        Value::map([
            ("valid?", self.verdict().to_edn()),
            ("attempted-count", self.attempted_count.into()),
            ("acknowledged-count", self.acknowledged_count.into()),
            ("duplicated-count", self.duplicated.len().into()),
            ("duplicated", Value::Map(duplicated.collect())),
            ("range", Value::vector([least, greatest])),
        ])
    }

    fn findings(&self) -> Vec<Finding> {
        let text = self.explanation().filter(|_| !self.duplicated.is_empty());
        Vec::from_iter(text.map(|text| Finding::new("duplicate-id", text, self.receivers.concat())))
    }

    fn contradictions(&self) -> Vec<Contradiction> {
        let repeated = self
            .duplicated
            .iter()
            .zip(&self.receivers)
            .take(EXPLAINED_MAX);
        let repeated = repeated.map(|((id, count), receivers)| {
            let text = format!("{} was handed out {count} times", id.words());
            let found = Contradiction::new("duplicate-id", text, receivers.clone());
            found.about(Flaw::Duplicated, None, vec![id.clone()])
        });
        repeated.collect()
    }

    fn explanation(&self) -> Option<String> {
        self.explanation.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use eddy_judge::notation::{history, value};

    /// Checks a history in which one process receives these IDs in order.
    fn check_ids(ids: &[&str]) -> UniqueIdsAnalysis {
        let lines = ids
            .iter()
            .map(|id| format!("0 invoke generate nil\n0 ok generate {id}\n"));
        check(&history(&lines.collect::<String>()))
    }

    #[test]
    fn duplicate_id_is_invalid_and_distinct_ids_are_valid() {
        let valid = check_ids(&["7", "8", "9"]);
        assert_eq!(valid.verdict(), Verdict::Valid);
        assert_eq!(valid.explanation(), None);

        let invalid = check_ids(&["7", "8", "7"]);
        let text = invalid.explanation().unwrap();
        assert!(
            text.contains("process 0 at 0.010 s (operation 1), process 0 at 0.050 s"),
            "{text}"
        );
    }

    #[test]
    fn incomparable_ids_make_the_verdict_unknown() {
        for ids in [
            &["1", "\"1\""][..],
            &["{\"a\" 1}"],
            &["[1 \"a\"]", "[1 2]"],
            &["true", "1"],
        ] {
            let analysis = check_ids(ids);
            assert_eq!(analysis.verdict(), Verdict::Unknown, "{ids:?}");
            assert!(analysis.to_edn().get("error").is_some());
            assert_eq!(analysis.to_edn().get(VALID_IN_EDDY), Some(&true.into()));
        }
        assert_eq!(
            check_ids(&["{\"n\" 1}", "{\"n\" 2}"])
                .explanation()
                .unwrap(),
            "the IDs are unique, but Maelstrom's checker sorts the IDs, and crashes because it cannot compare JSON \
             objects such as {\"n\":1}. Use only strings or only integers"
        );
        let repeated = check_ids(&["\"a\"", "\"a\"", "1"]);
        assert_eq!(repeated.verdict(), Verdict::Unknown);
        assert_eq!(repeated.to_edn().get(VALID_IN_EDDY), Some(&false.into()));
        assert!(
            repeated
                .explanation()
                .unwrap()
                .contains("handed out more than once: 1")
        );
    }

    #[test]
    fn vectors_are_ordered_by_length_first_and_nil_comes_before_everything() {
        let analysis = check_ids(&["[9]", "[1 1]", "nil", "[1 0]"]);
        let expected = (Value::Nil, value("[1 1]"));
        assert_eq!(analysis.range, Ok(Some(expected)));
    }

    #[test]
    fn no_id_at_all_is_valid() {
        let analysis = check_ids(&[]);
        assert_eq!(analysis.verdict(), Verdict::Valid);
        assert_eq!(analysis.to_edn().get("range"), Some(&value("[nil nil]")));
    }
}
