//! The scorecard as text, as Markdown and as JSON.

use std::collections::BTreeMap;

use eddy_bench::trace::shortened;
use serde_json::{Value as Json, json};

use super::programs::fly_name;
use crate::suite::{
    Assessment, Bench, Figure, Reference, Row, Suite, aligned, bound, flaw, number, wrapped,
};

/// The greatest length of a program's name in the text table, with which it fits 100 columns.
const PROGRAM_CHARS_MAX: usize = 21;

/// The scorecard.
pub(super) struct Card {
    pub bench: Bench,
    pub lines: Vec<Line>,
}

/// A challenge on the scorecard.
pub(super) struct Line {
    pub suite: Suite,
    /// `None` if there is no program for the challenge.
    pub attempt: Option<Attempt>,
}

/// The runs of a program for a challenge.
pub(super) struct Attempt {
    pub program: String,
    pub row: Row,
}

/// A metric of the program beside the limit and our solution.
struct Comparison {
    figure: Figure,
    own: Option<f64>,
    limit: Option<f64>,
    ours: Option<f64>,
}

impl Comparison {
    fn cells(&self) -> [String; 4] {
        let shown =
            |value: Option<f64>| value.map_or("–".to_owned(), |v| number(&self.figure, v));
        let limit = self.limit.map(|limit| bound(&self.figure, limit));
        let name = self.figure.name().to_owned();
        [
            name,
            shown(self.own),
            limit.unwrap_or_default(),
            shown(self.ours),
        ]
    }
}

impl Line {
    fn challenge(&self) -> &str {
        self.suite.challenge.as_deref().unwrap_or_default()
    }

    fn title(&self) -> String {
        format!("{} {}", self.challenge(), self.suite.bin)
    }

    fn assessment(&self) -> Option<Assessment> {
        Some(Assessment::of(&self.attempt.as_ref()?.row))
    }

    fn status(&self) -> &'static str {
        self.assessment()
            .map_or("not attempted", |assessment| assessment.name())
    }

    fn reason(&self) -> Option<String> {
        self.assessment()?.reason().map(str::to_owned)
    }

    /// Returns the command that replays the first run that failed, or the run if it is on Maelstrom.
    fn evidence(&self) -> Option<String> {
        let runs = &self.attempt.as_ref()?.row.runs;
        let failed = runs.iter().find(|run| flaw(run).is_some())?;
        let stored = || {
            Some(format!(
                "see {}",
                failed.metrics()?.directory.as_ref()?.display()
            ))
        };
        failed
            .replay
            .as_ref()
            .map(|command| format!("replay: {command}"))
            .or_else(stored)
    }

    /// Returns the worst value in any run of each metric that has a limit, and of msgs/op where nodes cooperate.
    fn comparisons(&self) -> Vec<Comparison> {
        let Some(Attempt { row, .. }) = &self.attempt else {
            return Vec::new();
        };
        let solution = Reference::for_suite(&self.suite)
            .into_iter()
            .find(|reference| reference.args == self.suite.args)
            .map(|reference| reference.to_row(&self.suite, row.runs.len() as u64));
        let mut figures: Vec<&Figure> = self.suite.limits.keys().collect();
        let has_peers = row.settings.as_ref().is_some_and(|it| it.nodes.len() > 1);
        if has_peers && !figures.contains(&&Figure::MsgsPerOp) {
            figures.push(&Figure::MsgsPerOp);
        }
        let comparison = |figure: &Figure| Comparison {
            figure: figure.clone(),
            own: row.worst(figure),
            limit: self.suite.limits.get(figure).copied(),
            ours: solution.as_ref().and_then(|ours| ours.worst(figure)),
        };
        figures.into_iter().map(comparison).collect()
    }

    fn to_json(&self) -> Json {
        let metrics: BTreeMap<String, Json> = self
            .comparisons()
            .iter()
            .map(|it| {
                let values = json!({ "worst": it.own, "limit": it.limit, "ours": it.ours });
                (it.figure.name().to_owned(), values)
            })
            .collect();
        let attempt = self.attempt.as_ref();
        json!({
            "challenge": self.challenge(),
            "suite": self.suite.name,
            "status": self.status(),
            "reason": self.reason(),
            "program": attempt.map(|attempt| &attempt.program),
            "metrics": metrics,
            "runs": attempt.map_or(json!([]), |attempt| attempt.row.to_json()["runs"].take()),
        })
    }
}

impl Card {
    /// Returns whether every challenge that has a program is solved.
    pub fn are_attempts_solved(&self) -> bool {
        let mut assessments = self.lines.iter().filter_map(Line::assessment);
        assessments.all(|assessment| assessment == Assessment::Solved)
    }

