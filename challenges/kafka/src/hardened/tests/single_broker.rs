//! A test fixture with one real broker. Each test plays the part of the broker's peers. The tests use shard 0, whose
//! initial leader is `n0`.

use std::time::Duration;

use tokio::time::Instant;

use crate::Settings;
use crate::hardened::broker::Broker;
use crate::hardened::disk::registration::Registration;
use crate::hardened::failover::leadership::{Incarnation, Leadership, Member};
use crate::hardened::network::wire::{Ack, Batch};

const TICK: Duration = Duration::from_millis(10);

pub(super) struct SingleBroker {
    pub broker: Broker,
    pub now: Instant,
}

pub(super) fn first_incarnation_of(node: usize) -> Incarnation {
    Incarnation { node, number: 1 }
}

/// Returns `node` with its first disk.
pub(super) fn first_member_on(node: usize) -> Member {
    Member { node, since: 1 }
}

/// Creates an empty batch whose sender has the given incarnation, and a disk that was new in that incarnation.
pub(super) fn empty_batch(incarnation: u64) -> Batch {
    Batch {
        incarnation,
        ..Batch::default()
    }
}

/// Creates a batch that acknowledges the initial record and the empty journal of shard 0.
pub(super) fn caught_up_batch(incarnation: u64) -> Batch {
    let ack = Ack {
        version: 0,
        epoch: 0,
        position: 0,
        committed: 0,
    };
    Batch {
        acks: vec![(0, ack)],
        ..empty_batch(incarnation)
    }
}

impl SingleBroker {
    /// Starts a broker with the default settings (three replicas per shard), and discards its initial messages.
    pub(super) fn start(node: usize, node_count: usize) -> Self {
        let now = Instant::now();
        let mut broker = Broker::new(node, node_count, Settings::default());
        broker.start(Registration::with_new_disk(1), now);
        broker.take_due_batches(now);
        Self { broker, now }
    }

    /// Returns the broker's current leadership record for shard 0.
    pub(super) fn leadership(&self) -> Leadership {
        let record = self.broker.shards[0].leadership.clone();
        record.expect("a broker that has never restarted has a leadership record")
    }

    pub(super) fn receive(&mut self, node: usize, batch: Batch) {
        self.broker.receive(node, batch, self.now);
    }

    /// Returns the batch that the broker would now send to `node`, or an empty batch if there is none. Discards the
    /// batches for other nodes.
    pub(super) fn take_batch_for(&mut self, node: usize) -> Batch {
        self.broker
            .take_due_batches(self.now)
            .into_iter()
            .find(|(to, _)| *to == node)
            .map_or_default(|(_, batch)| batch)
    }

    /// Advances time by `duration_ms`, during which the broker receives nothing. Returns the batches that the broker
    /// sends to `node`.
    pub(super) fn batches_sent_within(&mut self, duration_ms: u64, node: usize) -> Vec<Batch> {
        let tick = |_| {
            self.now += Duration::from_millis(10);
            self.broker.handle_timers(self.now);
            self.take_batch_for(node)
        };
        (0..duration_ms / 10).map(tick).collect()
    }

    /// Advances time until the broker proposes a new leadership record for shard 0, and returns that record. Returns
    /// `None` if the broker proposes none within `duration_ms`. Meanwhile, only `replying_nodes` acknowledge the
    /// broker's messages.
    pub(super) fn run_until_proposal(
        &mut self,
        duration_ms: u64,
        replying_nodes: &[usize],
    ) -> Option<Leadership> {
        let end = self.now + Duration::from_millis(duration_ms);
        while self.now < end {
            self.now += TICK;
            self.broker.handle_timers(self.now);
            self.broker.take_due_batches(self.now);
            for &node in replying_nodes {
                // Acknowledgements are cumulative, so `u64::MAX` acknowledges all of the broker's messages.
                let received = u64::MAX;
                self.receive(
                    node,
                    Batch {
                        received,
                        ..caught_up_batch(1)
                    },
                );
            }
            let mut proposals = std::iter::from_fn(|| self.broker.proposals.pop_front());
            if let Some(proposal) = proposals.find(|proposal| proposal.shard == 0) {
                return Some(proposal.to);
            }
        }
        None
    }
}
