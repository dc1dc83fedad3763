//! Builds the grid that shows an anomaly of a log, and the event that describes each of its rows.

use super::AffectedMessages;
use super::view::LogView;
use crate::analysis::explanation::phrases::list;
use crate::analysis::explanation::{Cell, Event, Grid, GridRow, Record, Tone};

/// The maximum number of offsets (columns) in a grid.
const OFFSETS_MAX: usize = 9;

impl AffectedMessages<'_> {
    /// Returns a grid with a row for each of `views`. The rows refer to consecutive events of the
    /// explanation, starting at index `first_event`.
    pub(super) fn grid(&self, views: &[&LogView<'_>], first_event: usize) -> Grid {
        let columns = self.columns(views);
        let rows = views
            .iter()
            .zip(first_event..)
            .map(|(view, event)| GridRow {
                event,
                name: self.row_name(view),
                cells: columns
                    .iter()
                    .map(|column| self.cell(view, *column))
                    .collect(),
            })
            .collect();
        Grid {
            title: format!("offset in key {}", self.key.to_prose()),
            columns: columns.iter().map(i64::to_string).collect(),
            rows,
        }
    }

    /// Returns the affected offsets and their nearest neighbors in `views`, in ascending order.
    fn columns(&self, views: &[&LogView<'_>]) -> Vec<i64> {
        let mut columns: Vec<i64> = views.iter().flat_map(|view| view.offsets()).collect();
        columns.sort_by_key(|&column| {
            let distance = self
                .offsets
                .iter()
                .map(|offset| offset.abs_diff(column))
                .min();
            (distance, column)
        });
        columns.dedup();
        columns.truncate(OFFSETS_MAX);
        columns.sort();
        columns
    }

    fn row_name(&self, view: &LogView<'_>) -> String {
        if view.is_send {
            self.records.describe_action(view.operation, "sent", " to ")
        } else {
            self.records.describe_action(view.operation, "polled", " ")
        }
    }

    /// Returns the grid cell that shows what `view` contains at `offset`.
    fn cell(&self, view: &LogView<'_>, offset: i64) -> Cell {
        let message = view
            .messages
            .iter()
            .find(|(message_offset, _)| *message_offset == offset);
        let is_skipped = self.offsets.contains(&offset) && view.is_poll_spanning(offset);
        let tone = match message {
            Some((_, message)) if !self.contradiction.values.contains(message) => Tone::Plain,
            Some(_) if view.is_send => Tone::Established,
            Some(_) => Tone::Wrong,
            None if is_skipped => Tone::Missing,
            None => return Cell::default(),
        };
        Cell {
            text: message.map_or("–".to_owned(), |(_, message)| message.to_prose()),
            tone,
        }
    }

    /// Returns the event that describes the row of `view`.
    pub(super) fn view_event(&self, view: &LogView<'_>) -> Event {
        let key = self.key.to_prose();
        let text = if view.is_send {
            view.describe_send(self.records, &key)
        } else {
            self.describe_poll(view, &key)
        };
        Event {
            at: view.operation.time,
            place: self.records.node(view.operation),
            text,
            record: Record::Operation(view.operation.index),
        }
    }

    fn describe_poll(&self, poll: &LogView<'_>, key: &str) -> String {
        let action =
            self.records
                .describe_action(poll.operation, &format!("polled key {key}"), " from ");
        let observations = list(
            self.offsets
                .iter()
                .filter_map(|offset| self.describe_observation(poll, *offset)),
        );
        let (first, last) = poll.offset_range();
        let content = if first != last {
            let mut content = format!("offsets {first} to {last}");
            if !observations.is_empty() {
                content += &format!(", with {observations}");
            }
            content
        } else if observations.is_empty() {
            format!("offset {first}")
        } else {
            observations
        };
        format!("{action}: {content}.")
    }

    /// Describes what `poll` returned at `offset`, if that is part of the anomaly.
    fn describe_observation(&self, poll: &LogView<'_>, offset: i64) -> Option<String> {
        let Cell { text, tone } = self.cell(poll, offset);
        let content = match tone {
            Tone::Plain => return None,
            Tone::Missing => "nothing",
            _ => &text,
        };
        let copies = poll
            .messages
            .iter()
            .filter(|(at, message)| *at == offset && message.to_prose() == text)
            .count();
        let times = if copies > 1 {
            format!(" ({copies} times)")
        } else {
            String::new()
        };
        Some(format!("{content} at offset {offset}{times}"))
    }
}
