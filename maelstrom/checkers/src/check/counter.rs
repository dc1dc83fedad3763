//! Checks that a counter's final reads (the reads at the end of a run) are consistent with the
//! `add` operations.
//!
//! An add that completed with `ok` is *certain*: it definitely took effect. A failed add had no
//! effect. An add with an unknown outcome is *uncertain*. A final read must return the sum of the
//! certain adds plus the sum of any subset of the uncertain adds. Earlier reads are not checked,
//! because an eventually consistent counter may return stale values.

use std::fmt;

use super::findings::indented;
use super::{Analysis, Contradiction, Finding, Flaw, Verdict, cite};
use crate::edn::Value;
use crate::history::{History, Kind, Operation};

/// The *acceptable values* are the values that a final read may return. They are stored as disjoint
/// ranges, and this constant limits the number of ranges. If more are needed, the verdict is
/// unknown. In the worst case, no ranges can be merged, and each uncertain add doubles the number
/// of ranges.
const MAX_RANGES: usize = 1 << 18;

/// [`PossibleSums`] keeps at most this many ranges, because each add takes a pass over them. The
/// workloads' small deltas soon merge into one range. Only manual requests leave many gaps.
const MAX_POSSIBLE_RANGES: usize = 64;

/// An explanation lists at most this many wrong reads, and at most this many acceptable ranges.
const MAX_LISTED_ITEMS: usize = 8;

/// The result of checking a counter: the final reads, and the values that they may return.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct CounterAnalysis {
    /// The sum of the certain adds.
    pub certain: i128,
    /// The number of adds that may or may not have happened.
    pub uncertain_count: usize,
    /// The acceptable values, as inclusive ranges in ascending order. Adjacent ranges are merged.
    /// The field is `None` if more than `MAX_RANGES` ranges would be needed.
    pub acceptable: Option<Vec<(i128, i128)>>,
    /// Every final read that completed.
    pub final_reads: Vec<Operation>,
    /// The final reads that returned an unacceptable value.
    pub errors: Vec<Operation>,
}

/// Compares the final reads with the sum of the adds.
pub fn check(history: &History) -> CounterAnalysis {
    let mut certain = 0;
    let mut uncertain_deltas = Vec::new();
    for (add, completion) in history.pairs().filter(|(op, _)| op.f == "add") {
        let delta = i128::from(add.value.as_int().unwrap_or(0));
        match completion.map(|op| op.kind) {
            Some(Kind::Ok) => certain += delta,
            Some(Kind::Fail) => {}
            _ => uncertain_deltas.push(delta),
        }
    }
    let acceptable = subset_sums(certain, &uncertain_deltas);
    let final_reads: Vec<_> = history
        .clients()
        .filter(|op| op.kind == Kind::Ok && op.is_final())
        .cloned()
        .collect();
    let errors = match &acceptable {
        Some(ranges) => final_reads
            .iter()
            .filter(|read| !is_acceptable(&read.value, ranges))
            .cloned()
            .collect(),
        None => Vec::new(),
    };
    CounterAnalysis {
        certain,
        uncertain_count: uncertain_deltas.len(),
        errors,
        acceptable,
        final_reads,
    }
}

fn is_acceptable(value: &Value, ranges: &[(i128, i128)]) -> bool {
    match value {
        Value::Int(n) => contains(ranges, n.get()),
        _ => false,
    }
}

