//! Limits how many different nodes crash in a run.

pub(super) struct Budget {
    pub limit: usize,
    /// The nodes that have crashed so far. They may crash again at no cost.
    crashed: Vec<usize>,
}

impl Budget {
    pub(super) fn new(limit: usize) -> Budget {
        Budget {
            limit,
            crashed: Vec::new(),
        }
    }

    /// Returns the candidates that can all crash, each once and in their order. Earlier candidates take precedence.
    pub(super) fn select(&self, candidates: &[usize]) -> Vec<usize> {
        let mut remaining = self.limit - self.crashed.len();
        let mut selected = Vec::new();
        for node in candidates {
            if selected.contains(node) {
                continue;
            }
            if self.crashed.contains(node) {
                selected.push(*node);
            } else if remaining > 0 {
                remaining -= 1;
                selected.push(*node);
            }
        }
        selected
    }

    /// Records a crash of nodes that [`select`](Budget::select) has returned.
    pub(super) fn spend(&mut self, nodes: &[usize]) {
        for node in nodes {
            if !self.crashed.contains(node) {
                self.crashed.push(*node);
            }
        }
        assert!(self.crashed.len() <= self.limit, "too many nodes crashed");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_that_has_crashed_costs_nothing_more() {
        let mut budget = Budget::new(2);
        assert_eq!(budget.select(&[4, 4, 1, 0]), [4, 1]);
        budget.spend(&[1]);
        budget.spend(&[1]);
        assert_eq!(budget.select(&[0, 2, 1]), [0, 1]);
        budget.spend(&[0, 1]);
        assert_eq!(budget.select(&[2, 3, 0]), [0]);
    }
}
