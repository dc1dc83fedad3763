//! Swarm testing, in which each run has a random configuration that is derived from its seed.
//!
//! A handwritten scenario tests only what its author thought of. A *swarm*, in contrast, generates configurations: it
//! samples the cluster size, the load, the network and the faults. Each run gets only a *subset* of the faults, because
//! some bugs appear only when a certain fault is absent (Groce et al., "Swarm Testing", ISSTA 2012). Messages can
//! arrive in any order, and an outage can be as short as one network delay.
//!
//! Some runs can use the *adversary*, a nemesis that attacks the cluster in rounds. In each round, the adversary
//! injects targeted faults and also sends client requests.
//!
//! ```no_run
//! # use eddy_harness::workload::GSet;
//! # use eddy_harness::simulation::{FaultKind, Swarm};
//! # use glomers::Context;
//! # fn make(_: &Context) -> impl glomers::Node + use<> { Silent }
//! # struct Silent;
//! # impl glomers::Node for Silent {
//! #     type Request = serde_json::Value;
//! #     type Reply = ();
//! #     async fn handle(&self, _: serde_json::Value, _: &Context) -> glomers::Result<()> { Ok(()) }
//! # }
//! Swarm::of(GSet)
//!     .nodes(2..=9)
//!     .without(&[FaultKind::Kill])
//!     .for_each(20, |config| config.simulation().nodes(config.nodes, make).run(config.load()).assert_valid());
//! ```

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use rand::RngExt;
use rand::seq::IndexedRandom;

use super::fault_kind::{FaultKind, ScheduledFault};
use super::{Load, Run, Simulation, for_seeds, ms, secs};
use crate::analysis::ending::{Conclusion, MAX_RUNS_PER_VERDICT};
use crate::cluster::generator::Access;
use crate::cluster::nemesis::{Adversary, Fault, Schedule, count_aimed_crashes};
use crate::cluster::net::Latency;
use crate::run::workload::{AnyWorkload, Workload};
use crate::tools::seed::{ChaCha8Rng, Seed};

/// If a fault kind was sampled at least this many times but had no effect in any run, [`Swarm::for_each`] panics.
const MIN_SAMPLES_FOR_EFFECT_CHECK: usize = 5;

/// The cluster sizes for runs with the adversary. Each run picks one entry at random, so a repeated size is more
/// likely. A three-node cluster needs the fewest messages to reach rare states, but some bugs need five nodes. Before
/// picking, a run extends the list with the size that it would have had without the adversary.
const ADVERSARY_CLUSTER_SIZES: [usize; 7] = [3, 3, 3, 3, 3, 5, 5];

/// The upper limit on the mean latency in runs with the adversary. With a higher latency, a round of the attack would
/// end before its messages took effect.
#[doc(hidden)]
pub const ADVERSARY_LATENCY_MAX: Duration = ms(25);

/// In a run with the adversary, this is the probability that the workload's clients send no requests. The probability
/// is high, because those clients tend to overwrite the evidence of rare bugs. Some runs still need the clients,
/// because the adversary does not use every kind of operation.
const ADVERSARY_ONLY_PROBABILITY: f64 = 0.8;

/// The ranges from which configurations are sampled.
#[derive(Clone, Debug)]
pub struct Swarm {
    /// The load settings that all configurations share.
    load: Load,
    /// The range of the node count, if the caller has chosen one.
    nodes: Option<RangeInclusive<usize>>,
    clients_per_node: RangeInclusive<usize>,
    rate: RangeInclusive<f64>,
    latency_max: Duration,
    fault_kinds: Vec<FaultKind>,
    adversary_probability: f64,
    crash_budget: Option<usize>,
}

impl Swarm {
    /// Creates a swarm with the default ranges. Clusters have one to seven nodes, with up to three clients per node.
    /// Clients send 10 to 100 operations per second for 15 s, and the last 5 s are free of faults. Latency is constant,
    /// uniform or exponential, with a mean of up to 100 ms. Every kind of fault can occur.
    pub fn of(workload: impl Workload + 'static) -> Swarm {
        Swarm::of_any(Arc::new(workload))
    }

