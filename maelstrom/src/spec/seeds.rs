//! Parses the `--seeds` option and resolves it to a range.

use std::fmt;
use std::ops::RangeInclusive;
use std::str::FromStr;

/// The value of `--seeds`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Seeds {
    /// How many consecutive seeds to use. The count is at least 1.
    Count(u64),
    /// A nonempty range of seeds. On the command line, a range such as `201..400` includes both ends.
    Range(RangeInclusive<u64>),
}

impl Seeds {
    /// Returns the range of seeds. `first` is the value of the separate `--seed` option. For [`Seeds::Count`], the
    /// range starts at `first`, or at 1 if `first` is `None`.
    ///
    /// # Errors
    ///
    /// Returns an error if both a range and a first seed are given, or if the last seed does not fit in 64 bits.
    pub(crate) fn resolve(&self, first: Option<u64>) -> Result<RangeInclusive<u64>, String> {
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
        parse_seeds(text).ok_or_else(|| {
            "must be a positive number of seeds, such as 200, or the first and last seed, such as 201..400"
                .to_owned()
        })
    }
}

/// Parses a positive count or a nonempty range.
fn parse_seeds(text: &str) -> Option<Seeds> {
    let Some((first, last)) = text.split_once("..") else {
        let count = text.parse().ok()?;
        return (count > 0).then_some(Seeds::Count(count));
    };
    let first: u64 = first.parse().ok()?;
    let last: u64 = last.parse().ok()?;
    (first <= last).then_some(Seeds::Range(first..=last))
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
    fn counts_and_ranges_resolve_to_inclusive_ranges() {
        assert_eq!(resolve("200", None), Ok(1..=200));
        assert_eq!(resolve("201..400", None), Ok(201..=400));
        assert_eq!(resolve("3", Some(7)), Ok(7..=9));
    }

    #[test]
    fn invalid_seed_options_are_rejected() {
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
