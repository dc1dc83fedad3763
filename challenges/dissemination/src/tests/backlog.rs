//! Tests nodes that are missing more values than fit into one message.

use serde::{Deserialize, Serialize};

use super::*;
use crate::logs::MAX_VALUES;

/// A write, which supersedes its origin's earlier write to the same register.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Write {
    register: usize,
    value: usize,
}

impl Item for Write {
    type Key = usize;

    fn keys(&self) -> Vec<usize> {
        vec![self.register]
    }
}

impl Cluster<Write> {
    fn write_random_registers(&mut self, node: usize, count: usize, register_count: usize) {
        for _ in 0..count {
            let register = self.rng.random_range(0..register_count);
            let value = self.published_at.len();
            self.publish(node, Write { register, value });
        }
    }
}

/// The nodes get different parts of a log, whose origin then dies or restarts in the middle of a transfer.
#[test]
fn survivors_read_the_same_registers_after_an_interrupted_transfer() {
    for_seeds(30, |Seed(seed)| {
        let windows = [WINDOWS, Windows::swift()][seed as usize % 2];
        let mut cluster = Cluster::new(4, windows, seed);
        cluster.jitter = ms(seed % 3 * 100);
        let origin = cluster.rng.random_range(0..4);
        for receiver in [(origin + 1) % 4, (origin + 2) % 4] {
            let link = [origin, receiver];
            cluster.is_lost = Box::new(move |_, from, to, rng| {
                !link.contains(&from) || !link.contains(&to) || rng.random_bool(0.2)
            });
            let count = cluster.rng.random_range(1..3 * MAX_VALUES);
            cluster.write_random_registers(origin, count, 3 * MAX_VALUES);
            let deadline = cluster.now + secs(60);
            let is_transfer = |(_, to, gossip): &(_, usize, Gossip<_>)| {
                *to == receiver && !gossip.runs.is_empty()
            };
            while !cluster.in_flight.values().any(is_transfer) && cluster.now < deadline {
                cluster.run_for(ms(50));
            }
            let duration = ms(cluster.rng.random_range(0..500));
            cluster.run_for(duration);
        }
        let down = if cluster.rng.random() {
            vec![origin]
        } else {
            Vec::new()
        };
        cluster.restart_and_disconnect(&[origin], &down);
        cluster.run_for(secs(1) + silence::bound(4, windows, HOP + cluster.jitter));
        assert!(cluster.agrees_without(&down));
    });
}

#[test]
fn each_further_message_of_values_takes_one_round_trip() {
    // Few registers leave gaps in the log, and a great many leave none.
    for (register_count, node) in [(8 * MAX_VALUES, 0), (8 * MAX_VALUES, 2), (usize::MAX, 2)] {
        let mut cluster = Cluster::new(3, WINDOWS, 0);
        cluster.has_anti_entropy = false;
        cluster.write_random_registers(1, 10 * MAX_VALUES, register_count);
        cluster.run_for(secs(20));
        cluster.restart(node);
        let message_count = cluster.nodes[1].state.logs.value_count() / MAX_VALUES;
        // The first message arrives within 1.5 s, which is well within the bound for a restart.
        cluster.run_for(ms(1500) + 2 * HOP * message_count as u32);
        assert!(
            cluster.has_converged(),
            "n{node}, {register_count} registers"
        );
    }
}

#[test]
fn offers_that_queue_up_during_a_pause_cause_no_further_repairs() {
    let mut cluster = Cluster::<i64>::new(5, WINDOWS, 0);
    cluster.restart_and_disconnect(&[], &[4]);
    for value in 0..20_000 {
        cluster.publish(0, value);
    }
    cluster.run_for(secs(30));
    for from in (0..4).cycle().take(12) {
        let offer = Gossip::of(Vec::new()).with_sync(SyncHeader {
            holds: Some(cluster.nodes[from].state.logs.vector()),
            ..SyncHeader::default()
        });
        cluster.nodes[4].receive(from, offer, cluster.now);
        cluster.poll_at[4] = Some(cluster.now);
    }
    // Reconnect the node just before its requests are due, or the fast path would send the values first.
    cluster.run_for(WINDOWS.round + ms(999));
    cluster.restart_and_disconnect(&[], &[]);
    cluster.sent_value_count = 0;
    cluster.run_for(secs(20));
    assert!(cluster.has_converged());
    // The hub and the node's partner may each send the whole backlog.
    assert!(
        cluster.sent_value_count < 50_000,
        "{}",
        cluster.sent_value_count
    );
}
