//! The oracle for transactional consistency models. It checks their definitions against every
//! commit order.

use std::collections::BTreeSet;

use rand::RngExt;
use rand_chacha::ChaCha8Rng;

use super::settings::INITIAL;
use super::{Case, Span, any_execution, respects, spans, to_edn};
use crate::check::Verdict;
use crate::check::txn::model_names;
use crate::edn::Value;
use crate::external::models::Options;
use crate::history::Kind;

/// A read or a write. A register's value is a list of at most one element, and the initial value is the empty list.
#[derive(Clone, Debug)]
pub(super) struct Step {
    pub is_read: bool,
    pub key: usize,
    pub value: Vec<usize>,
}

pub(super) struct Txns {
    pub is_list: bool,
    pub spans: Vec<Span>,
    pub steps: Vec<Vec<Step>>,
}

/// A read that observes the first `version_count` writers of its key, in commit order.
struct Read {
    txn: usize,
    step: usize,
    key: usize,
    versions: usize,
}

/// A relation between transactions. Bit `b` of row `a` is set if `a` relates to `b`.
#[derive(Clone, Copy, Default, PartialEq)]
struct Relation([u8; 8]);

impl Relation {
    fn of(nodes: &[usize], relates: impl Fn(usize, usize) -> bool) -> Relation {
        let mut rows = [0; 8];
        for (&a, &b) in nodes.iter().flat_map(|a| nodes.iter().map(move |b| (a, b))) {
            rows[a] |= u8::from(a != b && relates(a, b)) << b;
        }
        Relation(rows)
    }

    fn has(self, a: usize, b: usize) -> bool {
        self.0[a] >> b & 1 == 1
    }

    fn or(self, other: Relation) -> Relation {
        Relation(std::array::from_fn(|a| self.0[a] | other.0[a]))
    }

    fn then(self, next: Relation) -> Relation {
        let row = |a| {
            (0..8)
                .filter(|b| self.has(a, *b))
                .fold(0, |row, b| row | next.0[b])
        };
        Relation(std::array::from_fn(row))
    }

    /// Returns the union of this relation and its composition with `next`.
    fn then_maybe(self, next: Relation) -> Relation {
        self.or(self.then(next))
    }

    fn closure(self) -> Relation {
        (0..3).fold(self, |relation, _| relation.then_maybe(relation))
    }

    fn is_acyclic(self) -> bool {
        let closure = self.closure();
        (0..8).all(|a| !closure.has(a, a))
    }
}

impl Txns {
    /// Returns the values that a transaction writes to `key` in its first `step_count` steps.
    fn written(&self, txn: usize, key: usize, steps: usize) -> Vec<usize> {
        let writes = self.steps[txn]
            .iter()
            .take(steps)
            .filter(|it| !it.is_read && it.key == key);
        writes.map(|write| write.value[0]).collect()
    }

    fn writes(&self, txn: usize, key: usize, steps: usize) -> bool {
        !self.written(txn, key, steps).is_empty()
    }

    fn writers(&self, order: &[usize], key: usize) -> Vec<usize> {
        order
            .iter()
            .copied()
            .filter(|txn| self.writes(*txn, key, usize::MAX))
            .collect()
    }

    /// Returns the value of a key after the writes of `writers`, followed by the values in
    /// `own_writes`.
    fn value(&self, writers: &[usize], key: usize, own: &[usize]) -> Vec<usize> {
        let written = writers
            .iter()
            .flat_map(|txn| self.written(*txn, key, usize::MAX));
        let all: Vec<usize> = written.chain(own.iter().copied()).collect();
        if self.is_list {
            all
        } else {
            Vec::from_iter(all.last().copied())
        }
    }

    fn reads(&self) -> impl Iterator<Item = (usize, usize, &Step)> {
        let ok = (0..self.spans.len()).filter(|txn| self.spans[*txn].outcome == Kind::Ok);
        ok.flat_map(|txn| {
            self.steps[txn]
                .iter()
                .enumerate()
                .map(move |(at, it)| (txn, at, it))
        })
        .filter(|(.., step)| step.is_read)
    }

    /// Matches each read with an earlier committed version. Returns `None` if some read has no match.
    fn committed_reads(&self, order: &[usize]) -> Option<Vec<Read>> {
        let mut reads = Vec::new();
        for (txn, step, &Step { key, ref value, .. }) in self.reads() {
            let earlier = self.writers(&order[..order.iter().position(|it| *it == txn)?], key);
            let own = self.written(txn, key, step);
            // An append extends the latest version, which the transaction then sees.
            let min_versions = if own.is_empty() { 0 } else { earlier.len() };
            let versions = (min_versions..=earlier.len())
                .find(|n| self.value(&earlier[..*n], key, &own) == *value)?;
            if self.is_list || own.is_empty() {
                reads.push(Read {
                    txn,
                    step,
                    key,
                    versions,
                });
            }
        }
        Some(reads)
    }

