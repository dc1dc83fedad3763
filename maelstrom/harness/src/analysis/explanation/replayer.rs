//! Runs the replays for module `experiment`, each no longer than its question requires.
//!
//! An experiment asks whether a replay passes, and if not, whether it still has a certain anomaly. The *horizon* is the
//! time by which that anomaly would have appeared. Once a replay is past the horizon and its history proves any anomaly,
//! both answers are known, and the replay stops. Only a complete replay can pass.
//!
//! All replays of a run share a budget. It counts messages rather than seconds, so that a seed gets the same explanation
//! on every machine.

use std::collections::BTreeSet;
use std::time::Duration;

use super::records::{Records, to_history_time};
use crate::cluster::net::Intervention;
use crate::history::{History, Kind, Process};
use crate::run::check::{self, Results};
use crate::run::observer::{Completed, Event, Observer};
use crate::run::phases::Outcome;
use crate::run::workload::Workload;

/// A function that replays a run with one intervention. It returns the replay's results and history, or `None` if the
/// replay aborted.
pub type Replay<'a> = &'a dyn Fn(Intervention) -> Option<(Results, History)>;

/// A way to replay a run.
#[derive(Clone, Copy)]
pub enum Replayer<'a> {
    /// Every replay runs to its end.
    Whole(Replay<'a>),
    /// A replay stops when it has its answer, or when the budget is spent.
    Bounded {
        /// Replays the run with an intervention and an observer. Returns `None` if the replay cannot start.
        run: &'a dyn Fn(Intervention, &mut dyn Observer) -> Option<Outcome>,
        /// The workload whose checker reads the replays.
        workload: &'a dyn Workload,
        /// The number of messages that the replays may still send.
        messages_left: u64,
    },
}

/// A replay that has been checked.
pub(super) struct Replayed {
    pub results: Results,
    pub history: History,
    /// The latest horizon for which this replay has an answer.
    pub horizon: Duration,
}

/// The reason why replays did not confirm a cause.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Unconfirmed {
    /// A replay contradicted the cause or aborted, or too many other causes have failed their test.
    Rejected,
    /// The budget did not last until an answer.
    OverBudget,
}

impl Replayer<'_> {
    /// Replays the `original` run with `intervention`, at least until `horizon`.
    pub(super) fn replay(
        &mut self,
        original: &Records<'_>,
        intervention: Intervention,
        horizon: Duration,
    ) -> Result<Replayed, Unconfirmed> {
        let (results, history) = match self {
            Replayer::Whole(replay) => replay(intervention).ok_or(Unconfirmed::Rejected)?,
            Replayer::Bounded {
                run,
                workload,
                messages_left,
            } => {
                // A replay sends about as many messages as the original, so this one would not reach the horizon.
                if messages_before(original, horizon) >= *messages_left {
                    return Err(Unconfirmed::OverBudget);
                }
                let settings = original.results.settings();
                let check = |history: &History| check::check(history, *workload, settings, None);
                let mut watch = AnswerWatch {
                    check: &check,
                    horizon,
                    messages_left,
                    pending: BTreeSet::new(),
                    checked_len: 0,
                    answer: None,
                };
                let outcome = run(intervention, &mut watch).ok_or(Unconfirmed::Rejected)?;
                if let Some(answer) = watch.answer {
                    return Ok(answer);
                }
                match outcome.failure {
                    None => (check(&outcome.history), outcome.history),
                    Some(_) if *messages_left == 0 => return Err(Unconfirmed::OverBudget),
                    Some(_) => return Err(Unconfirmed::Rejected),
                }
            }
        };
        Ok(Replayed {
            results,
            history,
            horizon: Duration::MAX,
        })
    }
}

fn messages_before(records: &Records<'_>, time: Duration) -> u64 {
    records
        .table
        .rows
        .partition_point(|row| to_history_time(row.sent_us) < time) as u64
}

/// Stops a replay that has its answer or has spent the budget.
struct AnswerWatch<'a> {
    check: &'a dyn Fn(&History) -> Results,
    horizon: Duration,
    messages_left: &'a mut u64,
    /// The processes that await an operation from before the horizon. Its result could still reveal the anomaly.
    pending: BTreeSet<Process>,
    /// The length of the history at the last check.
    checked_len: usize,
    answer: Option<Replayed>,
}

impl AnswerWatch<'_> {
    /// Checks the history if it has doubled, so that all checks together read at most twice the whole history.
    fn check_if_due(&mut self, history: &History) {
        if history.len() < 2 * self.checked_len {
            return;
        }
        self.checked_len = history.len();
        let results = (self.check)(history);
        if results.workload().proves_anomaly() {
            self.answer = Some(Replayed {
                results,
                history: history.clone(),
                horizon: self.horizon,
            });
        }
    }
}

impl Observer for AnswerWatch<'_> {
    fn observe(&mut self, event: Event<'_>) {
        match event {
            Event::Sent(_) => *self.messages_left = self.messages_left.saturating_sub(1),
            Event::Entry(entry) => {
                if entry.kind == Kind::Invoke && entry.time < self.horizon {
                    self.pending.insert(entry.process);
                } else {
                    self.pending.remove(&entry.process);
                }
            }
            Event::Completed(Completed {
                completion,
                history,
                ..
            }) if completion.time >= self.horizon && self.pending.is_empty() => {
                self.check_if_due(history)
            }
            _ => {}
        }
    }

    fn has_seen_enough(&self) -> bool {
        self.answer.is_some() || *self.messages_left == 0
    }
}
