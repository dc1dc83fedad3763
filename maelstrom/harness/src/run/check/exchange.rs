//! The data type for the exchange behind a failure. Module [`crate::analysis::explanation`] selects it from a run's record.

use serde_json::{Value as Json, json};

use crate::cluster::trace::LogLine;
use crate::tools::screen::{LINE_WIDTH, wrap};
use crate::tools::text::shell_quote;

/// The blank space below the time of a line.
const INDENT: &str = "            ";

/// The number of columns after the time.
pub(crate) const TEXT_WIDTH: usize = LINE_WIDTH - INDENT.len();

/// The messages, log lines and faults that concern the subject of a failure.
#[derive(Clone, Debug, Default)]
#[doc(hidden)]
pub struct Exchange {
    /// The line that names the subject.
    pub(crate) heading: String,
    /// The subject in the format of `results.json`.
    pub(crate) subject: Json,
    /// The events in the order of the record.
    pub(crate) events: Vec<ExchangeEvent>,
    /// The nodes of the subject.
    pub(crate) nodes: Vec<String>,
    /// The log lines among the events, in full.
    pub(crate) log: Vec<LogLine>,
    /// Sentences about log lines whose time is unknown.
    pub(crate) untimed: Vec<String>,
    /// The times at which the first and the last of the messages were sent, in microseconds.
    pub(crate) period_us: Option<[i64; 2]>,
}

#[derive(Clone, Debug)]
pub(crate) struct ExchangeEvent {
    /// The time in microseconds since the history began.
    pub at_us: i64,
    pub text: String,
    /// The ID of the first message that the text quotes.
    pub message: Option<u64>,
    /// The number of events that are left out, if the text only says that.
    pub omitted: usize,
}

impl ExchangeEvent {
    /// Returns the line that stands for `count` events.
    pub(crate) fn gap(at_us: i64, count: usize) -> ExchangeEvent {
        ExchangeEvent {
            at_us,
            text: format!("… {count} more"),
            message: None,
            omitted: count,
        }
    }

    /// Returns the event as one line.
    fn line(&self) -> String {
        match self.omitted {
            0 => format!("{:>8.3} s  {}", self.at_us as f64 / 1e6, self.text),
            _ => format!("{INDENT}{}", self.text),
        }
    }
}

impl Exchange {
    /// Returns whether no message or log line is known.
    pub fn is_empty(&self) -> bool {
        self.period_us.is_none() && self.log.is_empty()
    }

    /// Returns a heading and the events in lines of at most 100 columns, or nothing if the exchange is empty.
    pub fn lines(&self) -> Vec<String> {
        wrap(&self.unwrapped_lines().join("\n"), LINE_WIDTH)
            .lines()
            .map(str::to_owned)
            .collect()
    }

    /// Like [`lines`](Exchange::lines), with one line for each event.
    #[doc(hidden)]
    pub fn unwrapped_lines(&self) -> Vec<String> {
        if self.is_empty() {
            return Vec::new();
        }
        let mut lines = vec![self.heading.clone()];
        lines.extend(self.events.iter().map(ExchangeEvent::line));
        lines.extend_from_slice(&self.untimed);
        lines
    }

    /// Returns the options with which `eddy messages` prints the whole exchange, if it has messages.
    pub fn filter(&self) -> Option<String> {
        let [from_ms, to_ms] = self.period_us?.map(|at_us| at_us.div_euclid(1000));
        let mut options: Vec<String> = self
            .nodes
            .iter()
            .map(|node| format!("--node {}", shell_quote(node)))
            .collect();
        if from_ms > 0 {
            options.push(format!("--from {}", from_ms as f64 / 1e3));
        }
        options.push(format!("--to {}", (to_ms.max(0) + 1) as f64 / 1e3));
        Some(options.join(" "))
    }

    /// Returns the events in the format of `results.json`.
    pub(crate) fn to_json(&self) -> Json {
        self.events
            .iter()
            .map(|event| {
                json!({
                    "time-ms": event.at_us as f64 / 1e3,
                    "text": event.text,
                    "message": event.message,
                    "omitted": event.omitted,
                })
            })
            .collect()
    }
}
