//! The unique-ids checker. It checks that all acknowledged IDs are distinct.
//!
//! Two IDs are the same if they have the same value and type: 1, 1.0 and "1" are three different IDs. The results
//! include the smallest and the largest ID, so the checker must also order the IDs. Some pairs of IDs have no order:
//! for example, a string and an integer, or two JSON objects. As in Maelstrom, such IDs make the verdict unknown.

use std::cmp::{Ordering, Reverse};
use std::fmt;

use crate::edn::Value;
use crate::history::{History, Kind, Operation};
use crate::run::check::findings::indented;
use crate::run::check::{Analysis, Contradiction, Finding, Flaw, VALID_IN_EDDY, Verdict, cite};

/// The maximum number of duplicate IDs to list in the EDN results.
const MAX_LISTED_DUPLICATES: usize = 48;

/// The maximum number of duplicate IDs to show as examples in an explanation.
const MAX_EXAMPLES: usize = 8;

/// The maximum number of operations to cite for each of those examples.
const MAX_CITATIONS: usize = 3;

/// The result of the unique-ids checker.
#[derive(Clone, Debug)]
pub struct UniqueIdsAnalysis {
    /// The number of IDs requested.
    attempted_count: usize,
    /// The number of IDs received.
    acknowledged_count: usize,
    /// Every ID that was received more than once, with its count. Sorted by count and then by ID, both descending.
    duplicated: Vec<(Value, usize)>,
    /// The smallest and the largest ID. This is `Ok(None)` if there are no IDs, and `Err` if two IDs cannot be
    /// compared.
    range: Result<Option<(Value, Value)>, Unordered>,
    explanation: Option<String>,
    /// For each entry of `duplicated`, the history indices of the operations that received the ID.
    operation_indices: Vec<Vec<usize>>,
}

/// Two IDs that cannot be compared.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Unordered(pub Value, pub Value);

/// Checks a history for duplicate IDs.
pub(super) fn check(history: &History) -> UniqueIdsAnalysis {
    let successful_ops = history.clients().filter(|op| op.kind == Kind::Ok);
    let mut completions: Vec<&Operation> = successful_ops.collect();
    // The sort is stable: operations with equal IDs stay in history order.
    completions.sort_by_key(|op| &op.value);
    let groups_by_id = || completions.chunk_by(|a, b| a.value == b.value);
    let mut duplicate_groups: Vec<&[&Operation]> =
        groups_by_id().filter(|ops| ops.len() > 1).collect();
    duplicate_groups.sort_by_key(|ops| Reverse((ops.len(), &ops[0].value)));

    let range = id_range(groups_by_id().map(|ops| &ops[0].value));
    let duplicated = duplicate_groups
        .iter()
        .map(|ops| (ops[0].value.clone(), ops.len()));
    let indices = |ops: &&[&Operation]| ops.iter().map(|op| op.index).collect();
    UniqueIdsAnalysis {
        attempted_count: history.pairs().count(),
        acknowledged_count: completions.len(),
        duplicated: duplicated.collect(),
        explanation: explain(range.as_ref().err(), &duplicate_groups),
        range,
        operation_indices: duplicate_groups.iter().map(indices).collect(),
    }
}

/// Returns the smallest and the largest ID.
fn id_range<'a>(ids: impl Iterator<Item = &'a Value>) -> Result<Option<(Value, Value)>, Unordered> {
    let mut range: Option<(&Value, &Value)> = None;
    for id in ids {
        // The first ID is compared with itself. That comparison fails for a JSON object, so an object causes an error
        // even if it is the only ID.
        let (min_id, max_id) = range.unwrap_or((id, id));
        let unordered = |other: &Value| Unordered(other.clone(), id.clone());
        let versus_min = compare_ids(id, min_id).ok_or_else(|| unordered(min_id))?;
        let versus_max = compare_ids(id, max_id).ok_or_else(|| unordered(max_id))?;
        let min_id = if versus_min.is_lt() { id } else { min_id };
        let max_id = if versus_max.is_gt() { id } else { max_id };
        range = Some((min_id, max_id));
    }
    Ok(range.map(|(min_id, max_id)| (min_id.clone(), max_id.clone())))
}

/// Orders two IDs as Clojure's `compare` does. Numbers are compared by value, regardless of their type. Vectors are
/// compared by length and then by content. `nil` is less than every other value. Returns `None` if the IDs cannot be
/// compared.
fn compare_ids(a: &Value, b: &Value) -> Option<Ordering> {
    match (a, b) {
        (Value::Nil, Value::Nil) => Some(Ordering::Equal),
        (Value::Nil, _) => Some(Ordering::Less),
        (_, Value::Nil) => Some(Ordering::Greater),
        (Value::Int(a), Value::Float(b)) => (a.get() as f64).partial_cmp(&b.0),
        (Value::BigInt(a), Value::Float(b)) => a.to_f64().partial_cmp(&b.0),
        (Value::Float(_), Value::Int(_) | Value::BigInt(_)) => {
            compare_ids(b, a).map(Ordering::reverse)
        }
        (Value::Int(_) | Value::BigInt(_), Value::Int(_) | Value::BigInt(_))
        | (Value::Float(_), Value::Float(_))
        | (Value::Bool(_), Value::Bool(_))
        | (Value::Str(_), Value::Str(_))
        | (Value::Keyword(_), Value::Keyword(_))
        | (Value::Symbol(_), Value::Symbol(_)) => Some(a.cmp(b)),
        (Value::Vector(a), Value::Vector(b)) if a.len() != b.len() => Some(a.len().cmp(&b.len())),
        (Value::Vector(a), Value::Vector(b)) => {
            for (a, b) in a.iter().zip(b.iter()) {
                let ordering = compare_ids(a, b)?;
                if ordering.is_ne() {
                    return Some(ordering);
                }
            }
            Some(Ordering::Equal)
        }
        _ => None,
    }
}

