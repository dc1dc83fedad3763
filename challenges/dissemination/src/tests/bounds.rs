//! Searches for a counterexample to each bound in the README, with every profile, in a single star and in groups.
//!
//! Nothing is published after a fault has ended, and the network drops all offers. A bound thus holds without the luck of a
//! later item or a well-timed offer.

use super::*;
use crate::groups::MAX_STAR_SIZE;

/// Broadcast's profiles, and the rounds of txn-rw-register. Those of g-set and pn-counter are close to `balanced`.
const PROFILES: [Windows; 4] = [
    Windows::balanced(),
    Windows::frugal(),
    Windows::swift(),
    Windows::every(ms(50)),
];

const SMALL: RangeInclusive<usize> = 2..=7;
const LARGE: RangeInclusive<usize> = 8..=MAX_STAR_SIZE;
const GROUPED: RangeInclusive<usize> = MAX_STAR_SIZE + 1..=100;

/// Runs a scenario for each seed, profile and range of sizes, on an idle cluster whose hops take at most 100 ms.
fn search(
    seed_count: u64,
    profiles: &[Windows],
    sizes: &[RangeInclusive<usize>],
    scenario: impl Fn(&mut Cluster<i64>) + Sync,
) {
    for_seeds(seed_count, |Seed(seed)| {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        for &windows in profiles {
            for size in sizes {
                let mut cluster =
                    Cluster::new(rng.random_range(size.clone()), windows, rng.random());
                cluster.has_anti_entropy = false;
                cluster.hop = if rng.random() {
                    HOP
                } else {
                    ms(rng.random_range(1..100))
                };
                cluster.run_for(secs(2));
                cluster.write_for(secs(1), rng.random_range(0..3), &[]);
                cluster.run_for(secs(7));
                scenario(&mut cluster);
            }
        }
    });
}

impl Cluster<i64> {
    fn has_groups(&self) -> bool {
        self.nodes.len() > MAX_STAR_SIZE && self.windows.direct.is_none()
    }

    fn group_size(&self) -> usize {
        (self.nodes.len() - 1).isqrt() + 1
    }

    /// Returns any node, but often one of the hubs and successors at which faults matter most.
    fn random_node(&mut self) -> usize {
        let node = self.rng.random_range(0..self.nodes.len());
        match self.rng.random_range(0..4) {
            0 => node % 3,
            1 => node - node % self.group_size(),
            _ => node,
        }
    }

    /// Returns a single node, a range of nodes, or a random share of them.
    fn random_nodes(&mut self) -> Vec<usize> {
        let (node, share) = (self.random_node(), self.rng.random());
        match self.rng.random_range(0..4) {
            0 => vec![node],
            1 => (0..=node).collect(),
            2 => (node..self.nodes.len()).collect(),
            _ => (0..self.nodes.len())
                .filter(|_| self.rng.random_bool(share))
                .collect(),
        }
    }

    fn write(&mut self, node: usize) {
        self.publish(node, self.published_at.len() as i64 + 1);
    }

    /// Runs for `duration`, in which random nodes that are not `down` publish `count` items at random times.
    fn write_for(&mut self, duration: Duration, count: usize, down: &[usize]) {
        let start = self.now - self.start;
        let writers = Vec::from_iter((0..self.nodes.len()).filter(|node| !down.contains(node)));
        let mut times =
            Vec::from_iter((0..count).map(|_| self.rng.random_range(0..=to_ms(duration))));
        times.sort_unstable();
        for time in times {
            self.run_until(start + ms(time));
            let writer = writers[self.rng.random_range(0..writers.len())];
            self.write(writer);
        }
        self.run_until(start + duration);
    }

    /// Cuts these nodes off from the others, in place of any earlier fault.
    fn partition(&mut self, side: Vec<usize>) {
        self.is_lost = Box::new(move |_, from, to, _| side.contains(&from) != side.contains(&to));
    }

    fn break_link(&mut self, link: [usize; 2]) {
        self.is_lost = Box::new(move |_, from, to, _| link.contains(&from) && link.contains(&to));
    }

    /// Splits the cluster for `duration`, during which one or more items are published.
    fn partition_for(&mut self, duration: Duration) {
        let side = self.random_nodes();
        self.partition(side);
        let count = [1, 1, 3, 20][self.rng.random_range(0..4)];
        self.write_for(duration, count, &[]);
        self.partition(Vec::new());
    }

    /// Runs until all nodes that are not `down` have the same data, and asserts that this takes at most `bound`.
    #[track_caller]
    fn assert_converges_within(&mut self, bound: Duration, down: &[usize]) {
        let start = self.now;
        while !self.agrees_without(down) && self.now < start + bound + secs(30) {
            self.run_for(ms(50));
        }
        self.assert_at_most(self.now - start, bound);
    }

    #[track_caller]
    fn assert_at_most<V: PartialOrd + std::fmt::Debug>(&self, value: V, bound: V) {
        assert!(
            value <= bound,
            "{value:?} exceeds {bound:?}: {} nodes, {:?}, {:?} per hop",
            self.nodes.len(),
            self.windows,
            self.hop
        );
    }

