//! Load balancing in one file: the power of two choices, with a failure detector.
//!
//! Every node is both a *balancer* and a *worker*. The balancer samples two live workers, and sends a client's job to
//! the less loaded one. The worker queues the job until one of its *slots* is free. Workers report their load in
//! answer to each ping and each job. Only an answer shows that the network works in both directions.
//!
//! If a reply is overdue, the balancer sends the job to the same worker again, which runs it only once. If the worker
//! has stopped answering, the balancer stops using it and moves the job to another worker.
//!
//! This design tolerates crashes, pauses, partitions (also one-way), and lost, duplicated or reordered messages, as
//! long as a round trip takes less than a second. It runs a job *at least once*: a silent worker may have run the job
//! before it moved. Nothing is stored, so a node that restarts forgets which jobs it ran, and loses the jobs of the
//! clients that were waiting for it.
//!
//! A job stays in a live worker's queue even if a slot is free elsewhere, so short jobs wait behind long ones. A job
//! that takes more than a second is confirmed only by the next retry, up to a second after it has finished. A worker
//! keeps the ID of every job that it ran.
//!
//! A node that is cut off has only its own slots, and never sheds load. Under the default load, the busiest node then
//! falls so far behind that all of its clients time out, and it works through that backlog alone.

use std::collections::{BTreeMap, BTreeSet};

use glomers::prelude::*;
use glomers::sync::Semaphore;

/// The time between pings. A shorter interval costs more messages, and a longer one delays failure detection.
const PING_INTERVAL: Duration = Duration::from_millis(250);

/// A peer is suspected after this many intervals of silence. With fewer, a few lost pings would make jobs run
/// twice. Counting intervals instead of time keeps a node that was paused from suspecting all of its peers.
const MAX_SILENT_INTERVALS: u32 = 4;

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    Capacity(Capacity),
    Job(Job),
    Executed,
    Run(Job),
    Ping,
    Report(Load),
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

/// What a node knows about a live peer.
struct Peer {
    /// The peer's latest report, plus the jobs that this node has sent to it since.
    load: Load,
    silent_intervals: u32,
}

pub struct MyNode {
    live_peers: RefCell<BTreeMap<NodeId, Peer>>,
    capacity: Cell<Capacity>,
    /// Has one permit per free slot. Jobs get their permits in the order in which they arrived.
    free_slots: Semaphore,
    /// The IDs of the jobs that are queued or running on this worker.
    unfinished_jobs: RefCell<BTreeSet<String>>,
    finished_jobs: RefCell<BTreeSet<String>>,
}

impl Node for MyNode {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        Ok(match request {
            Request::Capacity(capacity) => {
                self.set_capacity(capacity)?;
                // Otherwise the peers would not know the new capacity until their next ping.
                for peer in cx.peers() {
                    self.report_load(peer, cx);
                }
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
                let is_finished = self.run_once(&job, cx).await;
                is_finished.then(|| Reply::RunOk(self.load()))
            }
            Request::Ping => {
                cx.refuse_clients()?;
                self.report_load(cx.sender(), cx);
                None
            }
            Request::Report(load) => {
                cx.refuse_clients()?;
                self.record_load(cx.sender(), load);
                None
            }
        })
    }

    async fn background(&self, cx: &Context) {
        loop {
            cx.sleep(PING_INTERVAL).await;
            for peer in cx.peers() {
                cx.send(peer, &Request::Ping);
            }
            self.live_peers.borrow_mut().retain(|_, peer| {
                peer.silent_intervals += 1;
                peer.silent_intervals < MAX_SILENT_INTERVALS
            });
        }
    }
}

impl MyNode {
    pub fn new(_: &Context) -> Self {
        Self {
            live_peers: RefCell::default(),
            capacity: Cell::default(),
            free_slots: Semaphore::new(0),
            unfinished_jobs: RefCell::default(),
            finished_jobs: RefCell::default(),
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
                // The job is already in the queue if its client has sent it twice.
                while !self.run_once(&job, cx).await {
                    cx.sleep(PING_INTERVAL).await;
                }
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
        // The two samples differ, so the most loaded worker is never chosen.
        let (worker, _) = (0..workers.len().min(2))
            .map(|_| workers.swap_remove(cx.rng().random_range(0..workers.len())))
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

    /// Runs a new job in the next free slot, and returns whether the job has finished. For a known job it returns at
    /// once, so that retries do not pile up behind a long queue.
    async fn run_once(&self, Job { id, units }: &Job, cx: &Context) -> bool {
        if self.finished_jobs.borrow().contains(id) {
            return true;
        }
        if !self.unfinished_jobs.borrow_mut().insert(id.clone()) {
            return false;
        }
        let _slot = self.free_slots.acquire().await;
        let time_per_unit = Duration::from_millis(self.capacity.get().ms_per_unit.into());
        cx.sleep(time_per_unit * u32::from(*units)).await;
        self.unfinished_jobs.borrow_mut().remove(id);
        self.finished_jobs.borrow_mut().insert(id.clone());
        true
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

    /// Reports this worker's load to a peer. A worker without slots stays silent, so that it gets no jobs.
    fn report_load(&self, peer: &str, cx: &Context) {
        if self.capacity.get().slots > 0 {
            cx.send(peer, &Request::Report(self.load()));
        }
    }
}

fn main() -> std::process::ExitCode {
    run(MyNode::new)
}
