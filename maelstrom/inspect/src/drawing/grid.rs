//! Draws a grid that shows one key of a Kafka-style log. Each row is an operation, and each column is an offset.

use eddy_harness::explanation::{Grid, Tone};

use super::Layout;
use super::pen::{self, Pen, Point, text_width, wrap};

/// Draws the grid as SVG.
pub(super) fn draw(grid: &Grid, title: &str, layout: Layout) -> String {
    let is_wide = layout == Layout::Wide;
    let name_widths = grid.rows.iter().map(|row| text_width(&row.name, 17.0));
    // `cells_x` is the x coordinate of the cells' left edge. The wide layout puts each row's name to the left of the
    // cells. The narrow layout puts the name above the cells.
    let cells_x = layout.wide_or_narrow(name_widths.fold(150.0, f64::max) + 30.0, 6.0);
    let cells = grid.rows.iter().flat_map(|row| &row.cells);
    let texts = cells.map(|cell| &cell.text);
    let text_widths = texts
        .chain(&grid.columns)
        .map(|text| text_width(text, 17.0));
    let min_column_width = text_widths.fold(0.0, f64::max) + 20.0;
    let column_count = grid.columns.len().max(1) as f64;
    let column_width = match layout {
        Layout::Wide => ((1200.0 - cells_x) / column_count).clamp(min_column_width, 120.0),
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
                    let [top_left, bottom_right] = [-1.0, 1.0].map(|sign| {
                        Point::new(
                            center.x + sign * (column_width / 2.0 - 3.0),
                            center.y + sign * 17.0,
                        )
                    });
                    // A cell's *tone* says what the cell means, for example that its value is wrong. The tone
                    // determines the CSS class.
                    let class = match (cell.text.is_empty(), cell.tone) {
                        (true, _) => "cell",
                        (false, Tone::Established) => "cell cell-holds",
                        (false, Tone::Wrong) => "cell cell-wrong",
                        (false, Tone::Missing) => "cell cell-missing",
                        (false, _) => "cell cell-plain",
                    };
                    pen.rect(class, top_left, bottom_right, 5.0);
                    // Append `-text` to each class name. For example, `cell cell-wrong` becomes
                    // `cell-text cell-wrong-text`.
                    let class = format!("{}-text", class.replace(' ', "-text "));
                    pen.text(&class, center, &cell.text);
                }
            });
        }
    })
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
