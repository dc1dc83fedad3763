//! Places a crash between two of a node's changes to its data directory.

use rand::RngExt;
use rand::seq::IndexedRandom;

use crate::tools::seed::ChaCha8Rng;

/// A handler rarely makes more changes than this for one or two requests.
const CHANGES_MAX: u32 = 5;

/// Enough for a compaction that creates and renames a snapshot, and then does the same for its log.
const REARRANGEMENTS_MAX: u32 = 4;

/// The point just before one of a node's next changes to its data directory.
///
/// A change is a write or a *rearrangement*, which creates, truncates, renames or removes a file. A log has thousands of
/// writes for each compaction, so counting only changes would almost never reach one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CrashPoint {
    /// The number of rearrangements that complete first.
    pub rearrangements: u32,
    /// The number of changes of either kind that complete after those.
    pub changes: u32,
}

impl CrashPoint {
    /// Samples one of the next few changes, or one that closely follows a rearrangement.
    pub(crate) fn sample(rng: &mut ChaCha8Rng) -> CrashPoint {
        if rng.random() {
            CrashPoint {
                rearrangements: 0,
                changes: rng.random_range(0..=CHANGES_MAX),
            }
        } else {
            CrashPoint {
                rearrangements: rng.random_range(1..=REARRANGEMENTS_MAX),
                changes: *[0, 0, 0, 1, 2].choose(rng).expect("there are choices"),
            }
        }
    }
}
