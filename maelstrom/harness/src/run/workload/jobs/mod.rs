//! The jobs workload, which tests load balancing. It compares the cluster with an ideal, omniscient scheduler.
//!
//! Every node is a worker that accepts jobs from clients. A worker has a number of slots, and each slot runs one job at
//! a time. By default, most jobs arrive at the first node.
//!
//! The load is open-loop: arrival times are sampled in advance and do not depend on replies. A job's latency is
//! measured from its scheduled arrival, even if the client sends the job late. A slow cluster therefore cannot look
//! faster by keeping its clients busy.

mod arrivals;
mod check;
mod slow;
mod tracker;

use std::time::Duration;

use serde_json::Value as Json;

use super::calls::MapClient;
use super::phrase::{Phrase, field, ok_value};
use super::tracker::Tracker;
use super::{
    Client, Fields, FinalPhase, Malformed, OptionSpec, Phases, RequestSpec, Rules, SetUp, Settings,
    Workload,
};
use crate::cluster::generator::{EachNode, Invocation};
use crate::cluster::nemesis::FaultSpec;
use crate::edn::Value;
use crate::history::{History, Operation};
use crate::run::check::Analysis;
use crate::tools::limits::{CLIENTS, JOBS_PER_SECOND, MILLISECONDS};
use arrivals::Arrivals;

pub(super) use arrivals::Capacity;
pub use check::JobsAnalysis;
pub use slow::Slow;

/// How long a client waits for a job to complete. After this time, the client records the outcome as unknown.
const JOB_TIMEOUT: Duration = Duration::from_secs(10);

/// The maximum number of attempts for the `executed` request, which asks a node for the jobs that it has executed.
const MAX_ATTEMPTS: u32 = 5;

/// The number of client threads per node at a low rate, where the number of arrivals varies most.
const THREADS_PER_NODE: usize = 400;

/// The ratio of a node's client threads to the mean number of its arrivals within [`JOB_TIMEOUT`]. With at least
/// [`THREADS_PER_NODE`] threads, that leaves room for more than four standard deviations.
const THREAD_HEADROOM: f64 = 1.25;

/// The jobs workload.
#[derive(Clone, Copy, Debug)]
pub struct Jobs;

impl Workload for Jobs {
    fn name(&self) -> &str {
        "jobs"
    }

    fn summary(&self) -> &str {
        "load balancing: jobs that arrive unevenly must run once each, and soon"
    }

    fn protocol(&self) -> &str {
        include_str!("protocol.md")
    }

    fn requests(&self) -> Vec<RequestSpec> {
        RequestSpec::parse_all(include_str!("requests.json"))
    }

    fn functions(&self) -> &[&str] {
        &["job", "executed"]
    }

    fn options(&self) -> Vec<OptionSpec> {
        vec![
            OptionSpec::fraction(
                "skew",
                0.8,
                "Fraction of jobs that arrive at the first node",
            ),
            OptionSpec::new(
                "load",
                "X",
                0.7,
                "Offered load, as a fraction of the cluster's capacity; --rate has no effect",
                |text| match text.parse::<f64>() {
                    Ok(load) if load > 0.0 && load.is_finite() => Ok(()),
                    _ => Err("must be a number above 0".to_owned()),
                },
            ),
            OptionSpec::new(
                "capacities",
                "LIST",
                "1,4",
                "Job slots per node, separated by commas; the list repeats for further nodes",
                |text| Capacity::parse_slots(text).map(drop),
            ),
            OptionSpec::count(
                "ms-per-unit",
                5,
                "Duration of one unit of work, in milliseconds",
            )
            .with_limit(MILLISECONDS),
        ]
    }

    fn validate(&self, settings: &Settings) -> Result<(), String> {
        let rate = arrivals::jobs_per_second(settings);
        if rate > JOBS_PER_SECOND.get() as f64 {
            return Err(format!(
                "--load, --capacities and --ms-per-unit give {rate:.3e} jobs per second, more than the limit of \
                 {JOBS_PER_SECOND}"
            ));
        }
        settings.require_thread_per_node("jobs asks every node", THREADS_PER_NODE)
    }

    /// Returns enough threads for the busiest node even if it never replies, up to the limit on clients. A job occupies
    /// a thread until it times out. With fewer threads, new jobs would queue where the cluster cannot schedule them.
    fn default_concurrency(&self, settings: &Settings) -> usize {
        let nodes = settings.nodes.len().max(1);
        let outstanding_jobs = arrivals::busiest_node_rate(settings) * JOB_TIMEOUT.as_secs_f64();
        let per_node = ((outstanding_jobs * THREAD_HEADROOM) as usize)
            .max(THREADS_PER_NODE)
            .min(CLIENTS.get() as usize / nodes);
        per_node * nodes
    }

