//! Sends the adversary's client requests. The **adversary** is a nemesis that attacks a cluster in rounds. In a typical
//! round, it isolates the leader, which is called the **victim**.
//!
//! The adversary sends three kinds of requests. A **burst** is a quick series of requests to the victim at the start of
//! a round. A **probe** consists of one write and up to two reads, and goes to a node that is not isolated. A
//! **read-back** is a read on an isolated node, right after another node has acknowledged a write to the same key.
//!
//! Most delays scale with the **failover time**, which is the time that the cluster takes to replace an isolated
//! leader. A **move** is one action in a round. Minimizing a failing run removes some of its moves.

use std::ops::Range;
use std::time::Duration;

use rand::seq::IndexedRandom;

use super::{Attack, DEFAULT_FAILOVER_TIME, Request, Task, format_node_names};
use crate::cluster::nemesis::FaultContext;
use crate::cluster::nemesis::adversary::Move;
use crate::cluster::nemesis::adversary::round::{
    Burst, EndCondition, KEY_COUNT, SHARED_KEY_COUNT, TrickleEnding,
};
use crate::tools::text::counted;

/// The time between consecutive requests of a burst. The gap makes the node handle each request separately.
const BURST_GAP: Duration = Duration::from_millis(2);

/// Probing normally starts when the adversary sees evidence of a leader, but a leaderless cluster never produces such
/// evidence. As a fallback, probing starts after this multiple of the failover time.
const FALLBACK_PROBE_DELAY_FACTOR: f64 = 2.0;

/// The delay before the first probe, as a range of multiples of the failover time.
const FIRST_PROBE_DELAY_FACTORS: Range<f64> = 0.05..0.5;

/// The time between two probes, as a range of multiples of the failover time.
const PROBE_INTERVAL_FACTORS: Range<f64> = 0.15..0.45;

/// A read or a write of a key.
#[derive(Clone, Copy)]
pub(super) enum Access {
    Read(u64),
    Write(u64),
}

/// The state of the periodic probes.
#[derive(Default)]
pub(super) struct ProbeState {
    /// A counter for canceling probes. Each scheduled probe stores the counter's current value, and is skipped if the
    /// value has changed by the time the probe is due.
    generation: u64,
    /// The number of probes since the last call to [`stop`](ProbeState::stop).
    count: u64,
    last_acknowledged_key: Option<u64>,
}

impl ProbeState {
    pub(super) fn stop(&mut self) {
        self.generation += 1;
        self.count = 0;
    }
}

impl Attack {
    /// Starts probing after a short delay. Probing continues until the round's end condition, such as an acknowledged
    /// write, is met.
    pub(super) fn start_probing(&mut self) {
        self.probes.generation += 1;
        let delay = self.random_failover_multiple(FIRST_PROBE_DELAY_FACTORS);
        let generation = self.probes.generation;
        self.schedule(delay, Task::Probe { generation });
    }

    /// Starts probing after a long delay. A call to [`start_probing`](Attack::start_probing) in the meantime cancels
    /// this fallback.
    pub(super) fn schedule_fallback_probe(&mut self) {
        let delay = self.failover_multiple(FALLBACK_PROBE_DELAY_FACTOR);
        let generation = self.probes.generation;
        self.schedule(delay, Task::Probe { generation });
    }

    /// Sends a probe to a random connected node, and schedules the next probe. Does nothing if the
    /// probes of this `generation` have been canceled.
    pub(super) fn send_probe(&mut self, generation: u64, cx: &FaultContext<'_>) {
        if generation != self.probes.generation {
            return;
        }
        self.probes.count += 1;
        let node = *self
            .connected_nodes(cx)
            .choose(&mut self.rng)
            .expect("only a minority is isolated");
        self.send_probe_reads(node);
        self.send_probe_write(node);
        let interval = self.sample_probe_interval();
        self.schedule(interval, Task::Probe { generation });
    }

    /// Reads the key of the last acknowledged write, and the round's own `read_key`. Does nothing
    /// until a write has been acknowledged.
    fn send_probe_reads(&mut self, node: usize) {
        let Some(key) = self.probes.last_acknowledged_key else {
            return;
        };
        let read = Access::Read(key);
        self.schedule_request(Duration::ZERO, Move::ReadAcknowledgedKey, node, read);
        let other_read = Access::Read(self.round.read_key);
        self.schedule_request(Duration::ZERO, Move::ReadOtherKey, node, other_read);
    }

    fn send_probe_write(&mut self, node: usize) {
        // Do not overwrite the acknowledged key, because reading that key should reveal whether its
        // write was lost.
        let key = match self.probes.last_acknowledged_key {
            Some(acknowledged_key) => (acknowledged_key + 1) % SHARED_KEY_COUNT,
            None => 0,
        };
        self.schedule_request(Duration::ZERO, Move::Round, node, Access::Write(key));
    }

