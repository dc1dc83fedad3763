//! Decides whether transactions satisfy the definition of a consistency model.
//!
//! Elle's method (module `check::txn`) infers dependencies between transactions and looks for
//! cycles. That method can miss violations. For example, it cannot order two blind writes unless
//! some read reveals their order. (A write is *blind* if its transaction did not read the key
//! first.)
//!
//! This module instead searches for a commit order in which the model allows every read. The search
//! starts with a *candidate order*, and repairs it by swapping transactions.
//!
//! - Module `level` represents each model as a `Level`, which says which writes a read must see.
//! - Module `observed` finds, for each read, the transaction that wrote the returned value.
//! - Module `rules` checks one transaction against its predecessors in the candidate order. It
//!   reports a violation if a read misses a write that the read must see. The violation lists pairs
//!   of transactions, and any valid order must swap at least one of these pairs.
//! - Module `precedence` maintains the candidate order, chooses pairs to swap, and backtracks.
//!
//! For read committed, read atomic, causal consistency and the session guarantees, a violation
//! lists at most one pair. With no alternative to try, the search never backtracks, and takes
//! polynomial time. Checking the stronger models is NP-complete (Biswas and Enea, "On the
//! Complexity of Checking Transactional Consistency", OOPSLA 2019).
//!
//! The initial candidate is the order in which the transactions completed. In a real database, that
//! order is close to the commit order.

mod level;
mod lists;
mod observed;
mod precedence;
mod rules;

use std::collections::BTreeSet;

use self::observed::{Observations, PrecheckError};
use self::precedence::{Precedence, Refutation};
use self::rules::{Prefix, Violation};
use eddy_checkers::check::Finding;
use eddy_checkers::check::findings::indented;
use eddy_checkers::check::txn::DataType;
use eddy_checkers::check::txn::Node;
use eddy_checkers::check::txn::Order;
use eddy_checkers::check::txn::format_transaction;
use eddy_checkers::check::txn::transaction::Transactions;
use eddy_checkers::edn::Value;
use eddy_checkers::history::History;

pub(crate) use self::level::Level;

/// An explanation lists at most this many transactions and at most this many reads.
const MAX_LISTED_ITEMS: usize = 12;

/// The result of a search.
#[derive(Debug)]
pub(crate) enum Decision {
    /// There is an order that satisfies the model.
    Holds,
    /// There is no such order.
    Violated(Finding),
    /// The history cannot be checked. The field gives the reason.
    Unknown(String),
    /// The search exhausted its step budget; see `Search::run`.
    OutOfSteps,
}

/// A search for a commit order. If the search exhausts its step budget, it can be resumed.
pub(crate) struct Search<'h> {
    txns: Transactions<'h>,
    level: Level,
    observations: Observations,
    /// The candidate commit order, and a graph of the constraints on that order. Most nodes of the
    /// graph are transactions. The remaining nodes represent points in real time.
    precedence: Precedence,
    /// The prefix of the candidate order that has already been checked and has no violation.
    prefix: Prefix,
    /// Every violation found so far. `precedence` refers to violations by their index in this list.
    violations: Vec<Violation>,
}

