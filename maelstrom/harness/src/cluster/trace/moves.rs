//! Extracts the adversary's moves from a history. The adversary is a nemesis that watches a run and attacks the
//! apparent leader. Here, a *move* is either a step of the attack or an event that the adversary observed, such as a
//! change of leader.

use std::fmt;
use std::time::Duration;

use crate::cluster::nemesis::Adversary;
use crate::history::{History, Process};

/// A step of the attack, or an event that the adversary observed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AdversaryMove<'a> {
    /// The time of the move, measured from the start of the history.
    pub at: Duration,
    /// A description of the move, in one or two sentences.
    text: &'a str,
}

impl fmt::Display for AdversaryMove<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:>8.3} s  {}", self.at.as_secs_f64(), self.text)
    }
}

/// Returns the adversary's moves in a history, in chronological order.
pub fn adversary_moves(history: &History) -> Vec<AdversaryMove<'_>> {
    history
        .iter()
        .filter(|entry| entry.process == Process::Nemesis && entry.f == Adversary::NAME)
        .filter_map(|entry| {
            Some(AdversaryMove {
                at: entry.time,
                text: entry.value.as_str()?,
            })
        })
        .collect()
}
