//! Splits the output of a program into lines.

use memchr::memchr2;

/// The capacity that the buffer keeps after a long line, in bytes.
const KEPT_CAPACITY: usize = 1 << 17;

/// Assembles lines from chunks of bytes.
///
/// As in Java's `readLine`, which Maelstrom uses, a line ends with a line feed, a carriage return, or both.
#[derive(Default)]
pub(super) struct Lines {
    /// The bytes after the last line break.
    buffer: Vec<u8>,
    /// The number of bytes at the start of the buffer that are known to contain no line break.
    searched_bytes: usize,
    /// Whether the last line ended with a carriage return, which may be the first half of a CRLF.
    follows_carriage_return: bool,
}

impl Lines {
    /// Adds bytes, and returns the lines that they complete.
    pub(super) fn push(&mut self, bytes: &[u8]) -> Vec<String> {
        self.buffer.extend_from_slice(bytes);
        self.split()
    }

    /// Returns the bytes after the last line break.
    pub(super) fn unfinished(&self) -> &[u8] {
        &self.buffer
    }

    /// Ends the unfinished line and returns it, if there is one.
    pub(super) fn take_unfinished(&mut self) -> Option<String> {
        self.searched_bytes = 0;
        let line = std::mem::take(&mut self.buffer);
        (!line.is_empty()).then(|| decode(&line))
    }

    /// Takes all complete lines out of the buffer.
    fn split(&mut self) -> Vec<String> {
        let mut lines = Vec::new();
        let mut start = 0;
        while let Some(length) = memchr2(b'\n', b'\r', &self.buffer[self.searched_bytes..]) {
            let end = self.searched_bytes + length;
            let is_line_feed = self.buffer[end] == b'\n';
            // Skip the line feed of a CRLF.
            if !(is_line_feed && self.follows_carriage_return && end == start) {
                lines.push(decode(&self.buffer[start..end]));
            }
            self.follows_carriage_return = !is_line_feed;
            start = end + 1;
            self.searched_bytes = start;
        }
        if start < self.buffer.len() {
            self.follows_carriage_return = false;
        }
        if start > 0 {
            self.buffer.drain(..start);
            self.buffer.shrink_to(KEPT_CAPACITY);
        }
        self.searched_bytes = self.buffer.len();
        lines
    }
}

fn decode(bytes: &[u8]) -> String {
    // Try the strict conversion first, because it is several times faster than the lossy conversion.
    String::from_utf8(bytes.to_vec())
        .unwrap_or_else(|_| String::from_utf8_lossy(bytes).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns all lines of a stream that arrives in these chunks.
    fn lines(pieces: &[&str]) -> Vec<String> {
        let mut reader = Lines::default();
        let mut all = Vec::new();
        for piece in pieces {
            all.extend(reader.push(piece.as_bytes()));
        }
        all.extend(reader.take_unfinished());
        all
    }

    #[test]
    fn line_ends_with_a_line_feed_a_carriage_return_or_both() {
        let expected = ["a", "b", "c", "", "d"];
        assert_eq!(lines(&["a\nb\rc\r\n\nd"]), expected);
        assert_eq!(lines(&["a\nb\rc\r", "\n\nd\r"]), expected);
        assert_eq!(
            lines(&["a", "\n", "b", "\r", "c\r\n", "\n", "d\r\n"]),
            expected
        );
    }

    #[test]
    fn unfinished_line_is_kept_until_it_ends() {
        let mut reader = Lines::default();
        assert_eq!(reader.push(b"a\nbc"), ["a"]);
        assert_eq!(reader.unfinished(), b"bc");
        assert_eq!(reader.take_unfinished().as_deref(), Some("bc"));
        assert_eq!(reader.take_unfinished(), None);
    }
}
