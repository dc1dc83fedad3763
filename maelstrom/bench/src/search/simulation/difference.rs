//! Finds the first message that differs between two runs of one seed.

use anyhow::Result;

use crate::text::{cut_off, floor_char_boundary};
use crate::trace::{MessageRow, MessageTable};

/// The maximum number of body characters to show.
const BODY_CHARS_MAX: usize = 100;

/// The number of bytes of a long body to show before the first difference.
const CONTEXT_BYTES: usize = 50;

/// Compares two message logs in the format of `messages.jsonl`. Returns three lines that show the first message that
/// differs, or `None` if the logs are identical.
///
/// # Errors
///
/// Returns an error if the logs differ and one of them is malformed.
pub fn first_differing_message(first: &[u8], replay: &[u8]) -> Result<Option<String>> {
    if first == replay {
        return Ok(None);
    }
    let mut tables = [MessageTable::read(first)?, MessageTable::read(replay)?];
    // Align the two logs on their first messages. Their time origins may differ, because times are relative to the end
    // of setup unless the run aborted during setup.
    if let [Some(start), Some(replay_start)] = tables
        .each_ref()
        .map(|table| Some(table.rows.first()?.sent_us))
    {
        for row in &mut tables[1].rows {
            row.sent_us += start - replay_start;
        }
    }
    let count = tables[0].rows.len().max(tables[1].rows.len());
    let differing = (0..count)
        .map(|index| {
            (
                index,
                tables.each_ref().map(|table| SentMessage::at(table, index)),
            )
        })
        .find(|(_, [first, replay])| first != replay);
    let Some((index, [first, replay])) = differing else {
        // The logs differ but the tables match, so the difference is in the truncated part of a very long body.
        return Ok(Some("a very long message differs near its end".to_owned()));
    };
    let skipped = match (&first, &replay) {
        (Some(first), Some(replay)) if first.body != replay.body => {
            let pairs = first.body.bytes().zip(replay.body.bytes());
            let common = pairs.take_while(|(a, b)| a == b).count();
            floor_char_boundary(first.body, common.saturating_sub(CONTEXT_BYTES))
        }
        _ => 0,
    };
    let [first, replay] = [first, replay]
        .map(|sent| sent.map_or("no further message".to_owned(), |sent| sent.line(skipped)));
    Ok(Some(format!(
        "message {} is the first that differs:\n  first run: {first}\n  replay:    {replay}",
        index + 1
    )))
}

/// The parts of a message that the sender controls. Its fate is omitted, because the seed determines it.
#[derive(PartialEq)]
struct SentMessage<'a> {
    at_us: i64,
    ends: [&'a str; 2],
    body: &'a str,
}

impl SentMessage<'_> {
    fn at(table: &MessageTable, index: usize) -> Option<SentMessage<'_>> {
        table.rows.get(index).map(|row: &MessageRow| SentMessage {
            at_us: row.sent_us,
            ends: table.ends(row),
            body: table.body(row),
        })
    }

    /// Returns the message in one line, without the first `skipped` bytes of its body.
    fn line(&self, skipped: usize) -> String {
        let [src, dest] = self.ends;
        let gap = if skipped > 0 { "…" } else { "" };
        let body = cut_off(&self.body[skipped..], BODY_CHARS_MAX);
        let seconds = self.at_us as f64 / 1e6;
        format!("{seconds:.6} s  {src} → {dest} {gap}{body}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a log in which n0 sends these bodies to n1, one per millisecond.
    fn log(bodies: &[&str]) -> Vec<u8> {
        let lines = bodies.iter().enumerate().map(|(id, body)| {
            let at_us = 1000 * id;
            format!("[{at_us},{id},\"n0\",\"n1\",null,{body}]\n")
        });
        lines.collect::<String>().into_bytes()
    }

    fn difference(first: &[&str], replay: &[&str]) -> Option<String> {
        first_differing_message(&log(first), &log(replay)).unwrap()
    }

    #[test]
    fn identical_logs_have_no_difference() {
        assert_eq!(difference(&["{}", "{}"], &["{}", "{}"]), None);
    }

    #[test]
    fn first_differing_message_is_shown_from_both_runs() {
        let text = difference(&["{}", r#"{"id":1}"#, "{}"], &["{}", r#"{"id":2}"#]);
        assert_eq!(
            text.unwrap(),
            "message 2 is the first that differs:\n  \
             first run: 0.001000 s  n0 → n1 {\"id\":1}\n  \
             replay:    0.001000 s  n0 → n1 {\"id\":2}"
        );
    }

    #[test]
    fn run_that_aborts_during_init_differs_only_where_it_ends() {
        let replay = b"[-8600,0,\"n0\",\"n1\",null,{}]\n[-7600,1,\"n0\",\"n1\",null,{}]\n";
        let text = first_differing_message(&log(&["{}"]), replay)
            .unwrap()
            .unwrap();
        assert!(text.starts_with("message 2 is the first"), "{text}");
    }

    #[test]
    fn replay_that_ends_early_differs() {
        let text = difference(&["{}", "{}"], &["{}"]).unwrap();
        assert!(text.ends_with("replay:    no further message"), "{text}");
    }

    #[test]
    fn long_bodies_are_shown_where_they_differ() {
        let [first, replay] =
            ["é", "è"].map(|end| format!(r#"{{"a":"{}{end}"}}"#, "ü".repeat(500)));
        let text = difference(&[&first], &[&replay]).unwrap();
        assert!(text.contains("üé\"}") && text.contains("üè\"}"), "{text}");
    }
}