    /// Checks read uncommitted: the writes of committed transactions must be consistent with one order.
    fn has_no_dirty_write(&self, order: &[usize]) -> bool {
        let position = |txn: usize| order.iter().position(|it| *it == txn);
        self.reads().all(|(txn, step, read)| {
            let writer = |value: &usize| {
                (0..self.spans.len())
                    .find(|it| self.written(*it, read.key, usize::MAX).contains(value))
            };
            let Some(writers) = read.value.iter().map(writer).collect::<Option<Vec<_>>>() else {
                return false;
            };
            let has_failed = |txn: usize| self.spans[txn].outcome == Kind::Fail;
            let committed = read
                .value
                .iter()
                .zip(&writers)
                .filter(|it| !has_failed(*it.1));
            let committed: Vec<usize> = committed.map(|it| *it.0).collect();
            if writers
                .iter()
                .any(|it| !has_failed(*it) && position(*it).is_none())
            {
                return false;
            }
            if self.is_list {
                return BTreeSet::from_iter(&read.value).len() == read.value.len()
                    && self.value(order, read.key, &[]).starts_with(&committed);
            }
            let is_first = self.steps[txn][..step].iter().all(|it| it.key != read.key);
            let is_final =
                !committed.is_empty() && self.value(&writers, read.key, &[]) == committed;
            !(is_first && is_final && self.writes(txn, read.key, usize::MAX))
                || position(writers[0]) <= position(txn)
        })
    }

    /// Returns whether some commit order satisfies the named consistency model.
    pub fn holds(&self, name: &str) -> bool {
        let name = definition(name);
        any_execution(
            &self.spans,
            |_, _| false,
            |order| self.satisfies(name, order),
        )
    }

    fn satisfies(&self, name: &str, order: &[usize]) -> bool {
        let session = |a: usize, b: usize| self.spans[a].precedes_in_session(self.spans[b]);
        let (time, name) = match (
            name.strip_prefix("strong-session-"),
            name.strip_prefix("strong-"),
        ) {
            (Some(name), _) => (Relation::of(order, session), name),
            (_, Some(name)) => (
                Relation::of(order, |a, b| self.spans[a].precedes(self.spans[b])),
                name,
            ),
            _ => (Relation::default(), name),
        };
        if !respects(order, |a, b| time.has(a, b)) {
            return false;
        }
        if name == "read-uncommitted" {
            return self.has_no_dirty_write(order);
        }
        let Some(reads) = self.committed_reads(order) else {
            return false;
        };
        let writers = [0, 1, 2].map(|key| self.writers(order, key));
        let missed = |read: &Read| writers[read.key][read.versions..].to_vec();
        let shows = |read: &Read, txn: usize| {
            let visible_writers = &writers[read.key][..read.versions];
            visible_writers.last() == Some(&txn) || (self.is_list && visible_writers.contains(&txn))
        };
        let commit = Relation::of(order, |a, b| {
            order.iter().find(|it| [a, b].contains(it)) == Some(&a)
        });
        // The dependencies that arise from the first `step_count` steps of each transaction.
        let wr_until = |steps: usize| {
            Relation::of(order, |a, b| {
                reads
                    .iter()
                    .any(|it| it.txn == b && it.step < steps && shows(it, a))
            })
        };
        let ww_until = |steps: usize| {
            let conflict =
                |a, b| (0..3).any(|key| writers[key].contains(&a) && self.writes(b, key, steps));
            Relation::of(order, |a, b| commit.has(a, b) && conflict(a, b))
        };
        // As in the literature, `wr`, `ww` and `rw` are the write-read, write-write and read-write
        // dependencies, and `so` is the session order.
        let (wr, ww) = (wr_until(usize::MAX), ww_until(usize::MAX));
        let rw = Relation::of(order, |a, b| {
            reads
                .iter()
                .any(|it| it.txn == a && missed(it).contains(&b))
        });
        let sees = |read: &Read, visible: Relation| {
            missed(read).iter().all(|it| !visible.has(*it, read.txn))
        };
        let all_see = |visible: Relation| reads.iter().all(|read| sees(read, visible));
        let each_sees =
            |visible: &dyn Fn(usize) -> Relation| reads.iter().all(|it| sees(it, visible(it.step)));
        let so = Relation::of(order, session);
        let in_sessions = |visible| respects(order, session) && all_see(visible);
        let flow = wr.or(ww).or(time);
        match name {
            "read-committed" => true,
            "cursor-stability" => reads.iter().all(|read| {
                let later = &self.steps[read.txn][read.step..];
                !later.iter().any(|it| !it.is_read && it.key == read.key) || sees(read, commit)
            }),
            "monotonic-atomic-view" => each_sees(&wr_until),
            "monotonic-view" => each_sees(&|step| {
                let direct = wr_until(step).or(ww_until(step));
                direct.or(flow.closure().then(direct))
            }),
            "monotonic-snapshot-read" => {
                each_sees(&|step| wr_until(step).or(commit.then(wr_until(step))))
            }
            "read-atomic" => all_see(wr),
            "update-atomic" => all_see(flow),
            "causal-cerone" => all_see(wr.closure()),
            "causal" => in_sessions(wr.or(so).closure()),
            "prefix" => all_see(wr.or(commit.then(wr))),
            "parallel-snapshot-isolation" | "consistent-view" | "forward-consistent-view" => {
                all_see(flow.closure())
            }
            // Cerone and Gotsman: every cycle has two adjacent anti-dependencies.
            "snapshot-isolation" => flow.then_maybe(rw).is_acyclic(),
            "update-serializable" => order.iter().all(|&txn| {
                let is_included =
                    |it: usize| it == txn || writers.iter().any(|writers| writers.contains(&it));
                Relation::of(order, |a, b| {
                    is_included(a) && is_included(b) && flow.or(rw).has(a, b)
                })
                .is_acyclic()
            }),
            "repeatable-read" => flow.or(rw).is_acyclic(),
            "serializable" | "view-serializable" | "1SR" => all_see(commit),
            "read-your-writes" => in_sessions(so),
            "monotonic-reads" => in_sessions(wr.then(so)),
            "monotonic-writes" => in_sessions(so.then(wr)),
            "writes-follow-reads" => in_sessions(wr.then_maybe(so).closure().then(wr)),
            "PRAM" => in_sessions(so.or(so.then(wr).then_maybe(so)).or(wr.then(so))),
            _ => panic!("{name} has no oracle"),
        }
    }