    /// Returns the bound on the time from the end of a partition of up to 16 s until all nodes agree, for a partition that
    /// begins now. Until an item has been delivered, a hub knows no round trips.
    fn recovery_bound(&self) -> Duration {
        let bound = secs(2).max(self.windows.round + ms(1600));
        if self.published_at.is_empty() {
            bound + secs(2)
        } else {
            bound
        }
    }
}

#[test]
fn recovery_from_a_partition() {
    search(18, &PROFILES, &[SMALL, LARGE, GROUPED], |cluster| {
        // The second partition meets the roles that the first has left behind.
        let bound = cluster.recovery_bound();
        for _ in 0..2 {
            let duration = ms(cluster.rng.random_range(0..=16_000));
            cluster.partition_for(duration);
            cluster.assert_converges_within(bound, &[]);
            let pause = ms(cluster.rng.random_range(0..5000));
            cluster.run_for(pause);
        }
    });
}

#[test]
fn recovery_from_a_partition_at_the_start() {
    search(3, &PROFILES, &[SMALL, LARGE, GROUPED], |cluster| {
        cluster.restart_and_disconnect(&Vec::from_iter(0..cluster.nodes.len()), &[]);
        cluster.published_at.clear();
        let (bound, duration) = (
            cluster.recovery_bound(),
            ms(cluster.rng.random_range(0..=16_000)),
        );
        cluster.partition_for(duration);
        cluster.assert_converges_within(bound, &[]);
    });
}

#[test]
fn recovery_from_a_long_partition() {
    search(3, &PROFILES, &[SMALL, LARGE, GROUPED], |cluster| {
        let duration = secs(cluster.rng.random_range(16..300));
        let bound = cluster.recovery_bound() + (duration / 20).min(secs(10));
        cluster.partition_for(duration);
        cluster.assert_converges_within(bound, &[]);
    });
}

#[test]
fn recovery_from_restarts() {
    search(12, &PROFILES, &[SMALL, LARGE, GROUPED], |cluster| {
        let survivor = cluster.random_node();
        cluster.write(survivor);
        cluster.run_for(secs(7));
        let mut restarted = cluster.random_nodes();
        let mut down =
            Vec::from_iter((0..cluster.rng.random_range(0..3)).map(|_| cluster.random_node()));
        restarted.retain(|&node| node != survivor);
        down.retain(|&node| node != survivor);
        down.dedup();
        cluster.restart_and_disconnect(&restarted, &down);
        // Either clients read from the restarted nodes at once, or the nodes wait for their cluster.
        let wait = if cluster.rng.random() {
            Duration::ZERO
        } else {
            secs(5)
        };
        for node in restarted {
            cluster.waits_until[node] = cluster.now + wait;
        }
        cluster.assert_converges_within(wait + secs(4) + secs(4) * down.len() as u32, &down);
    });
}

#[test]
fn recovery_from_restarts_with_a_broken_link() {
    search(12, &PROFILES, &[3..=7, LARGE, GROUPED], |cluster| {
        let survivor = cluster.random_node();
        cluster.write(survivor);
        cluster.run_for(secs(7));
        for node in cluster.random_nodes() {
            if node != survivor {
                cluster.restart(node);
            }
        }
        let link = [cluster.random_node(), cluster.random_node()];
        cluster.break_link(link);
        cluster.assert_converges_within(secs(8), &[]);
    });
}

#[test]
fn latency_and_overhead_at_any_load() {
    search(6, &PROFILES, &[SMALL, LARGE, GROUPED], |cluster| {
        let (start, round, hop) = (cluster.now, cluster.windows.round, cluster.hop);
        for _ in 0..4 {
            let count = 1 << cluster.rng.random_range(0..5);
            cluster.write_for(round * 3, count, &[]);
        }
        cluster.assert_converges_within(secs(5), &[]);
        let bound = match cluster.windows.direct {
            Some(window) => window + hop,
            None if cluster.has_groups() => 3 * round + 3 * hop,
            None if round <= ms(100) => 2 * round + 2 * hop,
            None => round + 2 * hop,
        };
        cluster.assert_at_most(cluster.max_latency_since(start), bound + ms(20));
        cluster.run_for(secs(7));
        let receipts = cluster.published_at.len() * (cluster.nodes.len() - 1);
        if !cluster.has_groups() && cluster.windows.direct.is_none() {
            cluster.assert_at_most(cluster.sent_item_count, receipts);
        }
        assert!(!cluster.run_until(secs(100)), "only offers follow");
    });
}

