//! The bound that a limit or a goal sets on a metric.

use std::fmt;

use eddy_harness::run::metrics::Metric;

/// The values of a metric that meet a limit or a goal.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Bound {
    Below(f64),
    AtMost(f64),
    AtLeast(f64),
}

impl Bound {
    /// Returns the bound that allows `value` and every better value of `metric`.
    pub(super) fn inclusive(metric: &Metric, value: f64) -> Bound {
        if metric.has_lower_bound_target() {
            Bound::AtLeast(value)
        } else {
            Bound::AtMost(value)
        }
    }

    pub(crate) fn value(self) -> f64 {
        let (Bound::Below(value) | Bound::AtMost(value) | Bound::AtLeast(value)) = self;
        value
    }

    pub(crate) fn allows(self, value: f64) -> bool {
        match self {
            Bound::Below(bound) => value < bound,
            Bound::AtMost(bound) => value <= bound,
            Bound::AtLeast(bound) => value >= bound,
        }
    }
}

impl fmt::Display for Bound {
    /// Formats the bound as an inequality, such as `< 30`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let sign = match self {
            Bound::Below(_) => "<",
            Bound::AtMost(_) => "≤",
            Bound::AtLeast(_) => "≥",
        };
        write!(f, "{sign} {}", self.value())
    }
}
