//! A progress bar or spinner for long tasks. It is drawn on standard error, and only if that is a terminal.

use std::io::{self, IsTerminal, Write};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use crate::terminal::escaped;

/// The interval at which the line is redrawn. A shorter task shows nothing.
const TICK_INTERVAL: Duration = Duration::from_millis(120);

/// The width of a bar, in columns.
const BAR_WIDTH: usize = 32;

const SPINNER: [char; 8] = ['⠋', '⠙', '⠸', '⢰', '⣠', '⣄', '⡆', '⠇'];

/// Returns the cursor to the first column and erases the line.
const ERASE: &str = "\r\u{1b}[2K";

/// Makes the terminal truncate a long line. [`ERASE`] would not reach the earlier rows of a wrapped line.
const WRAP_OFF: &str = "\u{1b}[?7l";
const WRAP_ON: &str = "\u{1b}[?7h";

/// What a [`Progress`] line counts.
#[derive(Clone, Copy, Debug)]
pub enum Measure {
    /// A bar that is full at this number of the unit, such as `Bar(20, "runs")`.
    Bar(u64, &'static str),
    /// A spinner with a number of this unit.
    Count(&'static str),
    /// A spinner alone.
    Spinner,
}

/// A line with a [`Measure`], the elapsed time and a message. Dropping it erases the line.
pub struct Progress {
    line: Arc<Mutex<Line>>,
    /// `None` if the line is hidden.
    painter: Option<JoinHandle<()>>,
}

struct Line {
    measure: Measure,
    count: u64,
    message: String,
    is_over: bool,
}

impl Progress {
    /// Starts to draw a line, unless it `is_hidden` or standard error is not a terminal that can erase it.
    pub fn start(measure: Measure, is_hidden: bool) -> Progress {
        let line = Arc::new(Mutex::new(Line {
            measure,
            count: 0,
            message: String::new(),
            is_over: false,
        }));
        let is_dumb = std::env::var_os("TERM").is_some_and(|name| name == "dumb");
        let painter = if is_hidden || is_dumb || !io::stderr().is_terminal() {
            None
        } else {
            let line = Arc::clone(&line);
            // The task does not need the line, so it continues if no thread can be started.
            thread::Builder::new().spawn(move || paint(&line)).ok()
        };
        Progress { line, painter }
    }

    /// Adds one to the count.
    pub fn advance(&self) {
        lock(&self.line).count += 1;
    }

    /// Sets the count.
    pub fn set_count(&self, count: u64) {
        lock(&self.line).count = count;
    }

    /// Sets the text at the end of the line.
    pub fn set_message(&self, message: String) {
        lock(&self.line).message = message;
    }

    /// Erases the line while `print` writes to the terminal.
    pub fn suspend(&self, print: impl FnOnce()) {
        let _line = lock(&self.line);
        if self.painter.is_some() {
            write(ERASE);
        }
        print();
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if let Some(painter) = self.painter.take() {
            lock(&self.line).is_over = true;
            painter.thread().unpark();
            let _ = painter.join();
        }
    }
}

impl Line {
    fn text(&self, elapsed: Duration) -> String {
        let count = self.count;
        let ticks = elapsed.as_millis() / TICK_INTERVAL.as_millis();
        let spinner = SPINNER[ticks as usize % SPINNER.len()];
        let measure = match self.measure {
            Measure::Bar(total, unit) => {
                let share = count.min(total) as f64 / total.max(1) as f64;
                let filled = "█".repeat((share * BAR_WIDTH as f64) as usize);
                format!("{filled:░<BAR_WIDTH$} {count}/{total} {unit}")
            }
            Measure::Count(unit) => format!("{spinner} {count} {unit}"),
            Measure::Spinner => spinner.to_string(),
        };
        let (minutes, seconds) = (elapsed.as_secs() / 60, elapsed.as_secs() % 60);
        let message = escaped(&self.message).replace('\n', " ");
        format!("{measure}  {minutes}:{seconds:02}  {message}")
    }
}

/// Redraws a line until its task is over, and then erases it.
#[expect(clippy::disallowed_methods, reason = "people wait in real time")]
fn paint(line: &Mutex<Line>) {
    let start = Instant::now();
    loop {
        thread::park_timeout(TICK_INTERVAL);
        let line = lock(line);
        if line.is_over {
            return write(ERASE);
        }
        let text = line.text(start.elapsed());
        write(&format!("{ERASE}{WRAP_OFF}{text}{WRAP_ON}"));
    }
}

fn lock(line: &Mutex<Line>) -> MutexGuard<'_, Line> {
    line.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Writes to standard error, if that is still open.
fn write(text: &str) {
    let _ = io::stderr().write_all(text.as_bytes());
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(measure: Measure, count: u64, message: &str) -> String {
        let progress = Progress::start(measure, true);
        progress.set_count(count);
        progress.set_message(message.to_owned());
        lock(&progress.line).text(Duration::from_secs(65))
    }

    #[test]
    fn bar_is_filled_in_proportion_and_keeps_its_width() {
        for (count, total, filled) in [(0, 8, 0), (2, 8, 8), (8, 8, 32), (9, 8, 32), (0, 0, 0)] {
            let bar = "█".repeat(filled) + &"░".repeat(BAR_WIDTH - filled);
            assert_eq!(
                text(Measure::Bar(total, "runs"), count, "1 failed"),
                format!("{bar} {count}/{total} runs  1:05  1 failed")
            );
        }
    }

    #[test]
    fn message_stays_on_one_line_and_cannot_control_the_terminal() {
        let text = text(Measure::Count("runs"), 3, "a\nb\u{1b}[2J");
        assert!(text.ends_with(r" 3 runs  1:05  a b\u001b[2J"), "{text}");
    }
}
