//! Draws the explanation of an anomaly as SVG.
//!
//! The page that embeds a picture must also include the stylesheet `explanation.css`. Each SVG element has a CSS class
//! that says what the element represents.
//!
//! An explanation lists the events that led to the anomaly. If an SVG element illustrates one of these events, its
//! `data-event` attribute identifies the event.

mod cycle;
mod grid;
mod pen;
mod placement;
pub mod space_time;
mod timeline;

use eddy_harness::analysis::explanation::{Explanation, Picture};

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
    fn wide_or_narrow<T>(self, wide: T, narrow: T) -> T {
        match self {
            Layout::Wide => wide,
            Layout::Narrow => narrow,
        }
    }
}

/// Draws the picture that illustrates an explanation, and returns the SVG markup.
pub fn draw(explanation: &Explanation, layout: Layout) -> String {
    let headline = explanation.headline();
    match &explanation.picture {
        Picture::Timeline(timeline) => timeline::draw(timeline, &headline, layout),
        Picture::Cycle(transactions) => cycle::draw(transactions, &headline, layout),
        Picture::Grid(grid) => grid::draw(grid, &headline, layout),
    }
}
