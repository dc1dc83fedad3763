//! Samples the options of `maelstrom test`.

use std::fmt;

use eddy_harness::nemesis::{Fault, Partition};
use eddy_harness::net::{Distribution, Latency};
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Simulation, secs};
use eddy_harness::workload::Topology;
use rand::RngExt;

use super::Solution;

/// One choice of Maelstrom's options.
pub struct Options {
    pub nodes: usize,
    pub latency: Latency,
    pub rate: u32,
    pub clients_per_node: usize,
    pub topology: Option<&'static str>,
    pub time_limit_s: u64,
    /// The nemesis interval, or `None` for a run without partitions.
    pub partition_interval_s: Option<u64>,
}

impl Options {
    /// Samples options that the solution's workload accepts. A common value appears more than once in its list.
    pub(super) fn sample(solution: &Solution, seed: Seed) -> Self {
        let mut rng = seed.stream(&solution.name());
        let workload_options = solution.challenge.workload.options();
        let has_topology = workload_options.iter().any(|spec| spec.name == "topology");
        let mut sample = || {
            let latency_ms = pick(&mut rng, &[0, 0, 1, 10, 20, 50, 100, 100, 100, 200, 300]);
            let distribution = match latency_ms {
                0 => Distribution::Constant,
                _ => pick(
                    &mut rng,
                    &[
                        Distribution::Constant,
                        Distribution::Constant,
                        Distribution::Uniform,
                        Distribution::Exponential,
                    ],
                ),
            };
            Self {
                nodes: pick(&mut rng, &[1, 2, 3, 3, 4, 5, 5, 5, 7, 10, 25]),
                latency: Latency::new(latency_ms, distribution).expect("the mean is not 0"),
                rate: pick(&mut rng, &[5, 10, 30, 100, 100, 300]),
                clients_per_node: pick(&mut rng, &[1, 2, 2, 4, 10]),
                topology: has_topology.then(|| pick(&mut rng, &Topology::NAMES)),
                time_limit_s: rng.random_range(5..=15),
                partition_interval_s: pick(
                    &mut rng,
                    &[None, None, Some(1), Some(3), Some(10), Some(10)],
                ),
            }
        };
        loop {
            let options = sample();
            if options
                .simulation(solution, seed)
                .validate(&options.load(solution))
                .is_ok()
            {
                return options;
            }
        }
    }

    /// Returns the cluster and its faults.
    pub fn simulation(&self, solution: &Solution, seed: Seed) -> Simulation {
        let simulation = Simulation::new(seed)
            .nodes(self.nodes, solution.step.node_factory())
            .latency(self.latency)
            .note(format_args!("{} with {self}", solution.name()));
        match self.partition_interval_s {
            Some(interval) => simulation.nemesis(Partition::any().every(secs(interval))),
            None => simulation,
        }
    }

    /// Returns the workload and its clients.
    pub fn load(&self, solution: &Solution) -> Load {
        let load = solution
            .challenge
            .load()
            .rate(self.rate.into())
            .concurrency(self.clients_per_node * self.nodes)
            .time_limit(secs(self.time_limit_s));
        match self.topology {
            Some(name) => load.option("topology", name),
            None => load,
        }
    }
}

/// Formats the options as `maelstrom test` and `eddy test` take them.
impl fmt::Display for Options {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "--node-count {} --concurrency {}n --rate {} --time-limit {} --latency {} --latency-dist {}",
            self.nodes,
            self.clients_per_node,
            self.rate,
            self.time_limit_s,
            self.latency.mean().as_millis(),
            format!("{:?}", self.latency.distribution()).to_lowercase()
        )?;
        if let Some(topology) = self.topology {
            write!(f, " --topology {topology}")?;
        }
        if let Some(interval) = self.partition_interval_s {
            write!(f, " --nemesis partition --nemesis-interval {interval}")?;
        }
        Ok(())
    }
}

fn pick<T: Copy>(rng: &mut impl RngExt, values: &[T]) -> T {
    values[rng.random_range(0..values.len())]
}
