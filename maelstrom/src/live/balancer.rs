//! Balances requests across the nodes in round-robin order, avoiding nodes that recently timed out.

use std::time::{Duration, Instant};

/// How long a node is avoided after a request to it timed out.
const PASSED_OVER_FOR: Duration = Duration::from_secs(5);

/// A round-robin load balancer.
pub(super) struct Balancer {
    next: usize,
    /// For each node, the time until which it is avoided.
    silent_until: Vec<Option<Instant>>,
}

impl Balancer {
    pub fn new(nodes: usize) -> Balancer {
        Balancer {
            next: 0,
            silent_until: vec![None; nodes],
        }
    }

    /// Returns the running nodes in order of preference. Nodes that recently timed out come last.
    pub fn turn(&mut self, now: Instant, is_alive: impl Fn(usize) -> bool) -> Vec<usize> {
        let count = self.silent_until.len();
        let order = (0..count).map(|offset| (self.next + offset) % count);
        let mut turn: Vec<usize> = order.filter(|&node| is_alive(node)).collect();
        turn.sort_by_key(|&node| self.silent_until[node].is_some_and(|until| now < until));
        if let Some(first) = turn.first() {
            self.next = (first + 1) % count;
        }
        turn
    }

    /// Records whether a node replied.
    pub fn note(&mut self, node: usize, has_answered: bool, now: Instant) {
        self.silent_until[node] = (!has_answered).then(|| now + PASSED_OVER_FOR);
    }
}

#[cfg(test)]
mod tests {
    use super::super::updates::now;
    use super::*;

    #[test]
    fn nodes_take_turns_and_silent_ones_are_passed_over_for_a_while() {
        let now = now();
        let mut balancer = Balancer::new(4);
        let first =
            |balancer: &mut Balancer, now| balancer.turn(now, |node| node != 2).first().copied();
        let firsts = [(); 4].map(|()| first(&mut balancer, now));
        assert_eq!(firsts, [Some(0), Some(1), Some(3), Some(0)], "2 is down");
        balancer.note(1, false, now);
        let firsts = [(); 3].map(|()| first(&mut balancer, now));
        assert_eq!(firsts, [Some(3), Some(0), Some(3)]);
        assert_eq!(balancer.turn(now, |_| false), [0; 0]);
        balancer.note(0, false, now);
        balancer.note(3, false, now);
        assert_eq!(
            balancer.turn(now, |node| node != 2).len(),
            3,
            "none answers"
        );
        let later = now + PASSED_OVER_FOR;
        balancer.note(3, true, later);
        assert_eq!(balancer.turn(later, |node| node != 2).len(), 3);
    }
}
