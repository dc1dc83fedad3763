//! Simulations in which nodes lose their disks.

use std::collections::BTreeSet;
use std::ops::Range;
use std::rc::Rc;

use eddy_harness::history::{Kind, Operation};
use eddy_harness::nemesis::{Fault, Kill, Target};
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Configuration, Load, Run, Simulation, for_seeds, ms, secs};
use glomers::prelude::*;
use glomers::{Disks, IntoNode};
use raft::StartMode;
use tokio::time::sleep;

const TIME_LIMIT: Duration = secs(16);

/// Every request that starts at or after this time must be served. By then, all faults have been over for at least 4 s.
const RECOVERED_AT: Duration = secs(14);

/// The start modes of a node that has lost its disk, with and without `--data-dir`.
const REPLACEMENT_MODES: [StartMode; 2] = [StartMode::Infer, StartMode::Rejoin];

/// A function that creates the node under test, given its start mode.
type NodeFactory<N> = fn(&Context, StartMode) -> N;

/// A fault for random runs: one node is killed repeatedly, and often restarts with an empty disk. The default value
/// loses no disk.
#[derive(Clone, Default)]
pub struct DiskLoss {
    victim: Option<usize>,
    /// Whether the nodes are told to found the cluster or to rejoin it.
    has_start_modes: bool,
    has_victim_started: Rc<Cell<bool>>,
    lost_disks: Rc<Cell<u32>>,
}

impl DiskLoss {
    /// Chooses the victim among the nodes with an index in `candidates`.
    pub fn sample(config: &Configuration, candidates: Range<usize>) -> Self {
        let mut rng = config.rng();
        // The caller samples its own settings from stream 0.
        rng.set_stream(1);
        Self {
            victim: Some(rng.random_range(candidates)),
            has_start_modes: rng.random_bool(0.5),
            ..Self::default()
        }
    }

    /// Leaves the choice between founding and rejoining to the nodes.
    #[allow(dead_code, reason = "only the tests of orders call this")]
    pub fn without_start_modes(self) -> Self {
        Self {
            has_start_modes: false,
            ..self
        }
    }

    /// Returns the simulation of `config`, with the victim's kills in addition to its faults.
    pub fn simulation(&self, config: &Configuration) -> Simulation {
        let kills = self
            .victim
            .map(|node| Kill::of(Target::Node(node)).every(ms(1500)));
        kills
            .into_iter()
            .fold(config.simulation(), Simulation::nemesis)
    }

    /// Gives a starting node its disk, and returns its start mode. The victim gets a new disk at its first restart, and
    /// at every other later one on average.
    pub fn attach(&self, cx: &Context, disks: &Disks) -> StartMode {
        if self.is_victim(cx)
            && self.has_victim_started.replace(true)
            && (self.lost_disks.get() == 0 || cx.rng().random_bool(0.5))
        {
            self.lost_disks.update(|count| count + 1);
        }
        cx.set_disk(disks.open(&self.disk_name(cx), &mut cx.rng()));
        if !self.has_start_modes {
            StartMode::Infer
        } else if self.is_victim(cx) && self.lost_disks.get() > 0 {
            StartMode::Rejoin
        } else {
            StartMode::Found
        }
    }

    /// Returns the name of the disk that a node has opened last.
    pub fn disk_name(&self, cx: &Context) -> String {
        if self.is_victim(cx) {
            format!("{}, number {}", cx.id(), self.lost_disks.get())
        } else {
            cx.id().to_owned()
        }
    }

    /// Asserts that a disk was lost.
    pub fn assert_occurred(&self) {
        assert!(self.lost_disks.get() > 0, "no disk was lost");
    }

    fn is_victim(&self, cx: &Context) -> bool {
        self.victim
            .is_some_and(|node| *cx.nodes()[node] == *cx.id())
    }
}

