//! The messages that nodes exchange. Every node can act as a *worker*, which runs jobs. Each message carries a
//! [`Report`] of its sender's load.

use std::rc::Rc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The ID of a job.
pub(crate) type JobId = Rc<str>;

/// A worker's speed and its number of slots. A slot runs one job at a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Capacity {
    /// The number of jobs that can run concurrently.
    pub slots: usize,
    /// Milliseconds per unit of work.
    pub ms_per_unit: u64,
}

/// The upper limit on a job's service time (running time), about 32 years. A longer time could overflow an `Instant`.
/// The limit makes no practical difference, because no cluster runs that long.
const MAX_SERVICE_TIME: Duration = Duration::from_secs(1_000_000_000);

impl Capacity {
    /// Returns how long this worker takes to run a job with `units` units of work.
    pub(crate) fn service_time(self, units: u64) -> Duration {
        Duration::from_millis(units.saturating_mul(self.ms_per_unit)).min(MAX_SERVICE_TIME)
    }
}

/// A worker's load at the time the report was sent.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Report {
    /// A number that changes when the node restarts.
    pub incarnation: u64,
    /// The worker's capacity, or `None` if the test harness has not configured the worker yet.
    pub capacity: Option<Capacity>,
    /// For each slot, the number of microseconds until the slot is free, taking queued jobs into account. The list is
    /// sorted in ascending order.
    pub free_in_us: Vec<u64>,
    /// The number of running and queued jobs.
    pub jobs: usize,
    /// The highest sequence number ([`Run::number`]) that this worker has received from the report's recipient.
    /// Requests with higher numbers are not yet included in the reported load.
    pub seen: u64,
}

/// Identifies an attempt to run a job. The attempts of one job are ordered by `round` and then by `turn`.
///
/// The node that receives a job from a client may forward the job to a *dispatcher*, which then chooses the worker.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Attempt {
    /// How many times the job has been retried by the node that received it from the client.
    pub round: u32,
    /// Counts the dispatcher's attempts within one `round`, starting at 1. It is 0 if the job was not forwarded to a
    /// dispatcher.
    pub turn: u32,
}

/// How the receiver of a job must handle it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Mode {
    /// The receiver adds the job to the end of its queue.
    Queue,
    /// The receiver runs the job if a slot is free or about to become free, and refuses the job otherwise.
    IfFree,
    /// The receiver acts as the job's dispatcher, and chooses a worker for the job.
    Anywhere,
}

/// A request to run a job.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Run {
    /// The job.
    pub job: JobId,
    /// Units of work.
    pub units: u64,
    /// The attempt.
    pub attempt: Attempt,
    /// How the receiver must handle the job.
    pub mode: Mode,
    /// The sequence number of this request. A sender keeps a separate sequence for each receiver.
    pub number: u64,
    /// The sender's load.
    pub report: Report,
}

/// A status query about an overdue job.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct StatusQuery {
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

/// The answer to a [`Run`], a [`StatusQuery`] or a probe. A probe is a request that only checks whether a node is
/// alive.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Answer {
    /// The status of the job or the node.
    pub outcome: Outcome,
    /// The sender's load.
    pub report: Report,
}

/// The status of a job, or the reply to a probe.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Outcome {
    /// The job has run.
    Ran {
        /// The node that ran it.
        worker: Rc<str>,
        /// How long the responding node took to answer the request, in microseconds.
        held_us: u64,
    },
    /// The job is queued or running.
    Held {
        /// The estimated time until the job ends, in milliseconds.
        left_ms: u64,
    },
    /// The attempt has not started and never will.
    Refused {
        /// The reason for the refusal: `true` if a [`StatusQuery`] canceled the attempt, or `false` if no slot is free.
        withdrawn: bool,
    },
    /// The node is alive. This is the reply to a probe.
    Alive,
}

/// The requests that nodes send to each other.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub(crate) enum PeerRequest {
    Run(Run),
    Ask(StatusQuery),
    Probe(Report),
    Report(Report),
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
