//! Matches list reads with the appends that they observed. The elements of each list have a single
//! order, and every read must return a prefix of that order.

use std::borrow::Cow;
use std::collections::BTreeSet;

use super::level::Rule;
use super::observed::{Observed, Obstacle, Read, Write, Writes};
use crate::check::txn::graph::Node;
use crate::check::txn::transaction::{Key, Mop};
use crate::edn::Value;

/// The longest read of a list.
#[derive(Clone, Default)]
struct LongestRead<'h> {
    reader: Node,
    elements: Cow<'h, [Value]>,
    /// For each element, the append that wrote it, and the number of transactions that have
    /// appended so far.
    appends: Vec<(Write, u32)>,
}

struct Lists<'a, 'h> {
    writes: &'a Writes<'a, 'h>,
    initial: &'a [Value],
    /// For each key, whether a read may return elements that failed transactions appended.
    may_be_dirty: Vec<bool>,
}

/// Fills in `observed.reads` and `observed.versions` for a list-append history.
pub(super) fn read(
    observed: &mut Observed,
    writes: &Writes<'_, '_>,
    rule: Rule,
    initial: &Value,
) -> Result<(), Obstacle> {
    let txns = writes.txns;
    let mut lists = Lists {
        writes,
        initial: as_list(initial).ok_or_else(|| {
            Obstacle::Malformed(format!("--initial must be a list here, not {initial}"))
        })?,
        may_be_dirty: vec![false; txns.keys.len()],
    };
    if rule == Rule::Uncommitted {
        let failed = txns.all.iter().filter(|txn| txn.is_failed());
        for (_, append) in failed.flat_map(|txn| txn.writes()) {
            lists.may_be_dirty[append.key as usize] = true;
        }
    }
    let repeated = writes.repeated().min();
    observed.ambiguity = repeated.map(|(key, element)| writes.ambiguity(key, element));
    let ambiguous_keys: BTreeSet<Key> = writes.repeated().map(|(key, _)| key).collect();

    let mut longest = vec![LongestRead::default(); txns.keys.len()];
    for (reader, txn) in txns.ok() {
        for (_, mop) in txn
            .reads()
            .filter(|(_, mop)| !ambiguous_keys.contains(&mop.key))
        {
            let elements = lists.elements(reader, mop)?;
            let longest = &mut longest[mop.key as usize];
            if elements.iter().zip(&*longest.elements).any(|(a, b)| a != b) {
                let other = txns.all[longest.reader].operation.index;
                let detail = format!("and disagrees with operation {other} about the order");
                return Err(writes.anomaly("incompatible-order", reader, mop.key, &detail));
            }
            if elements.len() > longest.elements.len() {
                (longest.reader, longest.elements) = (reader, elements);
            }
        }
    }
    for (key, longest) in (0..).zip(&mut longest) {
        let versions = lists.resolve(key, longest)?;
        for writer in &versions {
            observed.is_committed[*writer] = true;
        }
        observed.versions[key as usize] = versions;
    }

    // For each key, the last transaction that appended to it, and that transaction's number of
    // appends so far.
    let mut own_appends: Vec<Option<(Node, u32)>> = vec![None; txns.keys.len()];
    let mut reads = Vec::new();
    for (node, txn) in txns.all.iter().enumerate() {
        let is_constrained = txn.is_ok() && rule != Rule::Uncommitted;
        for (step, mop) in (0..).zip(&txn.mops).filter(|_| is_constrained) {
            let own_appends = &mut own_appends[mop.key as usize];
            let appended = own_appends
                .filter(|(txn, _)| *txn == node)
                .map_or(0, |entry| entry.1);
            if !mop.is_read {
                *own_appends = Some((node, appended + 1));
            } else if !ambiguous_keys.contains(&mop.key) {
                let length = as_list(mop.value).map_or(0, <[_]>::len) - lists.initial.len();
                let read_appends = &longest[mop.key as usize].appends[..length];
                let last_foreign_append =
                    lists.last_foreign_append(node, mop.key, read_appends, appended)?;
                reads.push(Read {
                    key: mop.key,
                    step,
                    source: last_foreign_append.map(|(append, _)| append.txn),
                    versions: last_foreign_append.map_or(0, |(_, versions)| versions),
                });
            }
        }
        observed.reads.push(reads.drain(..));
    }
    Ok(())
}