fn explain(unordered: Option<&Unordered>, duplicate_groups: &[&[&Operation]]) -> Option<String> {
    let mut lines = Vec::new();
    if !duplicate_groups.is_empty() {
        let count = duplicate_groups.len();
        let descriptions = duplicate_groups.iter().map(|ops| describe_duplicate(ops));
        let examples = indented(descriptions, MAX_EXAMPLES);
        lines.push(format!("ids handed out more than once: {count}{examples}"));
    }
    if let Some(unordered) = unordered {
        let prefix = if duplicate_groups.is_empty() {
            "the IDs are unique, but "
        } else {
            ""
        };
        lines.push(format!(
            "{prefix}{unordered}. Use only strings or only integers"
        ));
    }
    (!lines.is_empty()).then(|| lines.join("\n"))
}

/// Describes the operations that received the same ID.
fn describe_duplicate(ops: &[&Operation]) -> String {
    let id = &ops[0].value;
    let occurrences = ops.len();
    let citations: Vec<_> = ops.iter().take(MAX_CITATIONS).map(|op| cite(op)).collect();
    let ellipsis = if occurrences > MAX_CITATIONS {
        ", …"
    } else {
        ""
    };
    format!(
        "{id}, {occurrences} times: to {}{ellipsis}",
        citations.join(", ")
    )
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
        let (min_id, max_id) = match &self.range {
            Err(unordered) => {
                return Value::map([
                    ("valid?", self.verdict().to_edn()),
                    ("error", unordered.to_string().into()),
                    // The verdict is unknown only to match Maelstrom. This key holds the checker's own result: whether
                    // the IDs are unique.
                    (VALID_IN_EDDY, self.duplicated.is_empty().into()),
                ]);
            }
            Ok(Some(range)) => range.clone(),
            Ok(None) => (Value::Nil, Value::Nil),
        };
        let listed_duplicates = self.duplicated.iter().take(MAX_LISTED_DUPLICATES);
        let duplicated = listed_duplicates.map(|(id, count)| (id.clone(), (*count).into()));
        Value::map([
            ("valid?", self.verdict().to_edn()),
            ("attempted-count", self.attempted_count.into()),
            ("acknowledged-count", self.acknowledged_count.into()),
            ("duplicated-count", self.duplicated.len().into()),
            ("duplicated", Value::Map(duplicated.collect())),
            ("range", Value::vector([min_id, max_id])),
        ])
    }

    fn findings(&self) -> Vec<Finding> {
        if self.duplicated.is_empty() {
            return Vec::new();
        }
        self.explanation()
            .map(|text| Finding::new("duplicate-id", text, self.operation_indices.concat()))
            .into_iter()
            .collect()
    }

    fn contradictions(&self) -> Vec<Contradiction> {
        self.duplicated
            .iter()
            .zip(&self.operation_indices)
            .take(MAX_EXAMPLES)
            .map(|((id, count), operation_indices)| {
                let text = format!("{} was handed out {count} times", id.to_prose());
                let contradiction =
                    Contradiction::new("duplicate-id", text, operation_indices.clone());
                contradiction.about(Flaw::Duplicated, None, vec![id.clone()])
            })
            .collect()
    }

    fn explanation(&self) -> Option<String> {
        self.explanation.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use eddy_checkers::notation::{history, value};

    /// Checks a history in which one process receives these IDs in order.
    fn check_ids(ids: &[&str]) -> UniqueIdsAnalysis {
        let lines = ids
            .iter()
            .map(|id| format!("0 invoke generate nil\n0 ok generate {id}\n"));
        check(&history(&lines.collect::<String>()))
    }

    #[test]
    fn distinct_ids_are_valid_and_duplicates_are_invalid() {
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
        let with_duplicate = check_ids(&["\"a\"", "\"a\"", "1"]);
        assert_eq!(with_duplicate.verdict(), Verdict::Unknown);
        assert_eq!(
            with_duplicate.to_edn().get(VALID_IN_EDDY),
            Some(&false.into())
        );
        assert!(
            with_duplicate
                .explanation()
                .unwrap()
                .contains("handed out more than once: 1")
        );
    }

    #[test]
    fn nil_sorts_first_and_vectors_sort_by_length() {
        let analysis = check_ids(&["[9]", "[1 1]", "nil", "[1 0]"]);
        let expected = (Value::Nil, value("[1 1]"));
        assert_eq!(analysis.range, Ok(Some(expected)));
    }

    #[test]
    fn empty_history_is_valid() {
        let analysis = check_ids(&[]);
        assert_eq!(analysis.verdict(), Verdict::Valid);
        assert_eq!(analysis.to_edn().get("range"), Some(&value("[nil nil]")));
    }
}
