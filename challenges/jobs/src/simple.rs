//! Load balancing in one file: the power of two choices, with a failure detector.
//!
//! Every node is both a *balancer* and a *worker*. The balancer samples two live workers, and sends a client's job to
//! the less loaded one. The worker queues the job until one of its *slots* is free. Workers report their load in
//! heartbeats, and in each reply to a job.
//!
//! If a reply is overdue, the balancer sends the job to the same worker again, which runs it only once. If the worker
//! has fallen silent, the balancer stops using it and moves the job to another worker.
//!
//! This design tolerates crashes, partitions, pauses, and lost, duplicated or reordered messages, as long as a round
//! trip takes less than a second. It runs a job *at least once*: a silent worker may have run the job before it moved.
//! Queues are only in memory, so a node that crashes never replies to the clients that were waiting for it. A job also
//! stays in its queue while a slot is free elsewhere, so short jobs can wait behind long ones.

use std::collections::BTreeMap;
use std::rc::Rc;

use glomers::prelude::*;
use glomers::sync::{OnceCell, Semaphore};

/// The time between heartbeats. A shorter interval costs more messages, and a longer one delays failure detection.
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(250);

/// A peer is suspected after this many intervals of silence. With fewer, a few lost heartbeats would make jobs run
/// twice. Counting intervals instead of time keeps a node that was paused from suspecting all of its peers.
const MAX_SILENT_INTERVALS: u32 = 4;

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    Capacity(Capacity),
    Job(Job),
    Executed,
    Run(Job),
    Heartbeat(Load),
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
    jobs: u32,
    capacity: Capacity,
}

impl Load {
    /// Returns a number that grows with the expected response time of one more job.
    fn cost(self) -> f64 {
        let Capacity { slots, ms_per_unit } = self.capacity;
        f64::from(self.jobs + 1) * f64::from(ms_per_unit) / f64::from(slots)
    }
}

/// What a node knows about a live peer.
struct Peer {
    /// The peer's latest report, plus the jobs that this node has sent to it since.
    load: Load,
    silent_intervals: u32,
}

pub struct Balancer {
    live_peers: RefCell<BTreeMap<NodeId, Peer>>,
    capacity: Cell<Capacity>,
    /// Has one permit per free slot. Jobs get their permits in the order in which they arrived.
    free_slots: Semaphore,
    unfinished_jobs: Cell<u32>,
    /// Every job that this worker has accepted. A job's cell is set when the job has run.
    accepted_jobs: RefCell<BTreeMap<String, Rc<OnceCell<()>>>>,
}

impl Node for Balancer {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        Ok(match request {
            Request::Capacity(capacity) => {
                self.set_capacity(capacity)?;
                self.send_heartbeats(cx);
                Some(Reply::CapacityOk)
            }
            Request::Job(job) => Some(Reply::JobOk {
                worker: self.dispatch(job, cx).await?,
            }),
            Request::Executed => Some(Reply::ExecutedOk {
                jobs: self.executed_jobs(),
            }),
            Request::Run(job) => {
                cx.refuse_clients()?;
                self.run_once(job, cx).await;
                Some(Reply::RunOk(self.load()))
            }
            Request::Heartbeat(load) => {
                cx.refuse_clients()?;
                self.record_load(cx.sender(), load);
                None
            }
        })
    }

    async fn background(&self, cx: &Context) {
        loop {
            cx.sleep(HEARTBEAT_INTERVAL).await;
            self.send_heartbeats(cx);
            self.live_peers.borrow_mut().retain(|_, peer| {
                peer.silent_intervals += 1;
                peer.silent_intervals < MAX_SILENT_INTERVALS
            });
        }
    }
}

impl Balancer {
    pub fn new(_: &Context) -> Self {
        Self {
            live_peers: RefCell::default(),
            capacity: Cell::default(),
            free_slots: Semaphore::new(0),
            unfinished_jobs: Cell::new(0),
            accepted_jobs: RefCell::default(),
        }
    }

    /// Gets a client's job run, and returns the worker that ran it.
    async fn dispatch(&self, job: Job, cx: &Context) -> Result<NodeId> {
        if self.capacity.get().slots == 0 {
            return Err(Error::temporarily_unavailable("no capacity yet"));
        }
        loop {
            let worker = self.choose_worker(cx);
            if *worker == *cx.id() {
                self.run_once(job, cx).await;
                return Ok(worker);
            }
            // A timeout may only mean that the queue is long, so the job stays with its worker while that is live.
            while self.live_peers.borrow().contains_key(&worker) {
                if let Ok(load) = cx.call(&worker, &Request::Run(job.clone())).await {
                    self.record_load(&worker, load);
                    return Ok(worker);
                }
            }
        }
    }

    /// Samples two live workers, and returns the less loaded one.
    fn choose_worker(&self, cx: &Context) -> NodeId {
        let mut peers = self.live_peers.borrow_mut();
        let mut workers: Vec<(NodeId, Load)> = peers
            .iter()
            .map(|(id, peer)| (id.clone(), peer.load))
            .chain([(cx.id().into(), self.load())])
            .collect();
        // Shuffling makes the two samples differ, so the most loaded worker is never chosen.
        workers.sort_by_cached_key(|_| cx.rng().random::<u32>());
        let (worker, _) = workers
            .into_iter()
            .take(2)
            .min_by(|(_, a), (_, b)| a.cost().total_cmp(&b.cost()))
            .expect("this node is a worker");
        // The peer's next report is not here yet, and it must not look idle until then.
        if let Some(peer) = peers.get_mut(&worker) {
            peer.load.jobs += 1;
        }
        worker
    }

    /// Records a peer's load report, which also shows that the peer is live.
    fn record_load(&self, id: &str, load: Load) {
        let peer = Peer {
            load,
            silent_intervals: 0,
        };
        self.live_peers.borrow_mut().insert(id.into(), peer);
    }

    /// Runs a job in the next free slot. A second call for the same job only waits for the first to finish.
    async fn run_once(&self, Job { id, units }: Job, cx: &Context) {
        let finished = Rc::clone(self.accepted_jobs.borrow_mut().entry(id).or_default());
        let run = async || {
            self.unfinished_jobs.set(self.unfinished_jobs.get() + 1);
            let _slot = self.free_slots.acquire().await;
            let time_per_unit = Duration::from_millis(self.capacity.get().ms_per_unit.into());
            cx.sleep(time_per_unit * units.into()).await;
            self.unfinished_jobs.set(self.unfinished_jobs.get() - 1);
        };
        finished.get_or_init(run).await;
    }

    /// Returns each job that this worker has finished, with the number of times that it ran.
    fn executed_jobs(&self) -> Vec<(String, u32)> {
        self.accepted_jobs
            .borrow()
            .iter()
            .filter(|(_, finished)| finished.initialized())
            .map(|(id, _)| (id.clone(), 1))
            .collect()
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
            jobs: self.unfinished_jobs.get(),
            capacity: self.capacity.get(),
        }
    }

    /// Reports this worker's load to all peers. A worker without slots stays silent, so that it gets no jobs.
    fn send_heartbeats(&self, cx: &Context) {
        if self.capacity.get().slots > 0 {
            for peer in cx.peers() {
                cx.send(peer, &Request::Heartbeat(self.load()));
            }
        }
    }
}

fn main() -> std::process::ExitCode {
    run(Balancer::new)
}