/// Returns every value that can be formed by adding a subset of `deltas` to `base`. The result is a
/// list of inclusive ranges in ascending order, with adjacent ranges merged. Returns `None` if
/// there are more than 2<sup>18</sup> ranges.
///
/// For speed, equal deltas are combined into groups of size 1, 2, 4 and so on, plus one group for
/// the remainder. Each group then acts as one large delta. This yields the same sums, but *k* equal
/// deltas take only about log *k* steps.
#[doc(hidden)]
pub fn subset_sums(base: i128, deltas: &[i128]) -> Option<Vec<(i128, i128)>> {
    let mut deltas: Vec<i128> = deltas.iter().copied().filter(|delta| *delta != 0).collect();
    // Small deltas go first because they fill gaps, which keeps the number of ranges low.
    deltas.sort_by_key(|delta| (delta.unsigned_abs(), *delta));
    let mut ranges = vec![(base, base)];
    for equal_deltas in deltas.chunk_by(|a, b| a == b) {
        let mut remaining = equal_deltas.len();
        let mut group_size = 1;
        while remaining > 0 {
            group_size = remaining.min(group_size);
            let delta = equal_deltas[0] * group_size as i128;
            ranges = with_optional_delta(&ranges, delta);
            if ranges.len() > MAX_RANGES {
                return None;
            }
            remaining -= group_size;
            group_size *= 2;
        }
    }
    Some(ranges)
}

/// The values that a read may return while a counter converges: the sum of any subset of the adds
/// so far. If those sums have too many gaps to track, the values in the gaps count too.
#[doc(hidden)]
#[derive(Clone, Debug)]
pub struct PossibleSums {
    ranges: Vec<(i128, i128)>,
}

impl Default for PossibleSums {
    fn default() -> PossibleSums {
        PossibleSums {
            ranges: vec![(0, 0)],
        }
    }
}

impl PossibleSums {
    /// Records an add that later reads may or may not count.
    pub fn add(&mut self, delta: i64) {
        self.ranges = with_optional_delta(&self.ranges, delta.into());
        if let [(lowest, _), .., (_, highest)] = self.ranges[..]
            && self.ranges.len() > MAX_POSSIBLE_RANGES
        {
            self.ranges = vec![(lowest, highest)];
        }
    }

    /// Returns whether `value` is an integer and one of the sums.
    pub fn contains(&self, value: &Value) -> bool {
        is_acceptable(value, &self.ranges)
    }
}

impl fmt::Display for PossibleSums {
    /// Formats the first few ranges, as in `0 or 3 to 8`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&describe_ranges(&self.ranges))
    }
}

/// Returns the ranges of the sums that are possible after an add that may or may not count.
fn with_optional_delta(ranges: &[(i128, i128)], delta: i128) -> Vec<(i128, i128)> {
    let shifted = ranges.iter().map(|(lo, hi)| (lo + delta, hi + delta));
    union(ranges, shifted.collect())
}

/// Returns the union of two ascending lists of ranges. Adjacent and overlapping ranges are merged.
fn union(a: &[(i128, i128)], b: Vec<(i128, i128)>) -> Vec<(i128, i128)> {
    let mut merged: Vec<(i128, i128)> = Vec::with_capacity(a.len() + b.len());
    let mut a = a.iter().copied().peekable();
    let mut b = b.into_iter().peekable();
    loop {
        let next_is_from_a = match (a.peek(), b.peek()) {
            (Some(a), Some(b)) => a <= b,
            (Some(_), None) => true,
            (None, Some(_)) => false,
            (None, None) => return merged,
        };
        let next = if next_is_from_a { a.next() } else { b.next() };
        let (lo, hi) = next.expect("peek returned a range");
        match merged.last_mut() {
            Some((_, last_hi)) if lo <= *last_hi + 1 => *last_hi = hi.max(*last_hi),
            _ => merged.push((lo, hi)),
        }
    }
}

/// Returns whether `n` is in one of the `ranges`, which must be inclusive and in ascending order.
fn contains(ranges: &[(i128, i128)], n: i128) -> bool {
    let end = ranges.partition_point(|(lo, _)| *lo <= n);
    ranges[..end].last().is_some_and(|&(_, hi)| n <= hi)
}

