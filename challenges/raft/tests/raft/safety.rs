//! Runs Raft under random *schedules* (sequences of events). Checks the five safety properties from Figure 3 of the
//! Raft paper, and also checks that no read is stale.
//!
//! The schedules lose, duplicate and reorder messages. They also include diverging clocks, slow disk writes, crashes at
//! any moment, snapshots, configuration changes and lost disks.
//!
//! A server does no I/O itself. Instead, it produces an *output*, which holds records to persist and messages to send.
//! The test takes each output from the server, writes the records to disk, and sends the messages.

use std::time::Duration;

use crate::cluster::{Cluster, Invariants, Op};
use raft::{Config, Raft};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use test_support::seeds::{has_default_seeds, seeds};

/// The number of steps in each schedule.
const STEPS: usize = 3_000;

/// A random sequence of steps on one cluster. Methods such as `crash` and `deliver` perform one step, and return the
/// index of the affected server.
struct Schedule {
    cluster: Cluster,
    invariants: Invariants,
    rng: ChaCha8Rng,
    proposal_count: u64,
    read_count: u64,
    counts: Counts,
    weights: Weights,
    /// Each server's side of the partition. If all values are equal, there is no partition.
    partition_sides: Vec<bool>,
    disk_faults: DiskFaults,
    /// The server that lost its disk most recently.
    last_lost_disk: Option<usize>,
}

/// The effect of a crash on a server's disk.
#[derive(Clone, Copy, PartialEq, Eq)]
enum DiskFaults {
    /// Disks survive every crash.
    None,
    /// A crash may erase a server's disk, but only one server is affected at a time. The servers run the *admission*
    /// protocol: a server with an empty disk may not vote until the protocol has admitted it.
    DiskLoss,
}

/// The probabilities of events. Each schedule gets its own random probabilities, because some bugs appear only with an
/// unusual mix of events.
struct Weights {
    /// The relative frequency of each kind of step. The array elements correspond to `deliver`, a clock tick,
    /// `propose`, `read`, `crash`, `restart_or_compact` and `change_voters`.
    steps: [u32; 7],
    /// Maximum length of a clock tick. A tick that exceeds the election timeout starts an election.
    max_tick_ms: u64,
    in_order_probability: f64,
    duplication_probability: f64,
    loss_probability: f64,
    /// The probability that a step starts or heals a partition.
    partition_probability: f64,
    /// The probability that the test takes a server's output right after a step on that server.
    output_probability: f64,
    /// The probability that the disk write for an output remains in progress after the step ends.
    slow_write_probability: f64,
}

impl Weights {
    fn sample(rng: &mut ChaCha8Rng, has_configuration_changes: bool) -> Self {
        let mut weight = |max_weight: u32| rng.random_range(1..=max_weight);
        let steps = [
            100,
            weight(60),
            weight(30),
            weight(20),
            weight(8),
            weight(40),
            if has_configuration_changes {
                weight(60)
            } else {
                0
            },
        ];
        Self {
            steps,
            max_tick_ms: [50, 200, 600, 1_500][rng.random_range(0..4)],
            in_order_probability: rng.random_range(0.3..1.0),
            duplication_probability: rng.random_range(0.0..0.2),
            loss_probability: rng.random_range(0.0..0.2),
            partition_probability: [0.0, 0.003, 0.02][rng.random_range(0..3)],
            output_probability: rng.random_range(0.5..1.0),
            slow_write_probability: [0.0, 0.2, 0.8][rng.random_range(0..3)],
        }
    }
}

/// Event counters. Each test asserts minimum counts, so that it cannot pass vacuously.
#[derive(Debug, Default)]
struct Counts {
    committed: usize,
    reads_served: usize,
    crashes: usize,
    lost_disks: usize,
    restored_snapshots: usize,
    /// Messages that a server sent while its disk write was in progress.
    messages_during_writes: usize,
    interrupted_writes: usize,
    /// Committed configurations.
    configurations: usize,
    /// Leaders that removed themselves.
    removed_leaders: usize,
}

