//! A brute-force reference checker (an *oracle*) for transactional consistency models. It tries
//! every commit order, and tests each order against the definition of a model.

use std::collections::BTreeSet;

use rand::RngExt;
use rand_chacha::ChaCha8Rng;

use super::settings::INITIAL_VALUE;
use super::{Case, Span, exists_execution, random_spans, respects, to_edn};
use crate::check::models::Options;
use eddy_checkers::check::Verdict;
use eddy_checkers::check::txn::model_names;
use eddy_checkers::edn::Value;
use eddy_checkers::history::Kind;

/// One read or write within a transaction. Values are always represented as lists. A register's
/// value is a list of at most one element, and the initial value is the empty list.
#[derive(Clone, Debug)]
pub(super) struct Step {
    pub is_read: bool,
    pub key: usize,
    pub value: Vec<usize>,
}

pub(super) struct TxnHistory {
    /// Whether the keys hold lists rather than registers.
    pub is_list: bool,
    /// The process, time interval and outcome of each transaction.
    pub spans: Vec<Span>,
    /// The steps of each transaction.
    pub steps: Vec<Vec<Step>>,
}

/// A read, and the version of its key that it observed.
struct Read {
    /// The index of the reading transaction.
    txn: usize,
    /// The index of the read within its transaction.
    step: usize,
    key: usize,
    /// The read reflects the first `version_count` writers of the key, in commit order.
    version_count: usize,
}

/// A binary relation on up to eight transactions, stored as a bit matrix. Bit `b` of row `a` is set
/// if the relation contains the pair `(a, b)`.
#[derive(Clone, Copy, Default, PartialEq)]
struct Relation([u8; 8]);

impl Relation {
    fn from_predicate(txns: &[usize], is_related: impl Fn(usize, usize) -> bool) -> Relation {
        let mut rows = [0; 8];
        for (&a, &b) in txns.iter().flat_map(|a| txns.iter().map(move |b| (a, b))) {
            rows[a] |= u8::from(a != b && is_related(a, b)) << b;
        }
        Relation(rows)
    }

    fn contains(self, a: usize, b: usize) -> bool {
        self.0[a] >> b & 1 == 1
    }

    fn union(self, other: Relation) -> Relation {
        Relation(std::array::from_fn(|a| self.0[a] | other.0[a]))
    }

    fn compose(self, next: Relation) -> Relation {
        let row = |a| {
            (0..8)
                .filter(|b| self.contains(a, *b))
                .fold(0, |row, b| row | next.0[b])
        };
        Relation(std::array::from_fn(row))
    }

    /// Returns the union of this relation and its composition with `next`.
    fn optionally_compose(self, next: Relation) -> Relation {
        self.union(self.compose(next))
    }

    fn transitive_closure(self) -> Relation {
        // Each round doubles the length of the paths covered, so three rounds suffice for eight
        // transactions.
        (0..3).fold(self, |relation, _| relation.optionally_compose(relation))
    }

    fn is_acyclic(self) -> bool {
        let closure = self.transitive_closure();
        (0..8).all(|a| !closure.contains(a, a))
    }
}

impl TxnHistory {
    /// Returns the values that a transaction writes to `key` in its first `step_count` steps.
    fn written_values(&self, txn: usize, key: usize, step_count: usize) -> Vec<usize> {
        let writes = self.steps[txn]
            .iter()
            .take(step_count)
            .filter(|step| !step.is_read && step.key == key);
        writes.map(|write| write.value[0]).collect()
    }

    fn writes_key(&self, txn: usize, key: usize, step_count: usize) -> bool {
        !self.written_values(txn, key, step_count).is_empty()
    }

    fn writers(&self, order: &[usize], key: usize) -> Vec<usize> {
        order
            .iter()
            .copied()
            .filter(|txn| self.writes_key(*txn, key, usize::MAX))
            .collect()
    }

    /// Returns the value of `key` after a series of writes. The transactions in `writers` write
    /// first, and the values in `own_writes` are written last.
    fn value_after(&self, writers: &[usize], key: usize, own_writes: &[usize]) -> Vec<usize> {
        let written_values = writers
            .iter()
            .flat_map(|txn| self.written_values(*txn, key, usize::MAX));
        let all_values: Vec<usize> = written_values.chain(own_writes.iter().copied()).collect();
        if self.is_list {
            all_values
        } else {
            Vec::from_iter(all_values.last().copied())
        }
    }

