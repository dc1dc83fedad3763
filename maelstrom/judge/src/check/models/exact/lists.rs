//! For each read of a list, finds the appends that the read observed. All reads of a list must
//! agree on the order of its elements, so every read must be a prefix of the longest read.
//!
//! Transactions are identified by their `Node`, an index into the dependency graph. Each
//! transaction that appends to a list creates one *version* of that list. An element is *dirty* if
//! a failed transaction appended it.

use std::borrow::Cow;
use std::collections::BTreeSet;

use super::level::Rule;
use super::observed::{Observations, PrecheckError, Read, Write, Writes};
use eddy_checkers::check::txn::Node;
use eddy_checkers::check::txn::transaction::{Key, MicroOp};
use eddy_checkers::edn::Value;

/// The longest read of one list.
#[derive(Clone, Default)]
struct LongestRead<'h> {
    reader: Node,
    elements: Cow<'h, [Value]>,
    /// For each element, the append that wrote it.
    appends: Vec<Append>,
}

/// An append that some read observed.
#[derive(Clone, Copy)]
struct Append {
    write: Write,
    /// The version of the list that this append belongs to. Versions are numbered from 1.
    version: u32,
}

/// The number of elements that the transaction `txn` has appended to one list so far.
#[derive(Clone, Copy)]
struct AppendCount {
    txn: Node,
    count: u32,
}

struct ListReadResolver<'a, 'h> {
    writes: &'a Writes<'a, 'h>,
    initial_elements: &'a [Value],
    /// For each key, whether a read may return dirty elements.
    may_be_dirty: Vec<bool>,
    /// The keys to which the same element was appended twice. Reads of these keys are skipped.
    ambiguous_keys: BTreeSet<Key>,
}

/// Fills in `observations.reads` and `observations.versions` for a list-append history. `rule` says
/// what the consistency model requires of reads, and `initial` is the initial value of every list.
pub(super) fn resolve_reads(
    observations: &mut Observations,
    writes: &Writes<'_, '_>,
    rule: Rule,
    initial: &Value,
) -> Result<(), PrecheckError> {
    let resolver = ListReadResolver::new(writes, rule, initial)?;
    let repeated_write = writes.repeated_values().min();
    observations.ambiguity =
        repeated_write.map(|(key, element)| writes.ambiguity_message(key, element));

    let mut longest_reads = resolver.longest_reads()?;
    for (key, longest) in (0..).zip(&mut longest_reads) {
        let writers = resolver.resolve_appends(key, longest)?;
        for writer in &writers {
            observations.is_committed[*writer] = true;
        }
        observations.versions[key as usize] = writers;
    }
    resolver.record_reads(observations, &longest_reads, rule)
}

/// Returns the elements of a list. `nil` counts as the empty list.
fn as_list(value: &Value) -> Option<&[Value]> {
    if value.is_nil() {
        Some(&[])
    } else {
        value.as_seq()
    }
}

impl<'a, 'h> ListReadResolver<'a, 'h> {
    fn new(
        writes: &'a Writes<'a, 'h>,
        rule: Rule,
        initial: &'a Value,
    ) -> Result<Self, PrecheckError> {
        let Some(initial_elements) = as_list(initial) else {
            let reason = format!("--initial must be a list here, not {initial}");
            return Err(PrecheckError::Malformed(reason));
        };
        let mut may_be_dirty = vec![false; writes.txns.keys.len()];
        if rule == Rule::Uncommitted {
            let failed_txns = writes.txns.all.iter().filter(|txn| txn.is_failed());
            for (_, append) in failed_txns.flat_map(|txn| txn.writes()) {
                may_be_dirty[append.key as usize] = true;
            }
        }
        Ok(ListReadResolver {
            writes,
            initial_elements,
            may_be_dirty,
            ambiguous_keys: writes.repeated_values().map(|(key, _)| key).collect(),
        })
    }

