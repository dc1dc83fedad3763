//! Estimates the error of a difference between two means, as Student's paired t-test and Welch's t-test do.

/// The probability with which an interval contains the true difference. A comparison tests five metrics, so this keeps
/// the probability of any false finding at about 5 %.
pub const CONFIDENCE_PERCENT: u32 = 99;

/// The two-sided critical values of Student's t-distribution at [`CONFIDENCE_PERCENT`], by degrees of freedom.
const CRITICAL_VALUES: [(f64, f64); 7] = [
    (1.0, 63.657),
    (2.0, 9.925),
    (3.0, 5.841),
    (5.0, 4.032),
    (10.0, 3.169),
    (30.0, 2.750),
    (f64::INFINITY, 2.576),
];

/// The sampling error of a difference.
#[derive(Clone, Copy, Debug)]
pub struct SamplingError {
    /// The square of the standard error.
    pub variance: f64,
    pub degrees_of_freedom: f64,
}

impl SamplingError {
    /// Returns `None` if a sample has fewer than two values. Paired samples have the same length.
    pub fn new([before, after]: &[Vec<f64>; 2], is_paired: bool) -> Option<SamplingError> {
        if is_paired {
            let differences: Vec<f64> = before.iter().zip(after).map(|(a, b)| b - a).collect();
            return SamplingError::of_mean(&differences);
        }
        let (a, b) = (
            SamplingError::of_mean(before)?,
            SamplingError::of_mean(after)?,
        );
        let variance = a.variance + b.variance;
        // This is the Welch-Satterthwaite equation. It yields NaN if there is no spread, which `max` replaces.
        let term = |it: SamplingError| it.variance.powi(2) / it.degrees_of_freedom;
        Some(SamplingError {
            variance,
            degrees_of_freedom: (variance.powi(2) / (term(a) + term(b))).max(1.0),
        })
    }

    fn of_mean(values: &[f64]) -> Option<SamplingError> {
        let (mean, count) = (mean(values), values.len() as f64);
        let squares: f64 = values.iter().map(|value| (value - mean).powi(2)).sum();
        (count > 1.0).then(|| SamplingError {
            variance: squares / (count - 1.0) / count,
            degrees_of_freedom: count - 1.0,
        })
    }

    /// Returns half the width of the confidence interval.
    pub fn margin(self) -> f64 {
        critical_value(self.degrees_of_freedom) * self.variance.sqrt()
    }
}

/// Returns the arithmetic mean, or NaN if there are no values.
pub fn mean(values: &[f64]) -> f64 {
    values.iter().sum::<f64>() / values.len() as f64
}

/// Interpolates the table. The logarithm of a value is almost linear in the reciprocal of the degrees of freedom.
fn critical_value(degrees: f64) -> f64 {
    let row = CRITICAL_VALUES[1..].partition_point(|(it, _)| *it < degrees);
    let ((low, at_low), (high, at_high)) = (CRITICAL_VALUES[row], CRITICAL_VALUES[row + 1]);
    at_low * (at_high / at_low).powf((1.0 - low / degrees) / (1.0 - low / high))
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
    fn margins_match_those_of_students_data() {
        // The standard errors are 0.389 and 0.849, with 9 and 17.8 degrees of freedom.
        for (is_paired, margin) in [(true, 1.264), (false, 2.448)] {
            let error = SamplingError::new(&DRUGS.map(Vec::from), is_paired).unwrap();
            assert!((error.margin() - margin).abs() < 0.005, "{error:?}");
        }
    }

    #[test]
    fn interpolated_critical_values_match_the_full_table() {
        for (degrees, value) in [(1.0, 63.657), (4.0, 4.604), (7.0, 3.499), (120.0, 2.617)] {
            assert!((critical_value(degrees) / value - 1.0).abs() < 0.01);
        }
    }
}
