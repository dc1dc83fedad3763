//! The real-time order of transactions. Transaction A *precedes* transaction B if A ended before B
//! began.
//!
//! Transactions are the nodes of the dependency graph, so a `Node` is the index of a transaction.

use super::graph::Node;

/// The real-time order of a history.
///
/// Listing every ordered pair would take far too much space. Instead, the committed transactions
/// are sorted by end time. The predecessors of any transaction form a prefix of that list, so only
/// the length of the prefix is stored.
#[derive(Clone, Debug, Default)]
pub struct RealTime {
    /// The committed transactions, in completion order.
    completed: Vec<u32>,
    /// For each transaction, the number of committed transactions that had ended before it began.
    predecessor_counts: Vec<u32>,
}

impl RealTime {
    /// Builds the order from one `(start, end)` pair per transaction. `end` is `Some` only for a
    /// transaction that is known to have committed. The end times must be in ascending order.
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

    /// Returns whether the order is empty, which means that no transaction has a predecessor.
    pub fn is_empty(&self) -> bool {
        self.predecessor_counts.iter().all(|count| *count == 0)
    }

    /// Returns the number of moments.
    ///
    /// A *moment* is an auxiliary node in the dependency graph that represents the end of one
    /// transaction. Each moment has two incoming edges: one from that transaction, and one from the
    /// previous moment. Each transaction has an incoming edge from the last moment before its
    /// start. These edges form a path to the transaction from each of its predecessors.
    pub fn moment_count(&self) -> usize {
        self.completed.len()
    }

    /// Returns the last moment before transaction `node` began, or `None` if there is no such
    /// moment.
    pub fn moment_before(&self, node: Node) -> Option<usize> {
        (*self.predecessor_counts.get(node)? as usize).checked_sub(1)
    }

    /// Returns the transaction whose end is represented by `moment`.
    pub fn transaction_ending_at(&self, moment: usize) -> Node {
        self.completed[moment] as Node
    }

    /// Calls `yield_pair(i, j)` whenever `nodes[i]` directly precedes `nodes[j]` in real time.
    /// Pairs that follow by transitivity are omitted.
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
            for_each_direct_pair(&spans, yield_pair);
        }
    }
}

/// Calls `yield_pair(i, j)` whenever `spans[i]` directly precedes `spans[j]`. A *span* is a start
/// time and an optional end time. A span without an end never precedes another span.
///
/// Pairs that follow by transitivity are omitted. To find the direct pairs, the function visits the
/// start and end times in order. It maintains a *frontier*: the ended spans that do not precede any
/// other ended span. When a span starts, its direct predecessors are the spans in the frontier.
/// When the span ends, it replaces those predecessors in the frontier.
///
/// The spans in the frontier all overlap in time. The number of direct predecessors is therefore at
/// most the number of concurrent clients.
pub fn for_each_direct_pair(
    spans: &[(usize, Option<usize>)],
    mut yield_pair: impl FnMut(usize, usize),
) {
    // Each event is `(time, is_end, span index)`. At equal times, starts sort before ends.
    let mut events: Vec<(usize, bool, usize)> = Vec::new();
    for (span, (start, end_time)) in spans.iter().enumerate() {
        events.push((*start, false, span));
        events.extend(end_time.map(|end| (end, true, span)));
    }
    events.sort_unstable();
    let mut predecessors: Vec<Vec<usize>> = vec![Vec::new(); spans.len()];
    let mut frontier: Vec<usize> = Vec::new();
    for (_, is_end, span) in events {
        if is_end {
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
