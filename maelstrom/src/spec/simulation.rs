//! The options for runs in virtual time.

use std::fmt;
use std::ops::RangeInclusive;
use std::str::FromStr;

use clap::Args;

use crate::simulation::Reduction;

const HEADING: &str = "Simulation";

/// The options for runs in virtual time. Each of them turns simulation on.
#[derive(Args, Clone, Debug)]
pub struct SimulationOptions {
    /// Run the program in virtual time, so that the same seed replays the same run (Linux on x86-64 or aarch64)
    #[arg(long, help_heading = HEADING)]
    pub simulate: bool,

    /// Simulate seeds 1 to N, or A to B, on all cores and group the failures by anomaly. With --seed, the N seeds
    /// start there
    #[arg(long, help_heading = HEADING, value_name = "N|A..B", allow_hyphen_values = true, conflicts_with_all = ["test_count", "shrunk"])]
    pub seeds: Option<Seeds>,

    /// Simulate, and let the seed choose the cluster size, the clients, the latency and the faults. With a challenge,
    /// search for a minute, and --nemesis adds faults. With -w, --node-count, --concurrency, --latency and --nemesis
    /// limit the choice
    #[arg(long, help_heading = HEADING, conflicts_with = "schedule")]
    pub swarm: bool,

    /// Simulate, and let the seed pause threads and goroutines at locks and writes, to expose races within a node.
    /// Requests to a node overlap only with several clients, such as --concurrency 4n
    #[arg(long, help_heading = HEADING)]
    pub preempt: bool,

    /// Replay the smaller run that --simulate --shrink found; copy the token from its replay command
    #[arg(long, help_heading = HEADING, value_name = "TOKEN", requires = "seed")]
    pub shrunk: Option<Reduction>,
}

/// The value of `--seeds`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Seeds {
    /// This many seeds, at least one.
    Count(u64),
    /// These seeds, at least one.
    Range(RangeInclusive<u64>),
}

impl Seeds {
    /// Returns the seeds. A count starts at `first`, or at 1.
    ///
    /// # Errors
    ///
    /// Both a range and a first seed are given, or the last seed does not fit in 64 bits.
    pub fn resolve(&self, first: Option<u64>) -> Result<RangeInclusive<u64>, String> {
        match (self, first) {
            (Seeds::Range(range), None) => Ok(range.clone()),
            (Seeds::Range(_), Some(_)) => Err(format!(
                "--seeds {self} already names its first seed: leave out --seed"
            )),
            (Seeds::Count(count), first) => {
                let first = first.unwrap_or(1);
                let last = first.checked_add(count - 1).ok_or_else(|| {
                    format!("--seed {first} --seeds {count} goes past the largest seed")
                })?;
                Ok(first..=last)
            }
        }
    }
}

impl FromStr for Seeds {
    type Err = String;

    fn from_str(text: &str) -> Result<Seeds, String> {
        let seeds = match text.split_once("..") {
            None => text
                .parse()
                .ok()
                .filter(|count| *count > 0)
                .map(Seeds::Count),
            Some((first, last)) => first
                .parse()
                .ok()
                .zip(last.parse().ok())
                .filter(|(first, last)| first <= last)
                .map(|(first, last)| Seeds::Range(first..=last)),
        };
        seeds.ok_or_else(|| {
            "must be a positive number of seeds, such as 200, or the first and last seed, such as 201..400"
                .to_owned()
        })
    }
}

impl fmt::Display for Seeds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Seeds::Count(count) => write!(f, "{count}"),
            Seeds::Range(range) => write!(f, "{}..{}", range.start(), range.end()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn resolve(text: &str, first: Option<u64>) -> Result<RangeInclusive<u64>, String> {
        text.parse::<Seeds>()?.resolve(first)
    }

    #[test]
    fn range_continues_where_a_count_ends() {
        assert_eq!(resolve("200", None), Ok(1..=200));
        assert_eq!(resolve("201..400", None), Ok(201..=400));
        assert_eq!(resolve("3", Some(7)), Ok(7..=9));
    }

    #[test]
    fn empty_and_contradictory_seeds_are_refused() {
        for text in ["0", "-1", "5..4", "..4", "1..=4", "many", ""] {
            assert!(resolve(text, None).unwrap_err().contains("201..400"));
        }
        assert!(resolve("1..4", Some(2)).unwrap_err().contains("--seed"));
        assert!(
            resolve("2", Some(u64::MAX))
                .unwrap_err()
                .contains("largest")
        );
    }
}
