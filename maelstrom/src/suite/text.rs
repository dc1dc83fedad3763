//! Metrics, targets and tables as text.

use eddy_bench::trace::rounded;

use super::Figure;

/// The number of characters that a line of a table or a note may have.
pub const LINE_WIDTH: usize = 100;

/// Returns the value of a metric, with as many decimals as are worth reading.
pub fn number(figure: &Figure, value: f64) -> String {
    match figure {
        Figure::Ok => rounded(value, 5),
        Figure::MsgsPerOp if value < 1000.0 => format!("{value:.2}"),
        _ if value < 10.0 => rounded(value, 2),
        _ if value < 100.0 => rounded(value, 1),
        _ => rounded(value, 0),
    }
}

/// Returns a target, such as `≤ 30`.
pub fn bound(figure: &Figure, target: f64) -> String {
    let sign = if figure.is_least() { "≥" } else { "≤" };
    format!("{sign} {target}")
}

/// Breaks text into lines of at most [`LINE_WIDTH`] characters, each with this indentation. Long words such as paths
/// stay whole.
pub fn wrapped(text: &str, indent: &str) -> String {
    let options = textwrap::Options::new(LINE_WIDTH)
        .initial_indent(indent)
        .subsequent_indent(indent)
        .break_words(false)
        .word_splitter(textwrap::WordSplitter::NoHyphenation);
    textwrap::fill(text, options)
}

/// Returns lines of cells as text in which columns are aligned. Lines may have different numbers of
/// cells; the last cell of a line may be longer than its column.
pub fn aligned(lines: &[Vec<String>]) -> String {
    let columns = lines.iter().map(Vec::len).max().unwrap_or(0);
    let width = |column: usize| {
        // A title that is alone on its line widens no column.
        let cells = lines.iter().filter(|line| line.len() > 1);
        let cells = cells.filter_map(|line| line.get(column));
        cells.map(|cell| cell.chars().count()).max().unwrap_or(0)
    };
    let widths: Vec<usize> = (0..columns).map(width).collect();
    let mut text = String::new();
    for line in lines {
        let cells = line
            .iter()
            .zip(&widths)
            .map(|(cell, &width)| format!("{cell:<width$}"));
        text += cells.collect::<Vec<_>>().join("  ").trim_end();
        text.push('\n');
    }
    text
}
