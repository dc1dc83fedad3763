//! Checks availability, which is the fraction of operations that completed with `ok`.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::str::FromStr;

use anyhow::{Context, Result, ensure};

use super::stats::describe_error;
use super::{Analysis, Verdict};
use crate::edn::{self, Float, Value};
use crate::history::{History, Kind};

/// The maximum number of different errors that an explanation names.
const MAX_NAMED_ERRORS: usize = 3;

/// An availability requirement.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Availability {
    /// Every operation must complete with `ok`.
    Total,
    /// At least this fraction of the operations must complete with `ok`. The value is from 0 to 1.
    Fraction(f64),
}

impl FromStr for Availability {
    type Err = anyhow::Error;

    /// Parses `total`, or a number from 0 to 1 such as `1`, `0.99` or `1/2`.
    fn from_str(text: &str) -> Result<Availability> {
        if text == "total" {
            return Ok(Availability::Total);
        }
        let number = edn::parse(text).ok().and_then(|value| match value {
            Value::Int(n) => Some(n.get() as f64),
            Value::Float(Float(x)) => Some(x),
            _ => None,
        });
        let fraction = number.with_context(|| format!("expected total or a number, not {text}"))?;
        ensure!(
            (0.0..=1.0).contains(&fraction),
            "{text} is not between 0 and 1"
        );
        Ok(Availability::Fraction(fraction))
    }
}

/// The measured availability of a run.
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub struct AvailabilityAnalysis {
    /// The number of invoked operations, whether or not they completed.
    pub invoke_count: usize,
    /// The number of operations that completed with `ok`.
    pub ok_count: usize,
    /// The number of operations that completed with `fail` or `info`.
    pub failed_count: usize,
    /// The required availability, if any.
    pub required: Option<Availability>,
}

/// Counts the invocations and their outcomes.
pub fn check(history: &History, required: Option<Availability>) -> AvailabilityAnalysis {
    let count = |kind| history.clients().filter(|op| op.kind == kind).count();
    AvailabilityAnalysis {
        invoke_count: count(Kind::Invoke),
        ok_count: count(Kind::Ok),
        failed_count: count(Kind::Fail) + count(Kind::Info),
        required,
    }
}

/// Names the most frequent errors of the operations that did not succeed, as in
/// `timed out waiting for a reply (3 times)`. Returns `None` if no operation has an error.
#[doc(hidden)]
pub fn describe_errors(history: &History) -> Option<String> {
    // An error reply is `[name text]`. The texts often differ, so such errors are grouped by name.
    let mut groups: BTreeMap<&Value, Vec<&Value>> = BTreeMap::new();
    for error in history.clients().filter_map(|op| op.error.as_deref()) {
        let name = error.as_seq().and_then(<[Value]>::first).unwrap_or(error);
        groups.entry(name).or_default().push(error);
    }
    let mut groups: Vec<_> = groups.into_values().collect();
    groups.sort_by_key(|errors| Reverse(errors.len()));
    let descriptions: Vec<String> = groups
        .iter()
        .take(MAX_NAMED_ERRORS)
        .map(|errors| {
            let first = describe_error(errors[0]);
            let are_equal = errors.iter().all(|error| *error == errors[0]);
            match errors.len() {
                1 => format!("{first} (once)"),
                count if are_equal => format!("{first} ({count} times)"),
                count => format!("{first} ({count} times, with varying text)"),
            }
        })
        .chain((groups.len() > MAX_NAMED_ERRORS).then(|| "and others".to_owned()))
        .collect();
    (!descriptions.is_empty()).then(|| descriptions.join(", "))
}

impl AvailabilityAnalysis {
    /// Returns the fraction of operations that completed with `ok`, or 1 if there were no
    /// operations. The result is an `f32`, because Maelstrom compares the fraction with the
    /// requirement in single precision.
    pub fn ok_fraction(&self) -> f32 {
        match self.invoke_count {
            0 => 1.0,
            invoke_count => (self.ok_count as f64 / invoke_count as f64) as f32,
        }
    }
}

