//! Decides whether transactions satisfy the definition of a consistency model.
//!
//! Elle's method (module `check::txn`) infers dependencies between transactions and looks for
//! cycles. A history without such a cycle can still violate the model, because no read may reveal
//! the order of blind writes (writes that do not follow a read of their key). This module looks for
//! a witness instead: a commit order in which every read is allowed.
//!
//! - Module `level` maps each model to a rule for the writes that a read must see.
//! - Module `observed` resolves each read to the transaction that wrote its value.
//! - Module `rules` checks one transaction against its predecessors in the order. If a read misses
//!   a write that it must see, the resulting violation lists pairs of transactions. At least one
//!   pair must be swapped to repair it.
//! - Module `precedence` maintains the order, chooses pairs to swap, and backtracks.
//!
//! For read committed, read atomic, causal consistency and the session guarantees, a violation has
//! at most one pair. The search then never backtracks, and takes polynomial time. Checking the
//! stronger models is NP-complete (Biswas and Enea, "On the Complexity of Checking Transactional
//! Consistency", OOPSLA 2019). The search starts from the order of completions, which is close to
//! the commit order of a real database.

mod level;
mod lists;
mod observed;
mod precedence;
mod rules;

use std::collections::BTreeSet;

use self::observed::{Observations, PrecheckError};
use self::precedence::{Precedence, Refutation};
use self::rules::{Prefix, Violation};
use crate::check::Finding;
use crate::check::findings::indented;
use crate::check::txn::DataType;
use crate::check::txn::anomaly::Order;
use crate::check::txn::graph::Node;
use crate::check::txn::transaction::Transactions;
use crate::check::txn::words::format_transaction;
use crate::edn::Value;
use crate::history::History;

pub(in crate::external) use self::level::Level;

/// The maximum number of transactions, and of reads, that an explanation lists.
const MAX_LISTED_ITEMS: usize = 12;

/// The result of a search.
#[derive(Debug)]
pub(in crate::external) enum Decision {
    /// There is an order that satisfies the model.
    Holds,
    /// There is no such order.
    Violated(Finding),
    /// The history cannot be checked, for this reason.
    Unknown(String),
    /// The search exhausted its work budget; see `Search::run`.
    OutOfSteps,
}

/// A search for a commit order, which can be resumed after its step budget runs out.
pub(in crate::external) struct Search<'h> {
    txns: Transactions<'h>,
    level: Level,
    observations: Observations,
    /// The candidate commit order, and the constraints on it. A `Node` is a transaction, or an
    /// auxiliary node for a point in real time.
    precedence: Precedence,
    /// The part of the candidate order that has been checked and has no violation.
    prefix: Prefix,
    /// Every violation so far. `precedence` refers to violations by their index in this list.
    violations: Vec<Violation>,
}

impl<'h> Search<'h> {
    /// Prepares a search. Every key starts with the value `initial`.
    ///
    /// # Errors
    ///
    /// Returns `Err` with the final decision if no search is needed.
    pub fn new(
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

    /// Returns whether each value is written to a key at most once, as Elle's method assumes.
    pub fn has_unique_writes(&self) -> bool {
        self.observations.has_unique_writes
    }

    /// Continues the search until it has taken a total of `step_budget` steps. A step is a unit of
    /// work: it visits one ordering constraint or one read.
    pub fn run(&mut self, step_budget: usize) -> Decision {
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

    /// Returns `decision`, or `Unknown` if some reads are ambiguous because several writes have
    /// their value. The search skips such reads, so it can prove a violation, but cannot prove that
    /// the model holds.
    fn unknown_if_ambiguous(&self, decision: Decision) -> Decision {
        let ambiguity = self.observations.ambiguity.clone();
        ambiguity.map_or(decision, Decision::Unknown)
    }

    fn explain(&self, refutation: Refutation) -> Finding {
        let index = |node: Node| self.txns.all[node].operation.index;
        let (mut nodes, mut reads) = (refutation.nodes, Vec::new());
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
                Some(writer) => format!("as operation {} wrote it", index(writer)),
                None => "in its initial state".to_owned(),
            };
            let text = format!(
                "operation {} read key {} {source}, and did not see operation {} write it",
                index(reader),
                self.txns.keys[read.key as usize].words(),
                index(missed),
            );
            if reads.len() < MAX_LISTED_ITEMS && !reads.contains(&text) {
                reads.push(text);
            }
        }
        no_order_finding(&self.txns, self.level, nodes, &reads)
    }
}

/// Builds the finding for transactions that have no valid order. `reads` describes some of their
/// reads, of which every order contradicts at least one. It is empty if the transactions form a
/// cycle without any search.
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
        let (index, process) = (operation.index, operation.process);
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
