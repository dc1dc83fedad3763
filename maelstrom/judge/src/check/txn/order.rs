//! The real-time order: a transaction precedes every transaction that began after it ended.

use super::graph::Node;

/// The real-time order of a history. There are far too many ordered pairs to list, so it stores one
/// count per transaction.
#[derive(Clone, Debug, Default)]
pub struct RealTime {
    /// The committed transactions, in completion order.
    ended: Vec<u32>,
    /// For each transaction, the number of transactions in `ended` that had ended when it began.
    before: Vec<u32>,
}

impl RealTime {
    /// Builds the order from each transaction's start time and, if it definitely committed, its end
    /// time. The end times must be ascending.
    pub fn new(spans: impl Iterator<Item = (usize, Option<usize>)> + Clone) -> RealTime {
        let ended = spans.clone().zip(0..);
        let ended = ended.filter_map(|((_, end), node)| Some((end?, node)));
        let ended: Vec<(usize, u32)> = ended.collect();
        let before = spans.map(|(began, _)| ended.partition_point(|(end, _)| *end < began) as u32);
        RealTime {
            before: before.collect(),
            ended: ended.into_iter().map(|(_, node)| node).collect(),
        }
    }

    /// Returns whether no transaction ended before another one began.
    pub fn is_empty(&self) -> bool {
        self.before.iter().all(|count| *count == 0)
    }

    /// Returns the number of moments. A *moment* is an auxiliary graph node that follows one
    /// completed transaction and the previous moment. Moments connect each transaction to all its
    /// predecessors with only a few links.
    pub fn moments(&self) -> usize {
        self.ended.len()
    }

    /// Returns the last moment before a transaction began.
    pub fn moment_before(&self, node: Node) -> Option<usize> {
        (*self.before.get(node)? as usize).checked_sub(1)
    }

    /// Returns the transaction that ended at a moment.
    pub fn ended_at(&self, moment: usize) -> Node {
        self.ended[moment] as Node
    }

    /// Yields the pairs of indices into `nodes` whose first transaction directly precedes the
    /// second.
    pub fn each_pair(&self, nodes: &[Node], yield_pair: impl FnMut(usize, usize)) {
        if !self.ended.is_empty() {
            let ended = |node: Node| self.ended.binary_search(&(node as u32)).ok();
            let span = |&node: &Node| (self.before[node] as usize, ended(node));
            let spans: Vec<_> = nodes.iter().map(span).collect();
            each_successor(&spans, yield_pair);
        }
    }
}

/// Yields pairs of indices into `spans` such that the first span ended before the second began. A
/// span without an end precedes nothing.
///
/// Pairs that follow by transitivity are omitted. The frontier holds the completed spans that no
/// other completed span follows. A new span directly follows the spans in the frontier, and
/// replaces them once it ends. A span therefore has at most as many direct predecessors as there
/// are clients.
pub fn each_successor(spans: &[(usize, Option<usize>)], mut yield_pair: impl FnMut(usize, usize)) {
    let mut events: Vec<(usize, bool, usize)> = Vec::new();
    for (span, (began, ended)) in spans.iter().enumerate() {
        events.push((*began, false, span));
        events.extend(ended.map(|end| (end, true, span)));
    }
    events.sort_unstable();
    let mut before: Vec<Vec<usize>> = vec![Vec::new(); spans.len()];
    let mut frontier: Vec<usize> = Vec::new();
    for (_, has_ended, span) in events {
        if has_ended {
            let followed = std::mem::take(&mut before[span]);
            frontier.retain(|earlier| !followed.contains(earlier));
            frontier.push(span);
        } else {
            frontier
                .iter()
                .for_each(|&earlier| yield_pair(earlier, span));
            before[span].clone_from(&frontier);
        }
    }
}