    /// Returns the longest read of each key, without its `appends`. Returns an anomaly if two reads
    /// disagree about the order of a list.
    fn longest_reads(&self) -> Result<Vec<LongestRead<'h>>, PrecheckError> {
        let txns = self.writes.txns;
        let mut longest_reads = vec![LongestRead::default(); txns.keys.len()];
        for (reader, txn) in txns.committed() {
            for (_, mop) in txn.reads() {
                if self.ambiguous_keys.contains(&mop.key) {
                    continue;
                }
                let elements = self.elements_to_check(reader, mop)?;
                let longest = &mut longest_reads[mop.key as usize];
                if elements.iter().zip(&*longest.elements).any(|(a, b)| a != b) {
                    let other_index = txns.all[longest.reader].operation.index;
                    let detail =
                        format!("and disagrees with operation {other_index} about the order");
                    return Err(self.writes.anomaly(
                        "incompatible-order",
                        reader,
                        mop.key,
                        &detail,
                    ));
                }
                if elements.len() > longest.elements.len() {
                    longest.reader = reader;
                    longest.elements = elements;
                }
            }
        }
        Ok(longest_reads)
    }

    /// Fills in `observations.reads` with the version that each read observed.
    fn record_reads(
        &self,
        observations: &mut Observations,
        longest_reads: &[LongestRead<'_>],
        rule: Rule,
    ) -> Result<(), PrecheckError> {
        let txns = self.writes.txns;
        // For each key, the count of the latest transaction that appended to the key.
        let mut append_counts: Vec<Option<AppendCount>> = vec![None; txns.keys.len()];
        let mut reads = Vec::new();
        for (node, txn) in txns.all.iter().enumerate() {
            if !txn.is_ok() || rule == Rule::Uncommitted {
                observations.reads.push([]);
                continue;
            }
            for (mop_index, mop) in (0..).zip(&txn.micro_ops) {
                let latest = &mut append_counts[mop.key as usize];
                let own_append_count = match *latest {
                    Some(AppendCount { txn, count }) if txn == node => count,
                    _ => 0,
                };
                if !mop.is_read {
                    *latest = Some(AppendCount {
                        txn: node,
                        count: own_append_count + 1,
                    });
                    continue;
                }
                if self.ambiguous_keys.contains(&mop.key) {
                    continue;
                }
                let length = as_list(mop.value).map_or(0, <[_]>::len) - self.initial_elements.len();
                let read_appends = &longest_reads[mop.key as usize].appends[..length];
                let source =
                    self.last_foreign_append(node, mop.key, read_appends, own_append_count)?;
                reads.push(Read {
                    key: mop.key,
                    mop_index,
                    source: source.map(|append| append.write.txn),
                    version_count: source.map_or(0, |append| append.version),
                });
            }
            observations.reads.push(reads.drain(..));
        }
        Ok(())
    }

    /// Returns the elements that `read` observed, without the list's initial elements. If the
    /// consistency model allows dirty reads, dirty elements are left out too.
    fn elements_to_check(
        &self,
        reader: Node,
        read: &MicroOp<'h>,
    ) -> Result<Cow<'h, [Value]>, PrecheckError> {
        let writes = self.writes;
        let key = read.key;
        let Some(elements) = as_list(read.value) else {
            let index = writes.txns.all[reader].operation.index;
            let reason = format!("operation {index} read {}, which is not a list", read.value);
            return Err(PrecheckError::Malformed(reason));
        };
        let Some(elements) = elements.strip_prefix(self.initial_elements) else {
            let detail = "and did not see its initial elements";
            return Err(writes.anomaly("incompatible-order", reader, key, detail));
        };
        if !self.may_be_dirty[key as usize] {
            return Ok(elements.into());
        }
        let mut committed_elements = Vec::new();
        let mut dirty_elements = BTreeSet::new();
        for element in elements {
            let append = writes.get(key, element);
            if !append.is_some_and(|append| writes.has_failed(append)) {
                committed_elements.push(element.clone());
            } else if !dirty_elements.insert(element) {
                return Err(self.duplicate_anomaly(reader, key, element));
            }
        }
        Ok(committed_elements.into())
    }

    /// Fills in `longest.appends` by finding the append that wrote each element. Returns the
    /// transaction that created each version, oldest first.
    fn resolve_appends(
        &self,
        key: Key,
        longest: &mut LongestRead<'_>,
    ) -> Result<Vec<Node>, PrecheckError> {
        let writes = self.writes;
        let reader = longest.reader;
        let mut writers = Vec::new();
        let mut seen = BTreeSet::new();
        for element in &*longest.elements {
            let Some(append) = writes.get(key, element) else {
                return Err(writes.unwritten_value_anomaly(reader, key, element));
            };
            // Reading a dirty element is an aborted read (G1a). `require_installed` rejects appends
            // by failed transactions, so here it always returns that anomaly.
            if writes.has_failed(append) {
                writes.require_installed(reader, key, append)?;
            }
            if !seen.insert((append.txn, append.ordinal)) {
                return Err(self.duplicate_anomaly(reader, key, element));
            }
            // A transaction's appends must be adjacent and in order. `ordinal` numbers them from 0,
            // and `is_final` marks the transaction's last append to this key.
            let is_in_order = match longest.appends.last() {
                Some(Append { write: last, .. }) if !last.is_final => {
                    append.txn == last.txn && append.ordinal == last.ordinal + 1
                }
                _ => append.ordinal == 0,
            };
            if !is_in_order {
                let detail = format!(
                    "and saw {element} out of place: the appends of a transaction must be adjacent and in order"
                );
                return Err(writes.anomaly("G0", reader, key, &detail));
            }
            if append.ordinal == 0 {
                writers.push(append.txn);
            }
            longest.appends.push(Append {
                write: append,
                version: writers.len() as u32,
            });
        }
        Ok(writers)
    }

    /// Finds the last *foreign* append in `read_appends`, that is, the last one that `reader` did
    /// not make. Returns `None` if there is no foreign append.
    ///
    /// `own_append_count` is the number of elements that `reader` appended before this read. If the
    /// read does not end with those elements, returns an anomaly.
    fn last_foreign_append(
        &self,
        reader: Node,
        key: Key,
        read_appends: &[Append],
        own_append_count: u32,
    ) -> Result<Option<Append>, PrecheckError> {
        let is_latest_own_append =
            |last: &Append| last.write.txn == reader && last.write.ordinal + 1 == own_append_count;
        if own_append_count > 0 && !read_appends.last().is_some_and(is_latest_own_append) {
            let detail = "and did not see its own appends at the end";
            return Err(self.writes.anomaly("internal", reader, key, detail));
        }
        let last_foreign_append = read_appends[..read_appends.len() - own_append_count as usize]
            .last()
            .copied();
        if let Some(append) = last_foreign_append {
            // The append must be *installed*: its transaction did not fail, and appended nothing
            // more to this key.
            self.writes.require_installed(reader, key, append.write)?;
        }
        Ok(last_foreign_append)
    }

    fn duplicate_anomaly(&self, reader: Node, key: Key, element: &Value) -> PrecheckError {
        let detail = format!("and saw {element} twice");
        self.writes
            .anomaly("duplicate-elements", reader, key, &detail)
    }
}
