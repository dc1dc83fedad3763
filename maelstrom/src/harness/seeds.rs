//! Selects the seeds of a test. The selection depends only on the test's configuration, so every command uses the same
//! seeds.

use std::fmt;
use std::ops::RangeInclusive;

use crate::seed::Seed;
use crate::simulation::Shard;
use crate::spec::{Seeds, TestSpec};

/// The number of seeds to probe before deciding whether to skip weak seeds. A seed is *weak* if it does not exercise
/// partitions, because the network is almost never or almost always partitioned. If all probed seeds are weak, the
/// test's options are assumed to be the cause, and no seed is skipped. In the official tests, at least one seed in five
/// exercises partitions.
const SEEDS_TO_PROBE: u64 = 100;

/// The seeds that this machine runs. With `EDDY_SHARD`, the seeds of a test are split into shards, one per machine.
#[derive(Clone, Debug, PartialEq)]
pub struct SeedList {
    /// The seeds of all shards, before any are skipped.
    range: RangeInclusive<u64>,
    /// Whether to skip seeds for which the network is almost never or almost always partitioned. Each skipped seed is
    /// replaced by a later seed.
    skips_weak_seeds: bool,
    /// This machine's shard. Only tests with `--seeds` are sharded.
    pub shard: Option<Shard>,
}

impl SeedList {
    /// Returns the seeds for a test. If the test specifies no seeds, the number of seeds is `default_count`. If the
    /// test specifies a range, that range is used. Otherwise, the seeds start at `first_seed`, which defaults to 1.
    ///
    /// # Errors
    ///
    /// Returns an error if the options conflict or `EDDY_SHARD` is malformed.
    pub fn of(
        spec: &TestSpec,
        default_count: u64,
        first_seed: Option<u64>,
    ) -> Result<SeedList, String> {
        let config = &spec.config;
        let (seeds, may_skip) = match (&config.seeds, config.test_count) {
            (Some(seeds), Some(count)) => {
                return Err(format!(
                    "the number of runs is given twice, as {seeds} and as {count}: use one of --seeds, --repeat and \
                     --test-count"
                ));
            }
            (Some(seeds @ Seeds::Count(_)), None) => (seeds, !spec.challenges().is_empty()),
            (Some(range), None) => (range, false),
            (None, count) => (&Seeds::Count(count.unwrap_or(default_count)), true),
        };
        let probe_seeds = || (1..=SEEDS_TO_PROBE).map(|seed| spec.exercises_partitions(Seed(seed)));
        Ok(SeedList {
            range: seeds.resolve(first_seed)?,
            skips_weak_seeds: may_skip
                && first_seed.is_none()
                && !config.swarm
                && probe_seeds().any(|is_exercised| is_exercised)
                && probe_seeds().any(|is_exercised| !is_exercised),
            shard: config
                .seeds
                .is_some()
                .then(Shard::try_from_env)
                .transpose()?,
        })
    }

    /// Iterates over the seeds. `spec` must be the test that this list was created for.
    pub fn iter<'a>(&'a self, spec: &'a TestSpec) -> impl Iterator<Item = Seed> + 'a {
        let seeds = (*self.range.start()..=u64::MAX)
            .map(Seed)
            .filter(|seed| !self.skips_weak_seeds || spec.exercises_partitions(*seed));
        // The program's path may differ between machines, so assign seeds to shards by workload name rather than by
        // command line.
        let is_in_shard = |number| {
            self.shard
                .is_none_or(|shard| shard.has_seed(spec.workload.name(), number))
        };
        self.range
            .clone()
            .zip(seeds)
            .filter_map(move |(number, seed)| is_in_shard(number).then_some(seed))
    }

    /// Returns the number of seeds. For a shard, the result may be one too high.
    pub fn count(&self) -> u64 {
        let total = (self.range.end() - self.range.start()).saturating_add(1);
        self.shard.map_or(total, |shard| shard.share_of(total))
    }
}

impl fmt::Display for SeedList {
    /// Writes the seeds of all shards, such as `seeds 1..200`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (first, last) = (self.range.start(), self.range.end());
        if self.skips_weak_seeds {
            write!(f, "seeds that test partitions, the first {last}")
        } else {
            write!(f, "seeds {first}..{last}")
        }
    }
}
