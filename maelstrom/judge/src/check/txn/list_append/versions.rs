//! Infers the version order of lists: the order in which elements were appended to each key.

use std::collections::BTreeMap;

use crate::check::txn::graph::{Access, Node};
use crate::check::txn::transaction::{Key, Transactions};
use crate::edn::Value;
use crate::history::Kind;

/// The marker for an unknown list length.
const UNKNOWN: u32 = u32::MAX;

/// Returns the elements of a read's result, or `None` if it is not a list. `nil` is the empty list.
pub fn list(value: &Value) -> Option<&[Value]> {
    match value {
        Value::Nil => Some(&[]),
        value => value.as_seq(),
    }
}

/// The versions, writers and readers of one key.
#[derive(Clone, Debug, Default)]
pub struct ListKey<'h> {
    /// The longest list that was read. Its elements are in append order.
    pub elements: &'h [Value],
    /// The append of each element of the longest list.
    writers: Vec<Option<Access>>,
    /// Every appended element with its append, sorted by element.
    appends: Vec<(&'h Value, Access)>,
    /// The indices into the longest list, sorted by element.
    sorted_indices: Vec<u32>,
    /// The committed reads, each with the list length that it observed, sorted by length.
    readers: Vec<(u32, Access)>,
    /// Whether the longest list holds some element twice.
    pub has_duplicates: bool,
    /// An element that was appended more than once, with two of its appends.
    appended_twice: Option<(&'h Value, [Access; 2])>,
    /// Whether some element was appended by a transaction that failed.
    pub has_failed_appends: bool,
    /// Whether some read is not a prefix of the longest list.
    pub is_disputed: bool,
    /// The shortest pair of reads of which neither is a prefix of the other, each with its
    /// transaction.
    pub disagreement: Option<[(&'h [Value], Node); 2]>,
}

impl<'h> ListKey<'h> {
    /// Returns the append of an element.
    pub fn writer(&self, element: &Value) -> Option<Access> {
        let at = self
            .appends
            .binary_search_by(|append| append.0.cmp(element));
        at.ok().map(|at| self.appends[at].1)
    }

    /// Returns the append of the last element of the version with this length.
    pub fn last_writer(&self, length: usize) -> Option<Access> {
        self.writers[length.checked_sub(1)?]
    }

    /// Returns the reads that observed the version with this length.
    pub fn readers_at(&self, length: usize) -> impl Iterator<Item = Access> {
        let length = length as u32;
        let start = self.readers.partition_point(|reader| reader.0 < length);
        let readers = self.readers[start..].iter();
        readers
            .take_while(move |reader| reader.0 == length)
            .map(|reader| reader.1)
    }

    /// Returns the length of the version that a read observed, or `None` if its last element is not
    /// in the longest list. If that element appears several times, its last position counts.
    fn length_of(&self, read: &[Value]) -> Option<u32> {
        let Some(last) = read.last() else {
            return Some(0);
        };
        let element = |place: u32| &self.elements[place as usize];
        let after = self
            .sorted_indices
            .partition_point(|&place| element(place) <= last);
        let place = self.sorted_indices[after.checked_sub(1)?];
        (element(place) == last).then_some(place + 1)
    }

    /// Sorts the appends, locates them in the longest list, and yields each append with the length
    /// of the list before it. An element that was never read is ordered after the whole longest
    /// list.
    fn arrange(&mut self, txns: &Transactions<'h>, mut yield_length: impl FnMut(Access, u32)) {
        let (elements, length) = (self.elements, self.elements.len() as u32);
        self.sorted_indices = (0..length).collect();
        self.sorted_indices
            .sort_by_key(|&place| &elements[place as usize]);
        let mut pairs = self.sorted_indices.windows(2);
        self.has_duplicates =
            pairs.any(|pair| elements[pair[0] as usize] == elements[pair[1] as usize]);
        self.writers = vec![None; elements.len()];
        self.appends.sort_by_key(|append| append.0);
        let mut unique_appends: Vec<(&Value, Access)> = Vec::with_capacity(self.appends.len());
        let mut sorted_indices = self.sorted_indices.iter().copied().peekable();
        for appends in self.appends.chunk_by(|a, b| a.0 == b.0) {
            let element = appends[0].0;
            // If several transactions appended the element, prefer one that did not fail.
            let is_failed = |append: &&(&Value, Access)| txns.all[append.1.node()].is_failed();
            let writer = appends.iter().find(|append| !is_failed(append));
            let writer = writer.unwrap_or(&appends[appends.len() - 1]);
            self.has_failed_appends |= is_failed(&writer);
            let mut others = appends.iter().filter(|append| !is_failed(append));
            if let (Some(first), Some(second)) = (others.next(), others.next()) {
                self.appended_twice
                    .get_or_insert((element, [first.1, second.1]));
            }
            unique_appends.push(*writer);
            while sorted_indices
                .next_if(|&place| elements[place as usize] < *element)
                .is_some()
            {}
            let mut before = length;
            while let Some(place) =
                sorted_indices.next_if(|&place| elements[place as usize] == *element)
            {
                self.writers[place as usize] = Some(writer.1);
                before = place;
            }
            appends
                .iter()
                .for_each(|append| yield_length(append.1, before));
        }
        self.appends = unique_appends;
    }
}

/// The versions of every key.
#[derive(Clone, Debug, Default)]
pub struct Versions<'h> {
    keys: Vec<ListKey<'h>>,
    /// The list length that each step of each transaction observed: the length that a read
    /// returned, or the length before an append.
    lengths: Vec<u32>,
    /// The offset in `lengths` of each transaction's steps.
    starts: Vec<u32>,
}

impl<'h> Versions<'h> {
    /// Describes an element that was appended to one list more than once, if there is one. A read
    /// cannot distinguish between such appends.
    pub fn ambiguous(&self, txns: &Transactions<'h>) -> Option<String> {
        let mut keys = self.keys.iter().zip(&txns.keys);
        keys.find_map(|(list, key)| {
            let (element, appends) = list.appended_twice?;
            let [first, second] = appends.map(|append| txns.all[append.node()].operation.index);
            Some(format!(
                "{element} was appended to key {key} more than once, by operations {first} and {second}: the order of \
 transactions can be inferred only if the elements of a list are unique"
            ))
        })
    }

    /// Infers the versions from the transactions.
    ///
    /// # Errors
    ///
    /// Returns an error that names the first read whose result is not a list.
    pub fn of(txns: &Transactions<'h>) -> Result<Versions<'h>, String> {
        let mut keys = vec![ListKey::default(); txns.keys.len()];
        let mut starts = Vec::with_capacity(txns.all.len());
        let mut steps = 0;
        for (node, txn) in txns.all.iter().enumerate() {
            starts.push(steps);
            steps += txn.mops.len() as u32;
            for (step, mop) in txn.writes() {
                let append = (mop.value, Access::new(node, step));
                keys[mop.key as usize].appends.push(append);
            }
            for (_, mop) in txn.reads() {
                let read = list(mop.value).ok_or_else(|| {
                    let (index, key) = (txn.operation.index, txns.keys[mop.key as usize]);
                    format!(
                        "operation {index} read key {key} as {}, which is not a list",
                        mop.value
                    )
                })?;
                let key = &mut keys[mop.key as usize];
                if txn.outcome != Kind::Fail && read.len() > key.elements.len() {
                    key.elements = read;
                }
            }
        }
        let mut lengths = vec![UNKNOWN; steps as usize];
        let place = |append: Access| starts[append.node()] as usize + append.step();
        for key in &mut keys {
            key.arrange(txns, |append, length| lengths[place(append)] = length);
        }
        for (node, txn) in txns.ok() {
            for (step, mop) in txn.reads() {
                let key = &mut keys[mop.key as usize];
                let read = list(mop.value).expect("every read is a list");
                let is_prefix = key.elements.starts_with(read);
                key.is_disputed |= !is_prefix;
                let length = match is_prefix && !key.has_duplicates {
                    true => Some(read.len() as u32),
                    false => key.length_of(read),
                };
                if let Some(length) = length {
                    let reader = Access::new(node, step);
                    key.readers.push((length, reader));
                    lengths[place(reader)] = length;
                }
            }
        }
        for key in &mut keys {
            key.readers.sort_by_key(|reader| reader.0);
        }
        find_disagreements(txns, &mut keys);
        Ok(Versions {
            keys,
            lengths,
            starts,
        })
    }

    /// Returns the versions of a key.
    pub fn key(&self, key: Key) -> &ListKey<'h> {
        &self.keys[key as usize]
    }

    /// Returns every key with its versions.
    pub fn keys(&self) -> impl Iterator<Item = (Key, &ListKey<'h>)> {
        (0..).zip(&self.keys)
    }

    /// Returns the list length that a step observed: the length that a read returned, or the length
    /// before an append. Returns `None` for a read whose last element is not in the longest list.
    pub fn length(&self, step: Access) -> Option<usize> {
        let length = self.lengths[self.starts[step.node()] as usize + step.step()];
        (length != UNKNOWN).then_some(length as usize)
    }

    /// Returns the append of the last element that a read returned.
    pub fn writer_of_last(&self, read: Access, key: Key, last: &Value) -> Option<Access> {
        let key = self.key(key);
        match self.length(read) {
            Some(length) => key.last_writer(length),
            None => key.writer(last),
        }
    }

    /// Describes an element that was never appended although the reads of its key agree on it, if
    /// there is one.
    pub fn unexplained(&self, txns: &Transactions<'h>) -> Option<String> {
        let agreed = self.keys().filter(|(_, key)| key.disagreement.is_none());
        let mut unexplained = agreed.filter_map(|(number, key)| {
            let place = key.writers.iter().position(Option::is_none)?;
            Some((txns.keys[number as usize], key.elements, place))
        });
        let (key, elements, place) = unexplained.next()?;
        let list = Value::vector(elements.to_vec());
        Some(format!(
            "nobody appended {} to key {key}, which was read as {list}",
            elements[place]
        ))
    }
}

/// Records a disagreement for each disputed key. The key's reads are sorted by length, and the
/// disagreement is the first adjacent pair in which one read is not a prefix of the other.
fn find_disagreements<'h>(txns: &Transactions<'h>, keys: &mut [ListKey<'h>]) {
    let mut reads: BTreeMap<Key, Vec<(&'h [Value], Node)>> = BTreeMap::new();
    if keys.iter().any(|key| key.is_disputed) {
        for (node, txn) in txns.ok() {
            for (_, mop) in txn
                .reads()
                .filter(|(_, mop)| keys[mop.key as usize].is_disputed)
            {
                let read = list(mop.value).expect("every read is a list");
                reads.entry(mop.key).or_default().push((read, node));
            }
        }
    }
    for (key, mut reads) in reads {
        reads.sort_unstable_by_key(|(read, node)| (read.len(), *read, *node));
        let pair = reads
            .windows(2)
            .find(|pair| !pair[1].0.starts_with(pair[0].0));
        keys[key as usize].disagreement = pair.map(|pair| [pair[0], pair[1]]);
    }
}
