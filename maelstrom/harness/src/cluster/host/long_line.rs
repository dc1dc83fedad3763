//! Recognizes a node that exited because a line of its input was too long.
//!
//! Maelstrom's Go library reads with a default `bufio.Scanner`. At a line that does not fit its buffer, `Run` returns
//! an error, and the program usually exits. If it ignores that error, it logs nothing.

use std::time::Duration;

/// A line of this many bytes, without its line break, is the shortest that the library cannot read.
pub(crate) const LONG_LINE_BYTES: usize = 64 * 1024;

/// A node that is still running this long after a line has survived it. A busy node may first have to read a backlog.
const EXIT_DELAY_MAX: Duration = Duration::from_secs(2);

/// The text of the error that `Run` returns.
pub(crate) const SCANNER_ERROR: &str = "bufio.Scanner: token too long";

pub(crate) const LIMIT_OF_GO_LIBRARY: &str =
    "Maelstrom's Go library stops reading at a line of 64 KiB or more, so send smaller messages.";

/// The first line of at least [`LONG_LINE_BYTES`] that a node's process received.
pub(crate) struct LongLine {
    pub bytes: usize,
    pub sender: String,
    /// The time of the delivery, on the host's clock.
    pub at: Duration,
    /// The node's last log lines at that time.
    pub stderr: Vec<String>,
}

impl LongLine {
    /// Blames this line for the exit of `node`, whose last log lines are `stderr`. Returns `None` if the node survived
    /// the line, or has since logged something else, which may be the real reason.
    pub(crate) fn blame(
        &self,
        node: &str,
        exited_at: Duration,
        stderr: &[String],
    ) -> Option<String> {
        let has_no_other_reason =
            stderr == self.stderr || stderr.iter().any(|line| line.contains(SCANNER_ERROR));
        (exited_at <= self.at + EXIT_DELAY_MAX && has_no_other_reason).then(|| {
            format!(
                "Node {node} exited after it had received a line of {} bytes from {}. {LIMIT_OF_GO_LIBRARY}",
                self.bytes, self.sender
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn line_is_blamed_only_for_a_prompt_exit_without_another_reason() {
        let line = LongLine {
            bytes: 70_000,
            sender: "n0".to_owned(),
            at: Duration::from_secs(5),
            stderr: vec!["started".to_owned()],
        };
        for (exited_at_secs, stderr, is_blamed) in [
            (5, &["started"][..], true),
            (
                5,
                &["started", "12:00:05 bufio.Scanner: token too long"],
                true,
            ),
            (5, &["started", "KeyError: 'gossip'"], false),
            (9, &["started"], false),
        ] {
            let stderr = Vec::from_iter(stderr.iter().map(|line| line.to_string()));
            let cause = line.blame("n1", Duration::from_secs(exited_at_secs), &stderr);
            assert_eq!(cause.is_some(), is_blamed, "{exited_at_secs}: {stderr:?}");
        }
    }
}
