//! Groups operations by exception class, as Jepsen does. The history records an *exception* for an
//! operation that ended unexpectedly, for example with a malformed reply.
//!
//! Exceptions are informational and never make a run invalid.

use super::{Analysis, Verdict};
use crate::edn::Value;
use crate::history::{History, Operation};

/// A group of operations whose exceptions have the same class.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ExceptionGroup {
    /// The name of the exception's class, as it would appear in Jepsen's results.
    pub class: String,
    /// The number of operations in the group.
    pub count: usize,
    /// The first operation in the group.
    pub example: Operation,
}

/// The exceptions of a run.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct ExceptionsAnalysis {
    /// The groups, most frequent class first.
    pub groups: Vec<ExceptionGroup>,
}

/// Groups the operations that carry an exception.
pub fn check(history: &History) -> ExceptionsAnalysis {
    let mut groups: Vec<ExceptionGroup> = Vec::new();
    for op in history.clients() {
        let Some(class) = op.exception_class() else {
            continue;
        };
        match groups.iter_mut().find(|group| group.class == class) {
            Some(group) => group.count += 1,
            None => groups.push(ExceptionGroup {
                class,
                count: 1,
                example: op.clone(),
            }),
        }
    }
    groups.sort_by_key(|group| std::cmp::Reverse(group.count));
    ExceptionsAnalysis { groups }
}

impl Analysis for ExceptionsAnalysis {
    fn verdict(&self) -> Verdict {
        Verdict::Valid
    }

    fn to_edn(&self) -> Value {
        let mut entries = vec![("valid?", self.verdict().to_edn())];
        if !self.groups.is_empty() {
            let groups = self.groups.iter().map(|group| {
                Value::map([
                    ("count", group.count.into()),
                    ("class", Value::Symbol(group.class.as_str().into())),
                    ("example", group.example.to_edn()),
                ])
            });
            entries.push(("exceptions", Value::list(groups)));
        }
        Value::map(entries)
    }

    fn explanation(&self) -> Option<String> {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::tests::{history, value};

    #[test]
    fn groups_are_sorted_by_frequency() {
        let analysis = check(&history(
            "0 invoke add 1
             0 info add 1 :exception {:via [{:type a.Rare}]}
             1 invoke add 2
             1 info add 2 :exception {:via [{:type b.Often}]}
             2 invoke add 3
             2 info add 3 :exception {:via [{:type b.Often}]}
             3 invoke add 4
             3 info add 4 :error :net-timeout",
        ));
        let groups: Vec<_> = analysis
            .groups
            .iter()
            .map(|group| (group.class.as_str(), group.count, group.example.index))
            .collect();
        assert_eq!(groups, [("b.Often", 2, 3), ("a.Rare", 1, 1)]);
        assert_eq!(analysis.verdict(), Verdict::Valid);
    }

    #[test]
    fn empty_exception_list_is_omitted() {
        let analysis = check(&history("0 invoke add 1\n0 info add 1 :error :net-timeout"));
        assert_eq!(analysis.to_edn(), value("{:valid? true}"));
    }
}