fn as_list(value: &Value) -> Option<&[Value]> {
    value.as_seq().or(value.is_nil().then_some(&[]))
}

impl<'h> Lists<'_, 'h> {
    /// Returns the elements of a read, without the initial elements and any dirty elements that the
    /// model allows.
    fn elements(&self, reader: Node, read: &Mop<'h>) -> Result<Cow<'h, [Value]>, Obstacle> {
        let (writes, key) = (self.writes, read.key);
        let Some(elements) = as_list(read.value) else {
            let index = writes.txns.all[reader].operation.index;
            let reason = format!("operation {index} read {}, which is not a list", read.value);
            return Err(Obstacle::Malformed(reason));
        };
        let Some(elements) = elements.strip_prefix(self.initial) else {
            let detail = "and did not see its initial elements";
            return Err(writes.anomaly("incompatible-order", reader, key, detail));
        };
        if !self.may_be_dirty[key as usize] {
            return Ok(elements.into());
        }
        let (mut committed, mut dirty) = (Vec::new(), BTreeSet::new());
        for element in elements {
            let append = writes.of(key, element);
            if !append.is_some_and(|append| writes.has_failed(append)) {
                committed.push(element.clone());
            } else if !dirty.insert(element) {
                return Err(self.duplicate_anomaly(reader, key, element));
            }
        }
        Ok(committed.into())
    }

    /// Finds the append of each element, and returns the transactions in the order of their appends.
    fn resolve(&self, key: Key, longest: &mut LongestRead<'_>) -> Result<Vec<Node>, Obstacle> {
        let (writes, reader) = (self.writes, longest.reader);
        let (mut versions, mut seen) = (Vec::new(), BTreeSet::new());
        for element in &*longest.elements {
            let Some(append) = writes.of(key, element) else {
                return Err(writes.unwritten(reader, key, element));
            };
            if writes.has_failed(append) {
                writes.require_installed(reader, key, append)?;
            }
            if !seen.insert((append.txn, append.ordinal)) {
                return Err(self.duplicate_anomaly(reader, key, element));
            }
            let is_next = match longest.appends.last() {
                Some((last, _)) if !last.is_final => {
                    (append.txn, append.ordinal) == (last.txn, last.ordinal + 1)
                }
                _ => append.ordinal == 0,
            };
            if !is_next {
                let detail = format!(
                    "and saw {element} out of place: the appends of a transaction must be adjacent and in order"
                );
                return Err(writes.anomaly("G0", reader, key, &detail));
            }
            versions.extend((append.ordinal == 0).then_some(append.txn));
            longest.appends.push((append, versions.len() as u32));
        }
        Ok(versions)
    }

    /// Returns the last of `read_appends` that another transaction made. `own_append_count` is the
    /// number of elements that the reader itself has appended.
    fn last_foreign_append(
        &self,
        reader: Node,
        key: Key,
        read_appends: &[(Write, u32)],
        appended: u32,
    ) -> Result<Option<(Write, u32)>, Obstacle> {
        let is_own_append =
            |(last, _): &(Write, u32)| (last.txn, last.ordinal + 1) == (reader, appended);
        if appended > 0 && !read_appends.last().is_some_and(is_own_append) {
            let detail = "and did not see its own appends at the end";
            return Err(self.writes.anomaly("internal", reader, key, detail));
        }
        let last_foreign_append = read_appends[..read_appends.len() - appended as usize]
            .last()
            .copied();
        if let Some((append, _)) = last_foreign_append {
            self.writes.require_installed(reader, key, append)?;
        }
        Ok(last_foreign_append)
    }

    fn duplicate_anomaly(&self, reader: Node, key: Key, element: &Value) -> Obstacle {
        let detail = format!("and saw {element} twice");
        self.writes
            .anomaly("duplicate-elements", reader, key, &detail)
    }
}
