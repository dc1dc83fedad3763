//! Checks grow-only sets: every added element must eventually be visible to all reads.
//!
//! Every read returns the whole set, so each read either contains an element or misses it. An
//! element is *known* from its first acknowledgement or its first appearance in a read. For each
//! element, the checker finds the last read that contained the element and the last read that
//! missed it, in invocation order:
//!
//! - If the read that contained the element is later, the element is *stable*. Its *stable latency*
//!   is the time from when it became known until the last read that missed it.
//! - If the read that missed the element is later, and began after the element was known, the
//!   element is *lost*.
//!
//! Those are the rules of Jepsen's `set-full` checker. A run ends with a final phase, in which
//! every client reads once after the cluster has recovered. Because Jepsen's rules consider only
//! the last reads, they detect that a node is missing elements only if that node's final read
//! begins after all the others. This checker therefore adds one rule: if an element was known when
//! the final phase began, every final read must contain it. Otherwise, the element is lost. A
//! history without final reads gets the same verdict as in Jepsen.
//!
//! The broadcast and g-set workloads both use this checker. Its running time is linear in the
//! number of elements and the total length of all reads, apart from sorting the elements.

mod elements;
mod missing;
mod report;

#[cfg(test)]
mod definition;
#[cfg(test)]
mod tests;

use std::time::Duration;

use crate::check::Contradiction;
use crate::edn::Value;
use crate::history::{History, Kind, Operation, Process, quantile};

use elements::{Element, Elements, Read};

/// The maximum length of `SetAnalysis::worst_stale`.
const WORST_STALE_MAX: usize = 8;

/// The outcome for one element.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The last read contains the element, and the element is not lost.
    Stable,
    /// The element was known, but the last read or any read of the final phase missed it.
    Lost,
    /// The element is neither stable nor lost: no read was required to contain it, and the last
    /// read missed it.
    NeverRead,
}

/// A stable element that a read missed although the element was already known.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct StaleElement {
    /// The element.
    pub element: Value,
    /// The time from when the element became known until the last read that missed it.
    pub stable_latency: Duration,
    /// The operation that made the element known: its add, or the first read that contained it.
    pub known: Operation,
    /// The invocation of the last read that missed the element.
    pub last_absent: Operation,
}

/// A known element that the last read or any read of the final phase missed.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct LostElement {
    /// The element.
    pub element: Value,
    /// The index of the completion that made the element known: its add, or the first read that
    /// contained it.
    pub known: usize,
    /// The completion index of the last read that contained the element, or `None` if no read did.
    pub last_present: Option<usize>,
    /// The completion index of the last read that missed the element.
    pub last_absent: usize,
}

/// The result of the set checker. Latencies are rounded down to whole milliseconds.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct SetAnalysis {
    /// The number of elements that clients tried to add.
    pub attempt_count: usize,
    /// The number of stable elements.
    pub stable_count: usize,
    /// The lost elements in ascending order. Any lost element makes the run invalid.
    pub lost: Vec<Value>,
    /// The same elements as in `lost`, each with the operations that prove the loss, in the order
    /// in which they became known.
    pub lost_elements: Vec<LostElement>,
    /// The elements that are neither stable nor lost, in ascending order.
    pub never_read: Vec<Value>,
    /// The stable elements with a latency above zero, in ascending order.
    pub stale: Vec<Value>,
    /// The stale elements with the highest latencies, in descending order of latency and then of
    /// value.
    pub worst_stale: Vec<StaleElement>,
    /// The elements that appeared several times in one read, each with its highest number of
    /// copies.
    pub repeated: Vec<(Value, usize)>,
    stable_latencies: Vec<Duration>,
    /// The upper bounds on the stable latencies, in ascending order. See `stable_latency_bound`.
    stable_bounds: Vec<Duration>,
    lost_latencies: Vec<Duration>,
    contradictions: Vec<Contradiction>,
    explanation: Option<String>,
}

impl SetAnalysis {
    /// Returns the `q`-quantile (0 to 1) of the stable latencies, including zeros. Returns `None`
    /// if no element is stable.
    pub fn stable_latency(&self, q: f64) -> Option<Duration> {
        quantile(&self.stable_latencies, q)
    }

    /// Returns the `q`-quantile (0 to 1) of the upper bounds on the stable latencies. An element's
    /// bound is the time from when it became known until the completion of the first read that
    /// began after its last miss. The true convergence time lies between the stable latency and
    /// this bound, so a wide gap means that reads were infrequent.
    pub fn stable_latency_bound(&self, q: f64) -> Option<Duration> {
        quantile(&self.stable_bounds, q)
    }

    /// Returns the `q`-quantile (0 to 1) of how long lost elements remained readable.
    pub fn lost_latency(&self, q: f64) -> Option<Duration> {
        quantile(&self.lost_latencies, q)
    }
}

/// Checks a set history. `add_function` is the name (the `f` field) of the operations that add an
/// element, such as `broadcast`.
pub fn check(history: &History, add_function: &str) -> SetAnalysis {
    check_with_nodes(history, add_function, &|_| None)
}

/// A function that maps a client process to the name of its node, or to `None` if the node is
/// unknown.
pub type NodeOf<'a> = dyn Fn(Process) -> Option<String> + 'a;

/// Like `check`, but the explanation names nodes instead of processes.
pub fn check_with_nodes(
    history: &History,
    add_function: &str,
    node_of: &NodeOf<'_>,
) -> SetAnalysis {
    let mut elements = Elements::default();
    let mut reads = Vec::new();
    for op in history.clients() {
        match (op.kind, history.invocation(op)) {
            (Kind::Invoke, _) if op.f == add_function => elements.insert(&op.value, op.index),
            (Kind::Ok, Some(invocation)) if op.f == add_function => {
                elements.acknowledge(&invocation.value, op.index);
            }
            (Kind::Ok, Some(invocation)) if op.f == "read" => {
                reads.push(Read {
                    values: op.value.as_seq().unwrap_or_default(),
                    invocation: invocation.index,
                    completion: op.index,
                });
            }
            _ => {}
        }
    }
    elements.process_reads(reads);
    let first_final_read = history.clients().find(|op| op.f == "read" && op.is_final());
    let elements = elements.into_sorted(first_final_read.map(|op| op.index));
    report::analyze(history, add_function, elements, node_of)
}

impl Element<'_> {
    fn outcome(&self) -> Outcome {
        // `None` means that there is no such read, and compares less than any index.
        if self.is_missed_at_end {
            Outcome::Lost
        } else if self.last_present > self.last_absent {
            Outcome::Stable
        } else if self.known.is_some() && self.last_absent > self.known {
            Outcome::Lost
        } else {
            Outcome::NeverRead
        }
    }

    /// Returns the time from when the element became known until just after `read` began. Returns
    /// zero if `read` is `None` or began before the element became known.
    fn latency(&self, history: &History, read: Option<usize>) -> Duration {
        let time = |index: Option<usize>| index.and_then(|i| history.get(i)).map(|op| op.time);
        let end = time(read).map_or(Duration::ZERO, |time| time + Duration::from_nanos(1));
        let latency = end.saturating_sub(time(self.known).unwrap_or_default());
        Duration::from_millis(latency.as_millis() as u64)
    }
}
