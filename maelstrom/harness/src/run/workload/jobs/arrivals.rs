//! Generates jobs. Each job has an arrival time, a size, and an entry node (the node that the client sends it to).

use std::collections::VecDeque;
use std::time::Duration;

use rand::RngExt;
use rand_distr::{Distribution, Exp};
use serde_json::{Value as Json, json};

use crate::cluster::generator::{Generator, Invocation, Next, Turn};
use crate::edn::Value;
use crate::run::workload::Settings;
use crate::tools::limits::{SECONDS_OR_RUNS, SLOTS};
use crate::tools::seed::ChaCha8Rng;

/// The exponent of the bounded Pareto distribution of job sizes. A smaller exponent gives a heavier tail.
const TAIL_EXPONENT: f64 = 1.5;
/// The size of the largest job, in units of work. The smallest job has one unit.
const MAX_UNITS: f64 = 100.0;

/// The maximum number of jobs that can wait for a free client thread. Without a limit, raising the load during a run
/// could exhaust memory. At the limit, sampling pauses until there is room again. The pause does not change any job's
/// arrival time.
const MAX_BACKLOG: usize = 1_000_000;

/// The capacity of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Capacity {
    /// The number of jobs that the node can run concurrently.
    pub slots: u64,
    /// The duration of one unit of work, in milliseconds.
    pub ms_per_unit: u64,
}

impl Capacity {
    /// Returns the full capacity of a node, as configured in `settings`. Faults that slow the node down are ignored.
    pub(super) fn of_node(node_index: usize, settings: &Settings) -> Capacity {
        let slots = Capacity::parse_slots(settings.options.text("capacities"))
            .expect("the option was validated");
        Capacity {
            slots: slots[node_index % slots.len()],
            ms_per_unit: settings.options.get("ms-per-unit"),
        }
    }

    /// Parses a list of slot counts such as `1,4`.
    ///
    /// # Errors
    ///
    /// Returns an error if the list is empty, or if an item is not an integer between 1 and the limit `SLOTS`.
    pub(super) fn parse_slots(text: &str) -> Result<Vec<u64>, String> {
        let slots: Option<Vec<u64>> = text
            .split(',')
            .map(|slots| slots.trim().parse().ok())
            .map(|slots| slots.filter(|n| (1..=SLOTS.get()).contains(n)))
            .collect();
        slots.ok_or_else(|| {
            format!("must be positive whole numbers up to {SLOTS}, separated by commas: 1,4")
        })
    }

    /// Returns the request that sets a node's capacity.
    pub(super) fn request(self) -> Json {
        json!({ "type": "capacity", "slots": self.slots, "ms_per_unit": self.ms_per_unit })
    }

    /// Returns how long the node takes to run a job with `units` units of work.
    pub(super) fn service_time(self, units: u64) -> Duration {
        Duration::from_millis(units.saturating_mul(self.ms_per_unit))
    }
}

/// A job that has arrived.
struct Job {
    arrival: Duration,
    number: u64,
    units: u64,
}

/// A generator of jobs whose arrivals form a Poisson process. A job goes to the first node with probability `skew`, and
/// otherwise to a random other node. If all client threads of the chosen node are busy, the job waits. The wait counts
/// toward the job's latency.
pub(super) struct Arrivals {
    nodes: Vec<String>,
    skew: f64,
    /// The distribution of the gaps between arrivals, in seconds. The arrival rate comes from `--load`, not from
    /// `--rate`. However, `--rate 0` turns off all jobs, and this field is then `None`.
    gap_distribution: Option<Exp<f64>>,
    next_arrival: Option<Duration>,
    next_job_number: u64,
    /// The jobs that are waiting for a client thread, per node.
    queues: Vec<VecDeque<Job>>,
}

impl Arrivals {
    pub(super) fn new(settings: &Settings) -> Arrivals {
        let rate = jobs_per_second(settings);
        Arrivals {
            nodes: settings.nodes.clone(),
            skew: settings.options.get("skew"),
            gap_distribution: (settings.rate > 0.0)
                .then(|| Exp::new(rate).expect("the load is positive")),
            next_arrival: None,
            next_job_number: 0,
            queues: settings.nodes.iter().map(|_| VecDeque::new()).collect(),
        }
    }