    /// Generates transactions that read from stale, partial snapshots, and sometimes return a wrong value.
    fn generate(is_list: bool, rng: &mut ChaCha8Rng) -> Txns {
        let spans = spans(rng, 5);
        let (count, keys) = (spans.len(), rng.random_range(1..=3));
        let mut txns = Txns {
            is_list,
            spans,
            steps: Vec::new(),
        };
        for txn in 0..count {
            let steps = (1..=rng.random_range(1..=4)).map(|step| Step {
                is_read: rng.random_bool(0.5),
                key: rng.random_range(0..keys),
                value: vec![10 * txn + step],
            });
            txns.steps.push(steps.collect());
        }
        let mut order: Vec<usize> = (0..count)
            .filter(|txn| txns.spans[*txn].outcome != Kind::Fail || rng.random_bool(0.2))
            .collect();
        order.sort_by_cached_key(|txn| txns.spans[*txn].start + rng.random_range(0..12));
        for txn in 0..count {
            let earlier = order.iter().copied().take_while(|it| *it != txn);
            let mut snapshot: Vec<usize> = earlier.filter(|_| rng.random_bool(0.75)).collect();
            for step in 0..txns.steps[txn].len() {
                let Step { is_read, key, .. } = txns.steps[txn][step];
                if rng.random_bool(0.1) {
                    snapshot = order[..rng.random_range(0..=order.len())].to_vec();
                }
                let mut value = txns.value(&snapshot, key, &txns.written(txn, key, step));
                if rng.random_bool(0.02) {
                    value.pop();
                    value.push(10 * rng.random_range(0..count) + rng.random_range(1..3));
                }
                if is_read {
                    txns.steps[txn][step].value = value;
                }
            }
        }
        txns
    }

    fn to_edn(&self, initial: Option<usize>) -> String {
        let step = |Step {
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
            let steps: String = self.steps[txn].iter().map(|it| step(it, kind)).collect();
            format!(":f :txn :value [{steps}]")
        })
    }
}

/// Resolves an alias to the name that the oracle uses. This relies on `model_names` listing each
/// alias after its canonical name.
pub(super) fn definition(name: &str) -> &'static str {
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
    let mut earlier = names.into_iter().rev().skip_while(|it| *it != name);
    match earlier.find(|it| !is_alias(it)).unwrap() {
        "linearizable" => "strong-serializable",
        "sequential" | "session-serializable" => "strong-session-serializable",
        name => name,
    }
}

pub(super) fn case(model: &str, options: &Options<'_>, rng: &mut ChaCha8Rng) -> Case {
    let txns = Txns::generate(model == "list-append", rng);
    let verdict = |name: &str| match name {
        "eventual" => Verdict::Unknown,
        name => Verdict::from_valid(txns.holds(name)),
    };
    let verdicts = options.consistency.iter().map(|name| verdict(name));
    Case {
        text: txns.to_edn((!options.initial.is_nil()).then_some(INITIAL as usize)),
        verdict: verdicts
            .max()
            .unwrap_or_else(|| verdict("strict-serializable")),
        may_be_unknown: txns.spans.iter().all(|span| span.outcome != Kind::Ok),
    }
}
