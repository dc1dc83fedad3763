//! The real-time order of transactions. Transaction A *precedes* transaction B if A ended before B
//! began.
//!
//! The checker builds a dependency graph whose nodes are transactions. A `Node` is therefore the
//! index of a transaction.

use super::graph::Node;

/// The real-time order of a history.
///
/// Listing every ordered pair would take far too much space. Instead, the committed transactions
/// are sorted by end time. The predecessors of any transaction form a prefix of that list, so only
/// the length of the prefix is stored.
#[derive(Clone, Debug, Default)]
#[doc(hidden)]
pub struct RealTime {
    /// The committed transactions, in completion order.
    completed: Vec<u32>,
    /// For each transaction, the number of committed transactions that had ended before it began.
    predecessor_counts: Vec<u32>,
}

impl RealTime {
    /// Builds the order from one `(start, end)` pair per transaction. `end` is `Some` only for a
    /// transaction that is known to have committed. The committed transactions must appear in order
    /// of their end times.
    pub(crate) fn new(spans: impl Iterator<Item = (usize, Option<usize>)> + Clone) -> RealTime {
        let completed: Vec<(usize, u32)> = spans
            .clone()
            .zip(0..)
            .filter_map(|((_, end), node)| Some((end?, node)))
            .collect();
        let predecessor_counts =
            spans.map(|(start, _)| completed.partition_point(|(end, _)| *end < start) as u32);
        RealTime {
            predecessor_counts: predecessor_counts.collect(),
            completed: completed.into_iter().map(|(_, node)| node).collect(),
        }
    }

    /// Returns whether the order is empty, which means that no transaction has a predecessor.
    pub(crate) fn is_empty(&self) -> bool {
        self.predecessor_counts.iter().all(|count| *count == 0)
    }

    /// Returns the number of moments.
    ///
    /// A *moment* is an auxiliary node in the dependency graph. It represents the end of one
    /// committed transaction, and has an edge from that transaction. Each moment has an edge to the
    /// next moment, and to every transaction that starts between the two. The graph therefore has a
    /// path from A to B whenever A precedes B.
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
    /// Omits pairs that are implied by transitivity.
    pub(crate) fn for_each_edge(&self, nodes: &[Node], yield_pair: impl FnMut(usize, usize)) {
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

/// The start or end of a span. Events are ordered by time. At equal times, starts come before ends.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Event {
    time: usize,
    is_end: bool,
    /// The index of the span.
    span: usize,
}

/// Calls `yield_pair(i, j)` whenever `spans[i]` directly precedes `spans[j]`. A *span* is a start
/// time and an optional end time. A span without an end never precedes another span.
///
/// A span *directly* precedes another if no third span fits between them. The function visits the
/// start and end times in order, and maintains a *frontier* of finished spans. When a span starts,
/// the spans in the frontier are its direct predecessors. When the span ends, it joins the
/// frontier, and its predecessors are removed.
///
/// The spans in the frontier all overlap in time. The number of direct predecessors is therefore at
/// most the number of concurrent clients.
pub(super) fn for_each_direct_pair(
    spans: &[(usize, Option<usize>)],
    mut yield_pair: impl FnMut(usize, usize),
) {
    let mut events = Vec::new();
    for (span, &(start, end)) in spans.iter().enumerate() {
        events.push(Event {
            time: start,
            is_end: false,
            span,
        });
        if let Some(end) = end {
            events.push(Event {
                time: end,
                is_end: true,
                span,
            });
        }
    }
    events.sort_unstable();
    let mut predecessors: Vec<Vec<usize>> = vec![Vec::new(); spans.len()];
    let mut frontier: Vec<usize> = Vec::new();
    for Event { is_end, span, .. } in events {
        if is_end {
            let superseded = std::mem::take(&mut predecessors[span]);
            frontier.retain(|earlier| !superseded.contains(earlier));
            frontier.push(span);
        } else {
            for &earlier in &frontier {
                yield_pair(earlier, span);
            }
            predecessors[span].clone_from(&frontier);
        }
    }
}
