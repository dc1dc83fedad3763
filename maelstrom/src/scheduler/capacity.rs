//! Estimates how many runs fit on the machine at once.

use std::time::Duration;

use super::{Job, Purpose};
use crate::results::Harness;
use crate::seed::Seed;

/// The number of operations per second that one core can handle in real-time runs. Operations are weighted by cluster
/// size (see `WORK_PER_NODE`). With this value, a two-core machine runs all broadcast test suites at once, or two
/// five-node tests at 1,000 ops/s each. In both cases, this project's solutions still achieve their usual metrics.
const OPERATIONS_PER_CORE: f64 = 2000.0;

/// How much each node adds to the cost of an operation. An operation in a cluster of `n` nodes counts as
/// `1 + WORK_PER_NODE * n` operations, because most programs forward operations to their peers.
const WORK_PER_NODE: f64 = 0.2;

/// The minimum fraction of a core that is reserved for a real-time run. Reserving at least this much limits the number
/// of concurrent runs, and thus the number of node processes.
const CORES_PER_RUN_MIN: f64 = 0.1;

/// The maximum number of concurrent nodes per core. Each node uses several file descriptors, and macOS allows only 256
/// by default. The scheduler therefore raises that limit far enough for this many nodes.
const NODES_PER_CORE: usize = 100;

/// The maximum number of concurrent nodes on any machine. A much larger number would need more open files than macOS
/// permits.
const NODES_MAX: usize = 1500;

/// The time that a run takes beyond its time limit, mostly for the quiet period before the final reads.
const TIME_AFTER_LOAD: Duration = Duration::from_secs(12);

/// Estimates how many seconds Eddy needs for `jobs` in real time, with at most `runs_max` runs at once.
pub(super) fn real_time_seconds(jobs: &[&Job], cores: usize, runs_max: Option<u64>) -> f64 {
    let share_min = runs_max.map_or(0.0, |count| 1.0 / count as f64);
    let mut longest_run: f64 = 0.0;
    let mut machine_time = 0.0;
    for job in jobs {
        let length = job.spec.settings.time_limit + TIME_AFTER_LOAD;
        let seconds = job
            .spec
            .config
            .timer_scale()
            .to_node_time(length)
            .as_secs_f64();
        let share = estimate_needed_cores(job, Seed(0), cores) / cores as f64;
        longest_run = longest_run.max(seconds);
        machine_time += seconds * share.clamp(share_min, 1.0) * job.seeds.count() as f64;
    }
    longest_run.max(machine_time)
}

/// Returns the maximum number of nodes that may run concurrently.
pub(super) fn nodes_max(cores: usize) -> usize {
    (cores * NODES_PER_CORE).min(NODES_MAX)
}

/// The share of the machine that a run needs.
#[derive(Clone, Copy)]
pub(super) struct Demand {
    pub cores: f64,
    pub open_files: u64,
}

impl Demand {
    /// A demand that is met only when no run is active.
    pub(super) const WHOLE_MACHINE: Demand = Demand {
        cores: f64::INFINITY,
        open_files: 0,
    };

    /// Estimates the demand of the run with `seed`, on a machine with this many cores.
    pub(super) fn estimate(job: &Job, seed: Seed, cores: usize) -> Demand {
        Demand {
            cores: estimate_needed_cores(job, seed, cores),
            open_files: job.test_for_seed(seed).estimate_open_files(),
        }
    }
}

/// Estimates how many cores the run with `seed` will keep busy.
fn estimate_needed_cores(job: &Job, seed: Seed, cores: usize) -> f64 {
    match (&job.purpose, job.bench) {
        // These runs must have the machine to themselves. `Purpose::Show` prints a run to the console, which can show
        // only one run at a time. Maelstrom's JVM uses every core, and all Maelstrom runs update the same `latest`
        // symlink.
        (Purpose::Show(..), _) | (_, Harness::Maelstrom) => f64::INFINITY,
        (_, Harness::Simulated) => 1.0,
        (_, Harness::Eddy) => {
            let settings = job.test_for_seed(seed).settings;
            let nodes = settings.nodes.len() as f64;
            let real_rate = settings.rate * job.spec.config.timer_scale().factor();
            let work = real_rate * (1.0 + WORK_PER_NODE * nodes);
            // Reserve enough cores per node to keep the total number of nodes within `nodes_max`.
            let cores_by_node_limit = cores as f64 * nodes / nodes_max(cores) as f64;
            (work / OPERATIONS_PER_CORE)
                .max(cores_by_node_limit)
                .max(CORES_PER_RUN_MIN)
        }
    }
}