    /// Samples all arrivals up to `now`. Returns the next arrival time, or `None` if jobs are turned off or the queues
    /// already hold `MAX_BACKLOG` jobs.
    fn sample_until(&mut self, now: Duration, rng: &mut ChaCha8Rng) -> Option<Duration> {
        let gap_distribution = self.gap_distribution?;
        let mut next_arrival = self.next_arrival.unwrap_or(now);
        let mut backlog_size: usize = self.queues.iter().map(VecDeque::len).sum();
        while next_arrival <= now && backlog_size < MAX_BACKLOG {
            backlog_size += 1;
            let other_node_count = self.nodes.len() - 1;
            let node = if other_node_count == 0 || rng.random_bool(self.skew) {
                0
            } else {
                rng.random_range(1..=other_node_count)
            };
            self.queues[node].push_back(Job {
                arrival: next_arrival,
                number: self.next_job_number,
                units: sample_units(rng),
            });
            self.next_job_number += 1;
            // At a very low load, the gap could overflow a `Duration`. Cap it at `SECONDS_OR_RUNS`, the limit for
            // command-line options that take a number of seconds or a number of runs.
            let gap_secs = gap_distribution
                .sample(rng)
                .min(SECONDS_OR_RUNS.get() as f64);
            next_arrival += Duration::from_secs_f64(gap_secs);
        }
        self.next_arrival = Some(next_arrival);
        self.next_arrival.filter(|&arrival| arrival > now)
    }
}

/// Returns the mean arrival rate. It follows from `--load`, the fraction of the cluster's capacity that the jobs need.
pub(super) fn jobs_per_second(settings: &Settings) -> f64 {
    let slots: u64 = (0..settings.nodes.len())
        .map(|node| Capacity::of_node(node, settings).slots)
        .sum();
    let ms_per_unit: u64 = settings.options.get("ms-per-unit");
    let load: f64 = settings.options.get("load");
    let units_per_second = slots as f64 * 1000.0 / ms_per_unit as f64;
    load * units_per_second / mean_units()
}

/// Returns the mean number of jobs per second at the node that receives the most.
pub(super) fn busiest_node_rate(settings: &Settings) -> f64 {
    let skew: f64 = settings.options.get("skew");
    let share = match settings.nodes.len() {
        0 | 1 => 1.0,
        nodes => skew.max((1.0 - skew) / (nodes - 1) as f64),
    };
    share * jobs_per_second(settings)
}

/// Samples a job size from the bounded Pareto distribution, and rounds it up to whole units. Uses inverse transform
/// sampling.
fn sample_units(rng: &mut ChaCha8Rng) -> u64 {
    let uniform: f64 = rng.random();
    let probability_above_max = MAX_UNITS.powf(-TAIL_EXPONENT);
    (1.0 - uniform * (1.0 - probability_above_max))
        .powf(-1.0 / TAIL_EXPONENT)
        .ceil()
        .min(MAX_UNITS) as u64
}

/// Returns the mean of [`sample_units`], computed as the sum of P(size > n) over n = 0, 1, 2, ….
fn mean_units() -> f64 {
    let probability_above_max = MAX_UNITS.powf(-TAIL_EXPONENT);
    let probability_above = |units: u64| match units {
        0 => 1.0,
        _ => {
            ((units as f64).powf(-TAIL_EXPONENT) - probability_above_max)
                / (1.0 - probability_above_max)
        }
    };
    (0..MAX_UNITS as u64).map(probability_above).sum()
}

impl Generator for Arrivals {
    fn next(&mut self, turn: &mut Turn<'_>) -> Next {
        let next_arrival = self.sample_until(turn.now, turn.rng);
        let node_count = self.nodes.len();
        for (node, queue) in self.queues.iter_mut().enumerate() {
            if queue.is_empty() {
                continue;
            }
            let mut threads = (node..turn.threads.len()).step_by(node_count);
            let Some(thread) = threads.find(|&thread| turn.threads.is_free(thread)) else {
                continue;
            };
            let job = queue.pop_front().expect("the queue is not empty");
            let value = Value::map([
                ("job", format!("j{}", job.number).into()),
                ("units", job.units.into()),
                ("node", self.nodes[node].as_str().into()),
            ]);
            return Next::invoke(thread, job.arrival, Invocation::new("job", value));
        }
        Next::Wait(next_arrival)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tools::seed::Seed;

    #[test]
    fn mean_units_matches_sample_mean() {
        let mut rng = Seed(7).stream("sizes");
        let sum: u64 = (0..200_000).map(|_| sample_units(&mut rng)).sum();
        let mean = sum as f64 / 200_000.0;
        assert!(
            (mean / mean_units() - 1.0).abs() < 0.02,
            "{mean} {}",
            mean_units()
        );
    }

    #[test]
    fn backlog_is_bounded() {
        let settings = Settings::new(&crate::run::workload::Jobs, vec!["n0".to_owned()]);
        let mut arrivals = Arrivals::new(&settings);
        let mut rng = Seed(7).stream("jobs");
        assert!(arrivals.sample_until(Duration::ZERO, &mut rng).is_some());
        let century = Duration::from_secs(100 * 365 * 86_400);
        assert_eq!(arrivals.sample_until(century, &mut rng), None);
        assert_eq!(arrivals.queues[0].len(), MAX_BACKLOG);
    }

    #[test]
    fn parse_slots_accepts_only_positive_integers() {
        assert_eq!(Capacity::parse_slots("1, 4"), Ok(vec![1, 4]));
        for text in ["", "0", "1,,2", "x"] {
            assert!(Capacity::parse_slots(text).is_err(), "{text}");
        }
    }
}
