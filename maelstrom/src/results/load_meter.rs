//! Measures the machine's load while a run's clients are at work.
//!
//! The load average alone cannot tell that. It still holds most of what happened in the minute
//! before, such as a build or the start of a JVM. But it is an exponential moving average, so the
//! load of a period follows from its level and its slope in that period.

#![expect(clippy::disallowed_methods, reason = "load is measured in real time")]

use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use super::MachineLoad;

/// Linux and macOS update the load average at this interval. A shorter run may see no update, and
/// then gets the average from before it.
const UPDATE_INTERVAL: Duration = Duration::from_secs(5);

/// Each update moves the average by this fraction of its distance to the number of runnable
/// threads. It is `1 - exp(-5 s / 60 s)`.
const UPDATE_WEIGHT: f64 = 0.08;

/// A much shorter interval would add load on macOS, where each sample starts a process.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);

/// Measures the load between the first and the last call of [`LoadMeter::mark`].
#[derive(Default)]
pub(crate) struct LoadMeter(Option<Sampler>);

struct Sampler {
    /// The thread ends when this sender is dropped.
    keep_alive: Sender<()>,
    thread: JoinHandle<Vec<Sample>>,
    last_mark: Instant,
}

struct Sample {
    at: Instant,
    load: MachineLoad,
}

impl LoadMeter {
    /// Notes that the run is under way at this moment.
    pub(crate) fn mark(&mut self) {
        match &mut self.0 {
            Some(sampler) => sampler.last_mark = Instant::now(),
            None => self.0 = Sampler::start(),
        }
    }

    /// Returns the mean load, or `None` if the run never began or the system reports no load.
    pub(crate) fn finish(self) -> Option<MachineLoad> {
        let sampler = self.0?;
        drop(sampler.keep_alive);
        mean_load(&sampler.thread.join().ok()?, sampler.last_mark)
    }
}

impl Sampler {
    fn start() -> Option<Sampler> {
        let (keep_alive, end) = mpsc::channel();
        let take_samples = move || {
            let mut samples = Vec::new();
            loop {
                if let Some(load) = MachineLoad::current() {
                    samples.push(Sample {
                        at: Instant::now(),
                        load,
                    });
                }
                if end.recv_timeout(SAMPLE_INTERVAL) != Err(RecvTimeoutError::Timeout) {
                    return samples;
                }
            }
        };
        Some(Sampler {
            keep_alive,
            thread: thread::Builder::new().spawn(take_samples).ok()?,
            last_mark: Instant::now(),
        })
    }
}

/// Returns the mean number of runnable threads from the first sample until `end`.
fn mean_load(samples: &[Sample], end: Instant) -> Option<MachineLoad> {
    let samples = &samples[..samples.partition_point(|sample| sample.at <= end)];
    let first = samples.first()?;
    let last = samples.last()?;
    let sum: f64 = samples.iter().map(|sample| sample.load.average).sum();
    let level = sum / samples.len() as f64;
    let updates = (last.at - first.at).div_duration_f64(UPDATE_INTERVAL);
    let slope = (last.load.average - first.load.average) / updates.max(1.0);
    let average = (level + slope / UPDATE_WEIGHT).max(0.0);
    Some(MachineLoad {
        // The system reports two decimals.
        average: (average * 100.0).round() / 100.0,
        cores: first.load.cores,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the measured load of a 30-second run, which begins with a load average of `before`.
    /// The other arguments are the runnable threads during the run, and in the 30 s after it.
    fn measure(before: f64, during: f64, after: f64) -> f64 {
        let start = Instant::now();
        let mut average = before;
        let mut samples = Vec::new();
        for second in 0..60 {
            if second % 5 == 3 {
                let threads = if second <= 30 { during } else { after };
                average += UPDATE_WEIGHT * (threads - average);
            }
            samples.push(Sample {
                at: start + Duration::from_secs(second),
                load: MachineLoad { average, cores: 2 },
            });
        }
        let end = start + Duration::from_secs(30);
        mean_load(&samples, end).unwrap().average
    }

    #[test]
    fn only_load_during_the_run_counts() {
        for (before, during, after) in [
            (0.0, 0.5, 50.0),
            (8.0, 0.5, 0.0),
            (0.0, 3.0, 0.0),
            (3.0, 3.0, 3.0),
        ] {
            let measured = measure(before, during, after);
            assert!((measured - during).abs() < 0.3, "{measured} for {during}");
        }
    }

    #[test]
    fn run_that_never_began_has_no_load() {
        assert_eq!(LoadMeter::default().finish(), None);
    }
}
