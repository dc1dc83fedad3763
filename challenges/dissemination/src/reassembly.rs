//! Holds back the pieces of a log that are not valid without the pieces after them.
//!
//! A run omits the values that its sender has dropped as superseded. If the run was also cut to fit into a message, the
//! values that supersede them may be in a later piece, and the sender may die before that one arrives. A node that had
//! accepted the first piece would claim to hold a value that it lacks, and no comparison of vectors would ever notice.
//!
//! Such a piece therefore waits here until the rest has arrived. Every log is then exactly what its origin's log once was,
//! so equal vectors mean equal data.

use std::collections::BTreeMap;

use crate::gossip::Gossip;
use crate::logs::{Item, Logs, Origin, Run, Vector};

/// The waiting pieces, by sender and origin. Senders are kept apart, because one may be unable to finish what another began.
pub(crate) struct Reassembly<T>(BTreeMap<(usize, Origin), Pieces<T>>);

impl<T: Item> Reassembly<T> {
    pub(crate) fn new() -> Self {
        Self(BTreeMap::new())
    }

    /// Takes the pieces that must wait out of a message, and adds those that the message completes.
    pub(crate) fn receive(&mut self, from: usize, gossip: &mut Gossip<T>, logs: &Logs<T>) {
        self.discard_useless_pieces(from, gossip, logs);
        for run in std::mem::take(&mut gossip.runs) {
            let key = (from, run.origin);
            let held = logs.highest_value_number(run.origin);
            if run.valid_at() == run.upto {
                if run.after <= held && !self.0.contains_key(&key) {
                    gossip.runs.push(run);
                    continue;
                }
                // The run may continue either a piece that waits here, or values that another node sends.
                gossip.runs.push(run.clone());
            }
            let pieces = self.0.entry(key).or_insert_with(|| Pieces(BTreeMap::new()));
            pieces.0.insert(run.after, run);
            gossip.runs.extend(pieces.take_valid(held));
        }
    }

    /// Returns how far the waiting pieces from `peer` continue each log, so that the peer can go on from there.
    pub(crate) fn progress(&self, peer: usize, logs: &Logs<T>) -> Vector {
        let mut progress = Vector::default();
        for (&(from, origin), pieces) in &self.0 {
            if from == peer {
                let chain = pieces.chain(logs.highest_value_number(origin));
                // A chain that is valid by now is released by the next piece, so the peer must send one.
                if chain.valid_upto < chain.upto {
                    progress.raise(origin, chain.upto);
                }
            }
        }
        progress
    }

    /// Discards the pieces that the logs have overtaken, and those that `from` cannot finish because it has restarted.
    fn discard_useless_pieces(&mut self, from: usize, gossip: &Gossip<T>, logs: &Logs<T>) {
        self.0.retain(|&(sender, origin), pieces| {
            let held = logs.highest_value_number(origin);
            let log_end = if sender == from {
                gossip.log_end(origin)
            } else {
                None
            };
            pieces.0.retain(|_, run| {
                run.upto > held && log_end.is_none_or(|end| run.valid_at() <= end)
            });
            !pieces.0.is_empty()
        });
    }
}

/// The pieces of one log from one sender, keyed by [`Run::after`].
struct Pieces<T>(BTreeMap<u64, Run<T>>);

/// The pieces that continue a log without a gap.
struct Chain {
    /// The value number at which the last piece ends.
    upto: u64,
    /// The highest value number at which the log may end.
    valid_upto: u64,
}

impl<T> Pieces<T> {
    /// Follows the pieces from value number `held` on.
    fn chain(&self, held: u64) -> Chain {
        let mut chain = Chain {
            upto: held,
            valid_upto: held,
        };
        let mut needed = held;
        for run in self.0.values() {
            if (run.after..run.upto).contains(&chain.upto) {
                chain.upto = run.upto;
                needed = needed.max(run.valid_at());
                if needed == chain.upto {
                    chain.valid_upto = needed;
                }
            }
        }
        chain
    }

    /// Removes and returns the pieces that can be appended together to a log that ends at value number `held`.
    fn take_valid(&mut self, held: u64) -> Vec<Run<T>> {
        let end = self.chain(held).valid_upto;
        let (valid, waiting) = std::mem::take(&mut self.0)
            .into_iter()
            .partition(|(_, run)| run.valid_at() <= end);
        self.0 = waiting;
        valid.into_values().collect()
    }
}
