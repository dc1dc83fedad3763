//! Splits the seeds of randomized tests into shards, so that the tests can be spread over several machines.
//!
//! For example, `EDDY_SHARD=3/16` runs shard 3 of 16. A *scenario* is a test that runs once per seed. Its seeds are
//! assigned to the shards in round-robin order, so every seed belongs to exactly one shard. A hash of the scenario's
//! name determines which shard gets seed 0. Without the hash, the first shard would get seed 0 of every scenario, and
//! therefore more than its share of the work.

use std::fs::OpenOptions;
use std::io::Write;
use std::path::PathBuf;
use std::str::FromStr;

use anyhow::Context;
use glomers::stable_hash;
use serde::{Serialize, Serializer};
use serde_json::Value as Json;

/// One of several equally sized subsets of the seeds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[doc(hidden)]
pub struct Shard {
    /// The number of this shard, from 1 to `count`.
    number: u64,
    count: u64,
}

impl Shard {
    /// The single shard that contains all seeds.
    const ALL_SEEDS: Shard = Shard {
        number: 1,
        count: 1,
    };

    /// Returns the shard that `EDDY_SHARD` selects. If the variable is unset or empty, the shard contains all seeds.
    ///
    /// # Errors
    ///
    /// Returns an error if `EDDY_SHARD` is malformed. A valid value looks like `3/16`.
    pub fn try_from_env() -> Result<Shard, String> {
        match std::env::var("EDDY_SHARD") {
            Ok(text) if !text.is_empty() => {
                text.parse().map_err(|error| format!("EDDY_SHARD: {error}"))
            }
            _ => Ok(Shard::ALL_SEEDS),
        }
    }

    /// Like [`Shard::try_from_env`], but panics on an error. For use in tests.
    pub(super) fn from_env() -> Shard {
        Shard::try_from_env().unwrap_or_else(|error| panic!("{error}"))
    }

    /// Returns whether this shard contains all seeds.
    pub fn is_whole(self) -> bool {
        self.count == 1
    }

    /// Returns the size of the largest shard when `total` consecutive seeds are divided among the shards.
    pub fn share_of(self, total: u64) -> u64 {
        total.div_ceil(self.count)
    }

    /// Returns whether a piece of work, such as one run, belongs to this shard. The work is identified by its hash.
    pub(super) fn contains(self, hash: u64) -> bool {
        hash % self.count == self.number - 1
    }

    /// Returns whether a seed of a scenario belongs to this shard.
    pub fn has_seed(self, scenario: &str, seed: u64) -> bool {
        self.contains(stable_hash(scenario.as_bytes()) % self.count + seed % self.count)
    }

    /// Returns the seeds in `0..seed_count` that belong to this shard.
    pub(super) fn seeds(
        self,
        scenario: &str,
        seed_count: u64,
    ) -> impl DoubleEndedIterator<Item = u64> {
        (0..seed_count).filter(move |seed| self.has_seed(scenario, *seed))
    }
}

/// The result of running one shard of a scenario. Each result is written as one line of JSON, and `scripts/merge-seeds`
/// combines the lines from all machines.
#[derive(Debug, Serialize)]
#[doc(hidden)]
pub struct ShardResult {
    /// The name of the scenario, which is the same on all machines.
    pub scenario: String,
    /// The shard that this machine ran.
    pub shard: Shard,
    /// The number of runs.
    pub runs: u64,
    /// The number of schedules (orders of events) that were tried, if the scenario is an exhaustive search.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub schedules: Option<u64>,
    /// The total virtual time of all runs, in seconds.
    pub virtual_s: f64,
    /// The wall-clock time that the shard took, in seconds.
    pub wall_s: f64,
    /// The first failure, if any, as an object with the keys `seed`, `message` and `replay` (the command that replays
    /// the run).
    pub failure: Option<Json>,
}

impl ShardResult {
    /// Appends the result to the file named by `EDDY_RESULTS`, if that variable is set.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be written.
    pub fn append(&self) -> anyhow::Result<()> {
        let Some(path) = std::env::var_os("EDDY_RESULTS").map(PathBuf::from) else {
            return Ok(());
        };
        // The line is appended in one write, because several programs may share the file.
        let line = serde_json::to_string(self)? + "\n";
        OpenOptions::new()
            .create(true)
            .append(true)
            .open(&path)
            .and_then(|mut file| file.write_all(line.as_bytes()))
            .with_context(|| format!("EDDY_RESULTS, {}", path.display()))
    }
}

impl Serialize for Shard {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl std::fmt::Display for Shard {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}/{}", self.number, self.count)
    }
}

impl FromStr for Shard {
    type Err = String;

    fn from_str(text: &str) -> Result<Shard, String> {
        text.split_once('/')
            .and_then(|(number, count)| Some((number.parse().ok()?, count.parse().ok()?)))
            .filter(|&(number, count): &(u64, u64)| (1..=count).contains(&number))
            .map(|(number, count)| Shard { number, count })
            .ok_or_else(|| {
                format!("expected a part such as 3/16, from 1/16 to 16/16, not {text:?}")
            })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shards_divide_the_seeds_evenly_and_completely() {
        let mut all_seeds = Vec::new();
        for number in 1..=16 {
            let shard = Shard { number, count: 16 };
            let seeds: Vec<u64> = shard.seeds("swarm", 1000).collect();
            assert!((62..=63).contains(&seeds.len()), "{shard}: {}", seeds.len());
            all_seeds.extend(seeds);
        }
        all_seeds.sort_unstable();
        assert_eq!(all_seeds, (0..1000).collect::<Vec<u64>>());
    }

    #[test]
    fn seed_0_of_different_scenarios_is_spread_across_shards() {
        let first_shard = Shard {
            number: 1,
            count: 4,
        };
        let names = ["a", "b", "c", "d", "e", "f", "g", "h"];
        let scenarios_in_first_shard = names
            .iter()
            .filter(|name| first_shard.seeds(name, 1).next().is_some());
        assert!((1..=4).contains(&scenarios_in_first_shard.count()));
    }

    #[test]
    fn malformed_shard_is_rejected() {
        assert_eq!("3/16".parse::<Shard>().unwrap().to_string(), "3/16");
        for text in ["", "3", "0/4", "5/4", "1/0", "x/2", "1/2/3"] {
            assert!(text.parse::<Shard>().is_err(), "{text}");
        }
    }
}