    /// Like [`Swarm::of`], but for a type-erased workload.
    #[doc(hidden)]
    pub fn of_any(workload: AnyWorkload) -> Swarm {
        Swarm {
            load: Load::of_any(workload)
                .time_limit(secs(15))
                .fault_free_tail(secs(5)),
            nodes: None,
            clients_per_node: 1..=3,
            rate: 10.0..=100.0,
            latency_max: ms(100),
            fault_kinds: FaultKind::ALL.to_vec(),
            adversary_probability: 0.0,
            crash_budget: None,
        }
    }

    /// Sets the range of the node count.
    pub fn nodes(self, nodes: RangeInclusive<usize>) -> Swarm {
        Swarm {
            nodes: Some(nodes),
            ..self
        }
    }

    /// Sets the range of the number of clients per node.
    pub fn clients_per_node(self, clients_per_node: RangeInclusive<usize>) -> Swarm {
        Swarm {
            clients_per_node,
            ..self
        }
    }

    /// Sets the range of the total rate, in operations per second.
    pub fn rate(self, rate: RangeInclusive<f64>) -> Swarm {
        Swarm { rate, ..self }
    }

    /// Sets the largest mean latency of messages between servers.
    pub fn latency_up_to(self, latency_max: Duration) -> Swarm {
        Swarm {
            latency_max,
            ..self
        }
    }

    /// Sets the length of the main phase, in which clients generate operations. `fault_free_tail` is the length of the
    /// fault-free period at the end of that phase.
    pub fn time_limit(self, time_limit: Duration, fault_free_tail: Duration) -> Swarm {
        let load = self
            .load
            .time_limit(time_limit)
            .fault_free_tail(fault_free_tail);
        Swarm { load, ..self }
    }

    /// Excludes fault kinds that the nodes are not designed to tolerate.
    pub fn without(mut self, kinds: &[FaultKind]) -> Swarm {
        self.fault_kinds.retain(|kind| !kinds.contains(kind));
        self
    }

    /// Sets the fraction of configurations that use the [`Adversary`], from 0 to 1. The adversary replaces the random
    /// partitions, loss, delays and kills. It never kills nodes if kills are [excluded](Swarm::without). Most
    /// configurations with the adversary have three or five nodes and low latency. Usually, the adversary is also the
    /// only client.
    ///
    /// # Panics
    ///
    /// Panics if `fraction` is not between 0 and 1.
    pub fn adversary(self, fraction: f64) -> Swarm {
        assert!(
            (0.0..=1.0).contains(&fraction),
            "the adversary's share must be between 0 and 1, not {fraction}"
        );
        Swarm {
            adversary_probability: fraction,
            ..self
        }
    }

    /// Turns the swarm into the search of `eddy test --crashes`, which tries to destroy an acknowledged write.
    ///
    /// In each run, at most `crashes` different nodes crash, each of them any number of times. The adversary aims the
    /// crashes at the nodes that hold a write, and mixes them with partitions. There are no other faults. The cluster has
    /// 2 · `crashes` + 1 nodes, unless you [choose the number](Swarm::nodes). Run the search with
    /// [`assert_survives`](Swarm::assert_survives).
    ///
    /// # Panics
    ///
    /// Panics if `crashes` is 0, or if the workload has no [write](Workload::probe). Sampling a configuration panics if
    /// the cluster can have fewer nodes than `crashes`.
    pub fn crashes(self, crashes: usize) -> Swarm {
        assert!(crashes > 0, "the number of crashes must be at least 1");
        let Load {
            workload, settings, ..
        } = &self.load;
        assert!(
            !workload
                .probe(Access::Write(0, 1), "n0", settings)
                .is_empty(),
            "the workload {} has no writes that a crash could destroy",
            workload.name()
        );
        Swarm {
            crash_budget: Some(crashes),
            ..self
        }
    }

    fn node_counts(&self) -> RangeInclusive<usize> {
        match (self.nodes.clone(), self.crash_budget) {
            (Some(counts), Some(crashes)) if *counts.start() < crashes => {
                panic!(
                    "{crashes} nodes cannot crash in a cluster of {}",
                    counts.start()
                )
            }
            (Some(counts), _) => counts,
            (None, Some(crashes)) => 2 * crashes + 1..=2 * crashes + 1,
            (None, None) => 1..=7,
        }
    }

