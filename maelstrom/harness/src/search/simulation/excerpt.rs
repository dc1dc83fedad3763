//! Builds tiny excerpts of a failing run. The *shrinker* uses them in its search for a smaller run that still fails.
//!
//! The *witnesses* are the operations that demonstrate the failure. An *excerpt* keeps only the witnesses, a few
//! earlier writes, and the faults that were active around the witnesses. A *trial* replays an excerpt to see whether it
//! still fails.
//!
//! The shrinker also uses delta debugging, which assumes that a run still fails after an irrelevant operation is
//! removed. That assumption is false if nodes have random timeouts. Every change then leads to different elections, so
//! a trial reproduces the failure only by chance. Delta debugging needs many such lucky trials. An excerpt needs only
//! one, because it removes nearly everything at once. Each excerpt is tried several times with different random
//! numbers.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;

use crate::cluster::generator::PinnedOperation;
use crate::cluster::trace::fault_intervals;
use crate::history::{History, Kind, Operation};

/// The context sizes to try. An excerpt with context size *n* includes the last *n* successful writes before each
/// witness. These writes establish state, such as the value that a compare-and-set expects.
const CONTEXT_SIZES: [usize; 3] = [0, 2, 4];

/// The total number of *retries*, which are extra trials with different random numbers. The retries cycle through the
/// excerpts.
///
/// The number is small because the shrinker has a limited budget. If no excerpt can reproduce the failure, the retries
/// waste budget that delta debugging needs.
const RETRIES: usize = 24;

/// The extra time that a retry leaves between the operations and the last fault. Operations before the fault run this
/// much earlier, and operations after the fault run this much later.
///
/// With this margin, a write is replicated before the fault begins, and a typical election ends before the next read. A
/// much larger margin would let lagging nodes catch up, which would hide the failure.
const FAULT_MARGIN: Duration = Duration::from_millis(500);

/// The witnesses of a failure, together with the related writes and faults. Operations and faults are identified by
/// position: the run's first operation is operation 0, and its first fault is fault 0.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Witnesses {
    /// One set of operations for each of the [`CONTEXT_SIZES`]. Each set contains the witnesses and the writes that
    /// precede them.
    ///
    /// An operation is stored in *pinned* form, which fixes its time and thread for a replay. `None` marks an operation
    /// that has no such form.
    operation_sets: Vec<BTreeMap<usize, Option<PinnedOperation>>>,
    /// The faults that were active between the first and last witnesses, with their time intervals.
    faults: BTreeMap<usize, RangeInclusive<Duration>>,
}

/// The operations and faults that a trial keeps.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Excerpt {
    pub operations: Vec<PinnedOperation>,
    pub faults: BTreeSet<usize>,
    /// Whether this is a retry, in which the nodes get different random numbers.
    pub is_retry: bool,
}

impl Witnesses {
    /// Collects the witnesses from a history. `witness_indices` holds the history indices of the witnesses, and
    /// `thread_count` is the number of client threads in the run.
    pub(super) fn of(
        history: &History,
        witness_indices: &[usize],
        thread_count: usize,
    ) -> Witnesses {
        let mut witnesses = Witnesses {
            operation_sets: vec![BTreeMap::new(); CONTEXT_SIZES.len()],
            faults: BTreeMap::new(),
        };
        let mut times = BTreeSet::new();
        let mut writes = Vec::new();
        for (position, (invocation, completion)) in history.pairs().enumerate() {
            let is_witness = |entry: &Operation| witness_indices.contains(&entry.index);
            if is_witness(invocation) || completion.is_some_and(is_witness) {
                times.extend([invocation.time, completion.unwrap_or(invocation).time]);
                for (operation_set, context_size) in
                    witnesses.operation_sets.iter_mut().zip(CONTEXT_SIZES)
                {
                    let preceding_writes = writes.iter().rev().take(context_size).copied();
                    for (position, invocation) in preceding_writes.chain([(position, invocation)]) {
                        operation_set.insert(
                            position,
                            PinnedOperation::from_invocation(invocation, thread_count),
                        );
                    }
                }
            }
            if completion.is_some_and(|entry| entry.kind == Kind::Ok && entry.f != "read") {
                writes.push((position, invocation));
            }
        }
        if let (Some(&from), Some(&to)) = (times.first(), times.last()) {
            witnesses.faults = faults_between(history, from, to);
        }
        witnesses
    }

    /// Returns the excerpts in the order in which they should be tried.
    ///
    /// A run has a main phase, followed by a final phase that contains operations such as the final reads.
    /// `main_phase_ops` is the number of operations in the main phase. Excerpts omit all later operations, because
    /// every trial runs the final phase anyway.
    pub(super) fn excerpts(&self, main_phase_ops: usize) -> Vec<Excerpt> {
        let operation_sets = self.usable_operation_sets(main_phase_ops);
        let fault_sets = self.fault_sets();
        let first_attempts = operation_sets.iter().flat_map(|operations| {
            fault_sets.iter().map(|faults| Excerpt {
                operations: operations.clone(),
                faults: faults.clone(),
                is_retry: false,
            })
        });
        let retries = first_attempts
            .clone()
            .cycle()
            .take(RETRIES)
            .map(|excerpt| self.make_retry(excerpt));
        first_attempts.chain(retries).collect()
    }