impl Schedule {
    /// Creates a schedule for `size` servers. If some of them are not voters initially, the schedule includes
    /// configuration changes.
    fn new(size: usize, initial_voter_count: usize, disk_faults: DiskFaults, seed: u64) -> Self {
        let config = Config {
            message_bytes_max: 12,
            pipeline_max: 8,
            local_snapshots: seed % 2 == 1,
            ..Config::default()
        };
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let cluster = Cluster::new(size, initial_voter_count, config, seed);
        Self {
            cluster: match disk_faults {
                DiskFaults::None => cluster,
                DiskFaults::DiskLoss => cluster.with_admission(),
            },
            disk_faults,
            last_lost_disk: None,
            invariants: Invariants::default(),
            weights: Weights::sample(&mut rng, initial_voter_count < size),
            rng,
            proposal_count: 0,
            read_count: 0,
            counts: Counts::default(),
            partition_sides: vec![false; size],
        }
    }

    fn random_server(&mut self) -> usize {
        self.rng.random_range(0..self.cluster.servers.len())
    }

    fn step(&mut self) {
        if self.rng.random_bool(self.weights.partition_probability) {
            let starts_partition = self.rng.random_bool(0.7);
            for side in &mut self.partition_sides {
                *side = starts_partition && self.rng.random_bool(0.5);
            }
        }
        let weights = self.weights.steps;
        // Pick a kind of step at random, in proportion to its weight. Each call to `is_step_kind` subtracts one weight
        // from `roll`, so the kinds must be tested in order.
        let mut roll = self.rng.random_range(0..weights.iter().sum());
        let mut is_step_kind = |kind: usize| {
            let is_hit = roll < weights[kind];
            roll = roll.wrapping_sub(weights[kind]);
            is_hit
        };
        let i = if is_step_kind(0) {
            self.deliver()
        } else if is_step_kind(1) {
            let i = self.random_server();
            let elapsed_ms = self.rng.random_range(1..self.weights.max_tick_ms);
            self.cluster
                .advance_clock(i, Duration::from_millis(elapsed_ms));
            i
        } else if is_step_kind(2) {
            self.propose()
        } else if is_step_kind(3) {
            self.read()
        } else if is_step_kind(4) {
            self.crash()
        } else if is_step_kind(5) {
            self.restart_or_compact()
        } else {
            self.change_voters()
        };
        self.counts.messages_during_writes += match self.cluster.servers[i].pending_output {
            Some(_) => self.cluster.send_during_write(i),
            None => 0,
        };
        // Sometimes leave the output with the server, so that one output can hold the effects of several steps.
        if self.rng.random_bool(self.weights.output_probability) {
            self.finish_write(i);
            self.cluster.begin_write(i);
            if !self.rng.random_bool(self.weights.slow_write_probability) {
                self.finish_write(i);
            }
        }
    }

    /// Crashes a random server. The server loses any output that the test has not taken yet.
    ///
    /// With `DiskFaults::DiskLoss`, the server also loses its disk, provided that every other server that has lost one is
    /// *repaired*, which means that it has been admitted and has caught up.
    /// A cluster that can grow loses no disk until it has three voters. `change_voters` explains why.
    fn crash(&mut self) -> usize {
        let i = self.random_server();
        let server = &self.cluster.servers[i];
        self.counts.crashes += usize::from(server.raft.is_some());
        self.counts.interrupted_writes += usize::from(server.pending_output.is_some());
        let write_completes = self.rng.random_bool(0.5);
        self.cluster.crash(i, write_completes);
        let is_repaired = |other: usize| other == i || self.cluster.servers[other].is_repaired();
        let has_grown = self.voters().len() >= self.cluster.servers.len().min(3);
        if self.disk_faults == DiskFaults::DiskLoss
            && has_grown
            && self.last_lost_disk.is_none_or(is_repaired)
        {
            self.counts.lost_disks += usize::from(self.cluster.servers[i].is_admitted());
            self.cluster.lose_disk(i);
            self.last_lost_disk = Some(i);
        }
        i
    }

    fn restart_or_compact(&mut self) -> usize {
        let i = self.random_server();
        if self.cluster.servers[i].raft.is_none() {
            self.cluster.start(i);
        } else if self.rng.random_bool(0.3) {
            self.finish_write(i);
            self.process_output(i);
            self.cluster.compact(i);
        }
        i
    }

    fn process_output(&mut self, i: usize) {
        self.cluster.begin_write(i);
        self.finish_write(i);
    }

    fn finish_write(&mut self, i: usize) {
        let output = self.cluster.finish_write(i);
        self.counts.committed += output.committed.len();
        self.counts.reads_served += output.reads.len();
        self.counts.restored_snapshots += usize::from(output.snapshot.is_some());
        self.invariants.check(&self.cluster, i, &output);
    }

