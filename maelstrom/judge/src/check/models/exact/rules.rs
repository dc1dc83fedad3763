//! Checks a candidate commit order, one transaction at a time. Each transaction's reads must be
//! legal, given the transactions before it. The part of the order that has already been checked is
//! the *prefix*.
//!
//! The order is a sequence of `Node`s. A node is either a transaction or a *moment*. A moment marks
//! the point in real time at which some transaction completed.
//!
//! The *reader* is the transaction that is being checked. A read is *stale* if a transaction before
//! the reader has already overwritten the value that the read returned. The read has then *missed*
//! that transaction's write. A `Rule` specifies which writes a read must see, and so determines
//! which stale reads are forbidden.
//!
//! A *mop* (micro-operation) is a single read or write. An *update* summarizes all of a
//! transaction's writes to one key.

use foldhash::HashSet;

use super::level::Rule;
use super::observed::{Observations, Read};
use eddy_checkers::check::txn::DataType;
use eddy_checkers::check::txn::Node;
use eddy_checkers::check::txn::transaction::Key;

/// The work that is added to `Prefix::steps` for following one dependency.
const STEPS_PER_DEPENDENCY: usize = 4;

/// A stale read that the rule forbids.
pub(super) struct Violation {
    pub reader: Node,
    pub read: Read,
    /// The transaction whose write was missed.
    pub missed: Node,
    /// The transactions through which the reader depends on `missed`.
    pub intermediates: Vec<Node>,
    /// The orderings that cause the violation, as `(earlier, later)` pairs of transactions. To
    /// avoid the violation, a candidate order must reverse at least one of these pairs.
    pub pairs: Vec<(Node, Node)>,
}

impl Violation {
    /// Adds the chain of dependencies that leads from the reader, `links[0]`, to `links[end]`.
    fn add_chain(&mut self, links: &[Link], end: usize) {
        let mut index = end;
        while index > 0 {
            let link = links[index];
            self.intermediates.push(link.node);
            if let Some(pair) = link.pair {
                self.pairs.push(pair);
            }
            index = link.previous_link;
        }
    }
}

/// How a transaction depends on an earlier transaction.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Dependency {
    /// The later transaction read a value that the earlier one wrote.
    Read,
    /// The later transaction directly follows the earlier one in the same session.
    Session,
    /// The later transaction overwrote a value that the earlier one wrote.
    Write,
    /// The later transaction overwrote a value that the earlier one read.
    Anti,
}

/// The state of a traversal. The traversal starts at the reader and follows a chain of dependencies
/// backward.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum ChainState {
    /// At the reader.
    Start,
    /// At a transaction that the reader does not have to see. The chain may continue from here.
    Intermediate,
    /// At an earlier transaction of the reader's session. The reader must see that transaction.
    OwnSession,
    /// At any other transaction that the reader must see.
    Visible,
}

/// Returns the state after `dependency` is traversed, or `None` if `rule` ignores that dependency.
fn next_chain_state(rule: Rule, state: ChainState, dependency: Dependency) -> Option<ChainState> {
    use {ChainState::*, Dependency::*, Rule::*};
    match rule {
        ReadAtomic | MonotonicAtomicView => match (state, dependency) {
            (Start, Read) => Some(Visible),
            _ => None,
        },
        UpdateAtomic => match (state, dependency) {
            (Start, Read | Write) => Some(Visible),
            _ => None,
        },
        // These rules are transitive, so the state does not matter.
        Causal => matches!(dependency, Read | Session).then_some(Visible),
        ParallelSnapshot | MonotonicView => matches!(dependency, Read | Write).then_some(Visible),
        UpdateSerial => matches!(dependency, Read | Write | Anti).then_some(Visible),
        ReadYourWrites => matches!(dependency, Session).then_some(Visible),
        MonotonicReads => match (state, dependency) {
            (Start | Intermediate, Session) => Some(Intermediate),
            (Intermediate, Read) => Some(Visible),
            _ => None,
        },
        MonotonicWrites => match (state, dependency) {
            (Start, Read) => Some(Intermediate),
            (Intermediate | Visible, Session) => Some(Visible),
            _ => None,
        },
        WritesFollowReads => match (state, dependency) {
            (Start, Read) | (Intermediate | Visible, Session) => Some(Intermediate),
            (Intermediate | Visible, Read) => Some(Visible),
            _ => None,
        },
        Pram => match (state, dependency) {
            (Start | OwnSession, Session) => Some(OwnSession),
            (Start, Read) => Some(Intermediate),
            (OwnSession, Read) | (Intermediate | Visible, Session) => Some(Visible),
            _ => None,
        },
        _ => None,
    }
}

