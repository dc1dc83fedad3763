//! Receives a node's requests, and passes them to its balancer.

use std::ops::RangeInclusive;
use std::rc::Rc;

use glomers::prelude::*;

use crate::hardened::balancer::Balancer;
use crate::hardened::message::{Answer, Capacity, JobId, Outcome, Report, Run, StatusQuery};
use crate::hardened::policy::Policy;
use crate::hardened::{delivery, polling};

/// The slots that a worker may have. Every load report lists all of them. Eddy has the same limit.
const SLOTS: RangeInclusive<u64> = 1..=10_000;

/// The sizes that a job may have. A job cannot be preempted, so a job without a limit could take a slot for good. The
/// workload's largest jobs have 100 units.
const UNITS: RangeInclusive<u64> = 0..=1_000_000;

/// A request from the test harness, a client or another node.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Request {
    /// Sets this node's capacity: its speed and its number of slots.
    Capacity(Capacity),
    /// Submits a client's job, which may run on any node.
    Job {
        /// The ID of the job.
        job: JobId,
        /// The size of the job, in units of work.
        units: u64,
    },
    /// Lists the jobs that this node has run.
    Executed,
    /// Runs a job on behalf of another node.
    Run(Run),
    /// Queries the status of a job that the sender previously assigned to this node.
    Ask(StatusQuery),
    /// Checks whether this node is alive. The request carries the sender's load report.
    Probe(Report),
    /// Tells this node the sender's load.
    Report(Report),
}

/// A reply to the test harness, a client or another node.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub(crate) enum Reply {
    /// The capacity has been set.
    CapacityOk {},
    /// The job has run.
    JobOk {
        /// The node that ran it.
        worker: NodeId,
    },
    /// The jobs that this node has run.
    ExecutedOk {
        /// Each job's ID, and the number of times that this node has run the job.
        jobs: Vec<(JobId, u64)>,
    },
    /// The reply to another node's `Run`, `Ask` or `Probe` request.
    Answer(Answer),
}

/// A node that runs jobs and distributes them to other nodes.
pub(crate) struct Jobs {
    balancer: Rc<Balancer>,
}

impl Jobs {
    /// Creates a node that chooses workers with `policy`.
    pub(crate) fn new(cx: &Context, policy: impl Policy + 'static) -> Self {
        Self {
            balancer: Rc::new(Balancer::new(cx, Box::new(policy))),
        }
    }
}

impl Node for Jobs {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        let balancer = &self.balancer;
        let sender_index = || {
            cx.index_of(cx.sender())
                .ok_or_else(|| Error::malformed_request("only nodes may send this request"))
        };
        let (from, outcome) = match request {
            Request::Capacity(capacity) => {
                check_range("slots", capacity.slots as u64, SLOTS)?;
                balancer.set_capacity(capacity);
                return Ok(Some(Reply::CapacityOk {}));
            }
            Request::Job { job, units } => {
                check_range("units", units, UNITS)?;
                let completion = balancer.submit(&job, units);
                polling::probe_peers(balancer);
                let worker = completion.await;
                let worker =
                    worker.map_err(|_| Error::crash("the job was handed over to another node"))?;
                let worker = cx.nodes()[worker].clone();
                return Ok(Some(Reply::JobOk { worker }));
            }
            Request::Executed => {
                let jobs = balancer.executed_jobs();
                return Ok(Some(Reply::ExecutedOk { jobs }));
            }
            Request::Report(report) => {
                balancer.record_report(sender_index()?, &report, None);
                return Ok(None);
            }
            Request::Run(run) => {
                let from = sender_index()?;
                (from, balancer.handle_run_request(from, run).await)
            }
            Request::Ask(query) => {
                let from = sender_index()?;
                (from, balancer.handle_status_query(from, &query))
            }
            Request::Probe(report) => {
                let from = sender_index()?;
                balancer.record_report(from, &report, None);
                (from, Outcome::Alive)
            }
        };
        let answer = balancer.build_answer(from, outcome);
        Ok(Some(Reply::Answer(answer)))
    }

    async fn background(&self, _: &Context) {
        delivery::run(&self.balancer).await;
    }
}

/// Returns error 12 (malformed request) if the value of a field is out of its range.
fn check_range(field: &str, value: u64, range: RangeInclusive<u64>) -> Result<()> {
    let expected = if value < *range.start() {
        format!("at least {}", range.start())
    } else if value > *range.end() {
        format!("at most {}", range.end())
    } else {
        return Ok(());
    };
    let text = format!("{field} must be {expected}, but is {value}");
    Err(Error::malformed_request(text))
}
