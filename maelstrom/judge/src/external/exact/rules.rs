//! Checks the reads of a transaction against the transactions that precede it in a candidate commit order.

use foldhash::HashSet;

use super::level::Rule;
use super::observed::{Observed, Read};
use crate::check::txn::DataType;
use crate::check::txn::graph::Node;
use crate::check::txn::transaction::Key;

/// A read that failed to observe a required write.
pub(super) struct Violation {
    pub reader: Node,
    pub read: Read,
    pub missed: Node,
    /// The transactions through which the reader depends on `missed`.
    pub intermediates: Vec<Node>,
    /// Pairs of transactions in their current order. At least one pair must be swapped to repair
    /// the violation.
    pub pairs: Vec<(Node, Node)>,
}

/// How a transaction depends on an earlier transaction.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Dependency {
    /// The later transaction read a write of the earlier one.
    Read,
    /// The later transaction directly follows the earlier one in the same session.
    Session,
    /// The later transaction overwrote a value that the earlier one wrote.
    Write,
    /// The later transaction overwrote a value that the earlier one read.
    Anti,
}

/// The state of a traversal that follows a chain of dependencies backward from a reader.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Chain {
    /// At the reader.
    Start,
    /// At a transaction that the reader need not see.
    Intermediate,
    /// At an earlier transaction of the reader's session. The reader must see that transaction.
    OwnSession,
    /// At another transaction that the reader must see.
    Visible,
}

/// Returns the state after `dependency` is traversed, or `None` if `rule` ignores that dependency.
fn follow(rule: Rule, chain: Chain, dependency: Dependency) -> Option<Chain> {
    use {Chain::*, Dependency::*, Rule::*};
    Some(match (rule, chain, dependency) {
        (ReadAtomic | MonotonicAtomicView, Start, Read)
        | (UpdateAtomic, Start, Read | Write)
        | (Causal, _, Read | Session)
        | (ParallelSnapshot | MonotonicView, _, Read | Write)
        | (UpdateSerial, _, Read | Write | Anti)
        | (ReadYourWrites, _, Session)
        | (MonotonicReads, Intermediate, Read)
        | (MonotonicWrites | Pram, Intermediate | Visible, Session)
        | (WritesFollowReads, Intermediate | Visible, Read)
        | (Pram, OwnSession, Read) => Visible,
        (MonotonicReads, Start | Intermediate, Session)
        | (MonotonicWrites | WritesFollowReads | Pram, Start, Read)
        | (WritesFollowReads, Intermediate | Visible, Session) => Intermediate,
        (Pram, Start | OwnSession, Session) => OwnSession,
        _ => return None,
    })
}

/// A transaction that a chain has reached.
#[derive(Clone, Copy)]
struct Link {
    node: Node,
    chain: Chain,
    /// The index of the previous link.
    from: usize,
    /// The two transactions whose order creates this dependency, or `None` if that order is fixed.
    pair: Option<(Node, Node)>,
}

/// A prefix of a candidate order in which every read is allowed.
pub(super) struct Prefix {
    nodes: Vec<Node>,
    /// The position of each node of the prefix.
    positions: Vec<u32>,
    /// The writers of each key, in order.
    writers: Vec<Vec<Node>>,
    /// For each key, the update transactions that read the key, in commit order. Each reader is
    /// paired with the writer of the value that it read.
    readers: Vec<Vec<(Node, Option<Node>)>>,
    /// For each point in real time, the last-committed transaction among those that had completed
    /// by then.
    latest: Vec<Node>,
    /// The work so far, in reads and dependencies visited.
    pub steps: usize,
}

impl Prefix {
    pub fn new(observed: &Observed) -> Prefix {
        Prefix {
            nodes: Vec::new(),
            positions: vec![0; observed.nodes()],
            writers: vec![Vec::new(); observed.versions.len()],
            readers: vec![Vec::new(); observed.versions.len()],
            latest: vec![0; observed.time.moments()],
            steps: 0,
        }
    }

    pub fn len(&self) -> usize {
        self.nodes.len()
    }