    fn summary(&self) -> String {
        let count = |status: &str| self.lines.iter().filter(|l| l.status() == status).count();
        let (solved, total) = (count("solved"), self.lines.len());
        let mut summary = format!("{solved} of {total} solved {}", self.bench.phrase());
        for status in ["not solved", "inconclusive", "not attempted"] {
            if count(status) > 0 {
                summary += &format!(", {} {status}", count(status));
            }
        }
        summary + "."
    }

    pub fn to_text(&self) -> String {
        let header = [
            "challenge",
            "status",
            "runs",
            "program",
            "metric",
            "yours",
            "limit",
            "ours",
        ];
        let mut table = vec![header.map(str::to_owned).to_vec()];
        for line in &self.lines {
            let mut start = vec![line.title(), line.status().to_owned()];
            if let Some(Attempt { program, row }) = &line.attempt {
                start.extend([
                    row.runs.len().to_string(),
                    shortened(program, PROGRAM_CHARS_MAX),
                ]);
            }
            let mut metrics = line.comparisons().into_iter().map(|it| it.cells());
            start.extend(metrics.next().into_iter().flatten());
            table.push(start);
            table.extend(metrics.map(|cells| [vec![String::new(); 4], cells.to_vec()].concat()));
            table.extend(line.reason().map(|reason| vec![wrapped(&reason, "    ")]));
            table.extend(
                line.evidence()
                    .map(|evidence| vec![format!("    {evidence}")]),
            );
        }
        let mut missing: Vec<String> = self
            .lines
            .iter()
            .filter(|line| line.attempt.is_none())
            .map(|line| fly_name(&line.suite))
            .collect();
        missing.dedup();
        let mut notes = vec![METHOD.to_owned()];
        if !missing.is_empty() {
            notes.push(format!("Programs not found: {}.", missing.join(", ")));
        }
        notes.push(self.summary());
        format!("{}\n{}", aligned(&table), wrapped(&notes.join("\n"), ""))
    }

    pub fn to_markdown(&self) -> String {
        let mut text = format!(
            "**Gossip Glomers: {}**\n\n\
             | challenge | status | metric | result | Fly.io's limit | Glomers | notes |\n\
             |---|---|---|--:|--:|--:|---|\n",
            self.summary()
        );
        for line in &self.lines {
            let mark = match line.assessment() {
                Some(Assessment::Solved) => "✅ ",
                Some(Assessment::NotSolved(_)) => "❌ ",
                Some(Assessment::Inconclusive(_)) | None => "",
            };
            let metrics: Vec<[String; 4]> =
                line.comparisons().iter().map(Comparison::cells).collect();
            let column = |index: usize| {
                let cells: Vec<&str> = metrics.iter().map(|cells| &*cells[index]).collect();
                cells.join("<br>")
            };
            let mut cells = vec![line.title(), format!("{mark}{}", line.status())];
            cells.extend((0..4).map(column));
            cells.push(escaped(&line.reason().unwrap_or_default()));
            text += &format!("| {} |\n", cells.join(" | "));
        }
        format!("{text}\n{METHOD}")
    }

    pub fn to_json(&self) -> Json {
        json!({
            "bench": self.bench.name(),
            "challenges": self.lines.iter().map(Line::to_json).collect::<Json>(),
        })
    }
}

const METHOD: &str =
    "Each metric is that of the worst run. The results of the Glomers solution are simulated.";

/// Escapes text for a cell of a Markdown table. Reasons quote what a node wrote.
fn escaped(text: &str) -> String {
    let mut escaped = String::new();
    for c in text.chars() {
        if "\\|`*_[]<>&~$".contains(c) {
            escaped.push('\\');
        }
        escaped.push(c);
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::suite::Trial;

    #[test]
    fn output_of_a_node_cannot_break_the_markdown_table() {
        let mut row = Row::example("1", &[]);
        row.runs.push(Trial::of(Err("a | <b>\nc".to_owned())));
        let line = Line {
            suite: row.suite.clone(),
            attempt: Some(Attempt {
                program: "echo".to_owned(),
                row,
            }),
        };
        let card = Card {
            bench: Bench::Eddy,
            lines: vec![line],
        };
        let expected = "| 1 echo | ❌ not solved |  |  |  |  | Aborted: a \\| \\<b\\> |\n";
        assert!(
            card.to_markdown().contains(expected),
            "{}",
            card.to_markdown()
        );
        assert!(!card.are_attempts_solved());
    }
}