    /// Returns the reads of all successful transactions, as
    /// `(transaction index, step index, step)`.
    fn reads(&self) -> impl Iterator<Item = (usize, usize, &Step)> {
        let ok_txns = (0..self.spans.len()).filter(|txn| self.spans[*txn].outcome == Kind::Ok);
        ok_txns
            .flat_map(|txn| {
                self.steps[txn]
                    .iter()
                    .enumerate()
                    .map(move |(step_index, step)| (txn, step_index, step))
            })
            .filter(|(.., step)| step.is_read)
    }

    /// Finds the version that each read observed. A read may observe only transactions that precede
    /// its own transaction in `order`. Returns `None` if some read matches no such version.
    fn find_observed_versions(&self, order: &[usize]) -> Option<Vec<Read>> {
        let mut reads = Vec::new();
        for (txn, step, &Step { key, ref value, .. }) in self.reads() {
            let earlier_writers = self.writers(
                &order[..order.iter().position(|candidate| *candidate == txn)?],
                key,
            );
            let own_writes = self.written_values(txn, key, step);
            // If the transaction has already written the key, that write follows all earlier
            // versions. The read must then reflect all of those versions.
            let min_version_count = if own_writes.is_empty() {
                0
            } else {
                earlier_writers.len()
            };
            let version_count = (min_version_count..=earlier_writers.len())
                .find(|n| self.value_after(&earlier_writers[..*n], key, &own_writes) == *value)?;
            // If a transaction reads a register that it has already written, the read observes no
            // other transaction.
            if self.is_list || own_writes.is_empty() {
                reads.push(Read {
                    txn,
                    step,
                    key,
                    version_count,
                });
            }
        }
        Some(reads)
    }

    /// Checks the `read-uncommitted` model. If the reads show that one committed write preceded
    /// another, the earlier writer must also come first in `order`.
    fn has_no_dirty_write(&self, order: &[usize]) -> bool {
        let position = |txn: usize| order.iter().position(|candidate| *candidate == txn);
        self.reads().all(|(txn, step, read)| {
            let writer = |value: &usize| {
                (0..self.spans.len()).find(|candidate| {
                    self.written_values(*candidate, read.key, usize::MAX)
                        .contains(value)
                })
            };
            let Some(writers) = read.value.iter().map(writer).collect::<Option<Vec<_>>>() else {
                return false;
            };
            let has_failed = |txn: usize| self.spans[txn].outcome == Kind::Fail;
            let committed_values: Vec<usize> = read
                .value
                .iter()
                .zip(&writers)
                .filter(|(_, writer)| !has_failed(**writer))
                .map(|(value, _)| *value)
                .collect();
            if writers
                .iter()
                .any(|writer| !has_failed(*writer) && position(*writer).is_none())
            {
                return false;
            }
            if self.is_list {
                // A list must have no duplicates, and its committed elements must be a prefix of
                // the final list.
                return BTreeSet::from_iter(&read.value).len() == read.value.len()
                    && self
                        .value_after(order, read.key, &[])
                        .starts_with(&committed_values);
            }
            // Suppose that transaction B reads the last value that transaction A wrote to a
            // register. If B then overwrites that value, A must commit before B.
            let is_first_access = self.steps[txn][..step]
                .iter()
                .all(|earlier_step| earlier_step.key != read.key);
            let reads_last_write = !committed_values.is_empty()
                && self.value_after(&writers, read.key, &[]) == committed_values;
            !(is_first_access && reads_last_write && self.writes_key(txn, read.key, usize::MAX))
                || position(writers[0]) <= position(txn)
        })
    }

    /// Returns whether some commit order satisfies the named consistency model.
    pub(super) fn holds(&self, name: &str) -> bool {
        let name = canonical_name(name);
        exists_execution(
            &self.spans,
            // No precedence constraints apply here, because `satisfies` checks them.
            |_, _| false,
            |order| self.satisfies(name, order),
        )
    }