/// Formats the first few ranges, as in `3 or 5 to 8`.
fn describe_ranges(ranges: &[(i128, i128)]) -> String {
    let mut texts = Vec::new();
    for (lo, hi) in ranges.iter().take(MAX_LISTED_ITEMS) {
        if lo == hi {
            texts.push(lo.to_string());
        } else {
            texts.push(format!("{lo} to {hi}"));
        }
    }
    if ranges.len() > MAX_LISTED_ITEMS {
        texts.push("…".to_owned());
    }
    texts.join(" or ")
}

fn describe_wrong_read(wrong_read: &Operation) -> String {
    format!("{} read {}", cite(wrong_read), wrong_read.value)
}

impl Analysis for CounterAnalysis {
    fn verdict(&self) -> Verdict {
        match self.acceptable {
            None => Verdict::Unknown,
            Some(_) => Verdict::from_valid(self.errors.is_empty()),
        }
    }

    // A wrong read always proves an anomaly. It cannot have raced with an add, because the final
    // reads start only after the last add has ended.
    fn proves_anomaly(&self) -> bool {
        self.verdict() == Verdict::Invalid
    }

    fn to_edn(&self) -> Value {
        let Some(acceptable) = &self.acceptable else {
            return Value::map([
                ("valid?", self.verdict().to_edn()),
                ("error", "too many acceptable values to list".into()),
            ]);
        };
        let ranges = acceptable.iter().map(|(lo, hi)| Value::vector([*lo, *hi]));
        let errors = self.errors.iter().map(Operation::to_edn);
        let errors = (!self.errors.is_empty()).then(|| Value::list(errors));
        let reads = self.final_reads.iter().map(|op| op.value.clone());
        Value::map([
            ("valid?", self.verdict().to_edn()),
            ("errors", errors.into()),
            ("final-reads", Value::list(reads)),
            ("acceptable", Value::list(ranges)),
        ])
    }

    fn contradictions(&self) -> Vec<Contradiction> {
        let contradictions = self.errors.iter().take(MAX_LISTED_ITEMS).map(|op| {
            let contradiction =
                Contradiction::new("wrong-sum", describe_wrong_read(op), [op.index]);
            contradiction.about(Flaw::Balance, None, vec![op.value.clone()])
        });
        contradictions.collect()
    }

    fn findings(&self) -> Vec<Finding> {
        if self.verdict() != Verdict::Invalid {
            return Vec::new();
        }
        let Some(text) = self.explanation() else {
            return Vec::new();
        };
        let operations: Vec<usize> = self.errors.iter().map(|op| op.index).collect();
        vec![Finding::new("wrong-sum", text, &*operations)]
    }

