//! Sends the client requests of each stage of a [`CrashAttack`]. A *probe* is one batch of
//! requests. Probes repeat until their stage ends.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use rand::RngExt;
use rand::seq::{IndexedRandom, IteratorRandom};

use super::{CrashAttack, Stage, Task};
use crate::cluster::nemesis::adversary::{Move, MoveId, Request};

/// The offset of the values that the attack writes. It lies above most counters, ports and timers
/// in milliseconds. From a million on, some languages would print the values with an exponent.
const FIRST_VALUE: u64 = 700_000;

/// The difference between two successive values. With a step of 1, nodes could send the values as a
/// range, which shows only its ends. The step has no factor in common with the small numbers by
/// which workloads divide a value to derive an operation.
const VALUE_STEP: u64 = 13;

/// The minimum time between two probes.
const PROBE_INTERVAL_MIN: Duration = Duration::from_millis(150);

/// The time between two probes grows to the stage's age divided by this number. A cluster that does
/// not answer would otherwise collect so many open writes that the history would be slow to check.
const PROBES_PER_STAGE_AGE: u32 = 4;

/// A read follows a write within this time, which is a few network delays.
const READ_DELAY_MAX: Duration = Duration::from_millis(100);

/// The keys that the writes after all crashes share, so that a restarted node writes a key that it has written before.
/// A workload may combine two keys in one write.
const SHARED_KEYS: Range<u64> = 0..2;

/// The keys that are not part of a round's plan start here. Only a run of 500 rounds would use them twice.
const FIRST_EXTRA_KEY: u64 = 1_000;

/// How many writes of a burst go to one register or list. The second can be an update, and more would hide a lost one.
const WRITES_PER_KEY: u64 = 2;

/// The same for a log, which hides nothing. The final polls name every key, so there should be few.
const WRITES_PER_LOG: u64 = 16;

/// At most this many keys are read after a restart, which covers the longest burst.
const READ_KEYS_MAX: usize = 150;

pub(super) struct Clients {
    /// Whether the workload reads everything at the end of the run.
    has_final_reads: bool,
    /// The keys that have an acknowledged write.
    written_keys: BTreeSet<u64>,
    /// The last acknowledged value of each key that has not been written since.
    known_values: BTreeMap<u64, u64>,
    /// Whether a node has crashed since `written_keys` were last read.
    pub should_read_all_keys: bool,
    extra_key: u64,
    pub burst_writes_left: u64,
    next_value: u64,
    /// The key of the write at which the last crash was aimed.
    pub target_key: Option<u64>,
    /// The node that got the last request in the rotation. Some clusters serve clients only at the leader.
    rotation: usize,
    /// The requests that the runner has not collected yet.
    pub requests: Vec<Request>,
}

impl Clients {
    pub(super) fn new(first_unused_value: u64, has_final_reads: bool) -> Clients {
        Clients {
            has_final_reads,
            written_keys: BTreeSet::new(),
            known_values: BTreeMap::new(),
            should_read_all_keys: false,
            extra_key: FIRST_EXTRA_KEY,
            burst_writes_left: 0,
            next_value: first_unused_value + FIRST_VALUE,
            target_key: None,
            rotation: 0,
            requests: Vec::new(),
        }
    }

    pub(super) fn record_acknowledgement(&mut self, key: u64, value: u64) {
        self.written_keys.insert(key);
        self.known_values.insert(key, value);
    }
}

impl CrashAttack {
    /// Sends the next requests of the current stage, and schedules the next probe.
    pub(super) fn probe(&mut self) {
        match self.stage {
            Stage::Scouting => {
                let node = self.next_in_rotation();
                self.write(Move::Round, node, self.plan.scouting_key);
            }
            Stage::Confined => {
                for node in self.targets.clone() {
                    self.probe_trap(node);
                }
            }
            Stage::Aiming => {
                let node = self.choose_node();
                self.probe_trap(node);
            }
            Stage::Storing => {
                let node = self.choose_node();
                self.continue_burst(node);
            }
            Stage::Down | Stage::Restarted => self.probe_aftermath(),
        }
        let age = self.now - self.stage_start;
        let interval = PROBE_INTERVAL_MIN.max(age / PROBES_PER_STAGE_AGE);
        self.schedule(interval, Task::Probe);
    }

    /// Writes to a node, and sometimes reads from a suspect before the write can be safe.
    pub(super) fn probe_trap(&mut self, node: usize) {
        let key = self.plan.trap_key;
        self.write(Move::Round, node, key);
        if self.plan.reads_in_trap
            && let Some(&reader) = self.targets.choose(&mut self.rng)
            && let Some(read) = self.request(Move::ReadInTrap, reader, key)
        {
            let delay = READ_DELAY_MAX.mul_f64(self.rng.random());
            self.schedule(delay, Task::Send(read));
        }
    }