impl Analysis for AvailabilityAnalysis {
    fn verdict(&self) -> Verdict {
        Verdict::from_valid(match self.required {
            None => true,
            Some(Availability::Total) => self.ok_fraction() == 1.0,
            Some(Availability::Fraction(minimum)) => f64::from(self.ok_fraction()) >= minimum,
        })
    }

    /// Returns whether the requirement would stay violated even if the run continued. That is the
    /// case only if the requirement is `Total` and an operation has failed. With a `Fraction`
    /// requirement, later operations could still raise the fraction.
    fn proves_anomaly(&self) -> bool {
        self.required == Some(Availability::Total) && self.failed_count > 0
    }

    fn to_edn(&self) -> Value {
        Value::map([
            ("valid?", self.verdict().to_edn()),
            ("ok-fraction", Value::single(self.ok_fraction())),
        ])
    }

    fn explanation(&self) -> Option<String> {
        if self.verdict() == Verdict::Valid {
            return None;
        }
        let ok = self.ok_count;
        let invoke_count = self.invoke_count;
        let required = match self.required? {
            Availability::Total => "all".to_owned(),
            Availability::Fraction(minimum) => {
                format!("at least {}%", (minimum * 1e6).round() / 1e4)
            }
        };
        Some(format!(
            "{ok} of {invoke_count} operations succeeded, but {required} must succeed"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::tests::{history, value};

    /// Checks a history in which three of four operations complete with `ok`. The remaining
    /// operation, by process 1, never completes.
    fn check_three_of_four_ok(required: Option<&str>) -> AvailabilityAnalysis {
        let history = history(
            "0 invoke read nil
             0 ok read 1
             0 invoke read nil
             0 ok read 1
             nemesis info start-partition nil
             1 invoke read nil
             0 invoke read nil
             0 ok read 1",
        );
        check(&history, required.map(|text| text.parse().unwrap()))
    }

    #[test]
    fn errors_are_named_in_order_of_frequency() {
        let history = history(
            r#"0 invoke read nil
               0 info read nil :error :net-timeout
               1 invoke read nil
               1 fail read nil :error [:txn-conflict "key 1"]
               1 invoke read nil
               1 fail read nil :error [:txn-conflict "key 2"]"#,
        );
        assert_eq!(
            describe_errors(&history).as_deref(),
            Some(
                "txn-conflict: key 1 (2 times, with varying text), timed out waiting for a reply (once)"
            )
        );
        assert_eq!(describe_errors(&History::default()), None);
    }

    #[test]
    fn ok_fraction_is_compared_with_requirement() {
        for met_requirement in [None, Some("0"), Some("3/4"), Some("0.75")] {
            let analysis = check_three_of_four_ok(met_requirement);
            assert_eq!(analysis.verdict(), Verdict::Valid, "{met_requirement:?}");
            assert_eq!(
                analysis.to_edn(),
                value("{:valid? true, :ok-fraction 0.75}")
            );
        }
        for unmet_requirement in ["0.7500001", "1", "1.0", "total"] {
            let analysis = check_three_of_four_ok(Some(unmet_requirement));
            assert_eq!(analysis.verdict(), Verdict::Invalid, "{unmet_requirement}");
            assert!(
                analysis
                    .explanation()
                    .unwrap()
                    .starts_with("3 of 4 operations")
            );
        }
    }

    #[test]
    fn empty_history_is_totally_available() {
        let analysis = check(&history(""), Some(Availability::Total));
        assert_eq!(analysis.verdict(), Verdict::Valid);
    }

    #[test]
    fn invalid_fraction_is_rejected() {
        for text in ["", "some", "-0.1", "1.5", "3/2", "NaN", "1 2"] {
            text.parse::<Availability>().expect_err(text);
        }
        assert_eq!(
            "total".parse::<Availability>().unwrap(),
            Availability::Total
        );
    }
}
