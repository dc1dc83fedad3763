//! The seeds of a test. They depend only on its configuration, so they are the same in every command.

use std::fmt;
use std::ops::RangeInclusive;

use crate::seed::Seed;
use crate::simulation::Shard;
use crate::spec::{Seeds, TestSpec};

/// If none of this many seeds tests the partitions, then the test's options rule that out, and no seed is skipped. In the
/// official tests at least one seed in five does.
const SEEDS_PROBED: u64 = 100;

/// The seeds that this machine runs.
#[derive(Clone, Debug, PartialEq)]
pub struct SeedList {
    /// The seeds of all machines, if none is skipped.
    range: RangeInclusive<u64>,
    /// Whether later seeds replace those whose partitions cut links hardly ever, or nearly all the time.
    skips: bool,
    /// This machine's part. Only `--seeds` is shared among machines.
    pub shard: Option<Shard>,
}

impl SeedList {
    /// Returns the seeds that a test asks for, or else `default` seeds. A number of seeds starts at `first`, if any.
    ///
    /// # Errors
    ///
    /// The options contradict each other, or `EDDY_SHARD` is malformed.
    pub fn of(spec: &TestSpec, default: u64, first: Option<u64>) -> Result<SeedList, String> {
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
            (None, count) => (&Seeds::Count(count.unwrap_or(default)), true),
        };
        let probed = || (1..=SEEDS_PROBED).map(|seed| spec.is_tested_by(Seed(seed)));
        Ok(SeedList {
            range: seeds.resolve(first)?,
            skips: may_skip
                && first.is_none()
                && !config.swarm
                && probed().any(|is_tested| is_tested)
                && probed().any(|is_tested| !is_tested),
            shard: config
                .seeds
                .is_some()
                .then(Shard::try_from_env)
                .transpose()?,
        })
    }

    /// Returns the seeds of the test for which this list was made.
    pub fn iter<'a>(&'a self, spec: &'a TestSpec) -> impl Iterator<Item = Seed> + 'a {
        let seeds = (*self.range.start()..=u64::MAX)
            .map(Seed)
            .filter(|seed| !self.skips || spec.is_tested_by(*seed));
        // Machines may keep the program at different paths, so only the workload decides which shard has a seed.
        let is_own = |number| {
            self.shard
                .is_none_or(|it| it.has_seed(spec.workload.name(), number))
        };
        self.range
            .clone()
            .zip(seeds)
            .filter_map(move |(number, seed)| is_own(number).then_some(seed))
    }

    /// Returns the number of seeds. That of a shard may be one too high.
    pub fn count(&self) -> u64 {
        let total = (self.range.end() - self.range.start()).saturating_add(1);
        self.shard.map_or(total, |shard| shard.share_of(total))
    }
}

impl fmt::Display for SeedList {
    /// Writes the seeds of all machines, such as `seeds 1..200`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (first, last) = (self.range.start(), self.range.end());
        if self.skips {
            write!(f, "seeds that test partitions, the first {last}")
        } else {
            write!(f, "seeds {first}..{last}")
        }
    }
}
