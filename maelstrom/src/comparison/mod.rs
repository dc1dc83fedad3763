//! Sets programs beside each other. Every table of metrics is a [`Grid`] of [`Series`], and every answer to "is this
//! better than that?" comes from a [`Contrast`] of two [`Sample`]s.

mod contrast;
mod grid;
mod lead;
mod sample;
mod series;
mod statistics;

pub(crate) use contrast::{
    Change, Contrast, LARGE_FACTOR, Trend, Uncertainty, latency_threshold, ratio, threshold,
};
pub(crate) use grid::Grid;
pub(crate) use lead::Lead;
pub(crate) use sample::{Sample, Statistic};
pub(crate) use series::{Cell, MARK, Series};
pub(crate) use statistics::{CONFIDENCE_PERCENT, mean};
