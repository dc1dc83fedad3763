//! Tests that the checker of the `jobs` workload catches typical mistakes in a load balancer.
//!
//! In the correct balancer, a node runs half of its jobs itself and forwards the other half to the next node. The node
//! that runs a job is the job's *worker*. Each node has a fixed number of *slots*, and each slot runs one job at a
//! time. A *mutant* is a version of the balancer with one deliberate flaw.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, ms, secs};
use eddy_harness::workload;
use glomers::prelude::*;
use serde_json::json;
use tokio::sync::Semaphore;
use tokio::time::sleep;

use crate::fault_profile::FaultProfile;
use crate::suite::{Mutant, MutantSuite};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Flaw {
    None,
    /// For every eighth job, a node reports success without running the job.
    AcknowledgesWithoutRunning,
    /// A node forwards a job, but tells the client that it ran the job itself.
    ReportsItselfAsWorker,
    /// A node runs all its jobs at once, without waiting for a free slot.
    IgnoresSlots,
    /// If the reply to a forwarded job is late, the forwarding node also runs the job itself.
    RerunsOnTimeout,
    /// If the reply to a forwarded job is late, the forwarding node tells the client that the job did not run.
    RefusesOnTimeout,
    /// A node never answers the final `executed` request, which asks the node to list the jobs that it has run.
    NeverReportsJobs,
    /// The `worker` field of the reply is a number instead of a node name.
    WorkerIsNumber,
}

pub(crate) static SUITE: MutantSuite = MutantSuite::new(
    &workload::Jobs,
    |profile, seed| run(Flaw::None, profile, seed),
    &[
        Mutant {
            flaw: "acknowledge a job that they do not run",
            profile: FaultProfile::NoFaults,
            anomaly: "lost",
            run: |profile, seed| run(Flaw::AcknowledgesWithoutRunning, profile, seed),
        },
        Mutant {
            flaw: "name themselves for a job that another ran",
            profile: FaultProfile::NoFaults,
            anomaly: "wrong-worker",
            run: |profile, seed| run(Flaw::ReportsItselfAsWorker, profile, seed),
        },
        Mutant {
            flaw: "run more jobs at a time than they have slots",
            profile: FaultProfile::NoFaults,
            anomaly: "too-fast",
            run: |profile, seed| run(Flaw::IgnoresSlots, profile, seed),
        },
        Mutant {
            flaw: "run a job again when its answer is late",
            profile: FaultProfile::NoFaults,
            anomaly: "repeated",
            run: |profile, seed| run(Flaw::RerunsOnTimeout, profile, seed),
        },
        Mutant {
            flaw: "refuse a job when its answer is late",
            profile: FaultProfile::NoFaults,
            anomaly: "refused-but-run",
            run: |profile, seed| run(Flaw::RefusesOnTimeout, profile, seed),
        },
        Mutant {
            flaw: "do not report which jobs they ran",
            profile: FaultProfile::NoFaults,
            anomaly: "no-final-answer",
            run: |profile, seed| run(Flaw::NeverReportsJobs, profile, seed),
        },
        Mutant {
            flaw: "send the worker as a number",
            profile: FaultProfile::NoFaults,
            anomaly: "malformed-reply",
            run: |profile, seed| run(Flaw::WorkerIsNumber, profile, seed),
        },
    ],
);

/// How long the mutants `RerunsOnTimeout` and `RefusesOnTimeout` wait for the reply to a forwarded job.
const REPLY_TIMEOUT: Duration = ms(40);

/// A request to a node. A client submits a job with `Job`, and a node forwards a job with `Work`. In both requests,
/// `units` is the size of the job. `Executed` asks for the jobs that the node has run.
#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    Capacity { slots: usize, ms_per_unit: u64 },
    Job { job: String, units: u64 },
    Executed,
    Work { job: String, units: u64 },
}

struct Balancer {
    flaw: Flaw,
    /// A semaphore with one permit per slot, and the duration of one unit of work in milliseconds.
    capacity: RefCell<(Rc<Semaphore>, u64)>,
    /// The number of jobs that clients have sent to this node.
    received_count: Cell<usize>,
    /// How many times this node has run each job, by job ID.
    run_counts: RefCell<BTreeMap<String, u64>>,
}

