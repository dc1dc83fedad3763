//! Describes the contents of the diagram that illustrates the explanation of an anomaly. The layout is computed
//! elsewhere.

use std::time::Duration;

/// The meaning of an element in a diagram, which determines its color and shape.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Tone {
    /// Neutral context.
    #[default]
    Plain,
    /// An established fact that the anomaly contradicts.
    Established,
    /// A fact that is no longer true.
    Past,
    /// An incorrect result.
    Wrong,
    /// Something that should be present but is missing.
    Missing,
}

/// The diagram for an explanation. Its elements refer to the explanation's events by index.
#[derive(Clone, Debug)]
pub enum Picture {
    /// A space-time diagram of the nodes and their messages.
    Timeline(Timeline),
    /// A dependency cycle: each transaction precedes the next, and the last precedes the first. Transaction *i*
    /// corresponds to event *i*.
    Cycle(Vec<Transaction>),
    /// The contents of a log at each offset, as seen by different operations.
    Grid(Grid),
}

/// A space-time diagram of the nodes and their messages.
#[derive(Clone, Debug, Default)]
pub struct Timeline {
    /// The names of the nodes, in display order. Each node is drawn as one lane.
    pub lanes: Vec<String>,
    /// The elements to draw.
    pub marks: Vec<Mark>,
    /// The indices of the two events that contradict each other.
    pub clash: Option<(usize, usize)>,
    /// The missing set element as JSON, if the anomaly is about a missing element.
    pub value: Option<String>,
}

/// An element of a timeline.
#[derive(Clone, Debug)]
pub struct Mark {
    /// The index of the mark's event.
    pub event: usize,
    /// The mark's meaning, which determines its color.
    pub tone: Tone,
    /// A short label.
    pub label: String,
    /// The mark's shape.
    pub shape: Shape,
    /// The annotations drawn next to an operation: the client, and the node's reported state if it helps to explain the
    /// operation.
    pub beside: Vec<String>,
    /// The start and end nodes, as indices into [`Timeline::lanes`]. They differ only for messages and partitions.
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
    /// A fault that affects the whole network.
    Band,
    /// A fault that affects one node or the link between two nodes.
    Cut,
    /// A note that something did not happen after a given time.
    Note,
}

/// A transaction in a dependency cycle.
#[derive(Clone, Debug)]
pub struct Transaction {
    /// The client, and the node if it is known.
    pub client: String,
    /// The transaction's reads and writes.
    pub parts: Vec<Part>,
    /// A short reason why this transaction precedes the next: `T2 did not see 6`.
    pub reason: String,
}

/// A read or write within a transaction.
#[derive(Clone, Debug)]
pub struct Part {
    /// A description, such as `read key 13: 1 2 4 5`.
    pub text: String,
    /// The value that the operation should have seen but missed.
    pub unseen: Option<String>,
    /// The indices of the events for which this read or write is evidence.
    pub events: Vec<usize>,
}

/// The contents of a log at each offset, as seen by different operations.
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
    /// The index of the row's event.
    pub event: usize,
    /// A description of the operation, such as `client 3 polled`.
    pub name: String,
    /// The message at each offset.
    pub cells: Vec<Cell>,
}

/// The message that an operation saw at an offset.
#[derive(Clone, Debug, Default)]
pub struct Cell {
    /// The message, or an empty string if the operation did not observe this offset.
    pub text: String,
    /// The cell's meaning, which determines its color.
    pub tone: Tone,
}
