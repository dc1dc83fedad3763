//! Samples the plan of each round. A plan depends only on the seed and the round's number, so removing one round does not
//! change the others.

use std::time::Duration;

use rand::RngExt;
use rand::seq::IndexedRandom;

use crate::cluster::host::CrashPoint;
use crate::tools::seed::{ChaCha8Rng, Seed};

/// How long a trap lasts, in milliseconds. A run has room for more short traps, but only the longest outlasts a failure
/// detector or a replication timeout of 5 s.
const TRAP_LENGTHS_MS: [u64; 4] = [1_000, 4_000, 4_000, 6_500];

/// How long crashed nodes stay down, in milliseconds. After a quick restart, no peer has noticed the crash. After the
/// longest, the peers have usually replaced the nodes.
const DOWNTIMES_MS: [u64; 5] = [0, 0, 50, 500, 2_500];

/// How long the partition after a crash outlasts the restart, in milliseconds. The longer ones leave time for an election.
const AFTERMATH_LENGTHS_MS: [u64; 4] = [500, 2_500, 4_000, 4_000];

/// How many writes a node gets at most on its way to a crash point. Programs for these tests tend to compact their log
/// every 10 to 250 writes. Longer bursts would slow down the search of all programs that never do.
const BURST_LENGTHS: [(u64, u32); 3] = [(30, 3), (120, 2), (300, 1)];

/// The partition in which a round waits for its crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Trap {
    /// The suspects are cut off. Whatever they acknowledge, no other node has.
    Confine,
    /// Like `Confine`, but the suspects still hear the other nodes, and so may think that all is well.
    Mute,
    /// The largest minority without a suspect is cut off, so that only a bare quorum gets the write.
    Starve,
    /// All nodes stay connected.
    None,
}

/// The nodes that come first in the choice of suspects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Suspects {
    /// Those that the scouting write reached first.
    FirstHolders,
    /// The node that distributed the scouting write, and those that it reached next.
    Hub,
    Random,
}

/// The partition that begins with the crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Aftermath {
    /// The holders that did not crash are cut off, so the others can form a quorum that knows nothing of the write.
    IsolateSurvivors,
    /// The crashed nodes are cut off, so they restart without anyone to recover from.
    IsolateCrashed,
    Heal,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Plan {
    pub number: u64,
    pub scouting_key: u64,
    /// Whether the round skips its trap if the scouting write already has few enough holders.
    pub takes_first_chance: bool,
    pub suspects: Suspects,
    /// Whether there are as many suspects as the budget allows. Otherwise their number is random.
    pub spends_whole_budget: bool,
    pub trap: Trap,
    pub trap_length: Duration,
    pub trap_key: u64,
    /// Whether a read follows each write in the trap.
    pub reads_in_trap: bool,
    /// The time from the start of the trap until a suspect restarts.
    pub quick_restart: Option<Duration>,
    /// Whether that restart spares the first suspect if there are others. A leader that restarts loses its role.
    pub spares_first_suspect: bool,
    pub downtime: Duration,
    pub aftermath: Aftermath,
    pub aftermath_length: Duration,
    /// Whether the writes after the crash go to the key of the write at which it was aimed. That can hide the loss of a
    /// register, but shows an offset or a version that is used twice.
    pub rewrites_target_key: bool,
    /// Whether a key that has a value gets the workload's other kind of write, such as a compare-and-set.
    pub updates_values: bool,
    /// Where the crash falls if a node stores files. With `None`, it follows a write as for any other node.
    pub crash_point: Option<CrashPoint>,
    pub burst_length: u64,
    /// Where a node that stores files crashes again after its restart.
    pub recovery_crash_point: Option<CrashPoint>,
}

impl Plan {
    pub(super) fn sample(seed: Seed, number: u64) -> Plan {
        let rng = &mut seed.stream(&format!("crash round {number}"));
        // A new key shows a loss under any consistency model. The same key has the same owners in a sharded cluster.
        let scouting_key = 2 * number + 1;
        let trap_key = scouting_key + u64::from(rng.random_bool(0.25));
        let trap = choose(
            rng,
            &[
                (Trap::Confine, 9),
                (Trap::Mute, 2),
                (Trap::Starve, 8),
                (Trap::None, 1),
            ],
        );
        let survivors_weight = if trap == Trap::Starve { 12 } else { 1 };
        let restart_delay = Duration::from_millis(rng.random_range(20..600));
        Plan {
            number,
            scouting_key,
            takes_first_chance: rng.random(),
            suspects: choose(
                rng,
                &[
                    (Suspects::FirstHolders, 1),
                    (Suspects::Hub, 6),
                    (Suspects::Random, 1),
                ],
            ),
            spends_whole_budget: rng.random_bool(0.9),
            trap,
            trap_length: choose_millis(rng, &TRAP_LENGTHS_MS),
            trap_key,
            reads_in_trap: rng.random(),
            quick_restart: rng.random_bool(0.6).then_some(restart_delay),
            spares_first_suspect: rng.random_bool(0.75),
            downtime: choose_millis(rng, &DOWNTIMES_MS),
            aftermath: choose(
                rng,
                &[
                    (Aftermath::IsolateSurvivors, survivors_weight),
                    (Aftermath::IsolateCrashed, 1),
                    (Aftermath::Heal, 2),
                ],
            ),
            aftermath_length: choose_millis(rng, &AFTERMATH_LENGTHS_MS),
            rewrites_target_key: rng.random_bool(0.3),
            updates_values: rng.random(),
            crash_point: rng.random_bool(0.5).then(|| CrashPoint::sample(rng)),
            burst_length: choose(rng, &BURST_LENGTHS),
            recovery_crash_point: rng.random_bool(0.3).then(|| CrashPoint::sample(rng)),
        }
    }
}

fn choose<T: Copy>(rng: &mut ChaCha8Rng, choices: &[(T, u32)]) -> T {
    let (choice, _) = choices
        .choose_weighted(rng, |(_, weight)| *weight)
        .expect("the weights are positive");
    *choice
}

fn choose_millis(rng: &mut ChaCha8Rng, choices: &[u64]) -> Duration {
    Duration::from_millis(*choices.choose(rng).expect("there are choices"))
}