    fn deliver(&mut self) -> usize {
        let network = &mut self.cluster.network;
        if network.is_empty() {
            return 0;
        }
        // Favor in-order delivery, so that exchanges of several messages have a chance to complete.
        let position = if self.rng.random_bool(self.weights.in_order_probability) {
            0
        } else {
            self.rng.random_range(0..network.len())
        };
        let message = if self.rng.random_bool(self.weights.duplication_probability) {
            network[position].clone()
        } else {
            network.remove(position)
        };
        if network.len() > 200 {
            network.drain(..100);
        }
        let to = message.to;
        let crosses_partition = self.partition_sides[message.from] != self.partition_sides[to];
        if !crosses_partition && !self.rng.random_bool(self.weights.loss_probability) {
            self.cluster.deliver(message);
        }
        to
    }

    fn propose(&mut self) -> usize {
        let i = self.random_server();
        self.proposal_count += 1;
        let op = Op(format!("op {}", self.proposal_count));
        if let Some(raft) = &mut self.cluster.servers[i].raft
            && raft.propose(op.clone()).is_err()
        {
            raft.forward(vec![op]);
        }
        i
    }

    fn read(&mut self) -> usize {
        let i = self.random_server();
        self.read_count += 1;
        self.invariants.record_read(self.read_count);
        if let Some(raft) = &mut self.cluster.servers[i].raft {
            // Ignore the result: the call fails if the server knows no leader.
            let _ = raft.read(self.read_count);
        }
        i
    }

    /// Makes a leader attempt a configuration change: add a learner (a non-voting server), promote the learner to a
    /// voter, or remove a voter. Raft refuses most of these attempts.
    fn change_voters(&mut self) -> usize {
        let search_start = self.random_server();
        let target = self.random_server();
        let count = self.cluster.servers.len();
        let is_leader = |i: &usize| {
            let raft = self.cluster.servers[*i].raft.as_ref();
            raft.is_some_and(Raft::is_leader)
        };
        let mut search_order = (0..count).map(|i| (search_start + i) % count);
        let i = search_order.find(is_leader).unwrap_or(search_start);
        let id = self.cluster.names[target].clone();
        let is_removal = self.rng.random_bool(0.5);
        if let Some(raft) = &mut self.cluster.servers[i].raft {
            if is_removal && self.disk_faults == DiskFaults::DiskLoss && raft.voters().len() <= 3 {
                // Skip the removal, to keep at least three voters. If one of only two voters lost its disk, the other
                // could not win an election alone. In that situation, the admission protocol allows votes only for the
                // most up-to-date log on any server. If a removed server had that log, the cluster could not recover.
            } else if is_removal {
                let is_removed = raft.remove_voter(&id).is_ok();
                self.counts.removed_leaders += usize::from(is_removed && i == target);
            } else if let Some(learner) = raft.learner().cloned() {
                let is_added = raft.add_voter(&learner).is_ok();
                if !is_added && self.rng.random_bool(0.1) {
                    raft.drop_learner();
                }
            } else {
                // Ignore the result: the call fails if `id` is already a voter.
                let _ = raft.add_learner(&id);
            }
        }
        i
    }

    /// Returns the voters of the latest committed configuration.
    fn voters(&self) -> Vec<usize> {
        let latest = self.invariants.configurations.values().next_back();
        match latest {
            Some(voters) => voters.iter().map(|id| self.cluster.index_of(id)).collect(),
            None => (0..self.cluster.initial_voter_count).collect(),
        }
    }

