//! Measures the time and memory that the checkers need for long histories, and how both grow.
//!
//! Each history is generated and checked in a separate process, so that its peak memory can be
//! measured. Times are CPU time, because a checker runs on one thread. The *slope* between two
//! sizes is the growth exponent, log(time ratio) / log(size ratio): 1 for linear time, about 1.1
//! for *n* log *n*, and 2 for quadratic time.

use std::fs;
use std::str::FromStr;

use anyhow::{Context, Result, ensure};
use eddy::check;
use eddy::edn::Value;
use eddy::workload::Settings;

use crate::histories::{SHAPES, Shape};
use crate::memory::status;
use crate::metrics::{median, processor_time};
use crate::this_program;

/// The steepest slope that still counts as *n* log *n*. It is higher than the theoretical 1.1 to
/// allow for cache misses and other load on the machine.
const SLOPE_MAX: f64 = 1.5;

/// The minimum size for which the slope is checked. A smaller history fits in the CPU caches while
/// the next size does not, which inflates the slope.
const SLOPE_MIN_SIZE: usize = 100_000;

/// The memory limit for checking a history, including the history itself, in MiB.
const MEMORY_MAX: f64 = 1024.0;

const MIB: f64 = (1 << 20) as f64;

/// A history to generate and check.
#[derive(Clone)]
pub struct Job {
    shape: String,
    operations: usize,
}

impl FromStr for Job {
    type Err = String;

    /// Parses the name of a kind of history and a number of operations, such as `kafka:1000`.
    fn from_str(text: &str) -> Result<Job, String> {
        let (shape, operations) = text.split_once(':').ok_or("expected NAME:OPERATIONS")?;
        let operations = operations.parse().map_err(|error| format!("{error}"))?;
        let shape = shape.to_owned();
        Ok(Job { shape, operations })
    }
}

/// The cost of checking a history.
#[derive(Clone, Copy)]
struct Cost {
    /// The number of scalars in the history's arguments and results.
    values: f64,
    /// The CPU time of the checkers, in seconds.
    seconds: f64,
    /// Memory of the history, in MiB.
    history: f64,
    /// Peak memory while the checkers run, in MiB.
    peak: f64,
}

impl Job {
    /// Checks the history in this process, and returns the cost as a line of numbers.
    ///
    /// # Errors
    ///
    /// Returns an error if the verdict is wrong, or the memory use of the process cannot be read.
    pub fn perform(&self) -> Result<String> {
        let shape = Shape::named(&self.shape).context("there is no such history")?;
        let (history, workload) = (shape.history(self.operations), shape.workload());
        let values: u64 = history
            .iter()
            .map(|operation| scalars(&operation.value))
            .sum();
        let settings = Settings::of_history(&*workload);
        let before = status("VmRSS")?;
        // Reset the peak, so that it reflects only the time while the checkers run.
        fs::write("/proc/self/clear_refs", "5").context("resetting the peak memory counter")?;
        let begin = processor_time();
        let results = check::check(&history, &*workload, &settings, None);
        let (report, explanation) = (results.to_edn(), results.explanation());
        let time = processor_time() - begin;
        let peak = status("VmHWM")?;
        ensure!(
            results.verdict() == shape.verdict && report.get("workload").is_some(),
            "{} got the verdict {:?}: {explanation:?}",
            shape.name,
            results.verdict()
        );
        let (history, peak) = (before as f64 / MIB, peak as f64 / MIB);
        Ok(format!("{values} {} {history} {peak}", time.as_secs_f64()))
    }

    /// Checks the history in a child process.
    fn perform_in_child(&self) -> Result<Cost> {
        let Job { shape, operations } = self;
        let mut command = this_program()?;
        command.args(["--judge", &format!("{shape}:{operations}")]);
        let output = command.output().context("restarting this program")?;
        let errors = String::from_utf8_lossy(&output.stderr);
        ensure!(
            output.status.success(),
            "{shape}, {operations} operations: {errors}"
        );
        let numbers = String::from_utf8(output.stdout)?;
        let numbers: Vec<f64> = numbers
            .split_whitespace()
            .map(str::parse)
            .collect::<Result<_, _>>()?;
        let [values, seconds, history, peak] = numbers[..] else {
            anyhow::bail!("expected four numbers, not {numbers:?}");
        };
        Ok(Cost {
            values,
            seconds,
            history,
            peak,
        })
    }
}

/// Counts the scalars in a value.
fn scalars(value: &Value) -> u64 {
    match value {
        Value::List(items) | Value::Vector(items) => items.iter().map(scalars).sum(),
        Value::Set(items) => items.iter().map(scalars).sum(),
        Value::Map(entries) => entries.iter().map(|(k, v)| scalars(k) + scalars(v)).sum(),
        Value::Tagged(tagged) => scalars(&tagged.1),
        _ => 1,
    }
}

/// Measures the named kinds of history, or all kinds if `names` is empty. `sizes` must be in
/// ascending order. Returns whether all targets are met.
///
/// # Errors
///
/// Returns an error if a name is unknown, or a child process fails.
pub fn measure(names: &[String], sizes: &[usize], rounds: u32) -> Result<bool> {
    for name in names {
        ensure!(
            Shape::named(name).is_some(),
            "there is no history {name}; there are {}",
            SHAPES.map(|shape| shape.name).join(", ")
        );
    }
    println!(
        "{:<18} {:>10} {:>12} {:>10} {:>6} {:>12} {:>9}",
        "history", "operations", "values", "seconds", "slope", "history MiB", "peak MiB"
    );
    let mut all_met = true;
    for shape in &SHAPES {
        if names.is_empty() || names.iter().any(|name| name == shape.name) {
            all_met &= measure_shape(shape, sizes, rounds)?;
        }
    }
    println!(
        "targets: slope ≤ {SLOPE_MAX} from {SLOPE_MIN_SIZE} operations on, peak ≤ {MEMORY_MAX} MiB"
    );
    Ok(all_met)
}

fn measure_shape(shape: &Shape, sizes: &[usize], rounds: u32) -> Result<bool> {
    let mut all_met = true;
    let mut previous: Option<(usize, f64)> = None;
    for &operations in sizes {
        let job = Job {
            shape: shape.name.to_owned(),
            operations,
        };
        let costs: Vec<Cost> = (0..rounds)
            .map(|_| job.perform_in_child())
            .collect::<Result<_>>()?;
        let median_of =
            |metric: fn(&Cost) -> f64| median(&costs.iter().map(metric).collect::<Vec<_>>());
        let (seconds, peak) = (median_of(|cost| cost.seconds), median_of(|cost| cost.peak));
        let slope = previous
            .map(|(size, time)| (seconds / time).ln() / (operations as f64 / size as f64).ln());
        let is_steep = previous.is_some_and(|(size, _)| size >= SLOPE_MIN_SIZE)
            && slope.is_some_and(|slope| slope > SLOPE_MAX);
        let is_missed = is_steep || peak > MEMORY_MAX;
        all_met &= !is_missed;
        println!(
            "{:<18} {operations:>10} {:>12} {seconds:>10.3} {:>6} {:>12.0} {peak:>9.0}{}",
            shape.name,
            median_of(|cost| cost.values),
            slope.map_or(String::new(), |slope| format!("{slope:.2}")),
            median_of(|cost| cost.history),
            if is_missed { "  MISSED" } else { "" },
        );
        previous = Some((operations, seconds));
    }
    println!("  {}", shape.description);
    Ok(all_met)
}