/// Restarts all three nodes of a cluster, one after another. Each node, including the leader, loses its disk. Asserts
/// that the cluster stays correct and recovers.
pub fn assert_survives_rolling_disk_loss<N: IntoNode + 'static>(
    make_node: NodeFactory<N>,
    load: fn() -> Load,
) {
    for_seeds(2, |seed| {
        let kill = |node: u64| {
            // The kills are 4 s apart. A node stays down for 10 ms if the seed is even, and for 910 ms if it is odd.
            let at = secs(1 + 4 * node);
            Kill::of(Target::Node(node as usize)).between(at, at + ms(10 + 900 * (seed.0 % 2)))
        };
        for start_mode in REPLACEMENT_MODES {
            let simulation = (0..3)
                .map(kill)
                .fold(cluster(seed, make_node, start_mode), Simulation::nemesis);
            let run = simulation.run(load().rate(30.0).time_limit(TIME_LIMIT));
            assert_eq!(run.kills(), 3);
            assert_recovered(&run);
        }
    });
}

/// Asserts that a cluster stays correct and recovers if a disk is lost during a partition. First, n0 and n1 make
/// progress while n2 is cut off. Then n1 loses its disk, and the partition changes so that n1 can reach only n2.
pub fn assert_survives_disk_loss_during_partition<N: IntoNode + 'static>(
    make_node: NodeFactory<N>,
    load: fn() -> Load,
) {
    for_seeds(2, |seed| {
        for start_mode in REPLACEMENT_MODES {
            let run = cluster(seed, make_node, start_mode)
                .script(async |network| {
                    sleep(secs(2)).await;
                    let cut = network.cut(&[2], &[0, 1]);
                    sleep(secs(3)).await;
                    drop(cut);
                    let _cut = network.cut(&[0], &[1, 2]);
                    sleep(secs(5)).await;
                })
                .nemesis(Kill::of(Target::Node(1)).between(ms(4900), ms(5100)))
                .run(load().rate(30.0).time_limit(TIME_LIMIT));
            assert!(run.kills() == 1 && run.net().dropped > 0);
            assert_recovered(&run);
        }
    });
}

/// Asserts that a node stops if it restarts with the disk that it had in another cluster.
pub fn assert_foreign_node_stops<N: IntoNode + 'static>(
    make_node: NodeFactory<N>,
    load: fn() -> Load,
) {
    let other_disks = Disks::default();
    let disks = other_disks.clone();
    Simulation::new(Seed(1))
        .nodes(3, move |cx: &Context| {
            disks.attach(cx);
            make_node(cx, StartMode::Infer)
        })
        .run(load().time_limit(secs(2)));

    let disks = Disks::default();
    let has_started = Rc::new(Cell::new(false));
    let start_node = move |cx: &Context| {
        let is_foreign = cx.id() == "n2" && has_started.replace(true);
        let disks = if is_foreign { &other_disks } else { &disks };
        disks.attach(cx);
        make_node(cx, StartMode::Infer)
    };
    let run = Simulation::new(Seed(2))
        .nodes(3, start_node)
        .nemesis(Kill::of(Target::Node(2)).between(secs(2), ms(2100)))
        .run(load().time_limit(secs(6)));
    let failure = format!("{:?}", run.failure());
    assert!(
        failure.contains("n2") && failure.contains("different cluster"),
        "{failure}"
    );
}

fn cluster<N: IntoNode + 'static>(
    seed: Seed,
    make_node: NodeFactory<N>,
    start_mode: StartMode,
) -> Simulation {
    let started_nodes = Rc::new(RefCell::new(BTreeSet::new()));
    let start_node = move |cx: &Context| {
        let is_first_start = started_nodes.borrow_mut().insert(cx.id().to_owned());
        let start_mode = match start_mode {
            StartMode::Rejoin if is_first_start => StartMode::Found,
            _ => start_mode,
        };
        Disks::new(ms(1)).attach(cx);
        make_node(cx, start_mode)
    };
    Simulation::new(seed)
        .note(format_args!("start mode {start_mode:?}"))
        .nodes(3, start_node)
        .latency(Latency::constant(ms(10)))
}

fn assert_recovered(run: &Run) {
    run.assert_valid();
    let pairs = run.history().pairs();
    let operations_after_recovery =
        pairs.filter(|(invocation, _)| invocation.is_client() && invocation.time >= RECOVERED_AT);
    let completions: Vec<&Operation> = operations_after_recovery
        .filter_map(|(_, completion)| completion)
        .collect();
    assert!(
        completions.len() > 20,
        "too few requests after the recovery"
    );
    for completion in completions {
        let is_refused = format!("{:?}", completion.error).contains("temporarily-unavailable");
        assert!(
            completion.kind != Kind::Info && !is_refused,
            "{completion:?}"
        );
    }
}
