//! Compares a run with its replay (a second run with the same seed), and finds the first message that differs.

use anyhow::Result;

use crate::text::{cut_off, floor_char_boundary};
use crate::trace::{MessageRow, MessageTable};

/// The maximum number of characters to show from a message body.
const BODY_CHARS_MAX: usize = 100;

/// If two bodies differ, the output shows an excerpt of each. The excerpts start this many bytes before the first
/// differing byte.
const CONTEXT_BYTES: usize = 50;

/// Compares two message logs in the format of `messages.jsonl`. Returns a description of the first difference, or
/// `None` if the logs are identical.
///
/// # Errors
///
/// Returns an error if the logs differ and one of them is malformed.
pub fn first_differing_message(original: &[u8], replay: &[u8]) -> Result<Option<String>> {
    if original == replay {
        return Ok(None);
    }
    let mut tables = [MessageTable::read(original)?, MessageTable::read(replay)?];
    // Shift the replay's times so that both logs start at the same time. Times are normally measured from the end of
    // the cluster's setup. If a run aborted during setup, its times are measured from a different point.
    if let [Some(start), Some(replay_start)] = tables
        .each_ref()
        .map(|table| Some(table.rows.first()?.sent_us))
    {
        for row in &mut tables[1].rows {
            row.sent_us += start - replay_start;
        }
    }
    let count = tables[0].rows.len().max(tables[1].rows.len());
    let first_difference = (0..count)
        .map(|index| {
            (
                index,
                tables
                    .each_ref()
                    .map(|table| SentMessage::from_row(table, index)),
            )
        })
        .find(|(_, [original, replay])| original != replay);
    let Some((index, [original, replay])) = first_difference else {
        // The logs differ but the parsed tables match. A table keeps only the start of a very long body, so the
        // difference must be in the rest of such a body.
        return Ok(Some("a very long message differs near its end".to_owned()));
    };
    let skipped_bytes = match (&original, &replay) {
        (Some(original), Some(replay)) if original.body != replay.body => {
            let pairs = original.body.bytes().zip(replay.body.bytes());
            let common_prefix_len = pairs.take_while(|(a, b)| a == b).count();
            floor_char_boundary(
                original.body,
                common_prefix_len.saturating_sub(CONTEXT_BYTES),
            )
        }
        _ => 0,
    };
    let [original, replay] = [original, replay].map(|message| {
        message.map_or("no further message".to_owned(), |message| {
            message.format_line(skipped_bytes)
        })
    });
    Ok(Some(format!(
        "message {} is the first that differs:\n  first run: {original}\n  replay:    {replay}",
        index + 1
    )))
}

/// The parts of a message that the sender controls. The delivery outcome is omitted, because the seed determines it.
#[derive(PartialEq)]
struct SentMessage<'a> {
    sent_us: i64,
    endpoints: [&'a str; 2],
    body: &'a str,
}

impl SentMessage<'_> {
    fn from_row(table: &MessageTable, index: usize) -> Option<SentMessage<'_>> {
        table.rows.get(index).map(|row: &MessageRow| SentMessage {
            sent_us: row.sent_us,
            endpoints: table.ends(row),
            body: table.body(row),
        })
    }

    /// Formats the message as one line, omitting the first `skipped_bytes` bytes of its body.
    fn format_line(&self, skipped_bytes: usize) -> String {
        let [src, dest] = self.endpoints;
        let ellipsis = if skipped_bytes > 0 { "…" } else { "" };
        let body = cut_off(&self.body[skipped_bytes..], BODY_CHARS_MAX);
        let seconds = self.sent_us as f64 / 1e6;
        format!("{seconds:.6} s  {src} → {dest} {ellipsis}{body}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a log in which n0 sends these bodies to n1, one per millisecond.
    fn message_log(bodies: &[&str]) -> Vec<u8> {
        let lines = bodies.iter().enumerate().map(|(id, body)| {
            let at_us = 1000 * id;
            format!("[{at_us},{id},\"n0\",\"n1\",null,{body}]\n")
        });
        lines.collect::<String>().into_bytes()
    }

    fn difference(original: &[&str], replay: &[&str]) -> Option<String> {
        first_differing_message(&message_log(original), &message_log(replay)).unwrap()
    }

    #[test]
    fn identical_logs_have_no_difference() {
        assert_eq!(difference(&["{}", "{}"], &["{}", "{}"]), None);
    }

    #[test]
    fn difference_shows_the_message_from_both_runs() {
        let text = difference(&["{}", r#"{"id":1}"#, "{}"], &["{}", r#"{"id":2}"#]);
        assert_eq!(
            text.unwrap(),
            "message 2 is the first that differs:\n  \
             first run: 0.001000 s  n0 → n1 {\"id\":1}\n  \
             replay:    0.001000 s  n0 → n1 {\"id\":2}"
        );
    }

    #[test]
    fn logs_with_different_time_origins_are_aligned() {
        let replay = b"[-8600,0,\"n0\",\"n1\",null,{}]\n[-7600,1,\"n0\",\"n1\",null,{}]\n";
        let text = first_differing_message(&message_log(&["{}"]), replay)
            .unwrap()
            .unwrap();
        assert!(text.starts_with("message 2 is the first"), "{text}");
    }

    #[test]
    fn shorter_replay_is_reported_as_a_difference() {
        let text = difference(&["{}", "{}"], &["{}"]).unwrap();
        assert!(text.ends_with("replay:    no further message"), "{text}");
    }

    #[test]
    fn long_body_excerpt_includes_the_difference() {
        let [original, replay] =
            ["é", "è"].map(|suffix| format!(r#"{{"a":"{}{suffix}"}}"#, "ü".repeat(500)));
        let text = difference(&[&original], &[&replay]).unwrap();
        assert!(text.contains("üé\"}") && text.contains("üè\"}"), "{text}");
    }
}