/// One link in a chain of dependencies: a transaction that the traversal has reached.
#[derive(Clone, Copy)]
struct Link {
    node: Node,
    state: ChainState,
    /// The index of the link from which the traversal reached this link.
    previous_link: usize,
    /// The two transactions whose order creates the dependency between the previous link and this
    /// link. `None` if that dependency exists in every candidate order.
    pair: Option<(Node, Node)>,
}

/// The part of a candidate order that has been checked so far. It contains no violations.
pub(super) struct Prefix {
    nodes: Vec<Node>,
    /// For each node in the prefix, its index in `nodes`.
    positions: Vec<u32>,
    /// For each key, the transactions that wrote it, in commit order.
    writers: Vec<Vec<Node>>,
    /// For each key, the transactions that read it, in commit order. Read-only transactions are
    /// omitted. Each transaction is paired with the *source* of its read, which is the transaction
    /// that wrote the value. The source is `None` for the initial value.
    readers: Vec<Vec<(Node, Option<Node>)>>,
    /// Indexed by moment. Among the transactions that had completed by that moment, the entry is
    /// the one that comes last in the commit order.
    last_txn_at_moment: Vec<Node>,
    /// A measure of the work done so far. It grows with each read and each dependency that is
    /// visited.
    pub steps: usize,
}

impl Prefix {
    pub(super) fn new(observations: &Observations) -> Prefix {
        Prefix {
            nodes: Vec::new(),
            positions: vec![0; observations.node_count()],
            writers: vec![Vec::new(); observations.versions.len()],
            readers: vec![Vec::new(); observations.versions.len()],
            last_txn_at_moment: vec![0; observations.real_time.moment_count()],
            steps: 0,
        }
    }

    pub(super) fn len(&self) -> usize {
        self.nodes.len()
    }

    pub(super) fn push(&mut self, node: Node, observations: &Observations) {
        self.positions[node] = self.nodes.len() as u32;
        self.nodes.push(node);
        let updates = observations.updates(node);
        self.steps += 1 + updates.len();
        for update in updates {
            self.writers[update.key as usize].push(node);
        }
        if !updates.is_empty() {
            for read in observations.reads.get(node) {
                self.readers[read.key as usize].push((node, read.source));
            }
        }
        // The node numbers of moments start after those of transactions. `is_committed.len()` is
        // the number of transactions.
        if let Some(moment) = node.checked_sub(observations.is_committed.len()) {
            let earlier = moment
                .checked_sub(1)
                .map(|moment| self.last_txn_at_moment[moment]);
            let ended_txn = observations.real_time.transaction_ending_at(moment);
            self.last_txn_at_moment[moment] = self
                .last_in_order(earlier.into_iter().chain([ended_txn]))
                .unwrap_or(ended_txn);
        }
    }

    pub(super) fn truncate(&mut self, length: usize, observations: &Observations) {
        for node in self.nodes.drain(length.min(self.nodes.len())..) {
            let updates = observations.updates(node);
            for update in updates {
                self.writers[update.key as usize].pop();
            }
            if !updates.is_empty() {
                for read in observations.reads.get(node) {
                    self.readers[read.key as usize].pop();
                }
            }
        }
    }

