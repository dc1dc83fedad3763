//! Chooses the failure that a command announces before its other runs have finished.

#![expect(
    clippy::disallowed_methods,
    reason = "the announcement is timed for the user, and affects no result"
)]

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use super::board::RunKey;

/// How long a failure waits for the checks of earlier seeds. The report describes the earliest seed that fails, so the
/// announcement should name that seed too.
const WAIT_FOR_EARLIER_SEEDS: Duration = Duration::from_secs(1);

/// The failures that are known so far. Only one is ever announced.
#[derive(Default)]
pub(super) struct Announcer {
    /// The announcement of each failed run, and when the failure became known.
    failures: BTreeMap<RunKey, (String, Instant)>,
    pub has_announced: bool,
}

impl Announcer {
    pub fn add(&mut self, key: RunKey, line: String) {
        self.failures.entry(key).or_insert((line, Instant::now()));
    }

    /// Returns the line to print, if it is due. `unchecked` is the earliest run that may yet fail.
    pub fn take_due(&mut self, unchecked: Option<RunKey>) -> Option<&str> {
        let (key, (line, known_at)) = self.failures.first_key_value()?;
        self.has_announced = unchecked.is_none_or(|unchecked| unchecked > *key)
            || known_at.elapsed() >= WAIT_FOR_EARLIER_SEEDS;
        self.has_announced.then_some(line)
    }
}