    /// Samples a configuration from a seed.
    pub fn sample(&self, seed: Seed) -> Configuration {
        let mut rng = seed.stream("configuration");
        let nodes = rng.random_range(self.node_counts());
        let clients_per_node = rng.random_range(self.clients_per_node.clone());
        let rate = rng.random_range(self.rate.clone()).round();
        let latency = sample_latency(self.latency_max, &mut rng);
        let configuration = Configuration {
            seed,
            nodes,
            latency,
            faults: self.sample_faults(seed),
            adversary: None,
            records_all_messages: false,
            load: self
                .load
                .clone()
                .rate(rate)
                .concurrency(nodes * clients_per_node),
        };
        if let Some(crashes) = self.crash_budget {
            Configuration {
                adversary: Some(Adversary::with_crash_budget(crashes)),
                faults: Vec::new(),
                ..self.with_adversary(configuration, &mut rng)
            }
        } else if rng.random_bool(self.adversary_probability) {
            self.with_adversary(configuration, &mut rng)
        } else {
            configuration
        }
    }

    /// Includes each kind of fault with probability ½, and samples its severity and timing.
    fn sample_faults(&self, seed: Seed) -> Vec<ScheduledFault> {
        let time_limit = self.load.settings.time_limit;
        let faults_end = time_limit.saturating_sub(self.load.fault_free_tail);
        let mut faults = Vec::new();
        for kind in &self.fault_kinds {
            // Each kind has its own random stream, so that adding or removing a kind does not
            // change the others.
            let mut rng = seed.stream(kind.name());
            if rng.random() {
                faults.push(kind.sample(faults_end, &mut rng));
            }
        }
        faults
    }

    /// Adds the adversary to a configuration, and removes the fault kinds that the adversary replaces.
    fn with_adversary(&self, mut config: Configuration, rng: &mut ChaCha8Rng) -> Configuration {
        let mut sizes = [&ADVERSARY_CLUSTER_SIZES[..], &[config.nodes]].concat();
        sizes.retain(|size| self.node_counts().contains(size));
        let nodes = *sizes.choose(rng).expect("the sampled size is in range");
        let client_count = nodes * config.clients_per_node();
        let mut load = config.load.concurrency(client_count);
        // `probe` returns the operations with which the adversary would read key 0. If the workload defines none, the
        // adversary cannot act as a client, so the workload's clients must stay active.
        let probe = load.workload.probe(Access::Read(0), "n0", &load.settings);
        if !probe.is_empty() && rng.random_bool(ADVERSARY_ONLY_PROBABILITY) {
            load = load.rate(0.0).fault_free_tail(Duration::ZERO);
        }
        let has_kills = config
            .faults
            .iter()
            .any(|fault| fault.kind == FaultKind::Kill);
        config
            .faults
            .retain(|fault| !fault.kind.is_made_by_adversary() && fault.kind != FaultKind::Kill);
        Configuration {
            nodes,
            latency: sample_latency(self.latency_max.min(ADVERSARY_LATENCY_MAX), rng),
            adversary: Some(if has_kills {
                Adversary::new().with_kills()
            } else {
                Adversary::new()
            }),
            load,
            ..config
        }
    }

    /// Runs a scenario (the body of a test) once per seed, with the configuration that is sampled from that seed.
    /// `seeds` is the number of seeds. The environment variable `EDDY_SEEDS` overrides it.
    ///
    /// # Panics
    ///
    /// Panics if the scenario panics, or if a fault kind was sampled several times but never had an effect.
    pub fn for_each(&self, seeds: u64, scenario: impl Fn(&Configuration) + Sync) {
        let sample_counts: Mutex<BTreeMap<FaultKind, usize>> = Mutex::default();
        let totals = for_seeds(seeds, |seed| {
            let configuration = self.sample(seed);
            let mut counts = sample_counts.lock().expect("counting does not panic");
            for fault in &configuration.faults {
                *counts.entry(fault.kind).or_default() += 1;
            }
            drop(counts);
            scenario(&configuration);
        });
        for (kind, count) in sample_counts.into_inner().expect("counting does not panic") {
            assert!(
                count < MIN_SAMPLES_FOR_EFFECT_CHECK || kind.effect_count(&totals) > 0,
                "{} was sampled {count} times and never had an effect: {totals}",
                kind.name()
            );
        }
    }