impl<'h> Search<'h> {
    /// Prepares a search. Every key starts with the value `initial`.
    ///
    /// # Errors
    ///
    /// Returns `Err(decision)` if the decision is already known, so that no search is needed.
    pub(super) fn new(
        history: &'h History,
        data_type: DataType,
        mut level: Level,
        initial: &Value,
    ) -> Result<Search<'h>, Decision> {
        let write_name = match data_type {
            DataType::List => "append",
            DataType::Register => "w",
        };
        let txns = Transactions::parse(history, write_name).map_err(Decision::Unknown)?;
        // Without invocation times, the real-time order is unknown, so fall back to process order.
        if level.order == Order::Realtime && !txns.has_invocations() {
            level.order = Order::Process;
        }
        let observations =
            Observations::new(&txns, data_type, level, initial).map_err(|error| match error {
                PrecheckError::Malformed(reason) => Decision::Unknown(reason),
                PrecheckError::Anomaly(finding) => Decision::Violated(finding),
            })?;
        let precedence =
            Precedence::new(observations.node_count(), &observations.fixed_edges(level))
                .map_err(|cycle| Decision::Violated(no_order_finding(&txns, level, cycle, &[])))?;
        Ok(Search {
            prefix: Prefix::new(&observations),
            txns,
            level,
            observations,
            precedence,
            violations: Vec::new(),
        })
    }

    /// Returns whether the writes to each key have distinct values, as Elle's method assumes.
    pub(super) fn has_unique_writes(&self) -> bool {
        self.observations.has_unique_writes
    }

    /// Continues the search until it has taken a total of `step_budget` steps. Visiting one
    /// ordering constraint or one read counts as a step.
    pub(super) fn run(&mut self, step_budget: usize) -> Decision {
        while let Some(node) = self.precedence.node_at(self.prefix.len()) {
            if self.precedence.steps + self.prefix.steps > step_budget {
                return self.unknown_if_ambiguous(Decision::OutOfSteps);
            }
            let Some(violation) =
                self.prefix
                    .find_violation(node, &self.observations, self.level.rule)
            else {
                self.prefix.push(node, &self.observations);
                continue;
            };
            let swap_result = self
                .precedence
                .swap_one_pair(&violation.pairs, self.violations.len());
            self.violations.push(violation);
            if let Err(refutation) = swap_result {
                return Decision::Violated(self.explain(refutation));
            }
            let unchanged_len = self.precedence.take_unchanged_prefix_len();
            self.prefix.truncate(unchanged_len, &self.observations);
        }
        self.unknown_if_ambiguous(Decision::Holds)
    }

    /// Returns `Unknown` if the history has an ambiguous read, and `decision` otherwise. A read is
    /// ambiguous if it returned a value that was written more than once. The search skips such
    /// reads, so it can still prove a violation, but it cannot prove that the model holds.
    fn unknown_if_ambiguous(&self, decision: Decision) -> Decision {
        let ambiguity = self.observations.ambiguity.clone();
        ambiguity.map_or(decision, Decision::Unknown)
    }

    fn explain(&self, refutation: Refutation) -> Finding {
        let history_index = |node: Node| self.txns.all[node].operation.index;
        let mut nodes = refutation.nodes;
        let mut reads = Vec::new();
        for violation in refutation
            .violation_indices
            .iter()
            .map(|violation_index| &self.violations[*violation_index])
        {
            let Violation {
                reader,
                read,
                missed,
                ..
            } = *violation;
            nodes.extend([reader, missed]);
            nodes.extend(read.source);
            nodes.extend(&violation.intermediates);
            let source = match read.source {
                Some(writer) => format!("as operation {} wrote it", history_index(writer)),
                None => "in its initial state".to_owned(),
            };
            let text = format!(
                "operation {} read key {} {source}, and did not see operation {} write it",
                history_index(reader),
                self.txns.keys[read.key as usize].to_prose(),
                history_index(missed),
            );
            if reads.len() < MAX_LISTED_ITEMS && !reads.contains(&text) {
                reads.push(text);
            }
        }
        no_order_finding(&self.txns, self.level, nodes, &reads)
    }
}

/// Builds the finding (the reported anomaly) for the transactions in `nodes`, which have no valid
/// order. `reads` describes some reads by these transactions. Every order contradicts at least one
/// of those reads. If the initial constraints already form a cycle, no search takes place, and
/// `reads` is empty.
fn no_order_finding(
    txns: &Transactions<'_>,
    level: Level,
    nodes: Vec<Node>,
    reads: &[String],
) -> Finding {
    let operations: Vec<_> = BTreeSet::from_iter(nodes)
        .into_iter()
        .filter_map(|node| Some(txns.all.get(node)?.operation))
        .collect();
    let lines = operations.iter().map(|operation| {
        let micro_ops = format_transaction(&operation.value);
        let index = operation.index;
        let process = operation.process;
        format!("operation {index} (process {process}): {micro_ops}")
    });
    let mut text = format!(
        "no order of these transactions satisfies {}:{}",
        level.name,
        indented(lines, MAX_LISTED_ITEMS)
    );
    if !reads.is_empty() {
        text += "\nEvery order contradicts one of these reads:";
        text += &indented(reads.iter(), MAX_LISTED_ITEMS);
    }
    let indices: Vec<usize> = operations.iter().map(|operation| operation.index).collect();
    Finding::new("no-valid-order", text, indices)
}
