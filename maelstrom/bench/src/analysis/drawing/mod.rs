//! Draws the explanation of an anomaly as SVG.
//!
//! The pictures are styled by `explanation.css` in the page that embeds them. Each shape has a CSS class for its
//! meaning, and a `data-event` attribute that identifies which of the explanation's events the shape shows.

mod cycle;
pub mod frontier;
mod grid;
mod pen;
mod placement;
pub mod space_time;
mod timeline;

use crate::explanation::{Explanation, Picture};

/// The orientation of a picture. Time runs to the right on wide screens, and down on narrow ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Layout {
    /// For screens that are at least 46 rem wide.
    Wide,
    /// For phones.
    Narrow,
}

impl Layout {
    /// Returns `wide` or `narrow`, depending on the layout.
    fn pick<T>(self, wide: T, narrow: T) -> T {
        match self {
            Layout::Wide => wide,
            Layout::Narrow => narrow,
        }
    }
}

/// Draws the picture of an explanation.
pub fn draw(explanation: &Explanation, layout: Layout) -> String {
    let headline = explanation.headline();
    match &explanation.picture {
        Picture::Timeline(timeline) => timeline::draw(timeline, &headline, layout),
        Picture::Cycle(transactions) => cycle::draw(transactions, &headline, layout),
        Picture::Grid(grid) => grid::draw(grid, &headline, layout),
    }
}
