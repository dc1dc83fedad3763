//! Tells a change in a metric from noise, with Student's t-test for paired runs, Welch's t-test for independent
//! runs, and an analysis of covariance for runs that a known disturbance affects.

use serde::Serialize;

/// The probability with which an interval contains the true difference. A comparison tests five metrics, so this keeps
/// the probability of any false finding at about 5 %.
pub const CONFIDENCE_PERCENT: u32 = 99;

/// The two-sided critical values of Student's t-distribution at [`CONFIDENCE_PERCENT`], by degrees of freedom.
/// Between two rows the earlier one applies, which widens the interval slightly.
const CRITICAL_VALUES: [(f64, f64); 16] = [
    (1.0, 63.657),
    (2.0, 9.925),
    (3.0, 5.841),
    (4.0, 4.604),
    (5.0, 4.032),
    (6.0, 3.707),
    (7.0, 3.499),
    (8.0, 3.355),
    (9.0, 3.250),
    (10.0, 3.169),
    (12.0, 3.055),
    (15.0, 2.947),
    (20.0, 2.845),
    (30.0, 2.750),
    (60.0, 2.660),
    (120.0, 2.617),
];

/// A difference below this fraction is no clear change, however small the spread is. A few simulated seeds can agree
/// on a difference that is too small to matter.
const NOISE_THRESHOLD: f64 = 0.01;

/// The fewest pairs that have a spread.
pub const PAIRS_MIN: usize = 2;

/// The fewest runs of each build in an unpaired test. Two runs agree by chance too often.
pub const UNPAIRED_RUNS_MIN: usize = 3;

/// What the runs show about a metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Finding {
    Lower,
    Higher,
    NoClearChange,
    TooFewRuns,
}

/// The difference between two builds' means of a metric, in the metric's unit.
#[derive(Clone, Copy, Debug)]
pub struct Difference {
    /// The mean of the baseline.
    pub baseline: f64,
    /// The other build's mean minus the baseline's.
    pub estimate: f64,
    /// Half the width of the confidence interval, or `None` if there are too few runs.
    pub margin: Option<f64>,
}

impl Difference {
    /// Compares runs in pairs. Both slices have the same length, which is not zero.
    pub fn paired(before: &[f64], after: &[f64]) -> Difference {
        let differences: Vec<f64> = before.iter().zip(after).map(|(a, b)| b - a).collect();
        let margin = (differences.len() >= PAIRS_MIN).then(|| {
            critical_value(degrees_of_freedom(&differences)) * variance_of_mean(&differences).sqrt()
        });
        Difference {
            baseline: mean(before),
            estimate: mean(&differences),
            margin,
        }
    }

    /// Compares independent runs, whose spreads may differ. Neither slice is empty.
    pub fn unpaired(before: &[f64], after: &[f64]) -> Difference {
        let margin = (before.len().min(after.len()) >= UNPAIRED_RUNS_MIN).then(|| {
            let variance = variance_of_mean(before) + variance_of_mean(after);
            // This is the Welch-Satterthwaite equation.
            let term = |values| variance_of_mean(values).powi(2) / degrees_of_freedom(values);
            let degrees = variance.powi(2) / (term(before) + term(after));
            critical_value(degrees) * variance.sqrt()
        });
        Difference {
            baseline: mean(before),
            estimate: mean(after) - mean(before),
            margin,
        }
    }

