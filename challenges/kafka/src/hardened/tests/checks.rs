//! Assertions about the simulated cluster. The safety invariants are checked after every millisecond, and convergence
//! is checked after the faults have ended.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::sync::oneshot::error::TryRecvError;

use super::cluster::SimulatedCluster;
use super::faults::FaultRates;

/// How many of a journal's most recent committed entries are compared with the expected entries. The comparison is
/// repeated each time the journal changes.
const RECHECKED_ENTRIES: usize = 50;

/// How long the cluster runs without faults before all brokers must agree.
const FAULT_FREE_PERIOD_MS: u64 = 10_000;

impl SimulatedCluster {
    /// Asserts that all brokers commit the same entries in the same order, and that no two acknowledged messages of a
    /// key have the same offset.
    pub(super) fn check_invariants(&mut self) {
        for (node, broker) in self.brokers.iter().enumerate() {
            let Some(broker) = broker else { continue };
            for (shard_index, shard) in broker.shards.iter().enumerate() {
                let lengths = (shard.journal.len(), shard.journal.high_water_mark());
                // Skip the journal if its length and its committed length are the same as at the last check.
                if std::mem::replace(&mut self.checked_lengths[node][shard_index], lengths)
                    == lengths
                {
                    continue;
                }
                let expected_entries = &mut self.committed_entries[shard_index];
                let local_entries = shard.journal.entries(0..shard.journal.high_water_mark());
                let common_len = expected_entries.len().min(local_entries.len());
                let start = common_len.saturating_sub(RECHECKED_ENTRIES);
                assert_eq!(
                    local_entries[start..common_len],
                    expected_entries[start..common_len],
                    "n{node} committed a different journal for shard {shard_index}"
                );
                expected_entries.extend_from_slice(&local_entries[common_len..]);
            }
        }
        if let Some(budget) = self.rates.crash_budget {
            self.assert_survives_any_crashes(budget);
        }
        let acked_messages = &mut self.acked_messages;
        self.pending_sends.retain_mut(|(key, msg, receiver)| {
            let outcome = receiver.try_recv();
            if let Ok(offset) = outcome {
                let msgs_by_offset = acked_messages.entry(key.clone()).or_default();
                let previous_msg = msgs_by_offset.insert(offset, *msg);
                assert_eq!(previous_msg, None, "offset {offset} was acknowledged twice");
            }
            outcome == Err(TryRecvError::Empty)
        });
    }

    /// Asserts that the rest of the crash budget cannot destroy a committed entry, whichever nodes it is spent on. Each
    /// shard needs enough nodes that have never crashed, have its latest committed entry, and may take over.
    fn assert_survives_any_crashes(&self, budget: usize) {
        for (shard_index, record) in self.lin_kv_records.iter().enumerate() {
            let committed = &self.committed_entries[shard_index];
            let has_entries = |node: usize| {
                let broker = self.brokers[node].as_ref().expect("it has never crashed");
                let journal = &broker.shards[shard_index].journal;
                journal.len() >= committed.len()
                    && journal.entries(0..committed.len()).last() == committed.last()
            };
            let holder_count = (0..self.brokers.len())
                .filter(|node| !self.crashed_nodes.contains(node))
                .filter(|node| record.in_sync.iter().any(|member| member.node == *node))
                .filter(|node| has_entries(*node))
                .count();
            assert!(
                holder_count + self.crashed_nodes.len() > budget,
                "shard {shard_index} has {holder_count} safe replicas after {:?} crashed: {record:?}",
                self.crashed_nodes
            );
        }
    }

    /// Ends all faults, and asserts that every broker then has all committed entries.
    pub(super) fn assert_converges(&mut self) {
        self.rates = FaultRates::default();
        self.cut_links.clear();
        self.send_delays.fill(Duration::ZERO);
        self.scheduled_kills.clear();
        self.restart_at.fill(self.now);
        for _ in 0..FAULT_FREE_PERIOD_MS {
            // The send rate is 0, so clients send no new messages.
            self.step(0.0);
        }
        for (node, broker) in self.brokers.iter().enumerate() {
            let broker = broker.as_ref().expect("all nodes are running");
            for (shard_index, shard) in broker.shards.iter().enumerate() {
                let len = shard.journal.len();
                let expected_entries = &self.committed_entries[shard_index];
                assert_eq!(
                    len,
                    expected_entries.len(),
                    "n{node}, shard {shard_index}: {shard:?}"
                );
                assert_eq!(
                    shard.journal.high_water_mark(),
                    len,
                    "n{node}, shard {shard_index}"
                );
                let entries = shard.journal.entries(0..len);
                assert_eq!(entries, expected_entries, "n{node}, shard {shard_index}");
                assert!(shard.requests.is_empty(), "n{node}, shard {shard_index}");
                assert!(broker.wake_at() > self.now);
            }
            for (key, msgs_by_offset) in &self.acked_messages {
                let start_offsets = BTreeMap::from([(key.as_str().into(), 0)]);
                let polled_messages = broker
                    .poll(&start_offsets)
                    .remove(key.as_str())
                    .unwrap_or_default();
                for (offset, msg) in msgs_by_offset.range(..polled_messages.len() as u64) {
                    assert_eq!(
                        polled_messages[*offset as usize],
                        (*offset, (*msg).into()),
                        "n{node}"
                    );
                }
            }
        }
        let pending_count = self.pending_sends.len();
        assert_eq!(pending_count, 0, "running nodes left sends unanswered");
    }
}
