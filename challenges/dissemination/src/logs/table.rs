//! Chunked storage for a node's item logs, indexed by position.

use std::collections::VecDeque;
use std::num::NonZeroU32;
use std::ops::{Index, IndexMut};

use crate::log::Item;
use crate::vector::Origin;

/// The items published by one origin. An origin is one incarnation of a node, which lasts from startup to crash.
pub(super) struct Log<T: Item> {
    pub(super) origin: Origin,
    /// The highest item number in the log.
    pub(super) upto: u64,
    /// The version at which this log last changed. Versions number the changes to all logs in the table.
    pub(super) changed_version: u64,
    /// The highest item number that has been sent directly to other nodes, instead of being relayed through the central
    /// hub.
    pub(super) direct_upto: u64,
    /// The items, in ascending order of number. Items are removed when later ones supersede them. That mostly happens
    /// to the oldest items, which a deque removes cheaply.
    pub(super) items: VecDeque<StoredItem<T>>,
    /// The neighbors in a doubly linked list of all logs, ordered by last change.
    pub(super) prev: Option<Position>,
    pub(super) next: Option<Position>,
    /// The log of another incarnation of the same node.
    pub(super) other_incarnation: Option<Position>,
}

/// The fixed position of a log in the table. It stores the index plus one, so that wrapping it in an `Option` takes no
/// extra space.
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

/// A stored item.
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
            // Grow more slowly than by doubling, because most logs in a large cluster are short.
            self.items.reserve_exact(self.items.len() / 2 + 1);
        }
        self.items.push_back(stored);
    }
}

/// The logs, stored in fixed-size chunks. With thousands of simulated nodes, one growing vector per node would leave
/// half of the memory unused.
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
