//! Parses `messages.jsonl`, the log that records each message and its *fate*. For example, a message may be received or
//! lost.

use std::borrow::Cow;

use serde::Deserialize;
use serde_json::value::RawValue;

use crate::cluster::net::Fate;

/// The JSON array that represents one event in the log. When a message is sent, the array is
/// `[time, message ID, sender, receiver, operation, body]`, followed by the writer if that is not the sender. For any
/// other event, it is `[time, message ID, fate]`. The fate defaults to `received`.
#[derive(Deserialize)]
struct Line<'a>(
    i64,
    u64,
    #[serde(borrow, default)] Option<Text<'a>>,
    #[serde(borrow, default)] Option<Text<'a>>,
    #[serde(default)] Option<usize>,
    #[serde(borrow, default)] Option<&'a RawValue>,
    #[serde(borrow, default)] Option<Text<'a>>,
);

/// A string that is borrowed unless it has escapes. Serde would always copy a `Cow` that is directly inside an `Option`.
#[derive(Deserialize)]
pub(super) struct Text<'a>(#[serde(borrow)] pub Cow<'a, str>);

/// A special log line. It holds the time at which the history of client operations began.
#[derive(Deserialize)]
struct Origin {
    origin: i64,
}

/// A line of the message log. Times are in microseconds since the network started.
#[derive(Debug)]
pub enum MessageEvent<'a> {
    /// The history of client operations began at this time.
    HistoryBegan(i64),
    /// A message was sent.
    Sent {
        /// The time.
        at: i64,
        /// The message's ID.
        id: u64,
        /// The node that wrote the message, if it did so under another's name.
        writer: Option<Cow<'a, str>>,
        /// The sender.
        src: Cow<'a, str>,
        /// The receiver.
        dest: Cow<'a, str>,
        /// The history index of the client operation that caused the message, if known.
        operation: Option<usize>,
        /// The body.
        body: &'a str,
    },
    /// A message was received, dropped or duplicated. A duplicated message has not really ended: it is still in flight.
    Ended {
        /// The time.
        at: i64,
        /// The message's ID.
        id: u64,
        /// What happened to the message.
        fate: Fate,
    },
}

impl<'a> MessageEvent<'a> {
    /// Parses a line. Returns `Ok(None)` if the line names a fate that this version of the parser does not know.
    ///
    /// # Errors
    ///
    /// Returns an error if the line is malformed.
    pub fn parse(line: &'a str) -> serde_json::Result<Option<MessageEvent<'a>>> {
        if line.starts_with('{') {
            let Origin { origin } = serde_json::from_str(line)?;
            return Ok(Some(MessageEvent::HistoryBegan(origin)));
        }
        let Line(at, id, src_or_fate, dest, operation, body, writer) = serde_json::from_str(line)?;
        let event = match (src_or_fate, dest, body) {
            (Some(Text(src)), Some(Text(dest)), Some(body)) => Some(MessageEvent::Sent {
                at,
                id,
                writer: writer.map(|Text(writer)| writer),
                src,
                dest,
                operation,
                body: body.get(),
            }),
            (name, ..) => {
                let name = name.as_ref().map_or(Fate::Received.name(), |name| &name.0);
                let fate = Fate::ALL.into_iter().find(|fate| fate.name() == name);
                fate.map(|fate| MessageEvent::Ended { at, id, fate })
            }
        };
        Ok(event)
    }
}
