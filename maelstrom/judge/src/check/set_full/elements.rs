//! Tracks which reads contained or missed each element of a set.

use std::cmp::Reverse;

use crate::check::numbers::Interner;
use crate::edn::Value;

/// The observations of one element. Reads are identified by the index of their invocation.
#[derive(Clone, Debug)]
pub(super) struct Element<'h> {
    pub value: &'h Value,
    /// The index of the invocation of the element's first add.
    added: usize,
    /// The index of the first completion that proved that the element exists.
    pub known: Option<usize>,
    /// The last read that contained the element.
    pub last_present: Option<usize>,
    /// The last read that missed the element.
    pub last_absent: Option<usize>,
    /// Whether the element was known when the final phase began, and a read in that phase missed
    /// it.
    pub is_missed_at_end: bool,
    /// The highest number of copies in a single read.
    pub copies_max: usize,
    /// The completion of the most recently processed read that contained the element. `copies` is
    /// the number of copies in that read.
    counted_read: Option<usize>,
    copies: usize,
}

impl Element<'_> {
    /// Records a completion that proves that the element exists.
    fn mark_known(&mut self, completion: usize) {
        self.known = Some(self.known.map_or(completion, |known| known.min(completion)));
    }
}

/// A read that completed.
pub(super) struct Read<'h> {
    /// The values that the read returned.
    pub values: &'h [Value],
    /// The index of its invocation.
    pub invocation: usize,
    /// The index of its completion.
    pub completion: usize,
}

/// Every element whose add was invoked, in invocation order.
#[derive(Default)]
pub(super) struct Elements<'h> {
    elements: Vec<Element<'h>>,
    indices: Interner<'h>,
}

impl<'h> Elements<'h> {
    /// Records the invocation of an add. Invocations must be recorded in history order.
    pub fn insert(&mut self, value: &'h Value, invocation: usize) {
        if self.indices.of(value) == self.elements.len() {
            self.elements.push(Element {
                value,
                added: invocation,
                known: None,
                last_present: None,
                last_absent: None,
                is_missed_at_end: false,
                copies_max: 0,
                counted_read: None,
                copies: 0,
            });
        }
    }

    /// Records that the add of `value` was acknowledged.
    pub fn acknowledge(&mut self, value: &Value, completion: usize) {
        if let Some(index) = self.indices.get(value) {
            self.elements[index].mark_known(completion);
        }
    }

    /// Processes the reads. All adds must have been recorded first.
    ///
    /// Reads are processed in reverse invocation order. The first read found to miss an element is
    /// therefore the last read that missed it, and the element needs no further visits. Until then,
    /// the element is visited only for reads that contain it. The running time is thus linear in
    /// the total length of all reads, even if many reads are short.
    pub fn process_reads(&mut self, mut reads: Vec<Read<'h>>) {
        reads.sort_by_key(|read| Reverse(read.invocation));
        let mut never_missed = Remaining::all(self.elements.len());
        for read in &reads {
            self.record_read(read);
            // Ignore the elements whose add began after the read completed.
            let end = self
                .elements
                .partition_point(|element| element.added < read.completion);
            never_missed.retain_before(end, |index| {
                let element = &mut self.elements[index];
                let is_present = element.counted_read == Some(read.completion);
                if !is_present {
                    element.last_absent = Some(read.invocation);
                }
                is_present
            });
        }
    }

    /// Records the elements that a read contains. Ignores values whose add had not begun.
    fn record_read(&mut self, read: &Read<'_>) {
        for value in read.values {
            let Some(index) = self.indices.get(value) else {
                continue;
            };
            let element = &mut self.elements[index];
            if element.added > read.completion {
                continue;
            }
            element.mark_known(read.completion);
            element.last_present.get_or_insert(read.invocation);
            if element.counted_read != Some(read.completion) {
                element.counted_read = Some(read.completion);
                element.copies = 0;
            }
            element.copies += 1;
            element.copies_max = element.copies_max.max(element.copies);
        }
    }

    /// Returns all elements, sorted by value. `final_phase` is the index of the first operation of
    /// the final phase, if there is one.
    pub fn sorted(self, final_phase: Option<usize>) -> Vec<Element<'h>> {
        let mut elements = self.elements;
        if let Some(begin) = final_phase {
            for element in &mut elements {
                let was_known = element.known.is_some_and(|known| known < begin);
                // If any final read misses the element, then the last read that misses it is final.
                element.is_missed_at_end = was_known && element.last_absent >= Some(begin);
            }
        }
        elements.sort_by_key(|element| element.value);
        elements
    }
}

/// A set of indices that supports only removal, stored as a linked list in ascending order.
struct Remaining {
    /// `next[0]` is the first index, and `next[i + 1]` is the successor of index `i`.
    next: Vec<u32>,
}

impl Remaining {
    /// Creates the set `0..count`.
    fn all(count: usize) -> Remaining {
        Remaining {
            next: (0..=count as u32).collect(),
        }
    }

    /// Removes the indices below `end` for which `keep` returns `false`.
    fn retain_before(&mut self, end: usize, mut keep: impl FnMut(usize) -> bool) {
        let mut link = 0;
        while (self.next[link] as usize) < end {
            let index = self.next[link] as usize;
            match keep(index) {
                true => link = index + 1,
                false => self.next[link] = self.next[index + 1],
            }
        }
    }
}
