//! Stores a node's logs in a table. Each log holds the numbered items that one *origin* has published. An origin is one
//! incarnation of a node: every restart creates a new origin.

use std::collections::VecDeque;
use std::num::NonZeroU32;
use std::ops::{Index, IndexMut};

use crate::log::Item;
use crate::vector::Origin;

/// The items that one origin has published.
pub(super) struct Log<T: Item> {
    pub(super) origin: Origin,
    /// The highest item number in the log.
    pub(super) upto: u64,
    /// The version at which this log last changed. The version is a counter that all logs share, and it increases
    /// whenever any log changes.
    pub(super) changed_version: u64,
    /// The origin sent the items up to this number directly to the other nodes. Normally, items are instead relayed by
    /// a central node.
    pub(super) direct_upto: u64,
    /// The items, sorted by number. An item is removed when a later item supersedes it. Most removals are near the
    /// front, where they are cheap in a deque.
    pub(super) items: VecDeque<StoredItem<T>>,
    /// `prev` and `next` link all logs into a list that is sorted by `changed_version`.
    pub(super) prev: Option<Position>,
    pub(super) next: Option<Position>,
    /// A node has one log per incarnation. This field points to the same node's previous log, in the order in which the
    /// logs were added to the table.
    pub(super) previous_incarnation: Option<Position>,
}

/// A log's permanent position in the table. It is stored as the index plus one, so that `Option<Position>` is no larger
/// than `Position`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Position(NonZeroU32);

impl Position {
    fn from_index(index: usize) -> Self {
        let position = u32::try_from(index + 1).ok().and_then(NonZeroU32::new);
        Self(position.expect("the number of origins fits into 32 bits"))
    }

    fn index(self) -> usize {
        self.0.get() as usize - 1
    }
}

/// An item with its number and version.
pub(super) struct StoredItem<T> {
    pub(super) number: u64,
    /// The version at which the item was added.
    pub(super) version: u64,
    pub(super) item: T,
}

impl<T: Item> Log<T> {
    pub(super) fn remove(&mut self, number: u64) {
        if let Ok(index) = self
            .items
            .binary_search_by_key(&number, |stored| stored.number)
        {
            self.items.remove(index);
        }
    }

    pub(super) fn push(&mut self, stored: StoredItem<T>) {
        if self.items.len() == self.items.capacity() {
            // Grow by half instead of doubling, because most logs in a large cluster are short.
            self.items.reserve_exact(self.items.len() / 2 + 1);
        }
        self.items.push_back(stored);
    }
}

/// The logs, stored in fixed-size chunks. A single `Vec` could leave half of its capacity unused, and that waste adds
/// up when thousands of nodes are simulated.
pub(super) struct Table<T: Item>(Vec<Vec<Log<T>>>);

/// The number of logs in a chunk.
const CHUNK_SIZE: usize = 16;

impl<T: Item> Table<T> {
    pub(super) fn new() -> Self {
        Self(Vec::new())
    }

    pub(super) fn push(&mut self, log: Log<T>) -> Position {
        if self.0.last().is_none_or(|chunk| chunk.len() == CHUNK_SIZE) {
            self.0.push(Vec::with_capacity(CHUNK_SIZE));
        }
        let chunk_index = self.0.len() - 1;
        let logs = &mut self.0[chunk_index];
        logs.push(log);
        Position::from_index(chunk_index * CHUNK_SIZE + logs.len() - 1)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Log<T>> {
        self.0.iter().flatten()
    }
}

impl<T: Item> Index<Position> for Table<T> {
    type Output = Log<T>;

    fn index(&self, position: Position) -> &Log<T> {
        &self.0[position.index() / CHUNK_SIZE][position.index() % CHUNK_SIZE]
    }
}

impl<T: Item> IndexMut<Position> for Table<T> {
    fn index_mut(&mut self, position: Position) -> &mut Log<T> {
        &mut self.0[position.index() / CHUNK_SIZE][position.index() % CHUNK_SIZE]
    }
}
