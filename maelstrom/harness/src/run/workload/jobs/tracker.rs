//! Tracks the queue length and the utilization of each node in the `jobs` workload. Every node is a *worker* that runs
//! jobs. A client submits a job to one node, but the job may run on another node.

use std::collections::VecDeque;
use std::time::Duration;

use crate::edn::Value;
use crate::history::{Kind, Operation};
use crate::run::workload::tracker::{NodeSummary, Row, Table, Tracker};
use crate::run::workload::{Capacity, Settings};

/// The length of the sliding window over which utilization is computed.
const WINDOW: Duration = Duration::from_secs(3);

pub(super) struct JobTracker {
    workers: Vec<Worker>,
    /// The jobs that completed within the last `WINDOW`, oldest first.
    recent_jobs: VecDeque<CompletedJob>,
}

struct CompletedJob {
    completed_at: Duration,
    worker_index: usize,
    service_time: Duration,
}

struct Worker {
    name: String,
    capacity: Capacity,
    /// The number of jobs that were submitted to this node and have not completed yet.
    pending_count: u64,
    /// The number of jobs that this node has run to completion.
    completed_count: u64,
}

impl JobTracker {
    pub(super) fn new(settings: &Settings) -> JobTracker {
        let workers = settings
            .nodes
            .iter()
            .enumerate()
            .map(|(index, name)| Worker {
                name: name.clone(),
                capacity: Capacity::of_node(index, settings),
                pending_count: 0,
                completed_count: 0,
            });
        JobTracker {
            workers: workers.collect(),
            recent_jobs: VecDeque::new(),
        }
    }

    fn index_of(&self, worker_name: &str) -> Option<usize> {
        self.workers
            .iter()
            .position(|worker| worker.name == worker_name)
    }

    fn drop_old_jobs(&mut self, now: Duration) {
        let window_start = now.saturating_sub(WINDOW);
        let old_count = self
            .recent_jobs
            .partition_point(|job| job.completed_at < window_start);
        self.recent_jobs.drain(..old_count);
    }

    /// Returns the fraction of a worker's *slots* that were busy, averaged over the last `WINDOW`. Each slot runs one
    /// job at a time.
    fn utilization(&self, index: usize) -> f64 {
        let worker_jobs = self
            .recent_jobs
            .iter()
            .filter(|job| job.worker_index == index);
        let busy_time: Duration = worker_jobs.map(|job| job.service_time).sum();
        let available_time = WINDOW.as_secs_f64() * self.workers[index].capacity.slots as f64;
        busy_time.as_secs_f64() / available_time
    }
}

impl Tracker for JobTracker {
    fn record_invocation(&mut self, node: &str, invocation: &Operation) {
        if invocation.f == "job"
            && let Some(index) = self.index_of(node)
        {
            self.workers[index].pending_count += 1;
        }
    }

    fn record_completion(&mut self, node: &str, invocation: &Operation, completion: &Operation) {
        if completion.f != "job" {
            return;
        }
        if let Some(index) = self.index_of(node) {
            self.workers[index].pending_count = self.workers[index].pending_count.saturating_sub(1);
        }
        let worker_name = completion.value.get("worker").and_then(Value::as_str);
        if completion.kind == Kind::Ok
            && let Some(worker) = worker_name.and_then(|name| self.index_of(name))
        {
            // `units` is the amount of work in the job.
            let units = invocation.value.get("units").and_then(Value::as_int);
            let units = u64::try_from(units.unwrap_or_default()).unwrap_or_default();
            self.workers[worker].completed_count += 1;
            let service_time = self.workers[worker].capacity.service_time(units);
            self.recent_jobs.push_back(CompletedJob {
                completed_at: completion.time,
                worker_index: worker,
                service_time,
            });
        }
        self.drop_old_jobs(completion.time);
    }

    fn node_summary(&self, node: &str) -> Option<NodeSummary> {
        let index = self.index_of(node)?;
        let label = format!("{} waiting", self.workers[index].pending_count);
        Some(NodeSummary::new(self.utilization(index).min(1.0), label))
    }

    fn table(&mut self, now: Duration) -> Option<Table> {
        self.drop_old_jobs(now);
        let rows = self.workers.iter().enumerate().map(|(index, worker)| {
            Row::new([
                worker.name.clone(),
                worker.pending_count.to_string(),
                worker.completed_count.to_string(),
                format!(
                    "{:.0} % of {}",
                    100.0 * self.utilization(index),
                    worker.capacity.slots
                ),
            ])
        });
        Some(Table {
            title: "Jobs".to_owned(),
            columns: &["node", "waiting", "completed", "slots in use"],
            rows: rows.collect(),
        })
    }
}
