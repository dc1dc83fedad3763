//! Progress indicators for long tasks, all in the same style. They are drawn on stderr, and are hidden if stderr is not
//! a terminal.

use std::fmt;
use std::sync::LazyLock;
use std::time::Duration;

use indicatif::{MultiProgress, ProgressBar, ProgressStyle};

use crate::tools::stderr::eprint_line;

/// The interval at which an indicator is redrawn.
const TICK_INTERVAL: Duration = Duration::from_millis(120);

/// The visible indicators of all threads.
static INDICATORS: LazyLock<MultiProgress> = LazyLock::new(MultiProgress::new);

/// Returns a progress bar that counts up to `total`. `unit` names what is counted, such as `runs`. The bar is erased
/// when dropped.
pub fn bar(total: u64, unit: &str, is_hidden: bool) -> ProgressBar {
    let template = format!("{{bar:32}} {{pos}}/{{len}} {unit}");
    start_indicator(ProgressBar::new(total), &template, is_hidden)
}

/// Returns a spinner that shows a count, followed by `unit`. The spinner is erased when dropped.
pub fn counter(unit: &str, is_hidden: bool) -> ProgressBar {
    let template = format!("{{spinner}} {{pos}} {unit}");
    start_indicator(ProgressBar::new_spinner(), &template, is_hidden)
}

/// Returns a spinner without a count. The spinner is erased when dropped.
pub fn spinner() -> ProgressBar {
    start_indicator(ProgressBar::new_spinner(), "{spinner}", false)
}

/// Returns a short bar without a count, or a spinner if there is no `total`. It is erased when dropped.
pub fn gauge(total: Option<u64>, is_hidden: bool) -> ProgressBar {
    match total {
        Some(total) => start_indicator(ProgressBar::new(total), "{bar:16}", is_hidden),
        None => start_indicator(ProgressBar::new_spinner(), "{spinner}", is_hidden),
    }
}

/// Prints a line to stderr, above any indicators.
pub fn print_above(line: impl fmt::Display) {
    INDICATORS.suspend(|| eprint_line(line));
}

fn start_indicator(indicator: ProgressBar, template: &str, is_hidden: bool) -> ProgressBar {
    if is_hidden || indicator.is_hidden() {
        return ProgressBar::hidden();
    }
    let indicator = INDICATORS.add(indicator);
    let style = ProgressStyle::with_template(&format!("{template}  {{elapsed}}  {{wide_msg}}"));
    indicator.set_style(style.expect("the template is well-formed"));
    indicator.enable_steady_tick(TICK_INTERVAL);
    indicator
}