    /// Asserts that the nodes pass every run of the swarm, by the rules of `eddy test --swarm`, and returns the number of
    /// [aimed crashes](Swarm::crashes) that they survived. `seeds` is the number of seeds, which `EDDY_SEEDS` overrides.
    ///
    /// A run does not count if too few of its requests succeed, or if a search with crashes finds no write to aim at.
    ///
    /// ```no_run
    /// # use eddy_harness::simulation::Swarm;
    /// # use eddy_harness::workload::Kafka;
    /// # fn make(_: &glomers::Context) -> impl glomers::Node + use<> { Silent }
    /// # struct Silent;
    /// # impl glomers::Node for Silent {
    /// #     type Request = serde_json::Value;
    /// #     type Reply = ();
    /// #     async fn handle(&self, _: serde_json::Value, _: &glomers::Context) -> glomers::Result<()> { Ok(()) }
    /// # }
    /// Swarm::of(Kafka)
    ///     .crashes(2)
    ///     .assert_survives(200, |config| config.simulation().nodes(config.nodes, make).run(config.load()));
    /// ```
    ///
    /// # Panics
    ///
    /// Panics if a run shows a bug or leaves a doubt, or if fewer than a quarter of the runs count.
    pub fn assert_survives(&self, seeds: u64, run: impl Fn(&Configuration) -> Run + Sync) -> usize {
        // For each run that counts, the number of its aimed crashes.
        let results: Mutex<Vec<Option<usize>>> = Mutex::default();
        self.for_each(seeds, |configuration| {
            let run = run(configuration);
            let conclusion = run.ending_in_swarm().conclusion();
            if matches!(conclusion, Conclusion::Failed | Conclusion::Inconclusive) {
                run.assert_passed();
            }
            let result =
                (conclusion == Conclusion::Passed).then(|| count_aimed_crashes(run.history()));
            results
                .lock()
                .expect("counting does not panic")
                .push(result);
        });
        let results = results.into_inner().expect("counting does not panic");
        let passed_count = results.iter().flatten().count();
        assert!(
            passed_count * MAX_RUNS_PER_VERDICT >= results.len(),
            "only {passed_count} of {} runs had a verdict",
            results.len()
        );
        results.into_iter().flatten().sum()
    }

    /// Asserts that two runs with the same seed send identical messages. This holds if the nodes use only the simulated
    /// randomness and clocks. `seeds` is the number of seeds to test.
    ///
    /// # Panics
    ///
    /// Panics if the two runs differ. The panic message shows the first difference.
    pub fn assert_repeatable(&self, seeds: u64, run: impl Fn(&Configuration) -> Run + Sync) {
        for_seeds(seeds, |seed| {
            let configuration = Configuration {
                records_all_messages: true,
                ..self.sample(seed)
            };
            let first_run = run(&configuration);
            assert!(
                !first_run.journal().events().is_empty(),
                "no message was sent"
            );
            first_run.assert_same(&run(&configuration));
        });
    }
}

fn sample_latency(mean_max: Duration, rng: &mut ChaCha8Rng) -> Latency {
    let mean = ms(rng.random_range(0..=mean_max.as_millis() as u64));
    match rng.random_range(0..3) {
        0 => Latency::constant(mean),
        1 => Latency::uniform(mean),
        _ => Latency::exponential(mean),
    }
}

/// The cluster, load and faults that a swarm sampled from one seed.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Configuration {
    /// The seed.
    pub seed: Seed,
    /// The number of nodes.
    pub nodes: usize,
    latency: Latency,
    faults: Vec<ScheduledFault>,
    adversary: Option<Adversary>,
    records_all_messages: bool,
    load: Load,
}

