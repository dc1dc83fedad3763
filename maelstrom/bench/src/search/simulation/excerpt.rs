//! Tiny excerpts of a failing run, built around its witnesses: the operations that its explanation shows.
//!
//! Delta debugging assumes that a run still fails without an irrelevant operation. That is false for a node with random
//! timeouts, where every change leads to different elections and a trial fails only by luck. An excerpt removes nearly
//! everything at once, so that one lucky trial is enough. It is tried several times with different random numbers.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;

use crate::generator::PinnedOperation;
use crate::history::{History, Kind, Operation};
use crate::trace::fault_intervals;

/// The numbers of successful writes that an excerpt includes before each witness. These writes establish state, such as
/// the value that a compare-and-set expects.
const CONTEXT_SIZES: [usize; 3] = [0, 2, 4];

/// The number of extra trials with different random numbers, shared round-robin among the excerpts. The number is
/// limited because, if no excerpt can fail, these trials waste budget that delta debugging needs.
const RETRIES: usize = 24;

/// How far a retry moves each operation away from the last fault. With this margin, an earlier write replicates before
/// the fault begins, and a typical election ends before the next read. A much larger margin would let lagging nodes
/// catch up, which hides the failure.
const MARGIN: Duration = Duration::from_millis(500);

/// The part of a run that shows its failure. Operations and faults are identified by their index in the run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Witnesses {
    /// For each of the [`CONTEXT_SIZES`], the witnesses and the writes before them. `None` marks an operation that
    /// cannot be pinned.
    stages: Vec<BTreeMap<usize, Option<PinnedOperation>>>,
    /// The faults that were active between the first witness and the last, with their times.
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
    /// Finds the operations that `entries` refer to, in the history of a run with `threads` client threads.
    pub fn of(history: &History, entries: &[usize], threads: usize) -> Witnesses {
        let mut witnesses = Witnesses {
            stages: vec![BTreeMap::new(); CONTEXT_SIZES.len()],
            faults: BTreeMap::new(),
        };
        let (mut times, mut writes) = (BTreeSet::new(), Vec::new());
        for (position, (invocation, completion)) in history.pairs().enumerate() {
            let is_listed = |entry: &Operation| entries.contains(&entry.index);
            if is_listed(invocation) || completion.is_some_and(is_listed) {
                times.extend([invocation.time, completion.unwrap_or(invocation).time]);
                for (stage, context) in witnesses.stages.iter_mut().zip(CONTEXT_SIZES) {
                    let before = writes.iter().rev().take(context).copied();
                    for (position, invocation) in before.chain([(position, invocation)]) {
                        stage.insert(position, PinnedOperation::of(invocation, threads));
                    }
                }
            }
            if completion
                .is_some_and(|completed| completed.kind == Kind::Ok && completed.f != "read")
            {
                writes.push((position, invocation));
            }
        }
        if let Some((&from, &to)) = times.first().zip(times.last()) {
            let faults = fault_intervals(history);
            // Number the faults by their distinct start entries, because a fault on several nodes has several
            // intervals.
            let starts: BTreeSet<usize> = faults.iter().map(|fault| fault.index).collect();
            let active_faults = faults.iter().filter(|fault| fault.is_between(from, to));
            witnesses.faults = active_faults
                .map(|fault| (starts.range(..fault.index).count(), fault.from..=fault.to))
                .collect();
        }
        witnesses
    }

    /// Returns the excerpts in the order in which to try them. `count` is the number of operations in the main phase.
    /// The final phase's operations come after them and are always performed.
    pub fn excerpts(&self, count: usize) -> Vec<Excerpt> {
        let mut stages: Vec<Vec<PinnedOperation>> = self
            .stages
            .iter()
            .filter_map(|stage| {
                stage
                    .range(..count)
                    .map(|(_, operation)| operation.clone())
                    .collect()
            })
            .collect();
        stages.retain(|operations| !operations.is_empty() && 2 * operations.len() <= count);
        stages.dedup();
        let last = self.faults.last_key_value();
        let mut faults: Vec<BTreeSet<usize>> = vec![
            last.iter().map(|(position, _)| **position).collect(),
            self.faults.keys().copied().collect(),
        ];
        faults.dedup();

        let first_attempts = stages.iter().flat_map(|operations| {
            faults.iter().map(|faults| Excerpt {
                operations: operations.clone(),
                faults: faults.clone(),
                is_retry: false,
            })
        });
        let move_from_fault = |operation: &PinnedOperation| match last {
            Some((_, interval)) => operation.away_from(interval, MARGIN),
            None => operation.clone(),
        };
        let retries = first_attempts
            .clone()
            .cycle()
            .take(RETRIES)
            .map(|excerpt| Excerpt {
                operations: excerpt.operations.iter().map(move_from_fault).collect(),
                is_retry: true,
                ..excerpt
            });
        first_attempts.chain(retries).collect()
    }
}

#[cfg(test)]
mod tests {
    use eddy_judge::notation;

    use super::*;

    #[test]
    fn first_excerpt_has_only_the_witnesses_and_the_last_fault_between_them() {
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
        let excerpts = Witnesses::of(&history, &[9, 19], 1).excerpts(100);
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
        assert_eq!(describe(&excerpts[4]), "0 0 write 3; 680 0 read nil; {2}");
    }

    #[test]
    fn run_that_is_small_already_has_no_excerpts() {
        let history =
            notation::history("0 invoke write 1\n0 ok write 1\n0 invoke read nil\n0 ok read 2");
        assert_eq!(Witnesses::of(&history, &[1, 3], 1).excerpts(2), []);
    }
}
