//! Tracks which reads contained or missed each element of a set.

use std::cmp::Reverse;
use std::time::Duration;

use foldhash::HashMap;

use crate::check::interner::Interner;
use crate::edn::Value;

/// What the history shows about one element. The indices in this struct are positions in the
/// history.
#[derive(Clone, Debug)]
pub(super) struct Element<'h> {
    pub value: &'h Value,
    /// The invocation index of the element's first add.
    add_invocation: usize,
    /// The completion index of the first add that was acknowledged.
    acknowledgment: Option<usize>,
    /// The history index at which the element became *known* to exist. An element becomes known as
    /// soon as its add is acknowledged or a read returns it.
    pub known_index: Option<usize>,
    /// The invocation index of the last read that contained the element.
    pub last_present: Option<usize>,
    /// The invocation index of the last read that missed the element.
    pub last_absent: Option<usize>,
    /// The same index for each [reader](Read::reader) that missed the element, latest first.
    pub last_misses: Vec<usize>,
    /// Whether the element was known before the *final phase* began, but a read in that phase
    /// missed it. The final phase consists of the reads at the end of the run.
    pub is_missed_in_final_phase: bool,
    /// The highest number of times that the element occurred in a single read.
    pub max_copies: usize,
    /// The completion index of a read. `record_read` updates this field whenever it finds the
    /// element in another read.
    counted_read: Option<usize>,
    /// The number of times that the element occurred in `counted_read`.
    copies_in_counted_read: usize,
}

/// Rounds a latency as Jepsen does, which adds 1 ns and then rounds down to whole milliseconds.
pub(in crate::check) fn whole_millis(latency: Duration) -> Duration {
    Duration::from_millis((latency + Duration::from_nanos(1)).as_millis() as u64)
}

impl Element<'_> {
    /// Returns the index of the add that brought the element into the cluster. If it was added
    /// several times, that is the first add to succeed.
    pub(super) fn origin_add(&self) -> usize {
        self.acknowledgment.unwrap_or(self.add_invocation)
    }

    /// Records that the element was known to exist at history index `completion`.
    fn mark_known(&mut self, completion: usize) {
        self.known_index = Some(
            self.known_index
                .map_or(completion, |known| known.min(completion)),
        );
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
    /// The node that performed the read, if the misses of each node are tracked.
    pub reader: Option<usize>,
}

/// All elements that clients tried to add, in invocation order.
#[derive(Default)]
pub(super) struct Elements<'h> {
    elements: Vec<Element<'h>>,
    /// Maps each value to its position in `elements`.
    indices: Interner<'h>,
}

impl<'h> Elements<'h> {
    /// Records the invocation of an add. Invocations must be recorded in history order.
    pub(super) fn insert(&mut self, value: &'h Value, invocation: usize) {
        if self.indices.intern(value) == self.elements.len() {
            self.elements.push(Element {
                value,
                add_invocation: invocation,
                acknowledgment: None,
                known_index: None,
                last_present: None,
                last_absent: None,
                last_misses: Vec::new(),
                is_missed_in_final_phase: false,
                max_copies: 0,
                counted_read: None,
                copies_in_counted_read: 0,
            });
        }
    }

    /// Records that the add of `value` was acknowledged.
    pub(super) fn acknowledge(&mut self, value: &Value, completion: usize) {
        if let Some(index) = self.indices.get(value) {
            let element = &mut self.elements[index];
            element.acknowledgment.get_or_insert(completion);
            element.mark_known(completion);
        }
    }

    /// Processes the reads. All adds must have been recorded first.
    ///
    /// Only a reader's latest miss of an element matters. This method therefore goes through the
    /// reads from latest to earliest, and stops looking for an element once the reader has missed
    /// it. So each element has at most one unsuccessful lookup per reader, and every successful
    /// lookup corresponds to a value in some read. The running time is thus linear in the total
    /// length of all reads, even if many reads are much shorter than the set.
    pub(super) fn process_reads(&mut self, mut reads: Vec<Read<'h>>) {
        reads.sort_by_key(|read| Reverse(read.invocation));
        let mut never_missed_by = HashMap::default();
        for read in &reads {
            self.record_read(read);
            // Ignore the elements whose add began after the read completed.
            let end = self
                .elements
                .partition_point(|element| element.add_invocation < read.completion);
            let never_missed = never_missed_by
                .entry(read.reader)
                .or_insert_with(|| ShrinkingSet::with_len(self.elements.len()));
            never_missed.retain_before(end, |index| {
                let element = &mut self.elements[index];
                let is_present = element.counted_read == Some(read.completion);
                if !is_present {
                    element.last_absent.get_or_insert(read.invocation);
                    if read.reader.is_some() {
                        element.last_misses.push(read.invocation);
                    }
                }
                is_present
            });
        }
    }

    /// Records the elements that a read contains. Ignores values whose add had not begun when the
    /// read completed.
    fn record_read(&mut self, read: &Read<'_>) {
        for value in read.values {
            let Some(index) = self.indices.get(value) else {
                continue;
            };
            let element = &mut self.elements[index];
            if element.add_invocation > read.completion {
                continue;
            }
            element.mark_known(read.completion);
            // Reads are processed from latest to earliest, so keep `last_present` if it is already
            // set.
            element.last_present.get_or_insert(read.invocation);
            if element.counted_read != Some(read.completion) {
                element.counted_read = Some(read.completion);
                element.copies_in_counted_read = 0;
            }
            element.copies_in_counted_read += 1;
            element.max_copies = element.max_copies.max(element.copies_in_counted_read);
        }
    }

    /// Returns all elements, sorted by value. `final_phase_start` is the index of the first
    /// operation of the final phase, if there is one.
    pub(super) fn into_sorted(self, final_phase_start: Option<usize>) -> Vec<Element<'h>> {
        let mut elements = self.elements;
        if let Some(start) = final_phase_start {
            for element in &mut elements {
                let was_known = element.known_index.is_some_and(|known| known < start);
                // Checking the last miss is enough, because no read comes after the final phase.
                element.is_missed_in_final_phase = was_known && element.last_absent >= Some(start);
            }
        }
        elements.sort_by_key(|element| element.value);
        elements
    }
}

/// A set of indices that supports only removal. It is stored as a linked list in ascending order.
struct ShrinkingSet {
    /// `next[0]` is the smallest index in the set, and `next[i + 1]` is the successor of index `i`.
    next: Vec<u32>,
}

impl ShrinkingSet {
    /// Creates the set `0..count`.
    fn with_len(count: usize) -> ShrinkingSet {
        ShrinkingSet {
            next: (0..=count as u32).collect(),
        }
    }

    /// Removes the indices below `end` for which `keep` returns `false`.
    fn retain_before(&mut self, end: usize, mut keep: impl FnMut(usize) -> bool) {
        // The position in `next` that points to the current index.
        let mut link = 0;
        while (self.next[link] as usize) < end {
            let index = self.next[link] as usize;
            if keep(index) {
                link = index + 1;
            } else {
                self.next[link] = self.next[index + 1];
            }
        }
    }
}