    pub fn push(&mut self, node: Node, observed: &Observed) {
        self.positions[node] = self.nodes.len() as u32;
        self.nodes.push(node);
        let updates = observed.updates(node);
        self.steps += 1 + updates.len();
        for update in updates {
            self.writers[update.key as usize].push(node);
        }
        for read in observed
            .reads
            .of(node)
            .iter()
            .filter(|_| !updates.is_empty())
        {
            self.readers[read.key as usize].push((node, read.source));
        }
        if let Some(moment) = node.checked_sub(observed.is_committed.len()) {
            let earlier = moment.checked_sub(1).map(|moment| self.latest[moment]);
            let ended_txn = observed.time.ended_at(moment);
            self.latest[moment] = self
                .last(earlier.into_iter().chain([ended_txn]))
                .unwrap_or(ended_txn);
        }
    }

    pub fn truncate(&mut self, length: usize, observed: &Observed) {
        for node in self.nodes.drain(length.min(self.nodes.len())..) {
            let updates = observed.updates(node);
            for update in updates {
                self.writers[update.key as usize].pop();
            }
            for read in observed
                .reads
                .of(node)
                .iter()
                .filter(|_| !updates.is_empty())
            {
                self.readers[read.key as usize].pop();
            }
        }
    }

    /// Returns the violation, if any, that would result from appending `reader` to the prefix.
    pub fn violation(
        &mut self,
        reader: Node,
        observed: &Observed,
        rule: Rule,
    ) -> Option<Violation> {
        if matches!(rule, Rule::Uncommitted | Rule::Committed) {
            return None;
        }
        self.positions[reader] = self.nodes.len() as u32;
        for &read in observed.reads.of(reader) {
            self.steps += 1;
            let writers = &self.writers[read.key as usize];
            if writers.last().copied() == read.source {
                continue;
            }
            let next = read.source.map_or(0, |source| {
                writers.partition_point(|writer| self.positions[*writer] <= self.positions[source])
            });
            let stale = Violation {
                reader,
                read,
                missed: writers[next],
                intermediates: Vec::new(),
                pairs: Vec::new(),
            };
            let Some(mut violation) = self.forbid(stale, observed, rule) else {
                continue;
            };
            // The order of two appends to a list is fixed by the reads. Two writes to a register
            // can still be swapped.
            if let (Some(source), DataType::Register) = (read.source, observed.data) {
                violation.pairs.push((source, violation.missed));
            }
            return Some(violation);
        }
        None
    }

    /// Returns the violation if `rule` forbids this stale read. A stale read misses the next write
    /// to its key and all later writes.
    fn forbid(
        &mut self,
        mut stale: Violation,
        observed: &Observed,
        rule: Rule,
    ) -> Option<Violation> {
        let Violation { reader, read, .. } = stale;
        let sees_all = match rule {
            Rule::Serial => true,
            Rule::UpdateSerial if !observed.updates(reader).is_empty() => true,
            Rule::CursorStability => observed.update(reader, read.key)?.last > read.step,
            Rule::Prefix | Rule::MonotonicSnapshot | Rule::Snapshot => {
                return self.forbid_in_snapshot(stale, observed, rule);
            }
            _ => return self.forbid_by_chain(stale, observed, rule),
        };
        stale.pairs.push((stale.missed, reader));
        sees_all.then_some(stale)
    }

    /// Returns the violation if the reader's snapshot must include the missed write.
    fn forbid_in_snapshot(
        &mut self,
        mut stale: Violation,
        observed: &Observed,
        rule: Rule,
    ) -> Option<Violation> {
        let Violation { reader, missed, .. } = stale;
        let (reads, updates) = (observed.reads.of(reader), observed.updates(reader));
        self.steps += reads.len() + updates.len();
        let sources = reads
            .iter()
            .filter(|read| rule != Rule::MonotonicSnapshot || read.step < stale.read.step)
            .filter_map(|read| read.source);
        let start_moment = observed.time.moment_before(reader);
        let required = sources
            .chain(observed.session_predecessor(reader))
            .chain(start_moment.map(|moment| self.latest[moment]));
        let includes_missed = |end: &Node| self.positions[*end] >= self.positions[missed];
        let end = match self.last(required).filter(includes_missed) {
            Some(end) => end,
            None if rule == Rule::Snapshot => {
                let overwritten = updates
                    .iter()
                    .filter_map(|update| self.writers[update.key as usize].last().copied());
                let end = self.last(overwritten).filter(includes_missed)?;
                stale.pairs.push((end, reader));
                end
            }
            None => return None,
        };
        stale.pairs.extend((end != missed).then_some((missed, end)));
        stale.intermediates.push(end);
        Some(stale)
    }

