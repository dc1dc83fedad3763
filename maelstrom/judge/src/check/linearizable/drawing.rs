//! Draws operations as a text timeline, with one bar per operation.

use std::fmt::Write;
use std::time::Duration;

use super::register::KeyHistory;
use super::window::Window;

/// Draws the operations of a window as bars. Only the order of events matters, so the bars are not
/// to scale. The actual times appear next to the bars.
pub(super) fn drawing(key: &KeyHistory<'_>, window: &Window, stuck: usize) -> String {
    let calls = || window.calls.iter().map(|&call| &key.calls[call]);
    let ends = calls().flat_map(|call| [Some(call.invoked), call.returned]);
    let mut moments: Vec<usize> = ends.flatten().collect();
    moments.sort();
    let column = |moment: usize| 2 * moments.partition_point(|&m| m < moment);
    let width = 2 * moments.len();
    let names: Vec<String> = calls().map(|call| key.describe(call.op)).collect();
    let widest = names.iter().map(|name| name.chars().count()).max();
    let widest = widest.unwrap_or(0);
    let mut text = String::new();
    for (&number, name) in window.calls.iter().zip(&names) {
        let call = &key.calls[number];
        let invoked = column(call.invoked);
        let returned = call.returned.map_or(width, column);
        let bar = format!("{:invoked$}├{}┤", "", "─".repeat(returned - invoked - 1));
        let mark = if number == stuck {
            "  <- impossible"
        } else {
            ""
        };
        let when = key.when(call);
        writeln!(text, "    {bar:width$} {name:widest$}  {when}{mark}")
            .expect("writing to a string cannot fail");
    }
    text
}

/// Formats a time like `12.900 ms`.
pub(super) fn milliseconds(time: Duration) -> String {
    format!("{:.3} ms", time.as_secs_f64() * 1e3)
}
