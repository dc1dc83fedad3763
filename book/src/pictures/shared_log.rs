//! Draws a log that nodes share in `lin-kv`, with one column per position. Below each entry is the reply that its
//! writer gave to the client.

use eddy_harness::simulation::Run;
use serde::Deserialize;
use serde_json::Value as Json;

use super::labels::LabelRules;
use super::tiles::{Cell, Grid, Look, Row, Tile};
use super::traffic::Traffic;

/// The specification of a picture. It is read from a `[run.shared-log]` table in `lesson.toml`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct SharedLog {
    pub file: String,
    /// The picture's alt text.
    title: String,
    /// The names of the nodes to draw below the log.
    lanes: Vec<String>,
    /// The number of positions to draw. Each must hold exactly one request.
    positions: usize,
    /// The labels of the requests and replies. A label may have two lines.
    texts: LabelRules,
}

impl SharedLog {
    /// Returns the picture as a standalone SVG document.
    pub(super) fn draw(&self, run: &Run) -> Result<String, String> {
        let traffic = Traffic::of(run);
        let writes = traffic.writes("lin-kv");
        let mut headings = Vec::new();
        let mut log = empty_row("log in lin-kv".to_owned());
        let mut replies: Vec<Row> = self
            .lanes
            .iter()
            .map(|node| empty_row(format!("{node} replies")))
            .collect();
        for position in 0..self.positions {
            let problem = |text: &str| format!("{}: position {position} {text}", self.file);
            let key = position.to_string();
            let write = writes
                .iter()
                .find(|write| write.is_stored && write.key == key)
                .ok_or_else(|| problem("is never written"))?;
            let Some([request]) = write.value.as_array().map(Vec::as_slice) else {
                return Err(problem("must hold exactly one request"));
            };
            // A node runs one batch at a time, so its next reply belongs to this entry.
            let reply = traffic
                .client_replies(&write.request.src)
                .find(|reply| reply.sent_us >= write.answered_us)
                .ok_or_else(|| problem("gets no reply"))?;
            headings.push(format!("position {position}"));
            log.cells.push(self.cell(request, Look::Strong)?);
            for (node, row) in self.lanes.iter().zip(&mut replies) {
                if *node == reply.src {
                    row.cells.push(self.cell(&reply.body, Look::Plain)?);
                } else {
                    row.cells.push(Cell::default());
                }
            }
        }
        let grid = Grid {
            headings,
            rows: [log].into_iter().chain(replies).collect(),
            legend: None,
        };
        Ok(grid.draw(&self.title))
    }

    fn cell(&self, body: &Json, look: Look) -> Result<Cell, String> {
        let label = self.texts.label(body);
        let label =
            label.ok_or_else(|| format!("{}: `texts` has no rule for {body}", self.file))?;
        let (text, detail) = label.split_once('\n').unwrap_or((&label, ""));
        let tile = Tile {
            text: text.to_owned(),
            detail: detail.to_owned(),
            look,
        };
        Ok(Cell {
            tiles: [(String::new(), tile)].into(),
            note: String::new(),
        })
    }
}

fn empty_row(name: String) -> Row {
    Row {
        name,
        cells: Vec::new(),
    }
}
