//! Draws a log as a grid, with a row for each operation and a column for each offset.

use crate::explanation::{Grid, Tone};

use super::Layout;
use super::pen::{self, Pen, Point, width, wrap};

/// Draws a log.
pub(super) fn draw(grid: &Grid, title: &str, layout: Layout) -> String {
    let is_wide = layout == Layout::Wide;
    let names = grid.rows.iter().map(|row| width(&row.name, 17.0));
    // The narrow layout puts an operation's name above its cells.
    let left = layout.pick(names.fold(150.0, f64::max) + 30.0, 6.0);
    let cells = grid.rows.iter().flat_map(|row| &row.cells);
    let texts = cells.map(|cell| &cell.text);
    let texts = texts.chain(&grid.columns).map(|text| width(text, 17.0));
    let widest = texts.fold(0.0, f64::max) + 20.0;
    let columns = grid.columns.len().max(1) as f64;
    let column = match layout {
        Layout::Wide => ((1200.0 - left) / columns).clamp(widest, 120.0),
        Layout::Narrow => (350.0 / columns).max(widest * 0.85),
    };
    let row = if is_wide { 48.0 } else { 64.0 };
    let width = left + column * columns + 8.0;
    let width = width.max(layout.pick(1200.0, 360.0));
    let size = (width, 58.0 + row * grid.rows.len() as f64 + 8.0);
    pen::draw(size, title, layout, |pen| {
        let at = |number: usize| left + column * (number as f64 + 0.5);
        let (class, heading) = layout.pick(
            ("small end", (left - 18.0, 36.0)),
            ("small start", (6.0, 12.0)),
        );
        pen.text(class, heading, &grid.title);
        for (number, offset) in grid.columns.iter().enumerate() {
            pen.text("strong", (at(number), 36.0), offset);
        }
        for (number, cells) in grid.rows.iter().enumerate() {
            let y = 58.0 + row * number as f64;
            pen.event(cells.event, Tone::Plain, |pen| {
                name(pen, &cells.name, left, y, layout);
                let middle = if is_wide { y + row / 2.0 } else { y + 40.0 };
                for (number, cell) in cells.cells.iter().enumerate() {
                    let at = Point::new(at(number), middle);
                    let [from, to] = [-1.0, 1.0].map(|sign| {
                        Point::new(at.x + sign * (column / 2.0 - 3.0), at.y + sign * 17.0)
                    });
                    let class = match (cell.text.is_empty(), cell.tone) {
                        (true, _) => "cell",
                        (false, Tone::Established) => "cell cell-holds",
                        (false, Tone::Wrong) => "cell cell-wrong",
                        (false, Tone::Missing) => "cell cell-missing",
                        (false, _) => "cell cell-plain",
                    };
                    pen.rect(class, from, to, 5.0);
                    let class = format!("{}-text", class.replace(' ', "-text "));
                    pen.text(&class, at, &cell.text);
                }
            });
        }
    })
}

fn name(pen: &mut Pen<'_>, name: &str, left: f64, y: f64, layout: Layout) {
    match layout {
        Layout::Wide => pen.text("end", (left - 18.0, y + 24.0), name),
        Layout::Narrow => {
            let line = wrap(name, pen.size, 340.0).concat();
            pen.text("small start", (6.0, y + 10.0), &line);
        }
    }
}
