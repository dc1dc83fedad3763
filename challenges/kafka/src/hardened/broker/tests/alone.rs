//! A fixture with one broker, whose peers are simulated by the test. The tests use shard 0, which `n0` leads initially.

use std::time::Duration;

use tokio::time::Instant;

use crate::Settings;
use crate::hardened::broker::Broker;
use crate::hardened::leadership::{Leadership, Member};
use crate::hardened::wire::Batch;

const TICK: Duration = Duration::from_millis(10);

pub struct SingleBroker {
    pub broker: Broker,
    pub now: Instant,
}

/// Returns a node in its first incarnation.
pub fn member(node: usize) -> Member {
    Member {
        node,
        incarnation: 1,
    }
}

/// Creates a message without contents from this incarnation of a peer.
pub fn batch(incarnation: u64) -> Batch {
    Batch {
        incarnation,
        ..Batch::default()
    }
}

impl SingleBroker {
    /// Starts a broker with three replicas, and drops its first messages.
    pub fn start(node: usize, nodes: usize) -> Self {
        let now = Instant::now();
        let mut broker = Broker::new(node, nodes, Settings::default());
        broker.start(1, now);
        broker.take_due(now);
        Self { broker, now }
    }

    /// Returns the record that the broker knows.
    pub fn leadership(&self) -> Leadership {
        let record = self.broker.shards[0].leadership.clone();
        record.expect("the first incarnation knows a record")
    }

    pub fn receive(&mut self, node: usize, batch: Batch) {
        self.broker.receive(node, batch, self.now);
    }

    /// Returns the message that is due for a node, or an empty one. Discards messages for other nodes.
    pub fn sent_to(&mut self, node: usize) -> Batch {
        let mut due = self.broker.take_due(self.now).into_iter();
        let sent = due.find(|(to, _)| *to == node);
        sent.map(|(_, batch)| batch).unwrap_or_default()
    }

    /// Advances time by up to `ms` milliseconds, during which only `responsive_nodes` acknowledge messages. Stops
    /// early if the broker proposes a record, and returns that record.
    pub fn run(&mut self, ms: u64, responsive_nodes: &[usize]) -> Option<Leadership> {
        let end = self.now + Duration::from_millis(ms);
        while self.now < end {
            self.now += TICK;
            self.broker.handle_timers(self.now);
            self.broker.take_due(self.now);
            for &node in responsive_nodes {
                let received = u64::MAX;
                self.receive(
                    node,
                    Batch {
                        received,
                        ..batch(1)
                    },
                );
            }
            let mut proposals = std::iter::from_fn(|| self.broker.take_proposal());
            if let Some(proposal) = proposals.find(|proposal| proposal.shard == 0) {
                return Some(proposal.to);
            }
        }
        None
    }
}
