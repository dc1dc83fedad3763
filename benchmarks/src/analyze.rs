//! Measures the time and memory that Eddy's checkers need for long histories. Also measures how these costs grow with
//! history size.
//!
//! Each history is generated and checked in a separate process, so that peak memory can be measured per history. All
//! times are CPU times. A checker runs on one thread, so its CPU time is close to its running time on an idle machine.
//!
//! The *slope* between two sizes is the growth exponent, log(time ratio) / log(size ratio). It is 1 for linear time,
//! about 1.1 for *n* log *n*, and 2 for quadratic time.

use std::fs;
use std::str::FromStr;

use anyhow::{Context, Result, ensure};
use eddy::check;
use eddy::edn::Value;
use eddy::workload::Settings;

use crate::current_exe_command;
use crate::histories::{HISTORY_KINDS, HistoryKind};
use crate::memory::proc_status_bytes;
use crate::metrics::{Table, cpu_time, median};

/// The steepest slope that still counts as *n* log *n*. This limit is higher than the theoretical 1.1, because cache
/// misses and other processes add to the measured times.
const MAX_SLOPE: f64 = 1.5;

/// `MAX_SLOPE` applies only to sizes of at least this many operations. A shorter history may fit in the CPU caches,
/// which makes its check unusually fast. The slope from that size to the next would then be misleadingly steep.
const MIN_SIZE_FOR_SLOPE: usize = 100_000;

/// The limit on peak memory during a check, in MiB. The memory that holds the history counts toward this limit.
const MAX_MEMORY_MIB: f64 = 1024.0;

const MIB: f64 = (1 << 20) as f64;

/// A history to generate and check.
#[derive(Clone)]
pub(crate) struct Job {
    /// The name of a `HistoryKind`, such as `kafka`.
    kind: String,
    operations: usize,
}

impl FromStr for Job {
    type Err = String;

    /// Parses a history kind and an operation count, such as `kafka:1000`.
    fn from_str(text: &str) -> Result<Job, String> {
        let (kind, operations) = text.split_once(':').ok_or("expected NAME:OPERATIONS")?;
        let operations = operations.parse().map_err(|error| format!("{error}"))?;
        let kind = kind.to_owned();
        Ok(Job { kind, operations })
    }
}

/// The cost of checking a history.
#[derive(Clone, Copy)]
struct Cost {
    /// The total number of scalars in the arguments and results of all operations.
    scalar_count: f64,
    /// The CPU time of the checkers, in seconds.
    seconds: f64,
    /// The memory used by the history, in MiB.
    history_mib: f64,
    /// The peak memory while the checkers run, in MiB.
    peak_mib: f64,
}

impl Job {
    /// Generates the history and checks it in this process. Returns the fields of a `Cost`, separated by spaces.
    ///
    /// # Errors
    ///
    /// Returns an error if the checkers return an unexpected verdict, or if the memory use cannot be read.
    pub(crate) fn run(&self) -> Result<String> {
        let kind = HistoryKind::from_name(&self.kind).context("there is no such history")?;
        let history = kind.generate(self.operations);
        let workload = kind.workload();
        let scalar_count: u64 = history
            .iter()
            .map(|operation| count_scalars(&operation.value))
            .sum();
        let settings = Settings::with_unknown_nodes(&*workload);
        let history_bytes = proc_status_bytes("VmRSS")?;
        // Writing 5 to `clear_refs` resets the peak memory counter (`VmHWM`), so the peak covers only the check.
        fs::write("/proc/self/clear_refs", "5").context("resetting the peak memory counter")?;
        let start = cpu_time();
        let results = check::check(&history, &*workload, &settings, None);
        let report = results.to_edn();
        let explanation = results.explanation();
        let time = cpu_time() - start;
        let peak_bytes = proc_status_bytes("VmHWM")?;
        ensure!(
            results.verdict() == kind.verdict && report.get("workload").is_some(),
            "{} got the verdict {:?}: {explanation:?}",
            kind.name,
            results.verdict()
        );
        let history_mib = history_bytes as f64 / MIB;
        let peak_mib = peak_bytes as f64 / MIB;
        Ok(format!(
            "{scalar_count} {} {history_mib} {peak_mib}",
            time.as_secs_f64()
        ))
    }

