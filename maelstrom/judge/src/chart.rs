//! Charts as data: a checker describes what a chart shows, and the report draws all charts in one
//! style.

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
        /// Moments to mark.
        marks: Vec<Mark>,
    },
    /// Intervals over time, with one row per name, for example the terms of each leader.
    Spans {
        /// The title.
        title: String,
        /// The intervals, in any order.
        spans: Vec<Span>,
    },
    /// Groups of samples side by side, as histograms and box plots on one axis.
    Distribution {
        /// The title.
        title: String,
        /// The unit of the samples, for the axis.
        unit: String,
        /// The groups, such as `without faults` and `during faults`.
        groups: Vec<Group>,
    },
}

/// A line of a [`Chart::Lines`].
#[derive(Clone, Debug, PartialEq)]
pub struct Series {
    /// The name in the legend.
    pub name: String,
    /// Points, ordered by time since the run's origin.
    pub points: Vec<(Duration, f64)>,
    /// Whether a value holds until the next point (a step chart), like an inventory level.
    pub stepped: bool,
}

/// A moment that a chart marks.
#[derive(Clone, Debug, PartialEq)]
pub struct Mark {
    /// Time since the run's origin.
    pub at: Duration,
    /// What happened, in a few words.
    pub label: String,
    /// The index of the related operation, if there is one.
    pub operation: Option<usize>,
}

/// An interval of a [`Chart::Spans`].
#[derive(Clone, Debug, PartialEq)]
pub struct Span {
    /// The row, such as the name of a node.
    pub row: String,
    /// The label of the interval, such as `term 7`.
    pub label: String,
    /// The start time, relative to the run's origin.
    pub from: Duration,
    /// The end time, relative to the run's origin.
    pub to: Duration,
    /// Whether the interval is part of an anomaly.
    pub wrong: bool,
}

/// Samples of one group.
#[derive(Clone, Debug, PartialEq)]
pub struct Group {
    /// The name in the legend.
    pub name: String,
    /// The samples, in any order.
    pub samples: Vec<f64>,
}
