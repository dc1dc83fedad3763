//! Fits text to the terminal.

use std::sync::OnceLock;

use textwrap::core::Word;
use textwrap::{Options, WordSeparator, WordSplitter};

/// The number of columns of text that goes to a pipe or a file.
pub const LINE_WIDTH: usize = 100;

/// A line continues below its second column if that begins this early, as after a time or a label.
const HANGING_INDENT_MAX: usize = 24;

/// A longer word, which is usually JSON, may break after a comma. With the deepest indent, it would
/// not fit in 80 columns.
const WORD_LEN_MAX: usize = 60;

/// The first word of the commands that this program prints.
static PROGRAM: OnceLock<String> = OnceLock::new();

/// Makes the output of the command line follow the terminal. `program` is the first word of the
/// commands that it prints. Without this call, as in tests, no text depends on the terminal.
pub fn follow_terminal(program: String) {
    PROGRAM.get_or_init(|| program);
}

/// An output stream, as its file descriptor.
#[derive(Clone, Copy)]
pub enum Stream {
    /// Standard output.
    Stdout = 1,
    /// Standard error.
    Stderr = 2,
}

/// The size of a terminal.
#[derive(Clone, Copy)]
pub struct Size {
    /// The number of characters in a row, at least 1.
    pub columns: usize,
    /// The number of rows.
    pub rows: usize,
}

impl Stream {
    /// Returns the size of the stream's terminal, or `None` for a pipe or a file.
    #[cfg(unix)]
    #[expect(unsafe_code, reason = "the standard library has no terminal size")]
    pub fn size(self) -> Option<Size> {
        PROGRAM.get()?;
        let mut size = libc::winsize {
            ws_row: 0,
            ws_col: 0,
            ws_xpixel: 0,
            ws_ypixel: 0,
        };
        // SAFETY: this request writes one `winsize`, or nothing if it fails.
        unsafe { libc::ioctl(self as libc::c_int, libc::TIOCGWINSZ, &mut size) };
        (size.ws_col > 0).then_some(Size {
            columns: size.ws_col.into(),
            rows: size.ws_row.into(),
        })
    }

    /// Returns `None`, because this platform has no terminals.
    #[cfg(not(unix))]
    fn size(self) -> Option<Size> {
        None
    }

    /// [Wraps](wrap) text for a terminal, and leaves it unchanged for a pipe or a file.
    pub fn fit(self, text: &str) -> String {
        match self.size() {
            Some(size) => wrap(text, size.columns),
            None => text.to_owned(),
        }
    }
}

impl Size {
    /// Returns whether all of `text` is visible above the shell's prompt once it is [wrapped](wrap).
    pub fn holds(self, text: &str) -> bool {
        let height: usize = wrap(text, self.columns)
            .lines()
            .map(|line| line.chars().count().div_ceil(self.columns).max(1))
            .sum();
        height < self.rows
    }
}

/// Returns the width of the terminal on standard output, or else [`LINE_WIDTH`].
pub fn line_width() -> usize {
    Stream::Stdout
        .size()
        .map_or(LINE_WIDTH, |size| size.columns)
}

/// Breaks the lines of `text` between words. Commands and code in backticks stay whole, so that they
/// can be pasted.
pub fn wrap(text: &str, width: usize) -> String {
    let lines: Vec<String> = text
        .split('\n')
        .map(|line| wrap_line(line, width))
        .collect();
    lines.join("\n")
}

fn wrap_line(line: &str, width: usize) -> String {
    if line.chars().count() <= width {
        return line.to_owned();
    }
    let indent = " ".repeat(hanging_indent(line));
    if let Some(start) = command_start(line) {
        let introduction = line[..start].trim_end();
        let command = &line[introduction.len()..];
        let introduction = wrap_line(introduction, width);
        return match command.rsplit_once("  # ") {
            Some((command, comment)) => {
                format!("{introduction}{}\n{indent}# {comment}", command.trim_end())
            }
            None => introduction + command,
        };
    }
    let options = Options::new(width)
        .subsequent_indent(&indent)
        .break_words(false)
        .word_separator(WordSeparator::Custom(words))
        .word_splitter(WordSplitter::NoHyphenation);
    textwrap::fill(line, options)
}

