//! Data types that describe charts. Checkers provide the data, and the HTML report draws all charts in a uniform style.

use std::time::Duration;

/// A chart.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub enum Chart {
    /// Values over time, with one line per series.
    Lines {
        /// The title.
        title: String,
        /// The unit of the values, for the axis.
        unit: String,
        /// The lines.
        series: Vec<Series>,
        /// The points in time to highlight.
        marks: Vec<Mark>,
    },
    /// Time intervals, grouped into rows. For example, each row can show the periods in which one node was the leader.
    Spans {
        /// The title.
        title: String,
        /// The intervals, in any order.
        spans: Vec<Span>,
    },
    /// A comparison of several groups of samples. Each group is drawn as a histogram and a box plot, and all groups
    /// share one axis.
    Distribution {
        /// The title.
        title: String,
        /// The unit of the samples, for the axis.
        unit: String,
        /// The groups, such as `without faults` and `during faults`.
        groups: Vec<Group>,
    },
}

/// One line in a [`Chart::Lines`].
#[derive(Clone, Debug, PartialEq)]
pub struct Series {
    /// The name in the legend.
    pub name: String,
    /// The points in time order. Times are relative to the start of the run.
    pub points: Vec<(Duration, f64)>,
    /// Whether this is a step chart, in which each value stays constant until the next point. For example, an inventory
    /// level changes in steps.
    pub stepped: bool,
}

/// A point in time that is highlighted in a chart.
#[derive(Clone, Debug, PartialEq)]
pub struct Mark {
    /// The time since the start of the run.
    pub at: Duration,
    /// A short description of the event.
    pub label: String,
    /// The history index of the related operation, if there is one.
    pub operation: Option<usize>,
}

/// One interval in a [`Chart::Spans`].
#[derive(Clone, Debug, PartialEq)]
pub struct Span {
    /// The label of the interval's row, such as a node name.
    pub row: String,
    /// The label of the interval, such as `term 7`.
    pub label: String,
    /// The start time, relative to the start of the run.
    pub from: Duration,
    /// The end time, relative to the start of the run.
    pub to: Duration,
    /// Whether the interval is part of an anomaly.
    pub wrong: bool,
}

/// One group of samples in a [`Chart::Distribution`].
#[derive(Clone, Debug, PartialEq)]
pub struct Group {
    /// The name in the legend.
    pub name: String,
    /// The samples, in any order.
    pub samples: Vec<f64>,
}
