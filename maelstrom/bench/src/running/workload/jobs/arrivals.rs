//! Generates jobs: their arrival times, entry nodes and sizes.

use std::collections::VecDeque;
use std::time::Duration;

use rand::RngExt;
use rand_distr::{Distribution, Exp};
use serde_json::{Value as Json, json};

use crate::edn::Value;
use crate::generator::{Generator, Invocation, Next, Turn};
use crate::limits::{SECONDS_OR_RUNS, SLOTS};
use crate::seed::ChaCha8Rng;
use crate::workload::Settings;

/// The exponent of the bounded Pareto distribution of job sizes. A smaller exponent gives a heavier tail.
const TAIL_EXPONENT: f64 = 1.5;
/// The size of the largest job, in units. The smallest job has one unit.
const UNITS_MAX: f64 = 100.0;

/// The maximum number of jobs that wait in memory for a client thread. Later arrivals are sampled once there is room,
/// and keep their original times. A command that multiplies the traffic therefore cannot exhaust the memory.
const WAITING_MAX: usize = 1_000_000;

/// The capacity of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Capacity {
    /// The number of jobs that the node can run concurrently.
    pub slots: u64,
    /// The duration of one unit of work, in milliseconds.
    pub ms_per_unit: u64,
}

impl Capacity {
    /// Returns the capacity of the node with this index when no fault slows it down.
    pub fn of_node(number: usize, settings: &Settings) -> Capacity {
        let slots = Capacity::parse_slots(settings.options.text("capacities"));
        let slots = slots.expect("the option was accepted");
        Capacity {
            slots: slots[number % slots.len()],
            ms_per_unit: settings.options.get("ms-per-unit"),
        }
    }

    /// Parses a list of slot counts such as `1,4`.
    ///
    /// # Errors
    ///
    /// Returns an error if the list is empty or an element is not a positive integer within the limit.
    pub(super) fn parse_slots(text: &str) -> Result<Vec<u64>, String> {
        let slots = text.split(',').map(|slots| slots.trim().parse().ok());
        let slots: Option<Vec<u64>> = slots
            .map(|slots| slots.filter(|n| (1..=SLOTS.get()).contains(n)))
            .collect();
        slots.ok_or_else(|| {
            format!("must be positive whole numbers up to {SLOTS}, separated by commas: 1,4")
        })
    }

    /// Returns the request that sets a node's capacity.
    pub fn request(self) -> Json {
        json!({ "type": "capacity", "slots": self.slots, "ms_per_unit": self.ms_per_unit })
    }

    /// Returns the service time of a job of size `units`.
    pub fn service_time(self, units: u64) -> Duration {
        Duration::from_millis(units.saturating_mul(self.ms_per_unit))
    }
}

/// A job that has arrived.
struct Job {
    at: Duration,
    number: u64,
    units: u64,
}

/// A Poisson stream of jobs. A job goes to the first node with probability `skew`, and otherwise to a random other
/// node. If none of that node's client threads is free, the job waits, but its latency still counts from its arrival.
pub(super) struct Arrivals {
    nodes: Vec<String>,
    skew: f64,
    /// The distribution of interarrival times. `None` at a rate of 0, which generates no jobs.
    gap: Option<Exp<f64>>,
    next_at: Option<Duration>,
    next_job: u64,
    /// The jobs that are waiting for a client thread, per node.
    waiting: Vec<VecDeque<Job>>,
}

impl Arrivals {
    pub fn new(settings: &Settings) -> Arrivals {
        let rate = jobs_per_second(settings);
        Arrivals {
            nodes: settings.nodes.clone(),
            skew: settings.options.get("skew"),
            gap: (settings.rate > 0.0).then(|| Exp::new(rate).expect("the load is positive")),
            next_at: None,
            next_job: 0,
            waiting: settings.nodes.iter().map(|_| VecDeque::new()).collect(),
        }
    }