impl Balancer {
    fn new(flaw: Flaw) -> Self {
        Self {
            flaw,
            capacity: RefCell::new((Rc::new(Semaphore::new(0)), 0)),
            received_count: Cell::new(0),
            run_counts: RefCell::default(),
        }
    }

    /// Runs a job on this node, and holds a slot until the job finishes.
    async fn run_locally(&self, job: String, units: u64) {
        let (slots, ms_per_unit) = self.capacity.borrow().clone();
        let slot = match self.flaw {
            Flaw::IgnoresSlots => None,
            _ => slots.acquire().await.ok(),
        };
        sleep(ms(units * ms_per_unit)).await;
        drop(slot);
        *self.run_counts.borrow_mut().entry(job).or_default() += 1;
    }

    /// Runs a job on this node, or forwards it to the next node. Returns the node name to report as the job's worker.
    async fn dispatch_job(&self, job: String, units: u64, cx: &Context) -> Result<String> {
        let count = self.received_count.get();
        self.received_count.set(count + 1);
        if self.flaw == Flaw::AcknowledgesWithoutRunning && count % 8 == 7 {
            let (_, ms_per_unit) = *self.capacity.borrow();
            sleep(ms(units * ms_per_unit)).await;
            return Ok(cx.id().to_owned());
        }
        if count.is_multiple_of(2) {
            self.run_locally(job, units).await;
            return Ok(cx.id().to_owned());
        }
        let position = cx.nodes().iter().position(|node| **node == *cx.id());
        let next_index = position.map_or(0, |position| (position + 1) % cx.nodes().len());
        let next_node = &*cx.nodes()[next_index];
        let request = json!({ "type": "work", "job": job, "units": units });
        let call_timeout = match self.flaw {
            Flaw::RerunsOnTimeout | Flaw::RefusesOnTimeout => REPLY_TIMEOUT,
            _ => secs(60),
        };
        let reply = cx
            .call_within::<Value>(call_timeout, next_node, &request)
            .await;
        match (reply, self.flaw) {
            (Ok(_), Flaw::ReportsItselfAsWorker) => Ok(cx.id().to_owned()),
            (Ok(_), _) => Ok(next_node.to_owned()),
            (Err(_), Flaw::RerunsOnTimeout) => {
                self.run_locally(job, units).await;
                Ok(cx.id().to_owned())
            }
            (Err(_), _) => Err(Error::temporarily_unavailable("no answer in time")),
        }
    }
}

impl Node for Balancer {
    type Request = Request;
    type Reply = Option<Value>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Value>> {
        Ok(match request {
            Request::Capacity { slots, ms_per_unit } => {
                *self.capacity.borrow_mut() = (Rc::new(Semaphore::new(slots)), ms_per_unit);
                Some(json!({ "type": "capacity_ok" }))
            }
            Request::Job { job, units } => {
                let worker = self.dispatch_job(job, units, cx).await?;
                let worker = match self.flaw {
                    Flaw::WorkerIsNumber => json!(1),
                    _ => json!(worker),
                };
                Some(json!({ "type": "job_ok", "worker": worker }))
            }
            Request::Work { job, units } => {
                self.run_locally(job, units).await;
                Some(json!({ "type": "work_ok" }))
            }
            Request::Executed if self.flaw == Flaw::NeverReportsJobs => None,
            Request::Executed => {
                let jobs: Vec<(String, u64)> =
                    self.run_counts.borrow().clone().into_iter().collect();
                Some(json!({ "type": "executed_ok", "jobs": jobs }))
            }
        })
    }
}

fn run(flaw: Flaw, profile: FaultProfile, seed: Seed) -> Run {
    let simulation = Simulation::new(seed).nodes(3, move |_: &Context| Balancer::new(flaw));
    let load = Load::of(workload::Jobs)
        .option("capacities", "4")
        .option("load", 0.4)
        .option("skew", 0.4)
        .time_limit(secs(5));
    profile.apply_to(simulation).run(load)
}

#[test]
fn every_mutant_shows_its_expected_anomaly() {
    SUITE.assert_mutants_rejected();
}

#[test]
fn correct_version_is_accepted() {
    SUITE.assert_correct_version_accepted();
}
