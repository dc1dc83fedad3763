//! The messages between nodes. Each carries a [`Report`] of its sender's load.

use std::rc::Rc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The ID of a job.
pub type JobId = Rc<str>;

/// The speed and the slot count of a worker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Capacity {
    /// The number of jobs that can run concurrently.
    pub slots: usize,
    /// Milliseconds per unit of work.
    pub ms_per_unit: u64,
}

/// The longest service time, about 32 years. Longer times are capped because they could overflow an `Instant`, and such
/// a job never ends in practice anyway.
const MAX_SERVICE_TIME: Duration = Duration::from_secs(1_000_000_000);

impl Capacity {
    /// Returns the running time of a job with the given number of work units.
    pub(crate) fn service_time(self, units: u64) -> Duration {
        Duration::from_millis(units.saturating_mul(self.ms_per_unit)).min(MAX_SERVICE_TIME)
    }
}

/// A worker's load at the time the report was sent.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Report {
    /// A number that changes when the node restarts.
    pub incarnation: u64,
    /// The worker's capacity, or `None` until Eddy, the test harness, has set it.
    pub capacity: Option<Capacity>,
    /// Microseconds until each slot is free, in ascending order, including the time for queued jobs.
    pub free_in_us: Vec<u64>,
    /// The number of running and queued jobs.
    pub jobs: usize,
    /// The highest [`Run::number`] that the worker has received from the report's recipient. The report does not
    /// include jobs with higher numbers.
    pub seen: u64,
}

/// An attempt to run a job. The attempts of one job are ordered by `round` and then by `turn`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Attempt {
    /// The retry count at the node that received the job from the client.
    pub round: u32,
    /// The attempt number within one `round`. If the job was forwarded to another node (with `Mode::Anywhere`), that
    /// node counts its own attempts here, from 1. Otherwise this is 0.
    pub turn: u32,
}

/// How the receiver of a job must handle it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Mode {
    /// Runs the job after the jobs that are already queued.
    Queue,
    /// Runs the job if a slot is free or about to become free, and refuses it otherwise.
    IfFree,
    /// Accepts the job as if a client had sent it, and chooses a worker for it.
    Anywhere,
}

/// A request to run a job.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Run {
    /// The job.
    pub job: JobId,
    /// Units of work.
    pub units: u64,
    /// The attempt.
    pub attempt: Attempt,
    /// How the receiver must handle the job.
    pub mode: Mode,
    /// The sequence number of this request, counted per sender and receiver.
    pub number: u64,
    /// The sender's load.
    pub report: Report,
}

/// A status query about an overdue job.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct StatusQuery {
    /// The job.
    pub job: JobId,
    /// The attempt in question. If the receiver does not have the job, it promises to refuse this attempt and all
    /// earlier attempts.
    pub attempt: Attempt,
    /// Whether the receiver should drop the job if the job is still queued.
    pub withdraw: bool,
    /// The sender's load.
    pub report: Report,
}

/// Deprecated name of [`StatusQuery`].
#[deprecated(since = "0.2.0", note = "renamed to `StatusQuery`")]
pub type Ask = StatusQuery;

/// An answer to [`Run`], [`StatusQuery`] or a probe, which is a request that only checks whether a node is alive.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Answer {
    /// The status of the job or the node.
    pub outcome: Outcome,
    /// The sender's load.
    pub report: Report,
}

/// The status of a job, or the reply to a probe.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// The job has run.
    Ran {
        /// The node that ran it.
        worker: Rc<str>,
        /// Microseconds between the arrival of the request and this answer.
        held_us: u64,
    },
    /// The job is queued or running.
    Held {
        /// The estimated milliseconds until the job ends.
        left_ms: u64,
    },
    /// The attempt has not started and never will.
    Refused {
        /// `true` if a [`StatusQuery`] has canceled the attempt, and `false` if no slot is free.
        withdrawn: bool,
    },
    /// The node is alive. This is the reply to a probe.
    Alive,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn service_time_saturates_for_huge_jobs() {
        let capacity = Capacity {
            slots: 1,
            ms_per_unit: 2,
        };
        assert_eq!(capacity.service_time(3), Duration::from_millis(6));
        assert_eq!(capacity.service_time(1 << 63), MAX_SERVICE_TIME);
    }
}
