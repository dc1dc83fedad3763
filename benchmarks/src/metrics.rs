//! The results table, and helper functions for computing and formatting metrics.

use std::time::Duration;

/// The goal for a metric. It applies to the median of the metric's samples.
#[derive(Clone, Copy)]
pub(crate) enum Goal {
    /// No goal.
    None,
    /// The median must be at least this value.
    AtLeast(f64),
    /// The median must be at most this value.
    AtMost(f64),
}

/// The results table. It prints each row as soon as the row is added, and remembers the goals that were missed.
#[derive(Default)]
pub(crate) struct Table {
    is_header_printed: bool,
    misses: Vec<String>,
}

impl Table {
    /// Prints a row that shows the median, minimum and maximum of `samples`, followed by `goal`.
    pub(crate) fn add_row(&mut self, label: &str, unit: &str, samples: &[f64], goal: Goal) {
        if !std::mem::replace(&mut self.is_header_printed, true) {
            println!(
                "{:<58} {:>12} {:>12} {:>12}  {:<11} goal",
                "", "median", "min", "max", "unit"
            );
        }
        let mut sorted = samples.to_vec();
        sorted.sort_by(f64::total_cmp);
        let [min, .., max] = sorted[..] else {
            // There is only one sample, so omit the minimum and maximum.
            return self.print_row(label, unit, sorted[0], None, goal);
        };
        self.print_row(label, unit, median(samples), Some((min, max)), goal);
    }

    fn print_row(
        &mut self,
        label: &str,
        unit: &str,
        value: f64,
        min_and_max: Option<(f64, f64)>,
        goal: Goal,
    ) {
        let (is_met, goal) = match goal {
            Goal::None => (true, String::new()),
            Goal::AtLeast(min) => (value >= min, format!("≥ {}", format_number(min))),
            Goal::AtMost(max) => (value <= max, format!("≤ {}", format_number(max))),
        };
        let verdict = match (goal.is_empty(), is_met) {
            (true, _) => "",
            (false, true) => " met",
            (false, false) => " MISSED",
        };
        if !is_met {
            let value = format_number(value);
            self.add_miss(format!("{}: {value} {unit}, goal {goal}", label.trim()));
        }
        let (min, max) =
            min_and_max.map_or_default(|(min, max)| (format_number(min), format_number(max)));
        println!(
            "{label:<58} {:>12} {min:>12} {max:>12}  {unit:<11} {goal}{verdict}",
            format_number(value)
        );
    }

    /// Records a missed goal. `description` names the measurement and its value.
    pub(crate) fn add_miss(&mut self, description: String) {
        self.misses.push(description);
    }

    /// Lists the missed goals, if there are any.
    pub(crate) fn print_misses(&self) {
        if !self.misses.is_empty() {
            println!("\nMissed goals:\n  {}", self.misses.join("\n  "));
        }
    }
}

/// Returns the median. For an even number of samples, returns the larger of the middle two.
///
/// # Panics
///
/// Panics if there are no samples.
pub(crate) fn median(samples: &[f64]) -> f64 {
    let mut sorted = samples.to_vec();
    sorted.sort_by(f64::total_cmp);
    sorted[sorted.len() / 2]
}

/// Returns the number of events per second, given that `count` events occurred in `time`.
pub(crate) fn per_second(count: u64, time: Duration) -> f64 {
    count as f64 / time.as_secs_f64()
}

/// Converts a duration to fractional milliseconds.
pub(crate) fn milliseconds(time: Duration) -> f64 {
    time.as_secs_f64() * 1000.0
}

/// Returns the CPU time that this process has used so far.
///
/// Other load on the machine has little effect on CPU time. For single-threaded work, CPU time is therefore a good
/// estimate of the elapsed time on an idle machine.
pub(crate) fn cpu_time() -> Duration {
    let time = rustix::time::clock_gettime(rustix::time::ClockId::ProcessCPUTime);
    Duration::try_from(time).expect("CPU time is not negative")
}

/// Formats a number for the table. A number below 1000 has up to two decimals. Any other number is rounded to an
/// integer and gets thousands separators.
fn format_number(x: f64) -> String {
    if x < 1000.0 {
        let text = format!("{x:.2}");
        return text.trim_end_matches('0').trim_end_matches('.').to_owned();
    }
    let digits = format!("{x:.0}");
    let mut grouped = String::new();
    for (i, digit) in digits.chars().enumerate() {
        if i > 0 && (digits.len() - i).is_multiple_of(3) {
            grouped.push(',');
        }
        grouped.push(digit);
    }
    grouped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_rounded_and_get_thousands_separators() {
        for (x, text) in [
            (0.0, "0"),
            (0.6, "0.6"),
            (12.345, "12.35"),
            (999.0, "999"),
            (1000.0, "1,000"),
            (1_234_567.8, "1,234,568"),
        ] {
            assert_eq!(format_number(x), text);
        }
    }

    #[test]
    fn only_missed_goals_are_listed() {
        let mut table = Table::default();
        table.add_row("fast enough", "x", &[1.0, 9.0, 2.0], Goal::AtLeast(2.0));
        table.add_row("for information", "x", &[1.0], Goal::None);
        table.add_row("too slow", "x", &[1.0, 2.0, 9.0], Goal::AtLeast(2.1));
        table.add_row("small enough", "x", &[1.0], Goal::AtMost(1.0));
        assert_eq!(table.misses, ["too slow: 2 x, goal ≥ 2.1"]);
    }
}
