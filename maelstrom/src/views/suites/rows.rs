//! Prints the table of `eddy suite` one row at a time. A Maelstrom run takes almost a minute, so each row appears as
//! soon as possible.

use std::collections::BTreeMap;

use super::{Columns, cell};
use crate::results::{Metric, SuiteResult};

/// The width reserved for a value such as `1.05` or `1490`. A longer value shifts the rest of its row.
const VALUE_CHARS: usize = 4;

/// A table that is printed while its suites are still running. Each row is printed as soon as it and all earlier rows
/// are ready.
pub struct Rows {
    /// Every suite, without its runs.
    planned: Vec<SuiteResult>,
    /// The results that arrived out of order, by position.
    out_of_order: BTreeMap<usize, SuiteResult>,
    /// The number of rows printed so far.
    printed_rows: usize,
}

impl Rows {
    pub fn new(planned: Vec<SuiteResult>) -> Rows {
        Rows {
            planned,
            out_of_order: BTreeMap::new(),
            printed_rows: 0,
        }
    }

    /// Takes the result at a position, and returns the lines that can now be printed. A repeated result is ignored.
    pub fn add(&mut self, position: usize, result: &SuiteResult) -> String {
        if position >= self.printed_rows {
            self.out_of_order.insert(position, result.clone());
        }
        let mut text = String::new();
        while let Some(result) = self.out_of_order.remove(&self.printed_rows) {
            text += &self.next_row(&result);
            self.printed_rows += 1;
        }
        text
    }

    /// Returns a row with its notes. The first row of a program comes with a header.
    fn next_row(&self, result: &SuiteResult) -> String {
        let is_same_program = |other: &&SuiteResult| other.suite.bin == result.suite.bin;
        let group: Vec<&SuiteResult> = self.planned.iter().filter(is_same_program).collect();
        let columns = Columns::fitting(&group, &self.planned);
        let mut table = columns
            .table(&[result])
            .with_widths(widths(&columns, &group));
        let ok = result.worst(&Metric::Ok);
        if ok.is_some_and(|ok| ok < 1.0) && !columns.metrics.contains(&Metric::Ok) {
            let (name, value) = (Metric::Ok.name(), cell(result, &Metric::Ok));
            table.note(&format!("{name} is {value}"));
        }
        let text = table.to_text();
        match self.planned[..self.printed_rows].last() {
            None => text,
            Some(previous) if !is_same_program(&previous) => format!("\n{text}"),
            Some(_) => text.split_inclusive('\n').skip(1).collect(),
        }
    }
}

/// Estimates the width of each column before the values are known.
fn widths(columns: &Columns, group: &[&SuiteResult]) -> Vec<usize> {
    let mut widths = Vec::new();
    for result in group {
        let cells = columns.cells(result);
        widths.resize(cells.len(), 0);
        for (width, cell) in widths.iter_mut().zip(cells) {
            let reserved = if cell.starts_with('–') {
                VALUE_CHARS - 1
            } else {
                0
            };
            *width = (cell.chars().count() + reserved).max(*width);
        }
    }
    widths
}

#[cfg(test)]
mod tests {
    use expect_test::expect;

    use super::*;

    #[test]
    fn rows_appear_in_order_and_line_up_without_knowing_the_later_ones() {
        let latencies = [("msgs_per_op", 0.44), ("median", 755.0), ("max", 1490.0)];
        let results = [
            SuiteResult::example("3a", &[&[("msgs_per_op", 0.0), ("ok", 1.0)]]),
            SuiteResult::example("3e", &[&[&latencies[..], &[("ok", 1.0)]].concat()]),
            SuiteResult::example("1", &[&[("ok", 0.5)]]),
        ];
        let plan = |it: &SuiteResult| SuiteResult::new(it.suite.clone(), it.bench, Vec::new());
        let mut rows = Rows::new(results.iter().map(plan).collect());
        let parts = [0, 2, 1, 0].map(|position| rows.add(position, &results[position]));
        assert_eq!(parts[0].lines().count(), 2);
        assert_eq!((&*parts[1], &*parts[3]), ("", ""));
        expect![[r#"
            suite         verdict  msgs/op           median ms    max ms            flags
            broadcast-3a  valid    0.00 (0)          –            –            met
            broadcast-3e  valid    0.44 ≤ 20 (0.52)  755 ≤ 1000   1490 ≤ 2000  met  --profile frugal

            suite  verdict  msgs/op  median ms  max ms
            echo   valid    –        –          –       NOT MET
                the fraction of successful operations is 0.5, below our goal of 1
                ok-fraction is 0.5 (1 ✗)
        "#]]
        .assert_eq(&parts.concat());
    }
}
