//! The picture of what went wrong, as SVG.
//!
//! Its style sheet is `explanation.css` of the pages: shapes have classes for what they mean, and `data-event` names the event
//! that they belong to.

mod cycle;
pub mod frontier;
mod grid;
mod pen;
mod placement;
pub mod space_time;
mod timeline;

use crate::explanation::{Explanation, Picture};

/// How a picture lies on the page: time runs to the right on wide screens, and down on narrow ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Layout {
    /// At least 46 rem.
    Wide,
    /// A phone.
    Narrow,
}

impl Layout {
    /// Returns what one of the two layouts has.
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
