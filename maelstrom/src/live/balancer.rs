//! Balances requests across the nodes in round-robin order, avoiding nodes that recently timed out.

use std::time::{Duration, Instant};

/// How long the balancer avoids a node after a timeout.
const AVOID_DURATION: Duration = Duration::from_secs(5);

/// A round-robin load balancer.
pub(super) struct Balancer {
    next_node: usize,
    /// For each node, the time at which the balancer stops avoiding it. `None` means that the node is not being
    /// avoided.
    avoid_until: Vec<Option<Instant>>,
}

impl Balancer {
    pub(super) fn new(node_count: usize) -> Balancer {
        Balancer {
            next_node: 0,
            avoid_until: vec![None; node_count],
        }
    }

    /// Returns the running nodes in order of preference. Nodes that recently timed out come last.
    pub(super) fn candidates(
        &mut self,
        now: Instant,
        is_alive: impl Fn(usize) -> bool,
    ) -> Vec<usize> {
        let node_count = self.avoid_until.len();
        let order = (0..node_count).map(|offset| (self.next_node + offset) % node_count);
        let mut candidates: Vec<usize> = order.filter(|&node| is_alive(node)).collect();
        candidates.sort_by_key(|&node| self.avoid_until[node].is_some_and(|until| now < until));
        if let Some(first) = candidates.first() {
            self.next_node = (first + 1) % node_count;
        }
        candidates
    }

    /// Records the outcome of a request to a node. `has_replied` is `false` if the request timed out.
    pub(super) fn record_outcome(&mut self, node: usize, has_replied: bool, now: Instant) {
        self.avoid_until[node] = (!has_replied).then(|| now + AVOID_DURATION);
    }
}

#[cfg(test)]
mod tests {
    use super::super::updates::now;
    use super::*;

    #[test]
    fn round_robin_temporarily_avoids_unresponsive_nodes() {
        let now = now();
        let mut balancer = Balancer::new(4);
        let pick_node = |balancer: &mut Balancer, now| {
            balancer.candidates(now, |node| node != 2).first().copied()
        };
        let picks = [(); 4].map(|()| pick_node(&mut balancer, now));
        assert_eq!(
            picks,
            [Some(0), Some(1), Some(3), Some(0)],
            "node 2 is down"
        );
        balancer.record_outcome(1, false, now);
        let picks = [(); 3].map(|()| pick_node(&mut balancer, now));
        assert_eq!(picks, [Some(3), Some(0), Some(3)]);
        assert_eq!(balancer.candidates(now, |_| false), [0; 0]);
        balancer.record_outcome(0, false, now);
        balancer.record_outcome(3, false, now);
        assert_eq!(
            balancer.candidates(now, |node| node != 2).len(),
            3,
            "nodes that timed out are still candidates"
        );
        let later = now + AVOID_DURATION;
        balancer.record_outcome(3, true, later);
        assert_eq!(balancer.candidates(later, |node| node != 2).len(), 3);
    }
}
