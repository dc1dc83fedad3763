//! Finds dirty writes (Adya's G0) from the final values of the registers. The checker misses nearly all of them, because
//! it knows the order of two writes only if the second writer read the first one's value.
//!
//! The write of a key's final value came after every other write to that key. If these orders form a cycle, no order of
//! the transactions produces the final values. Two kinds of transaction may have taken effect only in part, which is
//! not a dirty write, so they do not count: those without an acknowledgment, and those that began before a kill.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, VecDeque};
use std::iter::successors;

use super::effects;
use crate::history::{Kind, Operation};
use crate::run::warning::{Subject, Warning, WarningKind};
use crate::run::workload::CompletedRun;
use crate::run::workload::read_back::{FinalValues, Refutation};
use crate::tools::text::list;

/// Two writes to one key, of which the later has the final value. A transaction is named by the history index of its
/// invocation.
#[derive(Clone, Copy)]
struct Overwrite {
    key: i64,
    earlier: usize,
    earlier_value: i64,
    later: usize,
    final_value: i64,
}

/// The overwrites of each transaction's writes.
type Graph = BTreeMap<usize, Vec<Overwrite>>;

/// Returns the shortest cycle of overwrites, if there is one.
pub(super) fn find(run: &CompletedRun<'_>, values: &FinalValues) -> Option<Refutation> {
    let mut graph = overwrites(run, values);
    remove_acyclic_part(&mut graph);
    let mut shortest: Option<Vec<Overwrite>> = None;
    for &start in graph.keys() {
        let length_max = shortest
            .as_ref()
            .map_or(usize::MAX, |cycle| cycle.len() - 1);
        shortest = cycle_through(&graph, start, length_max).or(shortest);
    }
    describe(run, &shortest?)
}

fn overwrites(run: &CompletedRun<'_>, values: &FinalValues) -> Graph {
    let last_kill = run.faults.iter().rfind(|fault| fault.name == "kill");
    let counts = |transaction: usize| {
        completion(run, transaction).is_some()
            && last_kill.is_none_or(|kill| kill.index < transaction)
    };
    let mut writes_by_key: BTreeMap<i64, Vec<(usize, i64)>> = BTreeMap::new();
    for (invocation, _) in run.history.pairs() {
        for write in effects(invocation)
            .iter()
            .filter(|effect| effect.is_write())
        {
            if let Some((key, value)) = write.key.as_int().zip(write.value.as_int()) {
                writes_by_key
                    .entry(key)
                    .or_default()
                    .push((invocation.index, value));
            }
        }
    }
    let mut graph = Graph::new();
    for (key, writes) in writes_by_key {
        let final_writes = Vec::from_iter(
            writes
                .iter()
                .filter(|(_, value)| values.get(&key) == Some(value)),
        );
        // A schedule may write a value twice, which then does not identify its writer.
        let [&(later, final_value)] = final_writes[..] else {
            continue;
        };
        // Of a transaction's writes to the key, the cycle then names the last.
        for (earlier, earlier_value) in writes.into_iter().rev() {
            if earlier != later && counts(earlier) && counts(later) {
                let overwrite = Overwrite {
                    key,
                    earlier,
                    earlier_value,
                    later,
                    final_value,
                };
                graph.entry(earlier).or_default().push(overwrite);
            }
        }
    }
    graph
}

/// Returns the completion of a transaction, if it was acknowledged.
fn completion<'a>(run: &CompletedRun<'a>, transaction: usize) -> Option<&'a Operation> {
    let completion = run.history.completion(run.history.get(transaction)?)?;
    (completion.kind == Kind::Ok).then_some(completion)
}

/// Removes the transactions that no cycle leads to. This takes one pass, and leaves nothing of a correct run.
fn remove_acyclic_part(graph: &mut Graph) {
    let mut predecessor_counts: BTreeMap<usize, usize> = BTreeMap::new();
    for overwrite in graph.values().flatten() {
        *predecessor_counts.entry(overwrite.later).or_default() += 1;
    }
    let mut sources = Vec::from_iter(
        graph
            .keys()
            .copied()
            .filter(|transaction| !predecessor_counts.contains_key(transaction)),
    );
    while let Some(source) = sources.pop() {
        for Overwrite { later, .. } in graph.remove(&source).unwrap_or_default() {
            let count = predecessor_counts.entry(later).or_default();
            *count -= 1;
            if *count == 0 {
                sources.push(later);
            }
        }
    }
}

/// Returns the shortest cycle through the transaction `start`, if it has at most `length_max` overwrites.
fn cycle_through(graph: &Graph, start: usize, length_max: usize) -> Option<Vec<Overwrite>> {
    let mut reached_by: BTreeMap<usize, Overwrite> = BTreeMap::new();
    let mut queue = VecDeque::from([(start, 1)]);
    while let Some((transaction, length)) = queue.pop_front()
        && length <= length_max
    {
        for &overwrite in graph.get(&transaction).into_iter().flatten() {
            if overwrite.later == start {
                let previous = |next: &Overwrite| reached_by.get(&next.earlier).copied();
                let mut cycle = Vec::from_iter(successors(Some(overwrite), previous));
                cycle.reverse();
                return Some(cycle);
            }
            if let Entry::Vacant(entry) = reached_by.entry(overwrite.later) {
                entry.insert(overwrite);
                queue.push_back((overwrite.later, length + 1));
            }
        }
    }
    None
}

fn describe(run: &CompletedRun<'_>, cycle: &[Overwrite]) -> Option<Refutation> {
    let mut clauses = Vec::new();
    let mut subject = Subject::default();
    for (position, lost) in cycle.iter().enumerate() {
        let kept = &cycle[(position + cycle.len() - 1) % cycle.len()];
        let transaction = completion(run, lost.earlier)?;
        subject.operations.push(transaction.index);
        subject = subject.with_key(&lost.key.into());
        clauses.push(format!(
            "{} wrote value {} to key {} and value {} to key {}",
            run.cite(transaction),
            kept.final_value,
            kept.key,
            lost.earlier_value,
            lost.key
        ));
    }
    let final_values = cycle
        .iter()
        .map(|overwrite| format!("value {} for key {}", overwrite.final_value, overwrite.key));
    let text = format!(
        "{} transactions overwrote each other, which is a dirty write (G0): {}, and the nodes settled on {}",
        cycle.len(),
        clauses.join(", "),
        list(final_values)
    );
    Some(Refutation {
        warning: Warning::of_cluster(WarningKind::DirtyWrite, 1, text).about(subject),
        keys: cycle.iter().map(|overwrite| overwrite.key).collect(),
    })
}