    /// Returns the distinct sets of main-phase operations that an excerpt can keep.
    fn usable_operation_sets(&self, main_phase_ops: usize) -> Vec<Vec<PinnedOperation>> {
        let mut usable_sets = Vec::new();
        for operation_set in &self.operation_sets {
            let pinned: Option<Vec<PinnedOperation>> = operation_set
                .range(..main_phase_ops)
                .map(|(_, operation)| operation.clone())
                .collect();
            // Skip a set if any of its operations could not be pinned.
            let Some(operations) = pinned else {
                continue;
            };
            // An excerpt must remove at least half of the main phase's operations.
            if !operations.is_empty() && 2 * operations.len() <= main_phase_ops {
                usable_sets.push(operations);
            }
        }
        usable_sets.dedup();
        usable_sets
    }

    /// Returns the distinct sets of faults to try: the last fault alone, and then all faults that
    /// were active around the witnesses.
    fn fault_sets(&self) -> Vec<BTreeSet<usize>> {
        let last_fault = self.faults.keys().rev().take(1).copied().collect();
        let all_faults = self.faults.keys().copied().collect();
        let mut fault_sets = vec![last_fault, all_faults];
        fault_sets.dedup();
        fault_sets
    }

    /// Turns an excerpt into a retry, whose operations keep [`FAULT_MARGIN`] from the last fault.
    fn make_retry(&self, mut excerpt: Excerpt) -> Excerpt {
        if let Some((_, interval)) = self.faults.last_key_value() {
            for operation in &mut excerpt.operations {
                *operation = operation.shifted_away_from(interval, FAULT_MARGIN);
            }
        }
        excerpt.is_retry = true;
        excerpt
    }
}

/// Returns the intervals of the faults that were active between `from` and `to`, by position.
fn faults_between(
    history: &History,
    from: Duration,
    to: Duration,
) -> BTreeMap<usize, RangeInclusive<Duration>> {
    let faults = fault_intervals(history);
    // A fault that affects several nodes has one interval per node, but starts with a single
    // history entry. To find a fault's position, count the earlier start entries instead of the
    // earlier intervals.
    let start_indices: BTreeSet<usize> = faults.iter().map(|fault| fault.index).collect();
    faults
        .iter()
        .filter(|fault| fault.overlaps(from, to))
        .map(|fault| {
            let position = start_indices.range(..fault.index).count();
            (position, fault.from..=fault.to)
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use eddy_checkers::notation;

    use super::*;

    #[test]
    fn first_excerpt_keeps_only_witnesses_and_last_fault() {
        let partition = "nemesis info start-partition :one
            nemesis info start-partition [:isolated {\"n2\" #{\"n0\"}}]
            nemesis info stop-partition nil
            nemesis info stop-partition :network-healed";
        let history = notation::history(&format!(
            "{partition}
            0 invoke write 1\n0 ok write 1
            0 invoke write 2\n0 fail write 2
            0 invoke write 3\n0 ok write 3
            {partition}
            {partition}
            0 invoke read nil\n0 ok read 1"
        ));
        // The witnesses are the write of value 3 (history entry 9) and the read (entry 19).
        let excerpts = Witnesses::of(&history, &[9, 19], 1).excerpts(100);
        // Each operation is printed as its time in ms, its thread, its function and its value. The positions of the
        // faults follow in braces.
        let describe = |excerpt: &Excerpt| {
            let operations = excerpt
                .operations
                .iter()
                .map(|operation| format!("{operation}; "));
            format!("{}{:?}", String::from_iter(operations), excerpt.faults)
        };
        assert_eq!(
            Vec::from_iter(
                excerpts
                    .iter()
                    .filter(|candidate| !candidate.is_retry)
                    .map(describe)
            ),
            [
                "80 0 write 3; 180 0 read nil; {2}",
                "80 0 write 3; 180 0 read nil; {1, 2}",
                "40 0 write 1; 80 0 write 3; 180 0 read nil; {2}",
                "40 0 write 1; 80 0 write 3; 180 0 read nil; {1, 2}",
            ]
        );
        // The first retry moves both operations away from the last fault.
        assert_eq!(describe(&excerpts[4]), "0 0 write 3; 680 0 read nil; {2}");
    }

    #[test]
    fn small_run_has_no_excerpts() {
        let history =
            notation::history("0 invoke write 1\n0 ok write 1\n0 invoke read nil\n0 ok read 2");
        assert_eq!(Witnesses::of(&history, &[1, 3], 1).excerpts(2), []);
    }
}
