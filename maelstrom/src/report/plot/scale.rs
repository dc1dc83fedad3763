//! Maps values to positions on an axis, and chooses the axis ticks.

use std::fmt;

/// The approximate number of ticks on a linear axis.
const TARGET_TICK_COUNT: f64 = 8.0;

/// The range of an axis.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(in crate::report) enum Scale {
    /// A linear range. `Linear(a, b)` spans the values from a to b, where a is zero or negative.
    Linear(f64, f64),
    /// A logarithmic range. `Log(a, b)` spans the values from 10^a to 10^b.
    Log(i32, i32),
}

impl fmt::Display for Scale {
    /// Formats the range for the report's JavaScript code, which parses this text.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Scale::Linear(from, to) => write!(f, "linear,{from},{to}"),
            Scale::Log(from, to) => write!(f, "log,{from},{to}"),
        }
    }
}

/// A tick on an axis.
#[derive(Clone, Debug, PartialEq)]
pub(in crate::report) struct Tick {
    /// The value.
    pub value: f64,
    /// The label, or `None` for an unlabeled grid line.
    pub label: Option<String>,
}

impl Scale {
    /// Creates a scale from 0 to `end`, which must be positive.
    pub(crate) fn linear(end: f64) -> Scale {
        Scale::Linear(0.0, end)
    }

    /// Creates a scale from 0 to a round number above `max_value`.
    pub(crate) fn linear_from_zero(max_value: f64) -> Scale {
        let step = round_step_up(max_value.max(1e-3) / TARGET_TICK_COUNT);
        Scale::linear((max_value.max(1e-3) / step).floor() * step + step)
    }

    /// Creates a scale that contains 0, `min_value` and `max_value`. `min_value` may be negative.
    pub(crate) fn linear_around(min_value: f64, max_value: f64) -> Scale {
        // Make the positive side of the axis at least a quarter as long as the negative side.
        let to = Scale::linear_from_zero(max_value.max(-min_value / 4.0)).value_at(1.0);
        if min_value >= 0.0 {
            return Scale::linear(to);
        }
        let step = round_step_up((to - min_value) / TARGET_TICK_COUNT);
        Scale::Linear((min_value / step).floor() * step, to)
    }

    /// Returns the value at a position on the axis. Positions range from 0 to 1.
    pub(crate) fn value_at(self, position: f64) -> f64 {
        match self {
            Scale::Linear(from, to) => from + position * (to - from),
            Scale::Log(from, to) => 10f64.powf(f64::from(from) + position * f64::from(to - from)),
        }
    }

    /// Creates a logarithmic scale that covers the values and spans at least two decades (a factor of 100). Zero and
    /// negative values are drawn at the lower end of the scale.
    pub(crate) fn log(values: impl Iterator<Item = f64>) -> Scale {
        let positive_values = values.filter(|value| *value > 0.0 && value.is_finite());
        let (min_value, max_value) = positive_values
            .fold((f64::INFINITY, 0.0f64), |(min_value, max_value), v| {
                (min_value.min(v), max_value.max(v))
            });
        if max_value == 0.0 {
            return Scale::Log(-1, 1);
        }
        let from = min_value.log10().floor() as i32;
        let to = max_value.log10().ceil() as i32;
        Scale::Log(from, to.max(from + 2))
    }

    /// Returns the position of a value on the axis, as a number from 0 to 1.
    pub(crate) fn position_of(self, value: f64) -> f64 {
        let position = match self {
            Scale::Linear(from, to) => (value - from) / (to - from),
            Scale::Log(from, to) if value > 0.0 => {
                (value.log10() - f64::from(from)) / f64::from(to - from)
            }
            Scale::Log(..) => 0.0,
        };
        position.clamp(0.0, 1.0)
    }

