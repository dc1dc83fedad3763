//! The drawing code for pictures of stored values. Each value is a *tile*, a box with one or two lines of text.

use std::collections::{BTreeMap, BTreeSet};

use eddy_harness::tools::svg::Svg;

const STYLE: &str = concat!(
    include_str!("picture.css"),
    ".value { font-size: 19px; font-weight: 650; } .detail { font-size: 15px; } .inverse { fill: var(--card); }\n",
    ".faded { stroke: var(--quiet); stroke-width: 2; } .faded-tip { fill: var(--quiet); }\n",
    ".never-tip { fill: var(--wrong); }\n",
);

/// These pictures are narrower than the space-time diagrams, so that their text stays larger on a phone.
pub(super) const WIDTH: f64 = 800.0;
pub(super) const TILE_HEIGHT: f64 = 52.0;
const TILE_GAP: f64 = 6.0;
const LINE_HEIGHT: f64 = 21.0;
/// The width of a grid's column of row names.
const NAME_COLUMN_WIDTH: f64 = 84.0;
/// The horizontal space between the cells of a grid.
const COLUMN_GAP: f64 = 20.0;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Look {
    /// Solid blue, for what the reader should notice.
    Strong,
    /// Pale blue.
    Plain,
    /// A dashed magenta outline, for something that failed.
    Failed,
}

pub(super) struct Tile {
    pub text: String,
    /// A second, smaller line. It may be empty.
    pub detail: String,
    pub look: Look,
}

/// A table of tiles.
pub(super) struct Grid {
    /// The heading of each column. It may have several lines.
    pub headings: Vec<String>,
    pub rows: Vec<Row>,
    /// The meaning of [`Look::Strong`], if the picture needs a legend.
    pub legend: Option<&'static str>,
}

pub(super) struct Row {
    /// The row's name, optionally followed by a note that is drawn below it, as in `log in lin-kv`.
    pub name: String,
    pub cells: Vec<Cell>,
}

#[derive(Default)]
pub(super) struct Cell {
    /// The tiles by key. A key has the same place in all cells of a grid.
    pub tiles: BTreeMap<String, Tile>,
    /// A line of text below the tiles. It may be empty.
    pub note: String,
}

/// Starts a picture with an opaque background, so that it is legible on both light and dark pages.
pub(super) fn new_picture(height: f64, title: &str) -> Svg {
    let attributes = [("role", "img".to_owned()), ("aria-label", title.to_owned())];
    let mut svg = Svg::new(WIDTH, height, &attributes, STYLE);
    svg.rounded_rect("card", (0.5, 0.5), (WIDTH - 0.5, height - 0.5), 8.0);
    svg
}

impl Tile {
    pub(super) fn draw(&self, svg: &mut Svg, (left, top): (f64, f64), width: f64) {
        let (box_class, text_class) = match self.look {
            Look::Strong => ("request", "middle inverse"),
            Look::Plain => ("has", "middle"),
            Look::Failed => ("never", "middle never-text"),
        };
        let bottom_right = (left + width, top + TILE_HEIGHT);
        svg.rounded_rect(box_class, (left, top), bottom_right, 4.0);
        let x = left + width / 2.0;
        let value_class = format!("value {text_class}");
        if self.detail.is_empty() {
            svg.text(&value_class, (x, top + 33.0), &self.text);
        } else {
            svg.text(&value_class, (x, top + 23.0), &self.text);
            let detail_class = format!("detail {text_class}");
            svg.text(&detail_class, (x, top + 43.0), &self.detail);
        }
    }
}

impl Grid {
    /// Returns the picture as a standalone SVG document.
    pub(super) fn draw(&self, title: &str) -> String {
        let cells = || self.rows.iter().flat_map(|row| &row.cells);
        let keys: BTreeSet<&String> = cells().flat_map(|cell| cell.tiles.keys()).collect();
        let heading_lines = self.headings.iter().map(|text| text.lines().count()).max();
        let top = 26.0 + LINE_HEIGHT * heading_lines.unwrap_or(0) as f64;
        let mut row_height = TILE_HEIGHT + 18.0;
        if cells().any(|cell| !cell.note.is_empty()) {
            row_height += LINE_HEIGHT + 4.0;
        }
        let bottom = top + row_height * self.rows.len() as f64;
        let legend_height = if self.legend.is_some() { 30.0 } else { 0.0 };
        let mut svg = new_picture(bottom + legend_height, title);

        let column_width = (WIDTH - NAME_COLUMN_WIDTH) / self.headings.len() as f64;
        let column_left = |column: usize| NAME_COLUMN_WIDTH + column_width * column as f64;
        for (column, heading) in self.headings.iter().enumerate() {
            let left = column_left(column);
            if column > 0 {
                let x = left - COLUMN_GAP / 2.0;
                svg.line("tick", (x, 14.0), (x, bottom - 14.0));
            }
            for (index, line) in heading.lines().enumerate() {
                svg.text("", (left, 30.0 + LINE_HEIGHT * index as f64), line);
            }
        }

        let tile_pitch = (column_width - COLUMN_GAP + TILE_GAP) / keys.len() as f64;
        for (index, row) in self.rows.iter().enumerate() {
            let y = top + row_height * index as f64;
            if let Some((name, note)) = row.name.split_once(' ') {
                svg.text("name", (12.0, y + 23.0), name);
                svg.text("small", (12.0, y + 43.0), note);
            } else {
                svg.text("name", (16.0, y + 33.0), &row.name);
            }
            for (column, cell) in row.cells.iter().enumerate() {
                let left = column_left(column);
                for (place, key) in keys.iter().enumerate() {
                    if let Some(tile) = cell.tiles.get(*key) {
                        let x = left + tile_pitch * place as f64;
                        tile.draw(&mut svg, (x, y), tile_pitch - TILE_GAP);
                    }
                }
                if !cell.note.is_empty() {
                    svg.text("", (left, y + TILE_HEIGHT + LINE_HEIGHT), &cell.note);
                }
            }
        }

        if let Some(legend) = self.legend {
            let left = NAME_COLUMN_WIDTH;
            let y = bottom + 14.0;
            svg.rounded_rect("request", (left, y - 12.0), (left + 26.0, y + 2.0), 4.0);
            svg.text("small", (left + 34.0, y), legend);
        }
        svg.finish()
    }
}