    /// Returns the violation, if any, that would result from appending `reader` to the prefix.
    pub(super) fn find_violation(
        &mut self,
        reader: Node,
        observations: &Observations,
        rule: Rule,
    ) -> Option<Violation> {
        if matches!(rule, Rule::Uncommitted | Rule::Committed) {
            return None;
        }
        self.positions[reader] = self.nodes.len() as u32;
        for &read in observations.reads.get(reader) {
            self.steps += 1;
            let writers = &self.writers[read.key as usize];
            if writers.last().copied() == read.source {
                continue;
            }
            let next_writer_index = read.source.map_or(0, |source| {
                writers.partition_point(|writer| self.positions[*writer] <= self.positions[source])
            });
            let stale_read = Violation {
                reader,
                read,
                missed: writers[next_writer_index],
                intermediates: Vec::new(),
                pairs: Vec::new(),
            };
            let Some(mut violation) = self.check_stale_read(stale_read, observations, rule) else {
                continue;
            };
            // For a register, moving the missed write before the read's source would also avoid the
            // violation. For a list, such a move is impossible, because the reads determine the
            // order of the appends.
            if let (Some(source), DataType::Register) = (read.source, observations.data_type) {
                violation.pairs.push((source, violation.missed));
            }
            return Some(violation);
        }
        None
    }

    /// Decides whether `rule` forbids a stale read. If so, returns `stale_read` with its `pairs`
    /// filled in. Otherwise returns `None`. On entry, `stale_read.missed` must be the first
    /// transaction whose write was missed.
    fn check_stale_read(
        &mut self,
        mut stale_read: Violation,
        observations: &Observations,
        rule: Rule,
    ) -> Option<Violation> {
        let Violation { reader, read, .. } = stale_read;
        let must_see_all_writes = match rule {
            Rule::Serial => true,
            Rule::UpdateSerial if !observations.updates(reader).is_empty() => true,
            Rule::CursorStability => {
                observations.find_update(reader, read.key)?.last_mop_index > read.mop_index
            }
            Rule::Prefix | Rule::MonotonicSnapshot | Rule::Snapshot => {
                return self.check_snapshot(stale_read, observations, rule);
            }
            _ => return self.check_dependency_chains(stale_read, observations, rule),
        };
        stale_read.pairs.push((stale_read.missed, reader));
        must_see_all_writes.then_some(stale_read)
    }

    /// Returns the violation if the reader's snapshot must include the missed write. A snapshot
    /// contains all transactions up to some position in the order. It must include every
    /// transaction that the reader is required to see.
    fn check_snapshot(
        &mut self,
        mut stale_read: Violation,
        observations: &Observations,
        rule: Rule,
    ) -> Option<Violation> {
        let Violation { reader, missed, .. } = stale_read;
        let reads = observations.reads.get(reader);
        let updates = observations.updates(reader);
        self.steps += reads.len() + updates.len();
        let sources = reads
            .iter()
            .filter(|read| {
                rule != Rule::MonotonicSnapshot || read.mop_index < stale_read.read.mop_index
            })
            .filter_map(|read| read.source);
        let start_moment = observations.real_time.moment_before(reader);
        let required_txns = sources
            .chain(observations.session_predecessor(reader))
            .chain(start_moment.map(|moment| self.last_txn_at_moment[moment]));
        let includes_missed =
            |snapshot_end: &Node| self.positions[*snapshot_end] >= self.positions[missed];
        let snapshot_end = match self.last_in_order(required_txns).filter(includes_missed) {
            Some(snapshot_end) => snapshot_end,
            None if rule == Rule::Snapshot => {
                let overwritten_txns = updates
                    .iter()
                    .filter_map(|update| self.writers[update.key as usize].last().copied());
                let snapshot_end = self
                    .last_in_order(overwritten_txns)
                    .filter(includes_missed)?;
                stale_read.pairs.push((snapshot_end, reader));
                snapshot_end
            }
            None => return None,
        };
        if snapshot_end != missed {
            stale_read.pairs.push((missed, snapshot_end));
        }
        stale_read.intermediates.push(snapshot_end);
        Some(stale_read)
    }