    /// Returns the mean arrival rate, rounded to three significant digits.
    fn derived_rate(&self, settings: &Settings) -> Option<f64> {
        let rounded = format!("{:.2e}", arrivals::jobs_per_second(settings));
        (settings.rate > 0.0).then(|| rounded.parse().expect("a formatted number can be parsed"))
    }

    /// Converts a `job` request into an operation. Returns `None` for an `executed` request, which is reserved for the
    /// final phase of a run.
    fn operation(&self, node: &str, request: &Json) -> Option<Invocation> {
        if request["type"] != "job" {
            return None;
        }
        let field = |name| request.get(name).map(Value::from_json);
        let job = field("job")?;
        let units = field("units")?;
        let value = Value::map([("job", job), ("units", units), ("node", node.into())]);
        Some(Invocation::new("job", value))
    }

    /// Returns the offered load (`--load`), as a fraction of the cluster's capacity. This workload ignores the rate
    /// setting, except that a rate of 0 turns the load off.
    fn traffic(&self, settings: &Settings) -> f64 {
        if settings.rate > 0.0 {
            settings.options.get("load")
        } else {
            0.0
        }
    }

    fn tracker(&self, settings: &Settings) -> Option<Box<dyn Tracker>> {
        Some(Box::new(tracker::JobTracker::new(settings)))
    }

    fn phrase(&self, invocation: &Operation, completion: Option<&Operation>) -> Option<Phrase> {
        let reply = ok_value(completion);
        if invocation.f == "job" {
            let [job, units] = ["job", "units"].map(|name| field(&invocation.value, name));
            return Some(Phrase::Asked {
                request: format!("run job {job} of {units} units"),
                result: reply.map(|reply| format!("run by {}", field(reply, "worker"))),
                item: Some(job),
            });
        }
        let jobs = reply.and_then(|reply| reply.get("jobs")?.as_seq());
        Some(Phrase::Asked {
            item: None,
            request: "which jobs have you run?".to_owned(),
            result: jobs.map(|jobs| {
                let names = jobs
                    .iter()
                    .filter_map(|job| job.as_seq()?.first()?.as_str());
                Vec::from_iter(names).join(" ")
            }),
        })
    }

    fn phases(&self, settings: &Settings) -> Phases {
        let final_queries = EachNode::new(&settings.nodes, MAX_ATTEMPTS, |node| {
            let value = Value::map([("node", node.into())]);
            Invocation::new("executed", value).with("final?", true)
        });
        Phases::main(Arrivals::new(settings)).then(FinalPhase {
            generator: Box::new(final_queries),
            limit: None,
        })
    }

    fn client(&self, settings: &Settings) -> Box<dyn Client> {
        let nodes = settings.nodes.clone();
        Box::new(MapClient(move |f: &str, fields: &mut Fields<'_>| {
            Ok(vec![match f {
                "job" => ("worker", fields.take_one_of("worker", &nodes)?),
                _ => ("jobs", parse_executed_jobs(fields.take("jobs")?)?),
            }])
        }))
    }

    fn set_up(&self, settings: &Settings, node: &str) -> Option<SetUp> {
        let node_index = settings.nodes.iter().position(|name| name == node)?;
        let capacity = Capacity::of_node(node_index, settings);
        Some(SetUp {
            request: capacity.request(),
            reply_type: "capacity_ok".into(),
            after_restart: true,
        })
    }

    fn faults(&self, settings: &Settings) -> Vec<FaultSpec> {
        let fault = Slow::new(settings);
        let spec = FaultSpec::new("slow", move || fault.clone())
            .describe("slow node", "a node is five times slower")
            .recorded_as("slow", "recover-speed");
        vec![spec]
    }

    fn rules(&self, _: &Settings) -> Rules {
        Rules {
            idempotent: vec!["executed".into()],
            reusable: true,
            timeout: JOB_TIMEOUT,
            ..Rules::default()
        }
    }

    fn check(&self, history: &History, settings: &Settings) -> Box<dyn Analysis> {
        Box::new(check::check(history, settings))
    }
}

/// Parses the list of jobs that a node has executed. Each entry is a job ID and its number of executions, such as
/// `["j5", 1]`.
fn parse_executed_jobs(jobs: &Json) -> Result<Value, Malformed> {
    let malformed = || Malformed(format!("jobs must be a list of [job, count], not {jobs}"));
    let jobs = jobs.as_array().ok_or_else(malformed)?;
    let entries = jobs
        .iter()
        .map(|entry| match entry.as_array().map(Vec::as_slice) {
            Some([Json::String(job), count]) => match count.as_u64() {
                Some(count) => Ok(Value::Vector([job.as_str().into(), count.into()].into())),
                None => Err(Malformed(format!(
                    "the count of job {job} must be an integer, not {count}"
                ))),
            },
            _ => Err(Malformed(format!(
                "an executed job must be [job, count], not {entry}"
            ))),
        });
    Ok(Value::Vector(entries.collect::<Result<_, _>>()?))
}
