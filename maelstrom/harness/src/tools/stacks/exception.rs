//! Finds the line that raised an exception in the stack trace that a node logged.

use super::symbol::parse_location;
use super::{Frame, java, python};

/// An exception or a panic that a node logged.
#[derive(Clone, Debug)]
pub struct Exception {
    /// Its type and message, in one line.
    pub(crate) summary: String,
    pub(crate) place: Option<Place>,
}

/// The innermost line of a stack trace that is in the user's code.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Place {
    pub(super) file: String,
    pub(super) line: usize,
}

#[cfg_attr(
    not(unix),
    allow(dead_code, reason = "only processes log stack traces")
)]
impl Place {
    /// Reads a line of a stack trace, and updates the trace's place.
    pub(crate) fn update(place: &mut Option<Place>, text: &str) {
        // Python prints the innermost frame last, and the other runtimes print it first.
        let mut found = python::place_in_traceback(text);
        if found.is_none() && place.is_none() {
            found = java::place_in_trace(text).or_else(|| place_in_panic_or_script(text));
        }
        if let Some((file, line)) = found {
            *place = Some(Place { file, line });
        }
    }

    /// Returns a short name of the file, and the line.
    pub(crate) fn location(&self) -> String {
        let frame = Frame {
            file: self.file.clone(),
            line: self.line,
            ..Frame::default()
        };
        frame.location()
    }
}

/// Reads Rust's `thread 'a' panicked at a.rs:3:5:` and JavaScript's `    at f (/a.js:3:5)`.
fn place_in_panic_or_script(text: &str) -> Option<(String, usize)> {
    let location = match text.split_once(" panicked at ") {
        Some((_, location)) => location.trim_end().strip_suffix(':')?,
        None => text.strip_prefix("    at ")?.rsplit([' ', '(']).next()?,
    };
    let location = location.trim_start_matches("file://").trim_end_matches(')');
    let (file, line) = parse_location(location)?;
    let is_library = ["node:", "/node_modules/", "/rustc/", "/.cargo/"]
        .iter()
        .any(|part| file.contains(part));
    (!is_library).then(|| (file.to_owned(), line))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn place_is_the_innermost_frame_outside_of_libraries() {
        for (trace, expected) in [
            (
                "  File \"/a/n.py\", line 9, in <module>\n  File \"/a/n.py\", line 3, in f\n  \
                 File \"/usr/lib/python3.11/json/decoder.py\", line 1, in decode",
                "n.py:3",
            ),
            (
                "\tat java.base/java.util.Objects.requireNonNull(Objects.java:209)\n\
                 \tat kafka.Node.poll(Node.java:33)\n\tat kafka.Node.main(Node.java:9)",
                "kafka/Node.java:33",
            ),
            (
                "    at JSON.parse (<anonymous>)\n    at emit (node:events:5:2)\n    \
                 at read (/a/n.js:4:2)\n    at /a/n.js:9:2",
                "n.js:4",
            ),
            ("thread 'a' panicked at src/main.rs:3:5:", "src/main.rs:3"),
        ] {
            let mut place = None;
            for line in trace.lines() {
                Place::update(&mut place, line);
            }
            assert_eq!(place.unwrap().location(), expected);
        }
    }
}
