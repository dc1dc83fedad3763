//! Step 2: the power of two choices. Sample two workers, and send the job to the less loaded one.
//!
//! **Wrong** if a worker crashes or is cut off: the jobs that are sent to it are never answered.

use std::collections::{BTreeMap, BTreeSet};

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
    RunOk(Load),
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

/// A worker's report of how busy it is.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub struct Load {
    /// The number of running and queued jobs.
    jobs: usize,
    capacity: Capacity,
}

impl Load {
    /// Returns a number that grows with the expected response time of one more job.
    fn cost(self) -> f64 {
        let Capacity { slots, ms_per_unit } = self.capacity;
        (self.jobs + 1) as f64 * f64::from(ms_per_unit) / f64::from(slots)
    }
}

pub struct MyNode {
    /// Each peer's latest report, plus the jobs that this node has sent to it since.
    peer_loads: RefCell<BTreeMap<NodeId, Load>>,
    capacity: Cell<Capacity>,
    /// Has one permit per free slot. Jobs get their permits in the order in which they arrived.
    free_slots: Semaphore,
    /// The IDs of the jobs that are queued or running on this worker.
    unfinished_jobs: RefCell<BTreeSet<String>>,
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
                Reply::RunOk(self.load())
            }
        })
    }
}

impl MyNode {
    pub fn new(_: &Context) -> Self {
        Self {
            peer_loads: RefCell::default(),
            capacity: Cell::default(),
            free_slots: Semaphore::new(0),
            unfinished_jobs: RefCell::default(),
            finished_jobs: RefCell::default(),
        }
    }

    /// Gets a client's job run, and returns the worker that ran it.
    async fn dispatch(&self, job: Job, cx: &Context) -> Result<NodeId> {
        let worker = self.choose_worker(cx);
        if *worker == *cx.id() {
            self.run(&job, cx).await;
        } else {
            let call = cx.call_within(JOB_TIMEOUT, &worker, &Request::Run(job));
            let load = call.await?;
            self.peer_loads.borrow_mut().insert(worker.clone(), load);
        }
        Ok(worker)
    }

    /// Samples two workers, and returns the less loaded one.
    fn choose_worker(&self, cx: &Context) -> NodeId {
        let mut peer_loads = self.peer_loads.borrow_mut();
        let mut workers = vec![(cx.id().into(), self.load())];
        for peer in cx.peers() {
            // Until a peer has reported, guess that it is idle and has this node's capacity.
            let guess = Load {
                jobs: 0,
                ..self.load()
            };
            workers.push((
                peer.clone(),
                *peer_loads.entry(peer.clone()).or_insert(guess),
            ));
        }
        // The two samples differ, so the most loaded worker is never chosen.
        let (worker, _) = (0..workers.len().min(2))
            .map(|_| workers.swap_remove(cx.rng().random_range(0..workers.len())))
            .min_by(|(_, a), (_, b)| a.cost().total_cmp(&b.cost()))
            .expect("this node is a worker");
        // The peer's next report is not here yet, and it must not look idle until then.
        if let Some(load) = peer_loads.get_mut(&worker) {
            load.jobs += 1;
        }
        worker
    }

    /// Runs a job in the next free slot. Returning drops `_slot`, which frees the slot.
    async fn run(&self, Job { id, units }: &Job, cx: &Context) {
        self.unfinished_jobs.borrow_mut().insert(id.clone());
        let _slot = self.free_slots.acquire().await;
        let time_per_unit = Duration::from_millis(self.capacity.get().ms_per_unit.into());
        cx.sleep(time_per_unit * u32::from(*units)).await;
        self.unfinished_jobs.borrow_mut().remove(id);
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

    fn load(&self) -> Load {
        Load {
            jobs: self.unfinished_jobs.borrow().len(),
            capacity: self.capacity.get(),
        }
    }
}