    /// Returns the violation if a chain of dependencies leads from the reader back to a missed
    /// write.
    fn forbid_by_chain(
        &mut self,
        mut stale: Violation,
        observed: &Observed,
        rule: Rule,
    ) -> Option<Violation> {
        let start = self.positions[stale.missed];
        let mut links = vec![Link {
            node: stale.reader,
            chain: Chain::Start,
            from: 0,
            pair: None,
        }];
        let mut seen = HashSet::default();
        let mut at = 0;
        while let Some(&Link { node, chain, .. }) = links.get(at) {
            let must_be_visible = matches!(chain, Chain::Visible | Chain::OwnSession);
            if must_be_visible && observed.update(node, stale.read.key).is_some() {
                stale.missed = node;
                while at > 0 {
                    stale.intermediates.push(links[at].node);
                    stale.pairs.extend(links[at].pair);
                    at = links[at].from;
                }
                return Some(stale);
            }
            let is_monotonic = matches!(rule, Rule::MonotonicAtomicView | Rule::MonotonicView);
            let window = Window {
                start,
                mop_limit: if at == 0 && is_monotonic {
                    stale.read.step
                } else {
                    u32::MAX
                },
            };
            let mut steps = 1 + observed.reads.of(node).len() + observed.updates(node).len();
            use Dependency::*;
            for dependency in [Read, Session, Write, Anti] {
                let Some(chain) = follow(rule, chain, dependency) else {
                    continue;
                };
                let mut add = |node: Node, pair| {
                    steps += 4;
                    if self.positions[node] >= start && seen.insert((node, chain)) {
                        links.push(Link {
                            node,
                            chain,
                            from: at,
                            pair,
                        });
                    }
                };
                self.for_each_dependency(node, dependency, window, observed, &mut add);
            }
            self.steps += steps;
            at += 1;
        }
        None
    }

    /// Calls `add` for each transaction on which `node` has this kind of dependency. The second
    /// argument is the pair of transactions whose order creates the dependency, if that order can
    /// change.
    fn for_each_dependency(
        &self,
        node: Node,
        dependency: Dependency,
        window: Window,
        observed: &Observed,
        add: &mut impl FnMut(Node, Option<(Node, Node)>),
    ) {
        let is_in_window = |node: &Node| self.positions[*node] >= window.start;
        let updates = observed.updates(node).iter();
        let updated_keys = updates.filter_map(|it| (it.first < window.mop_limit).then_some(it.key));
        match dependency {
            Dependency::Read => {
                let reads = observed.reads.of(node).iter();
                for read in reads.take_while(|read| read.step < window.mop_limit) {
                    // A list shows every transaction that appended to it, not just the last one.
                    let appenders = &observed.versions[read.key as usize][..read.versions as usize];
                    let sources = read
                        .source
                        .into_iter()
                        .chain(appenders.iter().rev().skip(1).copied());
                    sources
                        .take_while(is_in_window)
                        .for_each(|it| add(it, None));
                }
            }
            Dependency::Session => {
                let previous = observed.session_predecessor(node);
                previous.into_iter().for_each(|it| add(it, None));
            }
            Dependency::Write => {
                for key in updated_keys {
                    let earlier = self.writers_before(key, node).iter().rev().copied();
                    for writer in earlier.take_while(is_in_window) {
                        add(writer, Some((writer, node)));
                    }
                }
            }
            Dependency::Anti => {
                for key in updated_keys {
                    let readers = &self.readers[key as usize];
                    let end =
                        readers.partition_point(|it| self.positions[it.0] < self.positions[node]);
                    let earlier = readers[..end].iter().rev();
                    for &(reader, source) in earlier.take_while(|it| is_in_window(&it.0)) {
                        add(reader, source.map(|source| (source, node)));
                    }
                }
            }
        }
    }

    fn writers_before(&self, key: Key, node: Node) -> &[Node] {
        let writers = &self.writers[key as usize];
        &writers[..writers.partition_point(|writer| self.positions[*writer] < self.positions[node])]
    }

    /// Returns the node that comes last in the order.
    fn last(&self, nodes: impl Iterator<Item = Node>) -> Option<Node> {
        nodes.max_by_key(|node| self.positions[*node])
    }
}

/// The bounds of the search for dependencies that are relevant to a read.
#[derive(Clone, Copy)]
struct Window {
    /// The position of the first write that the read missed.
    start: u32,
    /// How many of the dependent transaction's micro-operations to consider.
    mop_limit: u32,
}
