//! Estimates a test's failure rate from a few runs, as a lower confidence bound.

/// Each step halves the interval that contains the bound.
const BISECTION_STEPS: u32 = 60;

/// Returns the Clopper-Pearson (1934) lower bound on the probability that a run fails, given that `failures` out of
/// `trials` runs failed. The confidence level is `1 - alpha`.
///
/// If the true probability were below the bound, the chance of seeing this many failures or more would be at most
/// `alpha`. The function uses bisection to find the greatest bound with this property.
pub(super) fn lower_bound(failures: u64, trials: u64, alpha: f64) -> f64 {
    let (mut low, mut high) = (0.0, 1.0);
    for _ in 0..BISECTION_STEPS {
        let middle = (low + high) / 2.0;
        if probability_of_at_least(failures, trials, middle) <= alpha {
            low = middle;
        } else {
            high = middle;
        }
    }
    low
}

/// Returns the probability that at least `failures` of `trials` runs fail, if each run fails with probability `p`.
fn probability_of_at_least(failures: u64, trials: u64, p: f64) -> f64 {
    let choose = |k: u64| (0..k).fold(1.0, |c, i| c * (trials - i) as f64 / (i + 1) as f64);
    let probability_of_exactly =
        |k: u64| choose(k) * p.powi(k as i32) * (1.0 - p).powi((trials - k) as i32);
    (failures..=trials).map(probability_of_exactly).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lower_bound_matches_clopper_pearson() {
        for (failures, trials, expected) in
            [(5, 5, 0.549), (4, 5, 0.343), (2, 3, 0.135), (0, 5, 0.0)]
        {
            let bound = lower_bound(failures, trials, 0.05);
            assert!(
                (bound - expected).abs() < 0.001,
                "{failures} of {trials}: {bound}"
            );
        }
    }
}