/// Returns the start of the line's second column, or else its own indent.
fn hanging_indent(line: &str) -> usize {
    let text = line.trim_start_matches(' ');
    text.split_once("  ")
        .map(|(_, rest)| line.len() - rest.trim_start().len())
        .filter(|&column| column <= HANGING_INDENT_MAX)
        .unwrap_or(line.len() - text.len())
}

/// Finds a command that begins the line or follows a colon. It extends to the end of the line.
fn command_start(line: &str) -> Option<usize> {
    let program = PROGRAM.get().map_or("eddy", String::as_str);
    let after_colons = line.match_indices(": ").map(|(colon, _)| colon + 1);
    [0].into_iter().chain(after_colons).find(|&start| {
        let text = line[start..].trim_start();
        text.starts_with("MAELSTROM=")
            || is_maelstrom_command(text)
            || [program, "eddy", "make", "cargo"].iter().any(|name| {
                text.strip_prefix(name)
                    .is_some_and(|rest| rest.starts_with(' '))
            })
    })
}

/// Returns whether `text` is a `maelstrom test` command, which may begin with a path, with Java or with a variable.
fn is_maelstrom_command(text: &str) -> bool {
    let starts = ["/", "'/", "java ", "maelstrom ", "EDDY_DATA_DIR=", "env "];
    starts.iter().any(|start| text.starts_with(start)) && text.contains(" test -")
}

fn words(line: &str) -> Box<dyn Iterator<Item = Word<'_>> + '_> {
    let has_code = line.matches('`').count().is_multiple_of(2);
    let mut words = Vec::new();
    let mut is_in_code = false;
    let mut start = 0;
    for (index, character) in line.char_indices() {
        is_in_code ^= has_code && character == '`';
        if character == ' ' && !is_in_code && !line[index + 1..].starts_with(' ') {
            words.push(&line[start..=index]);
            start = index + 1;
        }
    }
    words.push(&line[start..]);
    Box::new(words.into_iter().flat_map(|word| {
        let may_break = word.len() > WORD_LEN_MAX && !word.contains('`');
        word.split_inclusive(move |character| may_break && character == ',')
            .map(Word::from)
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn line_continues_below_its_second_column() {
        assert_eq!(wrap("one two-fold three", 9), "one\ntwo-fold\nthree");
        assert_eq!(
            wrap("  1 s  one two three", 15),
            "  1 s  one two\n       three"
        );
    }

    #[test]
    fn commands_stay_on_one_line() {
        assert_eq!(
            wrap("next:  eddy test 3c --shrink  # smaller", 12),
            "next:  eddy test 3c --shrink\n       # smaller"
        );
        assert_eq!(
            wrap("check it with: eddy analyze run", 9),
            "check it\nwith: eddy analyze run"
        );
        for command in [
            "  /opt/maelstrom test -w echo --bin node",
            "replay: java -jar maelstrom.jar test -w echo",
            "replay: env -u EDDY_DATA_DIR maelstrom test -w echo",
        ] {
            assert_eq!(wrap(command, 12), command);
        }
        assert_eq!(
            wrap("run `go build -o node` now", 9),
            "run\n`go build -o node`\nnow"
        );
    }

    #[test]
    fn long_json_breaks_after_commas() {
        let list = format!("[{}0]", "1234,".repeat(40));
        let text = wrap(&list, 80);
        assert!(text.lines().all(|line| line.len() <= 80), "{text}");
        assert_eq!(text.replace('\n', ""), list);
    }

    #[test]
    fn screen_must_hold_the_rows_of_a_long_command_and_the_prompt() {
        let holds = |rows| Size { columns: 10, rows }.holds("one\neddy test 3c");
        assert!(holds(4) && !holds(3));
    }
}
