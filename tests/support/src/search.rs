//! Searches for a counterexample to a stated bound, under random [`Conditions`].

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Mutex;
use std::time::Duration;

use eddy_harness::seed::Seed;
use eddy_harness::simulation::for_seeds;

use crate::conditions::{Conditions, MAX_FAST_LATENCY};

/// A time limit that may depend on the network.
#[derive(Clone, Copy, Debug)]
pub struct Bound {
    fast: Duration,
    slow: Duration,
    round_trips: u32,
}

impl Bound {
    /// Returns a limit that is the same at every latency.
    pub const fn of(fixed: Duration) -> Self {
        Self::fast_and_slow(fixed, fixed)
    }

    /// Returns a limit of `fast` at latencies of up to 10 ms, and of `slow` above that.
    pub const fn fast_and_slow(fast: Duration, slow: Duration) -> Self {
        Self {
            fast,
            slow,
            round_trips: 0,
        }
    }

    /// Adds round trips to the limit.
    pub const fn plus_round_trips(self, count: u32) -> Self {
        Self {
            round_trips: self.round_trips + count,
            ..self
        }
    }

    /// Returns the limit on a network with this one-way latency.
    pub fn at(self, latency: Duration) -> Duration {
        let fixed = if latency <= MAX_FAST_LATENCY {
            self.fast
        } else {
            self.slow
        };
        fixed + 2 * latency * self.round_trips
    }
}

/// One case of a search, with one seed.
pub struct Trial<'a> {
    /// The source of all other random choices. It differs between the cases of a search.
    pub seed: Seed,
    /// The conditions to run under.
    pub conditions: Conditions,
    description: String,
    extremes: &'a Mutex<BTreeMap<String, Extremes>>,
}

impl Trial<'_> {
    /// Asserts that a measured time is within its bound, and records it under `name` for the search's report.
    #[track_caller]
    pub fn assert_within(&self, name: &'static str, time: Duration, bound: Duration) {
        let measurement = Measurement {
            time,
            bound,
            trial: self.description.clone(),
        };
        assert!(time <= bound, "{name} exceeds its bound: {measurement}");
        let name = if self.conditions.latency <= MAX_FAST_LATENCY {
            format!("{name} on a fast network")
        } else {
            format!("{name} on a slow network")
        };
        let mut extremes_by_name = self.extremes.lock().expect("recording does not panic");
        let extremes = extremes_by_name.entry(name).or_insert_with(|| Extremes {
            longest: measurement.clone(),
            tightest: measurement.clone(),
        });
        if time > extremes.longest.time {
            extremes.longest = measurement.clone();
        }
        if measurement.margin() < extremes.tightest.margin() {
            extremes.tightest = measurement;
        }
    }
}

impl fmt::Display for Trial<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.description)
    }
}

/// The worst measurements of one bound. They differ if the bound depends on the conditions.
struct Extremes {
    longest: Measurement,
    tightest: Measurement,
}

#[derive(Clone)]
struct Measurement {
    time: Duration,
    bound: Duration,
    trial: String,
}

impl Measurement {
    fn margin(&self) -> Duration {
        self.bound.saturating_sub(self.time)
    }
}

impl fmt::Display for Measurement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{:.2?} of {:.2?} ({})",
            self.time, self.bound, self.trial
        )
    }
}

/// Runs `scenario` for each seed and each of the `cases`, such as cluster sizes, with new conditions every time. The load
/// is at most `official_rate` operations per second. Prints the worst times beside their bounds.
pub fn search<Case: fmt::Debug + Sync>(
    seed_count: u64,
    official_rate: f64,
    cases: &[Case],
    scenario: impl Fn(&Trial, &Case) + Sync,
) {
    let extremes = Mutex::default();
    for_seeds(seed_count, |seed| {
        for case in cases {
            let case_seed = seed.derive(&format!("{case:?}"));
            let mut conditions =
                Conditions::sample(&mut case_seed.stream("conditions"), official_rate);
            // Fast networks are rarely sampled, but even a search of three seeds must test their bounds.
            if seed.0 % 6 == 1 {
                conditions.latency = MAX_FAST_LATENCY;
            }
            let trial = Trial {
                seed: case_seed,
                conditions,
                description: format!("seed {seed}, case {case:?}, {conditions}"),
                extremes: &extremes,
            };
            scenario(&trial, case);
        }
    });
    let extremes = extremes.into_inner().expect("recording does not panic");
    for (name, Extremes { longest, tightest }) in extremes {
        eprintln!("{name}, longest: {longest}");
        eprintln!("{name}, closest to its bound: {tightest}");
    }
}
