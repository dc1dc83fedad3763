//! Step 1: send each job to a random worker, which queues it until one of its slots is free.
//!
//! **Wrong** if the workers differ: a small worker gets as many jobs as a large one, and its queue grows without bound.

use std::collections::BTreeSet;

use glomers::prelude::*;
use glomers::sync::Semaphore;

/// How long a node waits for a worker to run a job. That is as long as a client waits.
const JOB_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    Capacity(Capacity),
    Job(Job),
    Executed,
    Run(Job),
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    CapacityOk,
    JobOk { worker: NodeId },
    ExecutedOk { jobs: Vec<(String, u32)> },
    RunOk,
}

#[derive(Clone, Serialize, Deserialize)]
pub struct Job {
    #[serde(rename = "job")]
    id: String,
    units: u16,
}

/// A worker's size and speed. A node has no slots until Eddy has told it its capacity.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub struct Capacity {
    slots: u16,
    ms_per_unit: u32,
}

pub struct MyNode {
    capacity: Cell<Capacity>,
    /// Has one permit per free slot. Jobs get their permits in the order in which they arrived.
    free_slots: Semaphore,
    finished_jobs: RefCell<BTreeSet<String>>,
}

impl Node for MyNode {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Reply> {
        Ok(match request {
            Request::Capacity(capacity) => {
                self.set_capacity(capacity)?;
                Reply::CapacityOk
            }
            Request::Job(job) => Reply::JobOk {
                worker: self.dispatch(job, cx).await?,
            },
            Request::Executed => Reply::ExecutedOk {
                jobs: self.executed_jobs(),
            },
            Request::Run(job) => {
                cx.refuse_clients()?; // Fails unless the sender is a node.
                self.run(&job, cx).await;
                Reply::RunOk
            }
        })
    }
}

impl MyNode {
    pub fn new(_: &Context) -> Self {
        Self {
            capacity: Cell::default(),
            free_slots: Semaphore::new(0),
            finished_jobs: RefCell::default(),
        }
    }

    /// Gets a client's job run, and returns the worker that ran it.
    async fn dispatch(&self, job: Job, cx: &Context) -> Result<NodeId> {
        let worker = cx.nodes()[cx.rng().random_range(0..cx.nodes().len())].clone();
        if *worker == *cx.id() {
            self.run(&job, cx).await;
        } else {
            let call = cx.call_within(JOB_TIMEOUT, &worker, &Request::Run(job));
            let _: Value = call.await?;
        }
        Ok(worker)
    }

    /// Runs a job in the next free slot. Returning drops `_slot`, which frees the slot.
    async fn run(&self, Job { id, units }: &Job, cx: &Context) {
        let _slot = self.free_slots.acquire().await;
        let time_per_unit = Duration::from_millis(self.capacity.get().ms_per_unit.into());
        cx.sleep(time_per_unit * u32::from(*units)).await;
        self.finished_jobs.borrow_mut().insert(id.clone());
    }

    /// Returns each job that this worker has finished, with the number of times that it ran.
    fn executed_jobs(&self) -> Vec<(String, u32)> {
        let finished_jobs = self.finished_jobs.borrow();
        finished_jobs.iter().map(|id| (id.clone(), 1)).collect()
    }

    /// Creates the slots on the first call. Later calls may change only the speed.
    fn set_capacity(&self, capacity: Capacity) -> Result<()> {
        match (self.capacity.get().slots, capacity.slots) {
            (_, 0) => return Err(Error::malformed_request("slots must be at least 1")),
            (0, slots) => self.free_slots.add_permits(slots.into()),
            (old, new) if old != new => return Err(Error::not_supported("slots cannot change")),
            _ => {}
        }
        self.capacity.set(capacity);
        Ok(())
    }
}