    /// Sends the next of the writes that drive a node to its crash point.
    pub(super) fn continue_burst(&mut self, node: usize) {
        let clients = &mut self.clients;
        if clients.burst_writes_left == 0 || self.files.halted_before.is_some() {
            return;
        }
        let writes_per_key = if clients.has_final_reads {
            WRITES_PER_LOG
        } else {
            WRITES_PER_KEY
        };
        if clients.burst_writes_left.is_multiple_of(writes_per_key) {
            clients.extra_key += 1;
        }
        clients.burst_writes_left -= 1;
        self.write(Move::Round, node, self.clients.extra_key);
    }

    /// Returns whether the attack must look for the loss of any earlier write. A damaged file can lose more than the
    /// write at which the crash was aimed.
    fn checks_all_keys(&self) -> bool {
        !self.clients.has_final_reads && !self.files.writers.is_empty()
    }

    /// Reads the written keys from a node that serves, once after each crash.
    pub(super) fn read_all_keys(&mut self, node: usize) {
        if !self.checks_all_keys() || !std::mem::take(&mut self.clients.should_read_all_keys) {
            return;
        }
        let keys = self
            .clients
            .written_keys
            .iter()
            .copied()
            .sample(&mut self.rng, READ_KEYS_MAX);
        for key in keys {
            if let Some(read) = self.request(Move::ReadBack, node, key) {
                self.schedule(Duration::ZERO, Task::Send(read));
            }
        }
    }

    /// Reads the key at which the last crash was aimed, and makes a new write.
    fn probe_aftermath(&mut self) {
        let (Some(target_key), Some(node)) = (self.clients.target_key, self.choose_running_node())
        else {
            return;
        };
        self.read(node, target_key);
        let key = if self.plan.rewrites_target_key {
            target_key
        } else if self.checks_all_keys() && self.rng.random() {
            // A torn record can swallow the next one. That shows only after another crash, so nothing may overwrite it.
            self.clients.extra_key += 1;
            self.clients.extra_key
        } else {
            self.rng.random_range(SHARED_KEYS)
        };
        self.write(Move::WriteAfterCrash, node, key);
    }

    /// Reads a key that has just been written, because a restarted node may acknowledge a write that has no effect.
    pub(super) fn read_back(&mut self, key: u64) {
        if let Some(node) = self.choose_running_node()
            && let Some(read) = self.request(Move::ReadBack, node, key)
        {
            self.schedule(Duration::ZERO, Task::Send(read));
        }
    }

    /// Looks for the last crash's write once more, now that the cluster serves again.
    pub(super) fn read_last_target_everywhere(&mut self) {
        if let Some(key) = self.clients.target_key.take() {
            for node in 0..self.node_count {
                self.read(node, key);
            }
        }
    }

    /// Chooses one of the targets, or half of the time the next node in the rotation.
    fn choose_node(&mut self) -> usize {
        if let Some(&target) = self.targets.choose(&mut self.rng)
            && self.rng.random()
        {
            target
        } else {
            self.next_in_rotation()
        }
    }

    fn choose_running_node(&mut self) -> Option<usize> {
        if self.stage != Stage::Down {
            return Some(self.choose_node());
        }
        let running_nodes = self.nodes_except(&self.targets);
        running_nodes.choose(&mut self.rng).copied()
    }

    /// Returns the next node in round-robin order. Each stage starts at a random node.
    fn next_in_rotation(&mut self) -> usize {
        let is_start_of_stage = self.now == self.stage_start;
        self.clients.rotation = if is_start_of_stage {
            self.rng.random_range(0..self.node_count)
        } else {
            (self.clients.rotation + 1) % self.node_count
        };
        self.clients.rotation
    }

    fn read(&mut self, node: usize, key: u64) {
        if let Some(read) = self.request(Move::ReadBack, node, key) {
            self.clients.requests.push(read);
        }
    }

    fn write(&mut self, kind: Move, node: usize, key: u64) {
        if let Some(request) = self.request(kind, node, key) {
            self.clients.next_value += VALUE_STEP;
            let old_value = self.clients.known_values.remove(&key);
            self.clients.requests.push(Request {
                is_write: true,
                value: Some(self.clients.next_value),
                old_value: old_value.filter(|_| self.plan.updates_values),
                ..request
            });
        }
    }

    /// Returns a read that belongs to a move, or `None` if shrinking has removed that move.
    fn request(&mut self, kind: Move, node: usize, key: u64) -> Option<Request> {
        if !self.try_move(kind) {
            return None;
        }
        Some(Request {
            node,
            key,
            is_write: false,
            value: None,
            old_value: None,
            is_node_isolated: self.isolated_nodes.contains(&node),
            cause: MoveId::new(self.plan.number, kind),
        })
    }
}