    fn satisfies(&self, name: &str, order: &[usize]) -> bool {
        let is_session_ordered =
            |a: usize, b: usize| self.spans[a].precedes_in_session(self.spans[b]);
        let (required_order, name) = match (
            name.strip_prefix("strong-session-"),
            name.strip_prefix("strong-"),
        ) {
            (Some(name), _) => (Relation::from_predicate(order, is_session_ordered), name),
            (_, Some(name)) => (
                Relation::from_predicate(order, |a, b| self.spans[a].precedes(self.spans[b])),
                name,
            ),
            _ => (Relation::default(), name),
        };
        if !respects(order, |a, b| required_order.contains(a, b)) {
            return false;
        }
        if name == "read-uncommitted" {
            return self.has_no_dirty_write(order);
        }
        let Some(reads) = self.find_observed_versions(order) else {
            return false;
        };
        // A history has at most three keys.
        let writers = [0, 1, 2].map(|key| self.writers(order, key));
        let missed_writers = |read: &Read| writers[read.key][read.version_count..].to_vec();
        let observes = |read: &Read, txn: usize| {
            let visible_writers = &writers[read.key][..read.version_count];
            visible_writers.last() == Some(&txn) || (self.is_list && visible_writers.contains(&txn))
        };
        let commit_order = Relation::from_predicate(order, |a, b| {
            order.iter().find(|txn| [a, b].contains(txn)) == Some(&a)
        });
        // As in the literature, `wr`, `ww` and `rw` are the write-read, write-write and read-write
        // dependencies, and `so` is the session order. For a pair `(a, b)`, `wr_before_step` and
        // `ww_before_step` consider only the first `step_count` steps of `b`.
        let wr_before_step = |step_count: usize| {
            Relation::from_predicate(order, |a, b| {
                reads
                    .iter()
                    .any(|read| read.txn == b && read.step < step_count && observes(read, a))
            })
        };
        let ww_before_step = |step_count: usize| {
            let conflict = |a, b| {
                (0..3).any(|key| writers[key].contains(&a) && self.writes_key(b, key, step_count))
            };
            Relation::from_predicate(order, |a, b| commit_order.contains(a, b) && conflict(a, b))
        };
        let wr = wr_before_step(usize::MAX);
        let ww = ww_before_step(usize::MAX);
        let rw = Relation::from_predicate(order, |a, b| {
            reads
                .iter()
                .any(|read| read.txn == a && missed_writers(read).contains(&b))
        });
        // A pair `(a, b)` in `visible` means that transaction `b` must see the writes of
        // transaction `a`. `read_sees` returns whether one read meets this requirement.
        let read_sees = |read: &Read, visible: Relation| {
            missed_writers(read)
                .iter()
                .all(|writer| !visible.contains(*writer, read.txn))
        };
        let all_reads_see = |visible: Relation| reads.iter().all(|read| read_sees(read, visible));
        // Like `all_reads_see`, but the relation depends on the step index of the read.
        let all_reads_see_per_step = |visible: &dyn Fn(usize) -> Relation| {
            reads.iter().all(|read| read_sees(read, visible(read.step)))
        };
        let so = Relation::from_predicate(order, is_session_ordered);
        let holds_with_session_order =
            |visible| respects(order, is_session_ordered) && all_reads_see(visible);
        let dependencies = wr.union(ww).union(required_order);
        match name {
            "read-committed" => true,
            "cursor-stability" => reads.iter().all(|read| {
                let later_steps = &self.steps[read.txn][read.step..];
                !later_steps
                    .iter()
                    .any(|step| !step.is_read && step.key == read.key)
                    || read_sees(read, commit_order)
            }),
            "monotonic-atomic-view" => all_reads_see_per_step(&wr_before_step),
            "monotonic-view" => all_reads_see_per_step(&|step| {
                let direct_dependencies = wr_before_step(step).union(ww_before_step(step));
                direct_dependencies.union(
                    dependencies
                        .transitive_closure()
                        .compose(direct_dependencies),
                )
            }),
            "monotonic-snapshot-read" => all_reads_see_per_step(&|step| {
                wr_before_step(step).union(commit_order.compose(wr_before_step(step)))
            }),
            "read-atomic" => all_reads_see(wr),
            "update-atomic" => all_reads_see(dependencies),
            "causal-cerone" => all_reads_see(wr.transitive_closure()),
            "causal" => holds_with_session_order(wr.union(so).transitive_closure()),
            "prefix" => all_reads_see(wr.union(commit_order.compose(wr))),
            "parallel-snapshot-isolation" | "consistent-view" | "forward-consistent-view" => {
                all_reads_see(dependencies.transitive_closure())
            }
            // Under snapshot isolation, every cycle must contain two adjacent `rw` dependencies
            // (Cerone and Gotsman).
            "snapshot-isolation" => dependencies.optionally_compose(rw).is_acyclic(),
            "update-serializable" => order.iter().all(|&txn| {
                let is_included = |other: usize| {
                    other == txn || writers.iter().any(|writers| writers.contains(&other))
                };
                Relation::from_predicate(order, |a, b| {
                    is_included(a) && is_included(b) && dependencies.union(rw).contains(a, b)
                })
                .is_acyclic()
            }),
            "repeatable-read" => dependencies.union(rw).is_acyclic(),
            "serializable" | "view-serializable" | "1SR" => all_reads_see(commit_order),
            "read-your-writes" => holds_with_session_order(so),
            "monotonic-reads" => holds_with_session_order(wr.compose(so)),
            "monotonic-writes" => holds_with_session_order(so.compose(wr)),
            "writes-follow-reads" => {
                holds_with_session_order(wr.optionally_compose(so).transitive_closure().compose(wr))
            }
            "PRAM" => holds_with_session_order(
                so.union(so.compose(wr).optionally_compose(so))
                    .union(wr.compose(so)),
            ),
            _ => panic!("{name} has no oracle"),
        }
    }