    /// Returns the violation if a chain of dependencies leads from the reader back to a missed
    /// write.
    fn check_dependency_chains(
        &mut self,
        mut stale_read: Violation,
        observations: &Observations,
        rule: Rule,
    ) -> Option<Violation> {
        let first_missed_position = self.positions[stale_read.missed];
        let mut links = vec![Link {
            node: stale_read.reader,
            state: ChainState::Start,
            previous_link: 0,
            pair: None,
        }];
        let mut seen = HashSet::default();
        let mut link_index = 0;
        while let Some(&Link { node, state, .. }) = links.get(link_index) {
            let must_be_visible = matches!(state, ChainState::Visible | ChainState::OwnSession);
            if must_be_visible
                && observations
                    .find_update(node, stale_read.read.key)
                    .is_some()
            {
                stale_read.missed = node;
                stale_read.add_chain(&links, link_index);
                return Some(stale_read);
            }
            let is_monotonic = matches!(rule, Rule::MonotonicAtomicView | Rule::MonotonicView);
            let window = DependencyWindow {
                start: first_missed_position,
                mop_limit: if link_index == 0 && is_monotonic {
                    stale_read.read.mop_index
                } else {
                    u32::MAX
                },
            };
            let mut steps =
                1 + observations.reads.get(node).len() + observations.updates(node).len();
            use Dependency::*;
            for dependency in [Read, Session, Write, Anti] {
                let Some(state) = next_chain_state(rule, state, dependency) else {
                    continue;
                };
                let mut add_link = |node: Node, pair| {
                    steps += STEPS_PER_DEPENDENCY;
                    if self.positions[node] >= first_missed_position && seen.insert((node, state)) {
                        links.push(Link {
                            node,
                            state,
                            previous_link: link_index,
                            pair,
                        });
                    }
                };
                self.for_each_dependency(node, dependency, window, observations, &mut add_link);
            }
            self.steps += steps;
            link_index += 1;
        }
        None
    }

    /// Calls `visit` for each transaction that `node` depends on. Only dependencies of the given
    /// kind count. `visit` also receives the two transactions whose order creates the dependency,
    /// or `None` if the dependency exists in every candidate order.
    fn for_each_dependency(
        &self,
        node: Node,
        dependency: Dependency,
        window: DependencyWindow,
        observations: &Observations,
        visit: &mut impl FnMut(Node, Option<(Node, Node)>),
    ) {
        let is_in_window = |node: &Node| self.positions[*node] >= window.start;
        let updated_keys = observations
            .updates(node)
            .iter()
            .filter_map(|update| (update.first_mop_index < window.mop_limit).then_some(update.key));
        match dependency {
            Dependency::Read => {
                let reads = observations.reads.get(node).iter();
                for read in reads.take_while(|read| read.mop_index < window.mop_limit) {
                    // A read of a list depends on the appender of every returned element, not just
                    // on the last appender.
                    let appenders =
                        &observations.versions[read.key as usize][..read.version_count as usize];
                    let sources = read
                        .source
                        .into_iter()
                        .chain(appenders.iter().rev().skip(1).copied());
                    for source in sources.take_while(is_in_window) {
                        visit(source, None);
                    }
                }
            }
            Dependency::Session => {
                let previous = observations.session_predecessor(node);
                if let Some(predecessor) = previous {
                    visit(predecessor, None);
                }
            }
            Dependency::Write => {
                for key in updated_keys {
                    let earlier = self.writers_before(key, node).iter().rev().copied();
                    for writer in earlier.take_while(is_in_window) {
                        visit(writer, Some((writer, node)));
                    }
                }
            }
            Dependency::Anti => {
                for key in updated_keys {
                    let readers = &self.readers[key as usize];
                    let end = readers.partition_point(|(reader, _)| {
                        self.positions[*reader] < self.positions[node]
                    });
                    let earlier = readers[..end].iter().rev();
                    for &(reader, source) in earlier.take_while(|(reader, _)| is_in_window(reader))
                    {
                        visit(reader, source.map(|source| (source, node)));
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
    fn last_in_order(&self, nodes: impl Iterator<Item = Node>) -> Option<Node> {
        nodes.max_by_key(|node| self.positions[*node])
    }
}

/// Limits the search for dependencies to those that can affect a stale read.
#[derive(Clone, Copy)]
struct DependencyWindow {
    /// The position of the first transaction whose write was missed. Earlier transactions are
    /// ignored.
    start: u32,
    /// The number of micro-operations to consider, counted from the start of the transaction.
    /// Dependencies that arise from later micro-operations are ignored.
    mop_limit: u32,
}