    fn explanation(&self) -> Option<String> {
        let certain = self.certain;
        let adds = match self.uncertain_count {
            0 => format!("the acknowledged adds sum to {certain}"),
            1 => {
                format!("the acknowledged adds sum to {certain}, and 1 add has an unknown outcome")
            }
            count => format!(
                "the acknowledged adds sum to {certain}, and {count} adds have an unknown outcome"
            ),
        };
        let Some(acceptable) = &self.acceptable else {
            return Some(format!("{adds}, which allows too many values to check"));
        };
        if self.errors.is_empty() {
            return None;
        }
        let ranges_text = describe_ranges(acceptable);
        let wrong_reads = indented(
            self.errors.iter().map(describe_wrong_read),
            MAX_LISTED_ITEMS,
        );
        Some(format!(
            "a final read must return {ranges_text}, because {adds}. These did not:{wrong_reads}"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::tests::{history, value};

    /// Checks a history with three adds: 5 (certain), 3 (uncertain) and 100 (failed). The read of
    /// 77 is not final, so the checker ignores it. The final read returns `read`.
    fn check_final_read(read: &str) -> CounterAnalysis {
        check(&history(&format!(
            "0 invoke add 5
             0 ok add 5
             1 invoke add 3
             1 info add 3 :error :net-timeout
             2 invoke add 100
             2 fail add 100
             0 invoke read nil
             0 ok read 77
             0 invoke read nil :final? true
             0 ok read {read} :final? true"
        )))
    }

    #[test]
    fn final_read_may_include_uncertain_adds_but_not_failed_adds() {
        for read in ["5", "8"] {
            let analysis = check_final_read(read);
            assert_eq!(analysis.verdict(), Verdict::Valid, "{read}");
            assert_eq!(analysis.explanation(), None);
        }
        for read in ["4", "6", "7", "9", "108", "5.0", "nil", "\"5\""] {
            assert_eq!(check_final_read(read).verdict(), Verdict::Invalid, "{read}");
        }
    }

    #[test]
    fn results_include_wrong_reads_and_acceptable_values() {
        let analysis = check_final_read("6");
        assert_eq!(
            analysis.to_edn(),
            value(
                "{:valid? false, :final-reads (6), :acceptable ([5 5] [8 8]),
                  :errors (#jepsen.history.Op{:index 9, :time 90000000, :type :ok, :process 0,
                                              :f :read, :value 6, :final? true})}"
            )
        );
        assert_eq!(
            analysis.explanation().unwrap(),
            "a final read must return 5 or 8, because the acknowledged adds sum to 5, and 1 add has an unknown \
             outcome. These did not:\n  process 0 at 0.090 s (operation 9) read 6"
        );
        let valid = check_final_read("5").to_edn();
        assert_eq!(valid.get("errors"), Some(&Value::Nil));
    }

    #[test]
    fn add_without_completion_is_uncertain() {
        let analysis = check(&history("0 invoke add 2\n1 invoke read nil\n1 ok read 2"));
        assert_eq!(analysis.acceptable, Some(vec![(0, 0), (2, 2)]));
    }

    #[test]
    fn history_without_final_reads_is_valid() {
        for text in [
            "",
            "0 invoke add 1\n0 ok add 1\n0 invoke read nil :final? true",
        ] {
            assert_eq!(check(&history(text)).verdict(), Verdict::Valid);
        }
    }

    #[test]
    fn subset_sums_are_merged_into_ranges() {
        for (base, deltas, expected) in [
            (0, vec![], vec![(0, 0)]),
            (7, vec![0, 0], vec![(7, 7)]),
            (0, vec![1, 1, 1], vec![(0, 3)]),
            (0, vec![2, 3], vec![(0, 0), (2, 3), (5, 5)]),
            (0, vec![3; 6], (0..7).map(|n| (3 * n, 3 * n)).collect()),
            (10, vec![-1, 1], vec![(9, 11)]),
            (0, vec![-5, 4], vec![(-5, -5), (-1, 0), (4, 4)]),
        ] {
            assert_eq!(subset_sums(base, &deltas), Some(expected), "{deltas:?}");
        }
    }

    #[test]
    fn subset_sums_match_brute_force() {
        let deltas = [-5, 4, 4, -1, 9, -3, 30];
        let mut expected: Vec<i128> = (0..1u32 << deltas.len())
            .map(|subset| {
                let chosen = (0..deltas.len()).filter(|i| subset >> i & 1 == 1);
                chosen.map(|i| deltas[i]).sum()
            })
            .collect();
        expected.sort();
        expected.dedup();
        let ranges = subset_sums(0, &deltas).unwrap();
        let actual: Vec<i128> = ranges.iter().flat_map(|(lo, hi)| *lo..=*hi).collect();
        assert_eq!(actual, expected);
    }

    #[test]
    fn subset_sums_fails_on_too_many_ranges_but_not_on_many_deltas() {
        let deltas: Vec<i128> = (0..5000).map(|i| i % 10 - 5).collect();
        assert_eq!(subset_sums(0, &deltas).unwrap().len(), 1);
        let even_sums = subset_sums(0, &vec![2; 200_000]).unwrap();
        assert_eq!(
            (even_sums.len(), even_sums.last()),
            (200_001, Some(&(400_000, 400_000)))
        );
        let powers: Vec<i128> = (1..60).map(|i| 1 << i).collect();
        assert_eq!(subset_sums(0, &powers), None);
    }
}
