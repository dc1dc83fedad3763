//! Estimates how long the remaining Maelstrom runs will take.

use std::time::{Duration, Instant};

use crate::scheduler::job::Job;
use crate::workload::DataModel;

/// The time that a run needs in addition to its time limit. It covers JVM startup, the final reads and the analysis.
/// The value is the mean overhead of eight tests of the broadcast workload, measured on two idle cores.
const OVERHEAD: Duration = Duration::from_secs(20);

/// The further time that Maelstrom's checker of logs needs for each operation. On the same machine, a run of 5b with its
/// 20,000 operations took 163 s, whereas the other workloads stayed within `OVERHEAD` at that rate.
const LOG_CHECK_PER_OPERATION: Duration = Duration::from_millis(6);

/// Tracks the progress of sequential runs.
#[derive(Default)]
pub(crate) struct Estimate {
    /// When the first run started.
    start_time: Option<Instant>,
    /// The sum of the expected durations of all runs started so far, in seconds.
    expected_elapsed_s: f64,
}

impl Estimate {
    /// Records the start of a run, and returns the remaining time as text. A *job* is a test that runs once for each of
    /// its seeds, and `jobs` lists the unfinished jobs. The new run belongs to `jobs[0]`, and `run_index` is the run's
    /// zero-based index within that job.
    pub(crate) fn record_run_start(
        &mut self,
        jobs: &[&Job],
        run_index: usize,
        now: Instant,
    ) -> String {
        let run_s = jobs.first().map_or(0.0, |job| expected_s(job));
        self.advance(run_s, total_s(jobs) - run_s * run_index as f64, now)
    }

    /// Records the start of a run that should take `run_s` seconds, and returns the remaining time as text.
    /// `remaining_s` is the expected duration of this run and all later runs. The estimate is `remaining_s` multiplied
    /// by the slowdown observed so far. For example, if the finished runs took twice as long as expected, the estimate
    /// doubles.
    fn advance(&mut self, run_s: f64, remaining_s: f64, now: Instant) -> String {
        let slowdown = self.start_time.map_or(1.0, |start_time| {
            (now - start_time).as_secs_f64() / self.expected_elapsed_s
        });
        self.start_time.get_or_insert(now);
        self.expected_elapsed_s += run_s;
        format!("{} left", format_roughly(remaining_s * slowdown))
    }
}

fn expected_s(job: &Job) -> f64 {
    let settings = &job.spec.settings;
    let operations = settings.rate * settings.time_limit.as_secs_f64();
    let check_s = match job.spec.workload.data_model() {
        Some(DataModel::Logs) => operations * LOG_CHECK_PER_OPERATION.as_secs_f64(),
        _ => 0.0,
    };
    (settings.time_limit + OVERHEAD).as_secs_f64() + check_s
}

/// Returns the seconds that all runs of `jobs` should take.
pub(crate) fn total_s(jobs: &[&Job]) -> f64 {
    jobs.iter()
        .filter(|job| job.skip_reason.is_none())
        .map(|job| expected_s(job) * job.seeds.count() as f64)
        .sum()
}

/// Formats a duration, as in `about 40 s` or `about 9 min`.
pub(crate) fn format_roughly(seconds: f64) -> String {
    if seconds < 55.0 {
        format!("about {} s", (seconds / 10.0).round().max(1.0) * 10.0)
    } else {
        format!("about {} min", (seconds / 60.0).round())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[expect(
        clippy::disallowed_methods,
        reason = "the test uses only differences between instants"
    )]
    fn estimate_adapts_to_observed_run_durations() {
        let mut estimate = Estimate::default();
        let start_time = Instant::now();
        // Each run is expected to take 40 s. The first run actually takes 80 s, and the second takes 4 s.
        for (elapsed_s, remaining_s, expected) in [
            (0, 320.0, "about 5 min left"),
            (80, 280.0, "about 9 min left"),
            (84, 40.0, "about 40 s left"),
        ] {
            let now = start_time + Duration::from_secs(elapsed_s);
            assert_eq!(estimate.advance(40.0, remaining_s, now), expected);
        }
    }
}
