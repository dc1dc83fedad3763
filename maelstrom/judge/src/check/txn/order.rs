//! The real-time order: one transaction precedes another if the first ended before the second
//! began.

use super::graph::Node;

/// The real-time order of a history. There are far too many ordered pairs to list. But the
/// predecessors of a transaction are always a prefix of `completed`, so it is enough to store the
/// length of that prefix.
#[derive(Clone, Debug, Default)]
pub struct RealTime {
    /// The committed transactions, in completion order.
    completed: Vec<u32>,
    /// For each transaction, the number of committed transactions that had ended before it began.
    predecessor_counts: Vec<u32>,
}

impl RealTime {
    /// Builds the order from each transaction's start time and, if it definitely committed, its end
    /// time. The end times must be ascending.
    pub fn new(spans: impl Iterator<Item = (usize, Option<usize>)> + Clone) -> RealTime {
        let completed = spans.clone().zip(0..);
        let completed = completed.filter_map(|((_, end), node)| Some((end?, node)));
        let completed: Vec<(usize, u32)> = completed.collect();
        let predecessor_counts =
            spans.map(|(start, _)| completed.partition_point(|(end, _)| *end < start) as u32);
        RealTime {
            predecessor_counts: predecessor_counts.collect(),
            completed: completed.into_iter().map(|(_, node)| node).collect(),
        }
    }

    /// Returns whether no transaction ended before another one began.
    pub fn is_empty(&self) -> bool {
        self.predecessor_counts.iter().all(|count| *count == 0)
    }

    /// Returns the number of moments. A *moment* is an auxiliary node of the dependency graph that
    /// represents the completion of one transaction. It has incoming edges from that transaction
    /// and from the previous moment. A transaction then needs only one incoming edge, from the last
    /// moment before it began, to be reachable from all its predecessors.
    pub fn moment_count(&self) -> usize {
        self.completed.len()
    }

    /// Returns the last moment before a transaction began, or `None` if there is none.
    pub fn moment_before(&self, node: Node) -> Option<usize> {
        (*self.predecessor_counts.get(node)? as usize).checked_sub(1)
    }

    /// Returns the transaction that ended at a moment.
    pub fn ended_at(&self, moment: usize) -> Node {
        self.completed[moment] as Node
    }

    /// Yields each pair `(i, j)` for which `nodes[i]` directly precedes `nodes[j]` in real time.
    pub fn for_each_edge(&self, nodes: &[Node], yield_pair: impl FnMut(usize, usize)) {
        if !self.completed.is_empty() {
            let completion_rank = |node: Node| self.completed.binary_search(&(node as u32)).ok();
            let span = |&node: &Node| {
                (
                    self.predecessor_counts[node] as usize,
                    completion_rank(node),
                )
            };
            let spans: Vec<_> = nodes.iter().map(span).collect();
            for_each_successor(&spans, yield_pair);
        }
    }
}

/// Yields pairs of indices into `spans` such that the first span ended before the second began. A
/// *span* is a start time and an optional end time. A span without an end precedes nothing.
///
/// Pairs that follow by transitivity are omitted. To find the remaining pairs, the function goes
/// through the events in time order and keeps a *frontier*: the completed spans that do not precede
/// any other completed span. A span directly follows the spans that are in the frontier when it
/// begins. When it ends, it replaces those spans in the frontier. The spans in the frontier all
/// overlap, so a span has at most as many direct predecessors as there are concurrent clients.
pub fn for_each_successor(
    spans: &[(usize, Option<usize>)],
    mut yield_pair: impl FnMut(usize, usize),
) {
    let mut events: Vec<(usize, bool, usize)> = Vec::new();
    for (span, (start, end_time)) in spans.iter().enumerate() {
        events.push((*start, false, span));
        events.extend(end_time.map(|end| (end, true, span)));
    }
    events.sort_unstable();
    let mut predecessors: Vec<Vec<usize>> = vec![Vec::new(); spans.len()];
    let mut frontier: Vec<usize> = Vec::new();
    for (_, has_ended, span) in events {
        if has_ended {
            let superseded = std::mem::take(&mut predecessors[span]);
            frontier.retain(|earlier| !superseded.contains(earlier));
            frontier.push(span);
        } else {
            frontier
                .iter()
                .for_each(|&earlier| yield_pair(earlier, span));
            predecessors[span].clone_from(&frontier);
        }
    }
}
