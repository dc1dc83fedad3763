//! How to draw an explanation, without saying where on the paper.

use std::time::Duration;

/// What a mark means, by which pictures choose its colour and its shape.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Tone {
    /// It belongs to the explanation.
    #[default]
    Plain,
    /// It holds: what the contradiction is measured by.
    Holds,
    /// It was true before, and no longer is.
    Past,
    /// It is wrong.
    Wrong,
    /// It should be there, and is not.
    Missing,
}

/// A picture of an explanation. Its parts refer to the events by their positions.
#[derive(Clone, Debug)]
pub enum Picture {
    /// Nodes, and what happened on and between them over time.
    Timeline(Timeline),
    /// Transactions, each of which comes before the next, and the last before the first. Each has the event of its
    /// number.
    Cycle(Vec<Transaction>),
    /// A log, offset by offset, as operations saw it.
    Grid(Grid),
}

/// Nodes, and what happened on and between them over time.
#[derive(Clone, Debug, Default)]
pub struct Timeline {
    /// The names of the nodes, in the order of the picture.
    pub lanes: Vec<String>,
    /// What is drawn.
    pub marks: Vec<Mark>,
    /// The two events that contradict each other.
    pub clash: Option<(usize, usize)>,
    /// The member of a set that is missing, as JSON, if it is about one.
    pub value: Option<String>,
}

/// Something in a timeline.
#[derive(Clone, Debug)]
pub struct Mark {
    /// The event that it belongs to.
    pub event: usize,
    /// What it means.
    pub tone: Tone,
    /// What it says, in a few words.
    pub label: String,
    /// Its shape.
    pub shape: Shape,
    /// What stands beside an operation: its client, and what the node said of its state if that explains the operation.
    pub beside: Vec<String>,
    /// The nodes where it begins and ends, as positions in [`Timeline::lanes`]: the same one for all but messages and
    /// partitions.
    pub lanes: [usize; 2],
    /// The time at which it begins.
    pub from: Duration,
    /// The time at which it ends; `None` for what is a moment, lasts to the end of the picture, or did not arrive.
    pub to: Option<Duration>,
}

/// The shape of a mark.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shape {
    /// An operation that a client performed at a node.
    Operation,
    /// A message.
    Message,
    /// A state of a node that lasts, such as having a value or leading.
    Span,
    /// A fault of the whole network.
    Band,
    /// A fault of one node, or between two.
    Cut,
    /// Something that did not happen from a time on.
    Note,
}

/// A transaction of a cycle.
#[derive(Clone, Debug)]
pub struct Transaction {
    /// The client, and the node if it is known.
    pub client: String,
    /// The operations that it consists of.
    pub parts: Vec<Part>,
    /// Why it comes before the next one, in a few words: `T2 did not see 6`.
    pub reason: String,
}

/// An operation within a transaction.
#[derive(Clone, Debug)]
pub struct Part {
    /// What it did: `read key 13: 1 2 4 5`.
    pub text: String,
    /// The value that it did not see, although it was there.
    pub unseen: Option<String>,
    /// The events that it proves.
    pub events: Vec<usize>,
}

/// A log, offset by offset, as operations saw it.
#[derive(Clone, Debug)]
pub struct Grid {
    /// What the columns are: `offset of key 3`.
    pub title: String,
    /// The offsets.
    pub columns: Vec<String>,
    /// What each operation saw.
    pub rows: Vec<GridRow>,
}

/// What an operation saw of a log.
#[derive(Clone, Debug)]
pub struct GridRow {
    /// The event.
    pub event: usize,
    /// What the operation was: `client 3 polled`.
    pub name: String,
    /// The message at each offset.
    pub cells: Vec<Cell>,
}

/// The message that an operation saw at an offset.
#[derive(Clone, Debug, Default)]
pub struct Cell {
    /// The message; empty if the operation says nothing about the offset.
    pub text: String,
    /// What it means.
    pub tone: Tone,
}
