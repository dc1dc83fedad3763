//! The versions of lists: in which order elements were appended to each key.

use std::collections::BTreeMap;

use crate::check::txn::graph::{Access, Node};
use crate::check::txn::transaction::{Key, Transactions};
use crate::edn::Value;
use crate::history::Kind;

/// The length of a list that is not known.
const UNKNOWN: u32 = u32::MAX;

/// The elements of what a read yielded. `nil` is the empty list.
pub fn list(value: &Value) -> Option<&[Value]> {
    match value {
        Value::Nil => Some(&[]),
        value => value.as_seq(),
    }
}

/// What is known of one key.
#[derive(Clone, Debug, Default)]
pub struct ListKey<'h> {
    /// The longest list read: its elements in the order of their appends.
    pub elements: &'h [Value],
    /// Who appended each element of the longest list.
    writers: Vec<Option<Access>>,
    /// Every element that was appended, in order, and who did so.
    appends: Vec<(&'h Value, Access)>,
    /// The places in the longest list, in the order of their elements.
    places: Vec<u32>,
    /// The reads that took place, sorted by the length of the list at which they saw the key.
    readers: Vec<(u32, Access)>,
    /// Whether the longest list holds some element twice.
    pub has_duplicates: bool,
    /// An element that several steps appended, with two of them.
    appended_twice: Option<(&'h Value, [Access; 2])>,
    /// Whether some element was appended by a transaction that failed.
    pub has_failed_appends: bool,
    /// Whether some read is no prefix of the longest list.
    pub is_disputed: bool,
    /// Two lists read of which neither is a prefix of the other, each with a transaction that read it: the
    /// shortest such.
    pub disagreement: Option<[(&'h [Value], Node); 2]>,
}

impl<'h> ListKey<'h> {
    /// Who appended an element.
    pub fn writer(&self, element: &Value) -> Option<Access> {
        let at = self
            .appends
            .binary_search_by(|append| append.0.cmp(element));
        at.ok().map(|at| self.appends[at].1)
    }

    /// Who appended the last element of the list of this length.
    pub fn last_writer(&self, length: usize) -> Option<Access> {
        self.writers[length.checked_sub(1)?]
    }

    /// The reads that saw the list at this length.
    pub fn readers_at(&self, length: usize) -> impl Iterator<Item = Access> {
        let length = length as u32;
        let start = self.readers.partition_point(|reader| reader.0 < length);
        let readers = self.readers[start..].iter();
        readers
            .take_while(move |reader| reader.0 == length)
            .map(|reader| reader.1)
    }

    /// The length at which a read saw this key, if its last element has a place; the last place of one that is
    /// there several times.
    fn length_of(&self, read: &[Value]) -> Option<u32> {
        let Some(last) = read.last() else {
            return Some(0);
        };
        let element = |place: u32| &self.elements[place as usize];
        let after = self.places.partition_point(|&place| element(place) <= last);
        let place = self.places[after.checked_sub(1)?];
        (element(place) == last).then_some(place + 1)
    }

    /// Sorts the appends, finds their places in the longest list, and yields each with the length that the list
    /// had before. An element that no read shows was appended after all that are in the longest one.
    fn arrange(&mut self, txns: &Transactions<'h>, mut yield_length: impl FnMut(Access, u32)) {
        let (elements, length) = (self.elements, self.elements.len() as u32);
        self.places = (0..length).collect();
        self.places.sort_by_key(|&place| &elements[place as usize]);
        let mut pairs = self.places.windows(2);
        self.has_duplicates =
            pairs.any(|pair| elements[pair[0] as usize] == elements[pair[1] as usize]);
        self.writers = vec![None; elements.len()];
        self.appends.sort_by_key(|append| append.0);
        let mut known: Vec<(&Value, Access)> = Vec::with_capacity(self.appends.len());
        let mut places = self.places.iter().copied().peekable();
        for appends in self.appends.chunk_by(|a, b| a.0 == b.0) {
            let element = appends[0].0;
            // Should several have appended it, then rather one that may have done so.
            let is_failed = |append: &&(&Value, Access)| txns.all[append.1.node()].is_failed();
            let writer = appends.iter().find(|append| !is_failed(append));
            let writer = writer.unwrap_or(&appends[appends.len() - 1]);
            self.has_failed_appends |= is_failed(&writer);
            let mut others = appends.iter().filter(|append| !is_failed(append));
            if let (Some(first), Some(second)) = (others.next(), others.next()) {
                self.appended_twice
                    .get_or_insert((element, [first.1, second.1]));
            }
            known.push(*writer);
            while places
                .next_if(|&place| elements[place as usize] < *element)
                .is_some()
            {}
            let mut before = length;
            while let Some(place) = places.next_if(|&place| elements[place as usize] == *element) {
                self.writers[place as usize] = Some(writer.1);
                before = place;
            }
            appends
                .iter()
                .for_each(|append| yield_length(append.1, before));
        }
        self.appends = known;
    }
}

/// What is known of every key.
#[derive(Clone, Debug, Default)]
pub struct Versions<'h> {
    keys: Vec<ListKey<'h>>,
    /// For each step of each transaction the length at which it saw the list: as a read shows it, and before an
    /// append.
    lengths: Vec<u32>,
    /// Where the steps of each transaction begin in `lengths`.
    starts: Vec<u32>,
}

impl<'h> Versions<'h> {
    /// In words, an element that was appended to one list more than once: then no read tells which one it shows.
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

    /// The versions that the transactions show.
    ///
    /// # Errors
    ///
    /// Names the first read that yielded something else than a list.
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
        disagree(txns, &mut keys);
        Ok(Versions {
            keys,
            lengths,
            starts,
        })
    }

    /// What is known of a key.
    pub fn key(&self, key: Key) -> &ListKey<'h> {
        &self.keys[key as usize]
    }

    /// Every key.
    pub fn keys(&self) -> impl Iterator<Item = (Key, &ListKey<'h>)> {
        (0..).zip(&self.keys)
    }

    /// The length at which a step saw its list: as a read shows it, and before an append. `None` for a read whose
    /// last element is not in the longest list.
    pub fn length(&self, step: Access) -> Option<usize> {
        let length = self.lengths[self.starts[step.node()] as usize + step.step()];
        (length != UNKNOWN).then_some(length as usize)
    }

    /// Who appended the last element that a read yielded.
    pub fn writer_of_last(&self, read: Access, key: Key, last: &Value) -> Option<Access> {
        let key = self.key(key);
        match self.length(read) {
            Some(length) => key.last_writer(length),
            None => key.writer(last),
        }
    }

    /// Describes an element that was never appended, of a key whose reads agree that it is there.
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

/// Fills in the disagreements: of the different lists read for a key, sorted by length, the first
/// that is no prefix of the next.
fn disagree<'h>(txns: &Transactions<'h>, keys: &mut [ListKey<'h>]) {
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
