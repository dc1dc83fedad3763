//! The contents of the diagram that accompanies an explanation of an anomaly. The layout is computed elsewhere.
//!
//! An explanation tells what happened as a list of *events*. The elements of the diagram refer to these events by
//! index.

use std::time::Duration;

/// The meaning of an element in a diagram, which determines its color and shape.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Tone {
    /// Neutral context.
    #[default]
    Plain,
    /// An established fact, which the anomaly contradicts.
    Established,
    /// A fact that is no longer true.
    Past,
    /// An incorrect result.
    Wrong,
    /// Something that should be present but is missing.
    Missing,
}

/// The diagram for an explanation.
#[derive(Clone, Debug)]
pub enum Picture {
    /// A space-time diagram of the nodes and their messages.
    Timeline(Timeline),
    /// A dependency cycle: each transaction precedes the next, and the last precedes the first. Transaction *i*
    /// corresponds to event *i*.
    Cycle(Vec<Transaction>),
    /// A table that compares what different operations saw in a Kafka-style log.
    Grid(Grid),
}

/// A space-time diagram of the nodes and their messages.
#[derive(Clone, Debug, Default)]
pub struct Timeline {
    /// The names of the nodes, in display order. Each node is drawn as one lane.
    pub lanes: Vec<String>,
    /// The elements to draw.
    pub marks: Vec<Mark>,
    /// The indices of two events that contradict each other: first the correct event, then the wrong one.
    pub clash: Option<(usize, usize)>,
    /// The value that is missing from a set, as JSON. It is `None` for other kinds of anomaly.
    pub value: Option<String>,
}

/// An element of a timeline.
#[derive(Clone, Debug)]
pub struct Mark {
    /// The index of the event that this mark illustrates.
    pub event: usize,
    /// The mark's meaning, which determines its color.
    pub tone: Tone,
    /// A short label.
    pub label: String,
    /// The mark's shape.
    pub shape: Shape,
    /// The annotations that are drawn beside an operation. They name the client, and may also show the node's
    /// self-reported state at that time.
    pub beside: Vec<String>,
    /// The lanes in which the mark starts and ends, as indices into [`Timeline::lanes`]. The two differ only for
    /// messages and partitions.
    pub lanes: [usize; 2],
    /// The start time.
    pub from: Duration,
    /// The end time. It is `None` for an instantaneous event, for a mark that extends to the end of the diagram, and
    /// for a lost message.
    pub to: Option<Duration>,
}

/// The shape of a mark.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shape {
    /// An operation that a client performed at a node.
    Operation,
    /// A message.
    Message,
    /// An interval during which a node was in some state, such as holding a value or being the leader.
    Span,
    /// A network-wide fault, drawn as a band.
    Band,
    /// A fault of one node, or a partition whose two sides meet between two neighboring lanes.
    Cut,
    /// A note about something that should have happened after `Mark::from`, but did not.
    Note,
}

/// A transaction in a dependency cycle.
#[derive(Clone, Debug)]
pub struct Transaction {
    /// A label that names the client, and also the node if the node is known.
    pub client: String,
    /// The transaction's reads and writes.
    pub parts: Vec<Part>,
    /// A short reason why this transaction precedes the next, such as `T2 did not see 6`, where 6 is a value.
    pub reason: String,
}

/// A read or write within a transaction.
#[derive(Clone, Debug)]
pub struct Part {
    /// A description, such as `read key 13: 1 2 4 5`.
    pub text: String,
    /// A value that this read should have returned but did not.
    pub unseen: Option<String>,
    /// The indices of the events that cite this read or write as evidence.
    pub events: Vec<usize>,
}

/// A table that compares what different operations saw in a Kafka-style log. It has one column per offset.
#[derive(Clone, Debug)]
pub struct Grid {
    /// The heading above the columns, such as `offset of key 3`.
    pub title: String,
    /// The column labels, which are offsets.
    pub columns: Vec<String>,
    /// One row per operation.
    pub rows: Vec<GridRow>,
}

/// One operation's view of a log.
#[derive(Clone, Debug)]
pub struct GridRow {
    /// The index of the event that this row illustrates.
    pub event: usize,
    /// A description of the operation, such as `client 3 polled`.
    pub name: String,
    /// One cell per column.
    pub cells: Vec<Cell>,
}

/// The log entry that an operation saw at one offset.
#[derive(Clone, Debug, Default)]
pub struct Cell {
    /// The entry's value, or an empty string if the operation did not observe this offset.
    pub text: String,
    /// The cell's meaning, which determines its color.
    pub tone: Tone,
}