    /// Samples all arrivals up to `now`. Returns the next arrival time, or `None` if a waiting job must start first.
    fn sample_until(&mut self, now: Duration, rng: &mut ChaCha8Rng) -> Option<Duration> {
        let gap = self.gap?;
        let mut next_at = self.next_at.unwrap_or(now);
        let mut waiting: usize = self.waiting.iter().map(VecDeque::len).sum();
        while next_at <= now && waiting < WAITING_MAX {
            waiting += 1;
            let others = self.nodes.len() - 1;
            let node = match others == 0 || rng.random_bool(self.skew) {
                true => 0,
                false => rng.random_range(1..=others),
            };
            self.waiting[node].push_back(Job {
                at: next_at,
                number: self.next_job,
                units: sample_units(rng),
            });
            self.next_job += 1;
            // Cap the gap, which would overflow a `Duration` at a tiny load.
            let gap = gap.sample(rng).min(SECONDS_OR_RUNS.get() as f64);
            next_at += Duration::from_secs_f64(gap);
        }
        self.next_at = Some(next_at);
        self.next_at.filter(|&at| at > now)
    }
}

/// Returns the mean rate at which jobs arrive.
pub(super) fn jobs_per_second(settings: &Settings) -> f64 {
    let slots: u64 = (0..settings.nodes.len())
        .map(|node| Capacity::of_node(node, settings).slots)
        .sum();
    let ms_per_unit: u64 = settings.options.get("ms-per-unit");
    let load: f64 = settings.options.get("load");
    let units_per_second = slots as f64 * 1000.0 / ms_per_unit as f64;
    load * units_per_second / mean_units()
}

/// Samples a size from the bounded Pareto distribution by inversion, and rounds it up to whole units.
fn sample_units(rng: &mut ChaCha8Rng) -> u64 {
    let u: f64 = rng.random();
    let tail = UNITS_MAX.powf(-TAIL_EXPONENT);
    (1.0 - u * (1.0 - tail))
        .powf(-1.0 / TAIL_EXPONENT)
        .ceil()
        .min(UNITS_MAX) as u64
}

/// Returns the mean of [`sample_units`], computed as the sum of P(size > n) over n = 0, 1, 2, ….
fn mean_units() -> f64 {
    let tail = UNITS_MAX.powf(-TAIL_EXPONENT);
    let probability_above = |units: u64| match units {
        0 => 1.0,
        _ => ((units as f64).powf(-TAIL_EXPONENT) - tail) / (1.0 - tail),
    };
    (0..UNITS_MAX as u64).map(probability_above).sum()
}

impl Generator for Arrivals {
    fn next(&mut self, turn: &mut Turn<'_>) -> Next {
        let next_at = self.sample_until(turn.now, turn.rng);
        let count = self.nodes.len();
        for (node, waiting) in self.waiting.iter_mut().enumerate() {
            if waiting.is_empty() {
                continue;
            }
            let mut threads = (node..turn.threads.len()).step_by(count);
            let Some(thread) = threads.find(|&thread| turn.threads.is_free(thread)) else {
                continue;
            };
            let job = waiting.pop_front().expect("a job waits");
            let value = Value::map([
                ("job", format!("j{}", job.number).into()),
                ("units", job.units.into()),
                ("node", self.nodes[node].as_str().into()),
            ]);
            return Next::invoke(thread, job.at, Invocation::new("job", value));
        }
        Next::Wait(next_at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::seed::Seed;

    #[test]
    fn mean_size_matches_the_sampled_sizes() {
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
    fn backlog_of_arrivals_is_bounded() {
        let settings = Settings::new(&crate::workload::Jobs, vec!["n0".to_owned()]);
        let (mut arrivals, mut rng) = (Arrivals::new(&settings), Seed(7).stream("jobs"));
        assert!(arrivals.sample_until(Duration::ZERO, &mut rng).is_some());
        let century = Duration::from_secs(100 * 365 * 86_400);
        assert_eq!(arrivals.sample_until(century, &mut rng), None);
        assert_eq!(arrivals.waiting[0].len(), WAITING_MAX);
    }

    #[test]
    fn slots_are_a_list_of_positive_numbers() {
        assert_eq!(Capacity::parse_slots("1, 4"), Ok(vec![1, 4]));
        for text in ["", "0", "1,,2", "x"] {
            assert!(Capacity::parse_slots(text).is_err(), "{text}");
        }
    }
}