    /// Calls `run` in a child process, and parses the output.
    fn run_in_child(&self) -> Result<Cost> {
        let Job { kind, operations } = self;
        let mut command = current_exe_command()?;
        command.args(["--judge", &format!("{kind}:{operations}")]);
        let output = command.output().context("restarting this program")?;
        let stderr = String::from_utf8_lossy(&output.stderr);
        ensure!(
            output.status.success(),
            "{kind}, {operations} operations: {stderr}"
        );
        let numbers = String::from_utf8(output.stdout)?;
        let numbers: Vec<f64> = numbers
            .split_whitespace()
            .map(str::parse)
            .collect::<Result<_, _>>()?;
        let [scalar_count, seconds, history_mib, peak_mib] = numbers[..] else {
            anyhow::bail!("expected four numbers, not {numbers:?}");
        };
        Ok(Cost {
            scalar_count,
            seconds,
            history_mib,
            peak_mib,
        })
    }
}

fn count_scalars(value: &Value) -> u64 {
    match value {
        Value::List(items) | Value::Vector(items) => items.iter().map(count_scalars).sum(),
        Value::Set(items) => items.iter().map(count_scalars).sum(),
        Value::Map(entries) => entries
            .iter()
            .map(|(k, v)| count_scalars(k) + count_scalars(v))
            .sum(),
        Value::Tagged(tagged) => count_scalars(&tagged.1),
        _ => 1,
    }
}

/// Measures each kind of history in `names`, or all kinds if `names` is empty. A measurement above `MAX_SLOPE` or
/// `MAX_MEMORY_MIB` is added to the misses of `table`.
///
/// `sizes` lists the history sizes in operations, in ascending order. Each size is measured `repetitions` times, and
/// the median is reported.
///
/// # Errors
///
/// Returns an error if a name is unknown, or a child process fails.
pub(crate) fn measure(
    table: &mut Table,
    names: &[String],
    sizes: &[usize],
    repetitions: u32,
) -> Result<()> {
    for name in names {
        ensure!(
            HistoryKind::from_name(name).is_some(),
            "there is no history {name}; there are {}",
            HISTORY_KINDS.map(|kind| kind.name).join(", ")
        );
    }
    println!(
        "{:<18} {:>10} {:>12} {:>10} {:>6} {:>12} {:>9}",
        "history", "operations", "values", "seconds", "slope", "history MiB", "peak MiB"
    );
    for kind in &HISTORY_KINDS {
        if names.is_empty() || names.iter().any(|name| name == kind.name) {
            measure_kind(table, kind, sizes, repetitions)?;
        }
    }
    println!(
        "goals: slope ≤ {MAX_SLOPE} from {MIN_SIZE_FOR_SLOPE} operations on, peak ≤ {MAX_MEMORY_MIB} MiB"
    );
    Ok(())
}

/// Prints one table row per size.
fn measure_kind(
    table: &mut Table,
    kind: &HistoryKind,
    sizes: &[usize],
    repetitions: u32,
) -> Result<()> {
    // The size of the previous history, and the CPU time of its check in seconds.
    let mut previous: Option<(usize, f64)> = None;
    for &operations in sizes {
        let job = Job {
            kind: kind.name.to_owned(),
            operations,
        };
        let costs: Vec<Cost> = (0..repetitions)
            .map(|_| job.run_in_child())
            .collect::<Result<_>>()?;
        let median_of =
            |metric: fn(&Cost) -> f64| median(&costs.iter().map(metric).collect::<Vec<_>>());
        let seconds = median_of(|cost| cost.seconds);
        let peak_mib = median_of(|cost| cost.peak_mib);
        let slope = previous
            .map(|(size, time)| (seconds / time).ln() / (operations as f64 / size as f64).ln());
        let is_too_steep = previous.is_some_and(|(size, _)| size >= MIN_SIZE_FOR_SLOPE)
            && slope.is_some_and(|slope| slope > MAX_SLOPE);
        let misses_goal = is_too_steep || peak_mib > MAX_MEMORY_MIB;
        if misses_goal {
            table.add_miss(format!("{}, {operations} operations", kind.name));
        }
        println!(
            "{:<18} {operations:>10} {:>12} {seconds:>10.3} {:>6} {:>12.0} {peak_mib:>9.0}{}",
            kind.name,
            median_of(|cost| cost.scalar_count),
            slope.map_or_default(|slope| format!("{slope:.2}")),
            median_of(|cost| cost.history_mib),
            if misses_goal { "  MISSED" } else { "" },
        );
        previous = Some((operations, seconds));
    }
    println!("  {}", kind.description);
    Ok(())
}
