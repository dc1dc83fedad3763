//! Draws operations as a text timeline, with one bar per operation.

use std::fmt::Write;

use super::register::KeyHistory;
use super::window::Window;

/// Draws one bar for each call (operation) in `window`. The window is an excerpt of one key's
/// history. `impossible_call` is the index of the call that cannot be linearized, and that call's
/// bar gets a marker.
///
/// Only the order of events matters, so the bars are not to scale. The actual times appear next to
/// the bars.
pub(super) fn draw_timeline(
    history: &KeyHistory<'_>,
    window: &Window,
    impossible_call: usize,
) -> String {
    let calls = || window.calls.iter().map(|&call| &history.calls[call]);
    let endpoints = calls().flat_map(|call| [Some(call.invoked), call.returned]);
    let mut times: Vec<usize> = endpoints.flatten().collect();
    times.sort();
    let column = |time: usize| 2 * times.partition_point(|&other| other < time);
    let width = 2 * times.len();
    let labels: Vec<String> = calls().map(|call| history.describe_op(call.op)).collect();
    let label_width = labels
        .iter()
        .map(|label| label.chars().count())
        .max()
        .unwrap_or(0);
    let mut text = String::new();
    for (&index, label) in window.calls.iter().zip(&labels) {
        let call = &history.calls[index];
        let start_column = column(call.invoked);
        let end_column = call.returned.map_or(width, column);
        let bar = format!(
            "{:start_column$}├{}┤",
            "",
            "─".repeat(end_column - start_column - 1)
        );
        let marker = if index == impossible_call {
            "  <- impossible"
        } else {
            ""
        };
        let timing = history.format_process_and_time(call);
        writeln!(
            text,
            "    {bar:width$} {label:label_width$}  {timing}{marker}"
        )
        .expect("writing to a string cannot fail");
    }
    text
}
