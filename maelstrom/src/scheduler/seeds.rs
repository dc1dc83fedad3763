//! Selects the seeds of a test. The selection depends only on the test's configuration, so all of Eddy's commands use
//! the same seeds for the same test.
//!
//! A seed is *weak* if its run is a poor test of partitions, because the network is almost never or almost always
//! partitioned. The selection may skip weak seeds. It then begins with a seed whose load
//! [ends during a partition](TestSpec::seed_that_ends_split).
//!
//! Seeds count from 1, but a test with partitions chooses them by what they exercise:
//!
//! - Many of Maelstrom's partitions cut no link in a small cluster. Eddy skips every seed in which links are cut for
//!   less than a tenth of the run. It also skips those with more than three quarters, which would not test recovery.
//! - An official test begins with a seed whose load ends while some nodes cannot reach each other. No later write can
//!   repair what that partition drops, so a node that never retries fails.
//! - That partition heals as soon as the load ends, which a node that delays its messages could survive by luck. In
//!   simulation, the same run therefore ends with an outage: Eddy cuts off a minority, writes once to every node, and
//!   heals the network after 10 s. The nodes must then converge without another write.

use std::fmt;
use std::ops::RangeInclusive;

use crate::seed::Seed;
use crate::simulation::Shard;
use crate::spec::{Seeds, TestSpec};
use crate::workload::Settings;

/// The largest product of operations and nodes for which a run costs about as much as one of challenge 4, whose product
/// is 6,000. Most programs tell every node about every write, so the product predicts the number of messages.
const MAX_CHEAP_RUN_SIZE: f64 = 10_000.0;

/// The seeds of one test. To spread a test over several machines, the environment variable `EDDY_SHARD` splits the
/// seeds into shards. Each machine then runs only its own shard.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct SeedList {
    /// The full range of seeds, before sharding and before skipping weak seeds.
    range: RangeInclusive<u64>,
    /// Whether to skip weak seeds. Each skipped seed is replaced by a later seed, so the number of seeds stays the
    /// same.
    skips_weak_seeds: bool,
    /// This machine's shard. Only tests with `--seeds` are sharded.
    pub shard: Option<Shard>,
}

impl SeedList {
    /// Returns the seeds for a test. The test may specify a range of seeds, a number of seeds, or neither. A range is
    /// used as is. Without a range, the seeds start at `first_seed` (1 by default). If the test specifies neither, it
    /// gets `default_count` seeds. `is_assessed` is false for `eddy test -w`, whose `--seeds N` runs seeds 1 to N unless
    /// its options are those of a challenge.
    ///
    /// # Errors
    ///
    /// Returns an error if the options conflict or `EDDY_SHARD` is malformed.
    pub(super) fn of(
        spec: &TestSpec,
        default_count: u64,
        first_seed: Option<u64>,
        is_assessed: bool,
    ) -> Result<SeedList, String> {
        let config = &spec.config;
        let (seeds, may_skip_weak_seeds) = match (&config.seeds, config.test_count) {
            (Some(seeds), Some(count)) => {
                return Err(format!(
                    "the number of runs is given twice, as {seeds} and as {count}: use one of --seeds, --repeat and \
                     --test-count"
                ));
            }
            (Some(seeds @ Seeds::Count(_)), None) => {
                (seeds, is_assessed || !spec.challenges().is_empty())
            }
            (Some(range), None) => (range, false),
            (None, count) => (&Seeds::Count(count.unwrap_or(default_count)), true),
        };
        Ok(SeedList {
            range: seeds.resolve(first_seed)?,
            skips_weak_seeds: may_skip_weak_seeds
                && first_seed.is_none()
                && !config.swarm
                && spec.has_weak_seeds(),
            shard: config
                .seeds
                .is_some()
                .then(Shard::try_from_env)
                .transpose()?,
        })
    }

    pub(super) fn single(seed: Seed) -> SeedList {
        SeedList {
            range: seed.0..=seed.0,
            skips_weak_seeds: false,
            shard: None,
        }
    }

    /// Iterates over the seeds. `spec` must be the test that this list was created for.
    pub(super) fn iter<'a>(&'a self, spec: &'a TestSpec) -> impl Iterator<Item = Seed> + 'a {
        let first_seed = if self.skips_weak_seeds {
            spec.seed_that_ends_split()
        } else {
            None
        };
        let other_seeds = (*self.range.start()..=u64::MAX)
            .map(Seed)
            .filter(move |seed| Some(*seed) != first_seed)
            .filter(|seed| !self.skips_weak_seeds || spec.exercises_partitions(*seed));
        let seeds = first_seed.into_iter().chain(other_seeds);
        // All machines must assign each seed to the same shard. The assignment therefore identifies the test by its
        // workload's name. It cannot use the command line, which includes a program path that may differ between
        // machines.
        let is_in_shard = |position| {
            self.shard
                .is_none_or(|shard| shard.has_seed(spec.workload.name(), position))
        };
        self.range
            .clone()
            .zip(seeds)
            .filter_map(move |(position, seed)| is_in_shard(position).then_some(seed))
    }

    /// Returns the number of seeds. If the list is sharded, the result may exceed the true number by 1.
    pub(crate) fn count(&self) -> u64 {
        let total = (self.range.end() - self.range.start()).saturating_add(1);
        self.shard.map_or(total, |shard| shard.share_of(total))
    }
}

impl fmt::Display for SeedList {
    /// Describes the whole list, ignoring sharding. An example is `seeds 1..200`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (first, last) = (self.range.start(), self.range.end());
        if self.skips_weak_seeds {
            write!(f, "seeds that test partitions, the first {last}")
        } else {
            write!(f, "seeds {first}..{last}")
        }
    }
}

pub(super) fn expected_operations(settings: &Settings) -> f64 {
    settings.rate * settings.time_limit.as_secs_f64()
}

/// Returns the default number of seeds for a job that runs in simulation.
///
/// A cheap run gets 10 seeds. A bug that shows in a third of all runs, such as a stale final read in challenge 4, then
/// escapes with a probability of (2/3)^10, or 1.7 %. With 9 seeds, it would escape more than once in 50 tests.
///
/// Large tests are slow: a node written in Go needs several seconds for 20,000 operations. They therefore get only two
/// seeds, which is just enough to report a metric's minimum and maximum.
pub(super) fn default_seed_count(settings: &Settings) -> u64 {
    let operations = expected_operations(settings);
    let is_cheap = operations * settings.nodes.len() as f64 <= MAX_CHEAP_RUN_SIZE;
    match operations {
        ..=500.0 => 10,
        ..=5000.0 if is_cheap => 10,
        ..=5000.0 => 3,
        _ => 2,
    }
}