    /// Samples the time until the next probe. While the adversary holds a partition, the probes
    /// back off, because many pending operations would make the history slow to check.
    fn sample_probe_interval(&mut self) -> Duration {
        let interval = self.random_failover_multiple(PROBE_INTERVAL_FACTORS);
        match self.held_since {
            Some(held_since) => interval.max((self.now - held_since) / 2),
            None => interval,
        }
    }

    /// Sends the round's burst to the victim, if there is a victim.
    pub(super) fn send_burst(&mut self, cx: &FaultContext<'_>) {
        let Burst {
            is_write_burst,
            count,
            key,
        } = self.round.burst;
        let Some(&victim) = self.isolated_nodes.first() else {
            return;
        };
        let (access, noun) = if is_write_burst {
            (Access::Write(key), "write")
        } else {
            (Access::Read(key), "read")
        };
        let mut sent_count = 0;
        for position in 0..count {
            let delay = BURST_GAP * sent_count;
            let is_sent = self.schedule_request(delay, Move::Burst(position), victim, access);
            if is_sent {
                sent_count += 1;
            }
        }
        if sent_count > 0 {
            let requests = counted(sent_count as usize, noun);
            let text = format!("Sent {requests} to the isolated {}.", cx.nodes[victim]);
            self.record_description("burst", text);
        }
    }

    /// Handles the acknowledgement of a write.
    pub(super) fn on_acknowledgement(&mut self, request: Request, cx: &FaultContext<'_>) {
        let is_first_acknowledgement = self.probes.last_acknowledged_key.is_none();
        self.probes.last_acknowledged_key = Some(request.key);
        if self.round.is_setup() {
            if is_first_acknowledgement {
                self.end_setup_round(request.node);
            }
            return;
        }
        // Ignore acknowledgements from isolated nodes. If the cluster stays available during partitions, such
        // acknowledgements would end every round immediately.
        //
        // An acknowledgement from an earlier round's victim does count once that node is reconnected. It shows that a
        // leader has just committed entries from an old term.
        if self.isolated_nodes.contains(&request.node) {
            return;
        }
        let mut text = format!("{} acknowledged a write.", cx.nodes[request.node]);
        if !self.isolated_nodes.is_empty() && self.try_move(Move::ReadBack) {
            self.read_back_on_isolated_nodes(request.key);
            let names = format_node_names(&self.isolated_nodes, cx);
            text += &format!(" Read it back on the isolated {names}.");
        }
        self.record_description("acknowledgement", text);
        self.held_since = None;
        self.end_trickle_if(TrickleEnding::OldAfterRead);
        self.end_round_on_acknowledgement();
    }

    fn read_back_on_isolated_nodes(&mut self, key: u64) {
        for node in self.isolated_nodes.clone() {
            self.schedule_request(Duration::ZERO, Move::ReadBack, node, Access::Read(key));
        }
    }

    /// Schedules the end of the round, if an acknowledgement from a connected node ends it.
    fn end_round_on_acknowledgement(&mut self) {
        match self.round.end_condition {
            EndCondition::Acknowledgement if self.awaits_end_condition => {
                // If the very first probe was acknowledged, there was no outage to measure.
                if self.probes.count > 1 {
                    self.measure_failover();
                }
                self.schedule_round_end();
            }
            EndCondition::Takeover if !self.awaits_end_condition => {
                // A new leader has already taken over, so the round is due to end after a delay.
                // Cut that delay short.
                let round = self.round.number;
                self.schedule(Duration::ZERO, Task::EndRound { round });
            }
            _ => {}
        }
    }

    /// Finishes the setup round (round 0) after its first acknowledged write. Writes to all other keys too, because
    /// reading a key that was never written would prove little.
    ///
    /// Until the round ends, the adversary learns which messages the nodes broadcast in a healthy cluster. That
    /// knowledge lets it recognize elections later.
    fn end_setup_round(&mut self, node: usize) {
        self.probes.stop();
        self.awaits_end_condition = false;
        self.traffic.start_learning();
        for key in 1..KEY_COUNT {
            self.schedule_request(Duration::ZERO, Move::Burst(key), node, Access::Write(key));
        }
        // Keep learning for at least as long as the setup round has taken so far. That was long enough for an election,
        // so it is also long enough to observe a heartbeat.
        let delay = (self.now - self.round_start).max(DEFAULT_FAILOVER_TIME / 2);
        self.schedule(delay, Task::EndRound { round: 0 });
    }

    /// Schedules a request as part of a move, and returns true. If minimization has removed that move, does nothing and
    /// returns false.
    pub(super) fn schedule_request(
        &mut self,
        delay: Duration,
        kind: Move,
        node: usize,
        access: Access,
    ) -> bool {
        if !self.try_move(kind) {
            return false;
        }
        let (key, is_write) = match access {
            Access::Read(key) => (key, false),
            Access::Write(key) => (key, true),
        };
        let request = Request {
            node,
            key,
            is_write,
            value: None,
            old_value: None,
            is_node_isolated: self.isolated_nodes.contains(&node),
            cause: self.move_id(kind),
        };
        self.schedule(delay, Task::Send(request));
        true
    }
}
