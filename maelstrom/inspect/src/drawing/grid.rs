//! Draws a grid that shows one key of a Kafka-style log. Each row is an operation, and each column is an offset.

use eddy_harness::analysis::explanation::{Grid, Tone};

use super::Layout;
use super::pen::{self, Pen, Point, text_width, wrap};

/// Draws the grid as SVG.
pub(super) fn draw(grid: &Grid, title: &str, layout: Layout) -> String {
    let is_wide = layout == Layout::Wide;
    let name_widths = grid.rows.iter().map(|row| text_width(&row.name, 17.0));
    // `cells_x` is the x coordinate of the cells' left edge. The wide layout puts each row's name to the left of the
    // cells. The narrow layout puts the name above the cells.
    let cells_x = layout.wide_or_narrow(name_widths.fold(150.0, f64::max) + 30.0, 6.0);
    let min_column_width = widest_text(grid) + 20.0;
    let column_count = grid.columns.len().max(1) as f64;
    let column_width = match layout {
        Layout::Wide => ((1200.0 - cells_x) / column_count)
            .min(120.0)
            .max(min_column_width),
        Layout::Narrow => (350.0 / column_count).max(min_column_width * 0.85),
    };
    let row_height = if is_wide { 48.0 } else { 64.0 };
    let width = cells_x + column_width * column_count + 8.0;
    let width = width.max(layout.wide_or_narrow(1200.0, 360.0));
    let size = (width, 58.0 + row_height * grid.rows.len() as f64 + 8.0);
    pen::draw(size, title, layout, |pen| {
        let column_x = |column_index: usize| cells_x + column_width * (column_index as f64 + 0.5);
        let (class, heading_position) = layout.wide_or_narrow(
            ("small end", (cells_x - 18.0, 36.0)),
            ("small start", (6.0, 12.0)),
        );
        pen.text(class, heading_position, &grid.title);
        for (column_index, offset) in grid.columns.iter().enumerate() {
            pen.text("strong", (column_x(column_index), 36.0), offset);
        }
        for (row_index, grid_row) in grid.rows.iter().enumerate() {
            let y = 58.0 + row_height * row_index as f64;
            pen.event_group(grid_row.event, Tone::Plain, |pen| {
                draw_row_name(pen, &grid_row.name, cells_x, y, layout);
                let center_y = if is_wide {
                    y + row_height / 2.0
                } else {
                    y + 40.0
                };
                for (column_index, cell) in grid_row.cells.iter().enumerate() {
                    let center = Point::new(column_x(column_index), center_y);
                    draw_cell(pen, &cell.text, cell.tone, center, column_width);
                }
            });
        }
    })
}

/// Returns the width of the widest text in any cell or column heading, in pixels.
fn widest_text(grid: &Grid) -> f64 {
    grid.rows
        .iter()
        .flat_map(|row| &row.cells)
        .map(|cell| &cell.text)
        .chain(&grid.columns)
        .map(|text| text_width(text, 17.0))
        .fold(0.0, f64::max)
}

/// Draws a cell. Its *tone* says what the cell means, for example that its value is wrong.
fn draw_cell(pen: &mut Pen<'_>, text: &str, tone: Tone, center: Point, column_width: f64) {
    let (box_class, text_class) = if text.is_empty() {
        ("cell", "cell-text")
    } else {
        match tone {
            Tone::Established => ("cell cell-holds", "cell-text cell-holds-text"),
            Tone::Wrong => ("cell cell-wrong", "cell-text cell-wrong-text"),
            Tone::Missing => ("cell cell-missing", "cell-text cell-missing-text"),
            Tone::Plain | Tone::Past => ("cell cell-plain", "cell-text cell-plain-text"),
        }
    };
    let half_width = column_width / 2.0 - 3.0;
    let half_height = 17.0;
    let top_left = (center.x - half_width, center.y - half_height);
    let bottom_right = (center.x + half_width, center.y + half_height);
    pen.rect(box_class, top_left, bottom_right, 5.0);
    pen.text(text_class, center, text);
}

fn draw_row_name(pen: &mut Pen<'_>, name: &str, cells_x: f64, y: f64, layout: Layout) {
    match layout {
        Layout::Wide => pen.text("end", (cells_x - 18.0, y + 24.0), name),
        Layout::Narrow => {
            let line = wrap(name, pen.font_size, 340.0).concat();
            pen.text("small start", (6.0, y + 10.0), &line);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn column_grows_to_fit_a_long_offset() {
        let offset = i64::MAX.to_string();
        let grid = Grid {
            title: "offset of key 1".to_owned(),
            columns: vec![offset.clone()],
            rows: Vec::new(),
        };
        for layout in [Layout::Wide, Layout::Narrow] {
            assert!(draw(&grid, "a lost write", layout).contains(&offset));
        }
    }
}