    /// Generates a random history. Its transactions read from snapshots that may be stale or
    /// incomplete, and a read occasionally returns a wrong value.
    fn generate(is_list: bool, rng: &mut ChaCha8Rng) -> TxnHistory {
        let spans = random_spans(rng, 5);
        let txn_count = spans.len();
        let key_count = rng.random_range(1..=3);
        let mut txns = TxnHistory {
            is_list,
            spans,
            steps: Vec::new(),
        };
        for txn in 0..txn_count {
            let steps = (1..=rng.random_range(1..=4)).map(|step| Step {
                is_read: rng.random_bool(0.5),
                key: rng.random_range(0..key_count),
                value: vec![10 * txn + step],
            });
            txns.steps.push(steps.collect());
        }
        let mut order: Vec<usize> = (0..txn_count)
            .filter(|txn| txns.spans[*txn].outcome != Kind::Fail || rng.random_bool(0.2))
            .collect();
        order.sort_by_cached_key(|txn| txns.spans[*txn].start + rng.random_range(0..12));
        for txn in 0..txn_count {
            let earlier = order.iter().copied().take_while(|other| *other != txn);
            let mut snapshot: Vec<usize> = earlier.filter(|_| rng.random_bool(0.75)).collect();
            for step in 0..txns.steps[txn].len() {
                let Step { is_read, key, .. } = txns.steps[txn][step];
                if rng.random_bool(0.1) {
                    snapshot = order[..rng.random_range(0..=order.len())].to_vec();
                }
                let mut value =
                    txns.value_after(&snapshot, key, &txns.written_values(txn, key, step));
                if rng.random_bool(0.02) {
                    value.pop();
                    value.push(10 * rng.random_range(0..txn_count) + rng.random_range(1..3));
                }
                if is_read {
                    txns.steps[txn][step].value = value;
                }
            }
        }
        txns
    }

    fn to_edn(&self, initial: Option<usize>) -> String {
        let format_step = |Step {
                               is_read,
                               key,
                               value,
                           }: &Step,
                           kind| match (is_read, self.is_list) {
            (false, true) => format!("[:append {key} {}]", value[0]),
            (false, false) => format!("[:w {key} {}]", value[0]),
            _ if kind != Kind::Ok => format!("[:r {key} nil]"),
            (true, true) => format!(
                "[:r {key} {:?}]",
                Vec::from_iter(initial.iter().chain(value))
            ),
            (true, false) => format!(
                "[:r {key} {}]",
                Value::from(value.last().copied().or(initial))
            ),
        };
        to_edn(&self.spans, |txn, kind| {
            let steps: String = self.steps[txn]
                .iter()
                .map(|step| format_step(step, kind))
                .collect();
            format!(":f :txn :value [{steps}]")
        })
    }
}

/// Converts any name of a consistency model to the name that the oracle uses. This relies on the
/// order of `model_names`, where each canonical name is followed by its aliases.
pub(super) fn canonical_name(name: &str) -> &'static str {
    let is_alias = |name: &str| {
        name.contains("PL-")
            || [
                "ROLA",
                "pram",
                "conflict-serializable",
                "strict-serializable",
                "strong-1SR",
            ]
            .contains(&name)
    };
    let names = model_names();
    let mut earlier = names
        .into_iter()
        .rev()
        .skip_while(|candidate| *candidate != name);
    match earlier.find(|candidate| !is_alias(candidate)).unwrap() {
        "linearizable" => "strong-serializable",
        "sequential" | "session-serializable" => "strong-session-serializable",
        name => name,
    }
}

/// Generates a test case: a random history and its expected verdict. `model` is the data model,
/// either `list-append` or `rw-register`.
pub(super) fn case(model: &str, options: &Options<'_>, rng: &mut ChaCha8Rng) -> Case {
    let txns = TxnHistory::generate(model == "list-append", rng);
    let verdict = |name: &str| match name {
        "eventual" => Verdict::Unknown,
        name => Verdict::from_valid(txns.holds(name)),
    };
    let verdicts = options.consistency.iter().map(|name| verdict(name));
    Case {
        text: txns.to_edn((!options.initial.is_nil()).then_some(INITIAL_VALUE as usize)),
        verdict: verdicts
            .max()
            .unwrap_or_else(|| verdict("strict-serializable")),
        may_be_unknown: txns.spans.iter().all(|span| span.outcome != Kind::Ok),
    }
}
