//! Invariants that hold at every moment, and those that hold after the faults have ended.

use std::collections::BTreeMap;

use tokio::sync::oneshot::error::TryRecvError;

use super::faults::FaultRates;
use super::world::World;

/// The number of already checked entries that are compared again whenever a journal changes.
const RECHECKED_ENTRIES: usize = 50;

/// Milliseconds without faults after which all brokers must agree.
const FAULT_FREE_PERIOD_MS: u64 = 10_000;

impl World {
    /// Asserts that all brokers commit the same entries in the same order, and that no offset is
    /// acknowledged for two messages.
    pub fn check(&mut self) {
        for (node, broker) in self.brokers.iter().enumerate() {
            let Some(broker) = broker else { continue };
            for (number, shard) in broker.shards.iter().enumerate() {
                let lengths = (shard.journal.len(), shard.journal.committed());
                if std::mem::replace(&mut self.checked[node][number], lengths) == lengths {
                    continue;
                }
                let committed = &mut self.committed[number];
                let local_entries = shard.journal.entries(0..shard.journal.committed());
                let common_len = committed.len().min(local_entries.len());
                let begin = common_len.saturating_sub(RECHECKED_ENTRIES);
                assert_eq!(
                    local_entries[begin..common_len],
                    committed[begin..common_len],
                    "n{node} committed a different journal for shard {number}"
                );
                committed.extend_from_slice(&local_entries[common_len..]);
            }
        }
        let acknowledged = &mut self.acknowledged;
        self.sends.retain_mut(|(key, msg, receiver)| {
            let outcome = receiver.try_recv();
            if let Ok(offset) = outcome {
                let log = acknowledged.entry(key.clone()).or_default();
                let other = log.insert(offset, *msg);
                assert_eq!(other, None, "offset {offset} was acknowledged twice");
            }
            outcome == Err(TryRecvError::Empty)
        });
    }

    /// Ends all faults, and asserts that every broker then has all committed entries.
    pub fn assert_converges(&mut self) {
        self.rates = FaultRates::default();
        self.cuts.clear();
        self.planned_kills.clear();
        self.restart_at.fill(self.now);
        for _ in 0..FAULT_FREE_PERIOD_MS {
            self.step(0.0);
        }
        for (node, broker) in self.brokers.iter().enumerate() {
            let broker = broker.as_ref().expect("all nodes run");
            for (number, shard) in broker.shards.iter().enumerate() {
                let (len, committed) = (shard.journal.len(), &self.committed[number]);
                assert_eq!(len, committed.len(), "n{node}, shard {number}: {shard:?}");
                assert_eq!(shard.journal.committed(), len, "n{node}, shard {number}");
                let entries = shard.journal.entries(0..len);
                assert_eq!(entries, committed, "n{node}, shard {number}");
                assert!(shard.requests.is_empty(), "n{node}, shard {number}");
                assert!(broker.wake_at() > self.now);
            }
            for (key, log) in &self.acknowledged {
                let from = BTreeMap::from([(key.as_str().into(), 0)]);
                let read = broker.poll(&from).remove(key.as_str()).unwrap_or_default();
                for (offset, msg) in log.range(..read.len() as u64) {
                    assert_eq!(read[*offset as usize], (*offset, (*msg).into()), "n{node}");
                }
            }
        }
        let unanswered = self.sends.len();
        assert_eq!(unanswered, 0, "sends of running nodes are not answered");
    }
}