impl Configuration {
    /// Returns a simulation with this configuration. The caller must add the nodes.
    pub fn simulation(&self) -> Simulation {
        let mut simulation = Simulation::new(self.seed)
            .latency(self.latency)
            .reordering();
        if self.records_all_messages {
            simulation = simulation.record_all_messages();
        }
        // Some workloads have no final reads, so only this check shows what the last crash destroyed.
        if self
            .adversary
            .is_some_and(|adversary| adversary.crash_budget.is_some())
        {
            simulation = simulation.check_convergence();
        }
        self.schedules().fold(simulation, Simulation::nemesis)
    }

    /// Returns the latency between servers.
    pub fn latency(&self) -> Latency {
        self.latency
    }

    /// Returns the schedule of each fault.
    pub fn schedules(&self) -> impl Iterator<Item = Schedule> {
        let adversary = self.adversary.map(Adversary::always);
        let scheduled_faults = self.faults.iter().copied().map(ScheduledFault::to_schedule);
        adversary.into_iter().chain(scheduled_faults)
    }

    /// Returns whether this configuration includes the adversary.
    pub fn has_adversary(&self) -> bool {
        self.adversary.is_some()
    }

    /// Returns how many clients each node has.
    pub fn clients_per_node(&self) -> usize {
        self.load.concurrency.unwrap_or(self.nodes) / self.nodes.max(1)
    }

    /// Returns the workload's rate in operations per second, or 0 if the adversary is the only client.
    pub fn rate(&self) -> f64 {
        self.load.settings.rate
    }

    /// Returns the length of the fault-free period at the end of the main phase.
    pub fn fault_free_tail(&self) -> Duration {
        self.load.fault_free_tail
    }

    /// Returns the client load.
    pub fn load(&self) -> Load {
        self.load.clone()
    }

    /// Copies this configuration's concurrency, rate, time limit and final fault-free period into `load`, and returns
    /// the result.
    pub fn load_like(&self, mut load: Load) -> Load {
        load.concurrency = self.load.concurrency;
        load.fault_free_tail(self.load.fault_free_tail)
            .rate(self.load.settings.rate)
            .time_limit(self.load.settings.time_limit)
    }

    /// Returns a random number generator that the scenario can use for its own random choices.
    pub fn rng(&self) -> ChaCha8Rng {
        self.seed.stream("scenario")
    }
}

#[cfg(test)]
mod tests {
    use test_support::seeds::{has_default_seeds, seeds};

    use super::*;
    use crate::run::workload::GSet;

    fn fault_descriptions(swarm: &Swarm, seed: u64) -> Vec<String> {
        let config = swarm.sample(Seed(seed));
        config
            .schedules()
            .map(|schedule| schedule.to_string())
            .collect()
    }

    #[test]
    fn each_fault_kind_is_sampled_about_half_the_time() {
        let swarm = Swarm::of(GSet);
        let mut sample_counts: BTreeMap<FaultKind, usize> = BTreeMap::new();
        for seed in 0..400 {
            for fault in swarm.sample(Seed(seed)).faults {
                *sample_counts.entry(fault.kind).or_default() += 1;
            }
        }
        assert_eq!(sample_counts.len(), FaultKind::ALL.len());
        assert!(
            sample_counts
                .values()
                .all(|count| (150..250).contains(count)),
            "{sample_counts:?}"
        );
    }

    #[test]
    fn excluding_a_kind_does_not_change_the_others() {
        let full_swarm = Swarm::of(GSet);
        let without_loss = full_swarm.clone().without(&[FaultKind::Loss]);
        for seed in seeds(50) {
            let mut expected = fault_descriptions(&full_swarm, seed);
            expected.retain(|fault| !fault.starts_with("loss"));
            assert_eq!(fault_descriptions(&without_loss, seed), expected);
        }
    }

    #[test]
    fn sampled_configurations_vary_within_bounds() {
        let swarm = Swarm::of(GSet)
            .nodes(2..=4)
            .rate(20.0..=30.0)
            .latency_up_to(ms(50));
        let mut sizes = std::collections::BTreeSet::new();
        for seed in seeds(100) {
            let config = swarm.sample(Seed(seed));
            sizes.insert(config.nodes);
            assert!(config.latency.mean() <= ms(50));
            assert!((20.0..=30.0).contains(&config.load.settings.rate));
        }
        if has_default_seeds() {
            assert_eq!(sizes, (2..=4).collect());
        }
    }
}
