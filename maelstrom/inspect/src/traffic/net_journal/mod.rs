//! Reads the messages of a Maelstrom run from its `net-journal` directory.
//!
//! The directory has one file for each thread that sent or received messages. A file is a sequence of events in
//! Fressian, a binary format from Clojure. Each event has an ID, a time in nanoseconds, a type (`send` or `recv`) and a
//! message. The message has its own ID, a sender, a receiver and a body.

mod alignment;
mod fressian;

use std::fs;
use std::path::Path;

use anyhow::{Context, Result};
use serde::Deserialize;
use serde_json::{Value as Json, json};

use alignment::{Alignment, Request};
use eddy_checkers::history::History;
use eddy_harness::net::Fate;
use eddy_harness::trace::{EndpointRole, MessageTable, role};
use fressian::{Reader, Truncated};

/// The name of the journal's directory within a run's directory.
pub const NET_JOURNAL: &str = "net-journal";

/// The longest time that a message is assumed to be in flight, in microseconds. Maelstrom does not record drops, so
/// this module has to guess them. In a run with partitions, a message counts as dropped if it is still undelivered when
/// the run ends and is older than this limit.
const IN_FLIGHT_MAX_US: i64 = 2_000_000;

/// The types of the requests that set up the nodes before the history begins.
const SETUP_TYPES: [&str; 2] = ["init", "topology"];

#[derive(Deserialize)]
struct Event {
    id: u64,
    time_ns: i64,
    kind: Kind,
    message: Message,
}

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum Kind {
    Send,
    Recv,
}

#[derive(Deserialize)]
struct Message {
    id: u64,
    src: String,
    dest: String,
    body: Json,
}

/// Reads the journal in `directory`. If a file ends with an incomplete event, for example because Maelstrom was killed,
/// that event is ignored.
///
/// `has_partitions` says whether the run injected partitions. Undelivered messages can count as dropped only if it did.
///
/// Times in the returned table are relative to the start of the history, and each client request is linked to its
/// operation. The journal contains neither that start time nor those links, so this function estimates them.
///
/// # Errors
///
/// Returns an error if a file cannot be read or has the wrong format. The error names the file.
pub fn read_net_journal(
    directory: &Path,
    history: &History,
    has_partitions: bool,
) -> Result<MessageTable> {
    let mut events = Vec::new();
    for entry in fs::read_dir(directory).with_context(|| directory.display().to_string())? {
        let file = entry?.path();
        if file
            .extension()
            .is_some_and(|extension| extension == "fressian")
        {
            let file_events = fs::read(&file)
                .map_err(Into::into)
                .and_then(|bytes| read_events(&bytes));
            events.extend(
                file_events.with_context(|| format!("Maelstrom's journal {}", file.display()))?,
            );
        }
    }
    build_table(events, history, has_partitions)
}

fn read_events(bytes: &[u8]) -> Result<Vec<Event>> {
    let mut reader = Reader::new(bytes);
    let mut events = Vec::new();
    loop {
        match reader.read_value() {
            Ok(event) => events.push(serde_json::from_value(event).context("expected an event")?),
            Err(error) if error.is::<Truncated>() => return Ok(events),
            Err(error) => return Err(error),
        }
    }
}

/// Builds a message table from the events. The table can parse Eddy's own message log, so each event is first
/// translated into a line of that log. The log numbers the messages in the order in which they were sent.
fn build_table(
    mut events: Vec<Event>,
    history: &History,
    has_partitions: bool,
) -> Result<MessageTable> {
    events.sort_by_key(|event| event.id);
    let alignment = Alignment::new(&client_requests(&events), history);
    let origin_us = alignment
        .origin_us
        .or(events.first().map(|event| event.time_ns / 1000))
        .unwrap_or_default();
    let mut table = MessageTable::default();
    let mut rows_by_message_id = foldhash::HashMap::default();
    let mut latest_event_us = 0;
    for Event {
        time_ns,
        kind,
        message,
        ..
    } in events
    {
        latest_event_us = time_ns / 1000 - origin_us;
        let line = match (kind, rows_by_message_id.get(&message.id)) {
            (Kind::Send, _) => {
                let row_index = table.rows.len();
                rows_by_message_id.insert(message.id, row_index);
                json!([
                    latest_event_us,
                    row_index,
                    message.src,
                    message.dest,
                    alignment.operations.get(&message.id),
                    message.body
                ])
            }
            (Kind::Recv, Some(row_index)) => json!([latest_event_us, row_index]),
            // The send event is missing because the sender's file was truncated.
            (Kind::Recv, None) => continue,
        };
        table.add(&line.to_string())?;
    }
    for row in &mut table.rows {
        if has_partitions && row.fate.is_none() && latest_event_us - row.sent_us > IN_FLIGHT_MAX_US
        {
            (row.fate, row.ended_us) = (Some(Fate::Partitioned), Some(row.sent_us));
        }
    }
    Ok(table)
}

/// Returns the clients' requests, except for the setup requests.
fn client_requests(events: &[Event]) -> Vec<Request<'_>> {
    events
        .iter()
        .filter(|event| matches!(event.kind, Kind::Send))
        .filter(|event| role(&event.message.src) == EndpointRole::Client)
        .filter(|event| {
            !SETUP_TYPES
                .iter()
                .any(|name| event.message.body["type"] == *name)
        })
        .map(|event| Request {
            id: event.message.id,
            client: &event.message.src,
            sent_us: event.time_ns / 1000,
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A journal of five events. It was written with the same Clojure library that Maelstrom uses.
    const JOURNAL: &[u8] = include_bytes!("example.fressian");

    #[test]
    fn table_preserves_bodies_replies_and_drops() {
        let table = build_table(read_events(JOURNAL).unwrap(), &History::default(), true).unwrap();
        let [request, dropped, reply] = &table.rows[..] else {
            panic!("{:?}", table.rows);
        };
        assert_eq!(table.ends(request), ["n0", "n1"]);
        assert_eq!((request.sent_us, request.received_us), (0, Some(100_000)));
        // The reply to the request is in row 2.
        assert_eq!(
            (request.answer, reply.fate),
            (Some(2), Some(Fate::Received))
        );
        assert_eq!(dropped.fate, Some(Fate::Partitioned));
        let data = json!({
            "values": [0, 63, 64, -1, -70, 5000, 600_000, 40_000_000_000_i64, i64::MIN],
            "rest": { "7": true, "text": "longer than seven bytes", "ratio": 0.5, "none": null },
        });
        assert_eq!(Json::Object(table.data(request)), data);
    }

    #[test]
    fn run_without_partitions_drops_nothing() {
        let table = build_table(read_events(JOURNAL).unwrap(), &History::default(), false).unwrap();
        assert_eq!(table.rows[1].fate, None);
    }

    #[test]
    fn truncation_is_tolerated_but_garbage_is_rejected() {
        assert_eq!(read_events(&JOURNAL[..JOURNAL.len() - 1]).unwrap().len(), 4);
        // The four inputs are: plain text, too deeply nested lists, a reference to an undefined cached value, and a
        // reference to an undefined struct type.
        for garbage in [&b"hello"[..], &[0xe5; 1000], &[0x85], &[0xa3]] {
            assert!(read_events(garbage).is_err(), "{garbage:?}");
        }
    }
}
