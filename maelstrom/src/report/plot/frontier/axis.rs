//! The axes of a panel.

use eddy_harness::tools::text::rounded;

use crate::report::plot::scale::Tick;

/// An axis that ends just beyond its values. The scale is logarithmic if all values are positive, and linear otherwise.
pub(super) struct Axis {
    is_logarithmic: bool,
    low: f64,
    high: f64,
}

impl Axis {
    /// Creates an axis that covers `values` with some padding.
    pub(super) fn covering(values: impl Iterator<Item = f64>) -> Axis {
        let (min, max) = values.fold((f64::INFINITY, 0.0f64), |(min, max), value| {
            (min.min(value), max.max(value))
        });
        let is_logarithmic = min > 0.0 && min.is_finite();
        let (low, high) = if is_logarithmic {
            (min / 1.6, max * 1.6)
        } else {
            let high = if max > 0.0 { 1.15 * max } else { 1.0 };
            (-0.05 * high, high)
        };
        Axis {
            is_logarithmic,
            low,
            high,
        }
    }

    /// Returns the position of a value, from 0 to 1.
    pub(super) fn position_of(&self, value: f64) -> f64 {
        let scaled = |value: f64| {
            if self.is_logarithmic {
                value.ln()
            } else {
                value
            }
        };
        (scaled(value) - scaled(self.low)) / (scaled(self.high) - scaled(self.low))
    }

    pub(super) fn ticks(&self) -> Vec<Tick> {
        let tick_candidates = |digits: &'static [f64]| {
            (-4..9).flat_map(move |power| digits.iter().map(move |digit| digit * 10f64.powi(power)))
        };
        let mut ticks: Vec<f64> = if !self.is_logarithmic {
            let spacing =
                tick_candidates(&[1.0, 2.0, 5.0]).find(|spacing| 6.0 * spacing >= self.high);
            (0..=6)
                .map(|i| f64::from(i) * spacing.unwrap_or(self.high))
                .collect()
        } else if self.high / self.low > 2000.0 {
            tick_candidates(&[1.0]).collect()
        } else if self.high / self.low > 10.0 {
            tick_candidates(&[1.0, 2.0, 5.0]).collect()
        } else {
            tick_candidates(&[1.0, 1.5, 2.0, 3.0, 5.0, 7.0]).collect()
        };
        ticks.retain(|tick| (self.low..=self.high).contains(tick));
        let labeled = |value| Tick {
            value,
            label: Some(rounded(value, 4)),
        };
        ticks.into_iter().map(labeled).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn axis_has_several_ticks_and_is_linear_if_it_includes_zero() {
        let ticks = |values: &[f64]| {
            let ticks = Axis::covering(values.iter().copied()).ticks();
            Vec::from_iter(ticks.iter().map(|tick| tick.value))
        };
        assert_eq!(
            ticks(&[90.0, 2000.0]),
            [100.0, 200.0, 500.0, 1000.0, 2000.0]
        );
        assert_eq!(ticks(&[2.2]), [1.5, 2.0, 3.0]);
        assert_eq!(ticks(&[0.0, 6.1]), [0.0, 2.0, 4.0, 6.0]);
        assert!(
            Axis::covering([0.0].into_iter())
                .position_of(0.0)
                .is_finite()
        );
    }
}