    /// Restarts all crashed servers and delivers all messages. The cluster must then commit a command, and every server
    /// must learn whether it is a voter.
    fn assert_recovers(&mut self) {
        for i in 0..self.cluster.servers.len() {
            if self.cluster.servers[i].raft.is_none() {
                self.cluster.start(i);
            }
            self.finish_write(i);
        }
        self.proposal_count += 1;
        let final_command = format!("op {}", self.proposal_count);
        let mut is_proposed = false;
        for _ in 0..2_000 {
            for i in 0..self.cluster.servers.len() {
                self.cluster.advance_clock(i, Duration::from_millis(10));
                if !is_proposed
                    && self
                        .cluster
                        .raft(i)
                        .propose(Op(final_command.clone()))
                        .is_ok()
                {
                    is_proposed = true;
                }
                self.process_output(i);
            }
            for message in std::mem::take(&mut self.cluster.network) {
                let to = message.to;
                self.cluster.deliver(message);
                self.process_output(to);
            }
            let voters = self.voters();
            let has_final_command =
                |i: &usize| self.cluster.servers[*i].state.contains(&final_command);
            let knows_membership = |i: usize| {
                let raft = self.cluster.servers[i].raft.as_ref();
                raft.is_some_and(|raft| raft.is_member() == voters.contains(&i))
            };
            let is_applied_by_all_voters = voters.iter().all(has_final_command);
            if is_proposed
                && is_applied_by_all_voters
                && (0..self.cluster.servers.len()).all(knows_membership)
            {
                return;
            }
            // If the leader was replaced before it replicated the command, the command is lost and must be proposed
            // again.
            let is_lost = voters.iter().all(|i| {
                let server = &self.cluster.servers[*i];
                let log = &server
                    .raft
                    .as_ref()
                    .expect("every server is up")
                    .persistent()
                    .log;
                let mut commands = log
                    .entries()
                    .iter()
                    .filter_map(|entry| entry.command.as_ref());
                !server.state.contains(&final_command) && !commands.any(|op| op.0 == final_command)
            });
            is_proposed &= !is_lost;
        }
        let voters = self.voters();
        let states: Vec<_> = self
            .cluster
            .servers
            .iter()
            .map(|server| (&server.raft, server.applied_index))
            .collect();
        panic!("the cluster does not recover: voters {voters:?}, {states:?}");
    }
}

/// Runs a schedule per seed for each pair in `sizes`, and returns the total counts. A pair holds the number of
/// servers and the initial number of voters.
fn run_schedules(sizes: &[(usize, usize)], disk_faults: DiskFaults) -> Counts {
    let mut total = Counts::default();
    for &(size, initial_voter_count) in sizes {
        for seed in seeds(20) {
            let mut schedule = Schedule::new(size, initial_voter_count, disk_faults, seed);
            for _ in 0..STEPS {
                schedule.step();
            }
            schedule.assert_recovers();
            let counts = schedule.counts;
            total.committed += counts.committed;
            total.reads_served += counts.reads_served;
            total.lost_disks += counts.lost_disks;
            total.crashes += counts.crashes;
            total.restored_snapshots += counts.restored_snapshots;
            total.messages_during_writes += counts.messages_during_writes;
            total.interrupted_writes += counts.interrupted_writes;
            total.removed_leaders += counts.removed_leaders;
            total.configurations += schedule.invariants.configurations.len();
        }
    }
    total
}

#[test]
fn safety_holds_with_three_and_five_servers() {
    let total = run_schedules(&[(3, 3), (5, 5)], DiskFaults::None);
    eprintln!("{total:?}");
    if has_default_seeds() {
        assert!(
            total.committed > 1_000 && total.reads_served > 100,
            "{total:?}"
        );
        assert!(
            total.crashes > 100 && total.restored_snapshots > 10,
            "{total:?}"
        );
        assert!(
            total.messages_during_writes > 100 && total.interrupted_writes > 100,
            "{total:?}"
        );
    }
}

#[test]
fn safety_holds_with_one_two_and_four_servers() {
    let total = run_schedules(&[(1, 1), (2, 2), (4, 4)], DiskFaults::None);
    eprintln!("{total:?}");
    if has_default_seeds() {
        assert!(
            total.committed > 1_000 && total.reads_served > 100,
            "{total:?}"
        );
    }
}

#[test]
fn safety_holds_under_configuration_changes() {
    let total = run_schedules(&[(3, 1), (4, 2), (5, 3), (6, 4)], DiskFaults::None);
    eprintln!("{total:?}");
    if has_default_seeds() {
        assert!(
            total.committed > 1_000 && total.reads_served > 100,
            "{total:?}"
        );
        assert!(
            total.configurations > 100 && total.removed_leaders > 10,
            "{total:?}"
        );
    }
}

#[test]
fn safety_holds_under_disk_loss() {
    let sizes = [(2, 2), (3, 3), (4, 4), (5, 5), (5, 3), (3, 1)];
    let total = run_schedules(&sizes, DiskFaults::DiskLoss);
    eprintln!("{total:?}");
    if has_default_seeds() {
        assert!(
            total.committed > 1_000 && total.lost_disks > 100,
            "{total:?}"
        );
    }
}