#[test]
fn latency_and_load_of_busy_groups() {
    let profiles = [PROFILES[0], PROFILES[1], PROFILES[3]];
    search(3, &profiles, &[GROUPED], |cluster| {
        let round = cluster.windows.round;
        let warm_up_rounds = 2 + to_ms(secs(2)).div_ceil(to_ms(round)) as u32;
        cluster.write_for(round * warm_up_rounds, 20 * warm_up_rounds as usize, &[]);
        let start = cluster.now;
        cluster.message_counts_by_node.fill(0);
        cluster.write_for(round * 10, 200, &[]);
        let busiest = cluster
            .message_counts_by_node
            .iter()
            .max()
            .expect("there are nodes");
        cluster.assert_at_most(*busiest as usize / 10, 4 * cluster.group_size());
        cluster.assert_converges_within(secs(5), &[]);
        cluster.assert_at_most(
            cluster.max_latency_since(start),
            round + 3 * cluster.hop + ms(20),
        );
    });
}

#[test]
fn latency_after_the_root_and_another_hub_die() {
    search(6, &[Windows::balanced()], &[GROUPED], |cluster| {
        let down = [0, cluster.group_size() * cluster.rng.random_range(1..7)];
        cluster.write_for(secs(3), 150, &down);
        let start = cluster.now;
        cluster.restart_and_disconnect(&[], &down);
        // The group of the second hub publishes nothing, so it can only notice that the rounds have stopped.
        let silent = Vec::from_iter((down[1]..down[1] + cluster.group_size()).chain([0]));
        cluster.write_for(secs(4), 200, &silent);
        cluster.assert_converges_within(ms(3500), &down);
        cluster.assert_at_most(cluster.max_latency_since(start), ms(3500));
    });
}

#[test]
fn failover_past_many_dead_nodes() {
    search(12, &PROFILES[..2], &[LARGE], |cluster| {
        let down = Vec::from_iter(0..cluster.rng.random_range(1..cluster.nodes.len() - 1));
        cluster.restart_and_disconnect(&[], &down);
        cluster.write_for(Duration::ZERO, 1, &down);
        let doublings = down.len().ilog2();
        cluster.assert_converges_within(
            cluster.windows.round + secs(4) + ms(1500) * doublings,
            &down,
        );
    });
}

#[test]
fn latency_of_a_node_without_a_link_to_the_hub() {
    search(6, &PROFILES[..2], &[3..=7, 8..=25], |cluster| {
        let (node, round) = (cluster.random_node().max(1), cluster.windows.round);
        cluster.break_link([0, node]);
        cluster.write(node);
        cluster.write_for(secs(60), 30, &[]);
        let start = cluster.now;
        cluster.write_for(secs(10), 30, &[]);
        cluster.assert_converges_within(secs(5), &[]);
        cluster.assert_at_most(
            cluster.max_latency_since(start),
            3 * round + 3 * cluster.hop + ms(20),
        );
    });
}

/// A follower's message is timed to arrive just before a round, so a delayed one misses it. Its items must not wait again.
#[test]
fn latency_when_the_network_slows_down() {
    search(12, &PROFILES[..2], &[3..=7], |cluster| {
        let (start, round) = (cluster.now, cluster.windows.round);
        let duration = round * 6 + ms(cluster.rng.random_range(0..to_ms(round)));
        cluster.write_for(duration, 100, &[]);
        cluster.hop += ms(cluster.rng.random_range(10..50));
        cluster.write_for(round * 3, 50, &[]);
        cluster.assert_converges_within(secs(5), &[]);
        cluster.assert_at_most(
            cluster.max_latency_since(start),
            round + 2 * cluster.hop + ms(20),
        );
    });
}

/// The hub's side keeps its rounds going until the end, so the next scheduled round may be far off.
#[test]
fn recovery_of_a_busy_star_does_not_wait_for_a_round() {
    search(12, &[Windows::frugal()], &[3..=7, 8..=25], |cluster| {
        let (node, duration) = (
            cluster.random_node(),
            ms(cluster.rng.random_range(8000..16_000)),
        );
        cluster.write_for(secs(3), 10, &[]);
        cluster.partition(vec![node]);
        cluster.write(node);
        cluster.write_for(duration, 100, &[]);
        cluster.partition(Vec::new());
        cluster.assert_converges_within(secs(2), &[]);
    });
}

/// The first round that reaches the restarted node was meant for its earlier incarnation.
#[test]
fn restarted_follower_of_a_busy_hub_does_not_wait_for_its_hello() {
    search(
        6,
        &[Windows::balanced(), Windows::frugal()],
        &[SMALL],
        |cluster| {
            cluster.write_for(secs(1), 3, &[]);
            cluster.run_for(secs(7));
            let node = cluster.random_node().max(1);
            cluster.restart(node);
            cluster.write(0);
            cluster.assert_converges_within(3 * HOP, &[]);
        },
    );
}

/// Only node 2 reaches the idle node 3, and the root cannot ask node 2 itself.
#[test]
fn item_reaches_the_end_of_a_chain() {
    search(6, &[Windows::balanced()], &[4..=4], |cluster| {
        cluster.is_lost = Box::new(|_, from, to, _| from.abs_diff(to) > 1);
        cluster.write(2);
        cluster.assert_converges_within(secs(10), &[]);
    });
}
