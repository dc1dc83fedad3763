//! Splits the output of a program into lines.

use memchr::memchr2;

/// After a long line has been removed, the buffer shrinks back to this capacity, in bytes.
const MAX_RETAINED_CAPACITY: usize = 1 << 17;

/// Assembles lines from chunks of bytes.
///
/// A line ends with a line feed (LF), a carriage return (CR), or CRLF. This matches Java's `readLine`, which Maelstrom
/// uses.
#[derive(Default)]
pub(super) struct LineBuffer {
    /// The bytes after the last line break.
    buffer: Vec<u8>,
    /// The number of bytes at the start of the buffer that are known to contain no line break.
    searched_bytes: usize,
    /// Whether the last byte was a carriage return, which may be the first half of a CRLF.
    follows_carriage_return: bool,
}

impl LineBuffer {
    /// Appends bytes to the buffer, and returns the lines that are now complete.
    pub(super) fn push(&mut self, bytes: &[u8]) -> Vec<String> {
        self.buffer.extend_from_slice(bytes);
        self.drain_complete_lines()
    }

    /// Returns the bytes after the last line break.
    pub(super) fn unfinished(&self) -> &[u8] {
        &self.buffer
    }

    /// Removes and returns the unfinished line, if there is one.
    pub(super) fn take_unfinished(&mut self) -> Option<String> {
        self.searched_bytes = 0;
        let line = std::mem::take(&mut self.buffer);
        (!line.is_empty()).then(|| decode(&line))
    }

    /// Takes all complete lines out of the buffer.
    fn drain_complete_lines(&mut self) -> Vec<String> {
        let mut lines = Vec::new();
        let mut start = 0;
        while let Some(offset) = memchr2(b'\n', b'\r', &self.buffer[self.searched_bytes..]) {
            let end = self.searched_bytes + offset;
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
            self.buffer.shrink_to(MAX_RETAINED_CAPACITY);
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
    fn split_lines(chunks: &[&str]) -> Vec<String> {
        let mut buffer = LineBuffer::default();
        let mut lines = Vec::new();
        for chunk in chunks {
            lines.extend(buffer.push(chunk.as_bytes()));
        }
        lines.extend(buffer.take_unfinished());
        lines
    }

    #[test]
    fn lf_cr_and_crlf_all_end_a_line() {
        let expected = ["a", "b", "c", "", "d"];
        assert_eq!(split_lines(&["a\nb\rc\r\n\nd"]), expected);
        assert_eq!(split_lines(&["a\nb\rc\r", "\n\nd\r"]), expected);
        assert_eq!(
            split_lines(&["a", "\n", "b", "\r", "c\r\n", "\n", "d\r\n"]),
            expected
        );
    }

    #[test]
    fn unfinished_line_stays_in_the_buffer_until_taken() {
        let mut buffer = LineBuffer::default();
        assert_eq!(buffer.push(b"a\nbc"), ["a"]);
        assert_eq!(buffer.unfinished(), b"bc");
        assert_eq!(buffer.take_unfinished().as_deref(), Some("bc"));
        assert_eq!(buffer.take_unfinished(), None);
    }
}