    /// Compares independent runs as if a disturbance had been equal in both builds. Each run is a pair of its
    /// disturbance and its value, which is assumed to depend linearly on it. Neither slice is empty.
    pub fn adjusted(before: &[(f64, f64)], after: &[(f64, f64)]) -> Difference {
        let center = |runs: &[(f64, f64)]| {
            let (xs, ys): (Vec<f64>, Vec<f64>) = runs.iter().copied().unzip();
            (mean(&xs), mean(&ys))
        };
        let ((x_before, y_before), (x_after, y_after)) = (center(before), center(after));
        let deviations: Vec<(f64, f64)> = before
            .iter()
            .map(|(x, y)| (x - x_before, y - y_before))
            .chain(after.iter().map(|(x, y)| (x - x_after, y - y_after)))
            .collect();
        // The epsilon avoids a division by zero if the disturbance does not vary.
        let x_squares = deviations.iter().map(|(x, _)| x * x).sum::<f64>() + f64::EPSILON;
        let slope = deviations.iter().map(|(x, y)| x * y).sum::<f64>() / x_squares;
        let x_gap = x_after - x_before;
        let margin = (before.len().min(after.len()) >= UNPAIRED_RUNS_MIN).then(|| {
            let degrees = (deviations.len() - 3) as f64;
            let residuals: f64 = deviations
                .iter()
                .map(|(x, y)| (y - slope * x).powi(2))
                .sum();
            let weight =
                1.0 / before.len() as f64 + 1.0 / after.len() as f64 + x_gap.powi(2) / x_squares;
            critical_value(degrees) * (residuals / degrees * weight).sqrt()
        });
        Difference {
            baseline: y_before,
            estimate: y_after - y_before - slope * x_gap,
            margin,
        }
    }

    /// Returns a clear change if the confidence interval excludes zero, and the difference exceeds
    /// [`NOISE_THRESHOLD`].
    pub fn finding(self) -> Finding {
        let Some(margin) = self.margin else {
            return Finding::TooFewRuns;
        };
        if self.estimate.abs() <= margin.max(NOISE_THRESHOLD * self.baseline.abs()) {
            Finding::NoClearChange
        } else if self.estimate < 0.0 {
            Finding::Lower
        } else {
            Finding::Higher
        }
    }

    /// Converts an amount to a percentage of the baseline. Returns `None` if the baseline is zero.
    pub fn percent(self, amount: f64) -> Option<f64> {
        (self.baseline != 0.0).then(|| 100.0 * amount / self.baseline.abs())
    }
}

/// Returns the arithmetic mean, or NaN if there are no values.
pub fn mean(values: &[f64]) -> f64 {
    values.iter().sum::<f64>() / values.len() as f64
}

fn critical_value(degrees_of_freedom: f64) -> f64 {
    // Welch's formula may yield 3.9999999 for 4. Without any spread it yields NaN, and the margin is 0 in any case.
    let (_, value) = CRITICAL_VALUES
        .into_iter()
        .rfind(|(row, _)| *row <= degrees_of_freedom + 1e-9)
        .unwrap_or(CRITICAL_VALUES[0]);
    value
}

fn degrees_of_freedom(values: &[f64]) -> f64 {
    (values.len() - 1) as f64
}

/// Returns the square of the standard error.
fn variance_of_mean(values: &[f64]) -> f64 {
    let mean = mean(values);
    let squares: f64 = values.iter().map(|value| (value - mean).powi(2)).sum();
    squares / degrees_of_freedom(values) / values.len() as f64
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Student's data on two sleeping drugs, which R ships as `sleep`.
    const DRUGS: [[f64; 10]; 2] = [
        [0.7, -1.6, -0.2, -1.2, -0.1, 3.4, 3.7, 0.8, 0.0, 2.0],
        [1.9, 0.8, 1.1, 0.1, -0.1, 4.4, 5.5, 1.6, 4.6, 3.4],
    ];

    #[test]
    fn pairing_finds_the_change_in_students_data() {
        let paired = Difference::paired(&DRUGS[0], &DRUGS[1]);
        assert!((paired.estimate - 1.58).abs() < 1e-9);
        // The standard error is 0.389, with 9 degrees of freedom.
        assert!((paired.margin.unwrap() - 1.264).abs() < 0.001);
        assert_eq!(paired.finding(), Finding::Higher);

        // The standard error is 0.849, with 17.8 degrees of freedom, for which the row of 15 applies.
        let unpaired = Difference::unpaired(&DRUGS[0], &DRUGS[1]);
        assert!((unpaired.margin.unwrap() - 2.502).abs() < 0.001);
        assert_eq!(unpaired.finding(), Finding::NoClearChange);
    }

    #[test]
    fn runs_without_spread_differ_only_above_the_noise_threshold() {
        for (after, finding) in [
            (100.0, Finding::NoClearChange),
            (99.5, Finding::NoClearChange),
            (97.0, Finding::Lower),
        ] {
            let difference = Difference::unpaired(&[100.0; 3], &[after; 3]);
            assert_eq!(difference.finding(), finding, "{after}");
        }
    }
}