    /// Returns the ticks of the axis.
    pub(crate) fn ticks(self) -> Vec<Tick> {
        match self {
            Scale::Linear(from, to) => {
                let step = round_step_up((to - from) / TARGET_TICK_COUNT);
                let count = ((to - from) / step + 1e-6) as usize;
                let first = (from / step - 1e-6).ceil() * step;
                (0..=count)
                    .map(|i| labeled_tick(first + i as f64 * step, step))
                    .filter(|tick| tick.value <= to + step * 1e-6)
                    .collect()
            }
            Scale::Log(from, to) => (from..=to)
                .flat_map(|power| decade_ticks(power, to))
                .collect(),
        }
    }
}

fn labeled_tick(value: f64, step: f64) -> Tick {
    let decimals = (-step.log10().floor()).clamp(0.0, 9.0) as usize;
    Tick {
        value,
        label: Some(format!("{value:.decimals$}")),
    }
}

/// Returns the labeled tick at 10^`power`, followed by unlabeled ticks at 2 to 9 times that value. If `power` equals
/// `last_power`, the axis ends at the labeled tick, so only that tick is returned.
fn decade_ticks(power: i32, last_power: i32) -> impl Iterator<Item = Tick> {
    let value = 10f64.powi(power);
    let minor_ticks = if power < last_power { 2..10 } else { 2..2 };
    let minor_ticks = minor_ticks.map(move |digit| Tick {
        value: value * f64::from(digit),
        label: None,
    });
    [labeled_tick(value, value)].into_iter().chain(minor_ticks)
}

/// Rounds `step` up to 1, 2 or 5 times a power of ten.
fn round_step_up(step: f64) -> f64 {
    let power_of_ten = 10f64.powf(step.log10().floor());
    let steps = [1.0, 2.0, 5.0, 10.0].map(|factor| factor * power_of_ten);
    let fits = |candidate: &f64| *candidate >= step * (1.0 - 1e-9);
    steps.into_iter().find(fits).unwrap_or(10.0 * power_of_ten)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn labels(scale: Scale) -> Vec<String> {
        scale.ticks().into_iter().filter_map(|t| t.label).collect()
    }

    #[test]
    fn logarithmic_axis_ignores_infinite_values() {
        let values = [1.0, 500.0, f64::INFINITY];
        assert_eq!(Scale::log(values.into_iter()), Scale::Log(0, 3));
    }

    #[test]
    fn linear_axis_has_round_ticks() {
        assert_eq!(labels(Scale::linear(20.4)), ["0", "5", "10", "15", "20"]);
        assert_eq!(labels(Scale::linear(0.3)).last().unwrap(), "0.30");
        assert_eq!(Scale::linear_from_zero(100.0), Scale::Linear(0.0, 120.0));
        assert_eq!(Scale::linear_from_zero(0.0).position_of(0.0), 0.0);
        let signed_scale = Scale::linear_around(-3.0, 10.0);
        assert_eq!(signed_scale, Scale::Linear(-4.0, 12.0));
        assert_eq!(
            labels(signed_scale),
            ["-4", "-2", "0", "2", "4", "6", "8", "10", "12"]
        );
        assert_eq!(signed_scale.value_at(signed_scale.position_of(5.0)), 5.0);
    }

    #[test]
    fn logarithmic_axis_spans_whole_decades() {
        let scale = Scale::log([0.0, 0.3, 5012.0].into_iter());
        assert_eq!(scale, Scale::Log(-1, 4));
        assert_eq!(labels(scale), ["0.1", "1", "10", "100", "1000", "10000"]);
        // There are 6 labeled ticks, and 8 unlabeled ticks in each of the 5 decades.
        assert_eq!(scale.ticks().len(), 6 + 5 * 8);
        assert!((scale.position_of(1.0) - 0.2).abs() < 1e-9);
        assert_eq!(scale.position_of(0.0), 0.0);
        assert_eq!(Scale::log([7.0].into_iter()), Scale::Log(0, 2));
        assert_eq!(Scale::log([].into_iter()), Scale::Log(-1, 1));
    }
}
