//! The lines of `messages.jsonl`: what happened to each message.

use std::borrow::Cow;

use serde::Deserialize;
use serde_json::value::RawValue;

use crate::net::Fate;

/// An event of the log: its time, the number of the message, and if the message was sent its sender,
/// receiver, operation and body. If it was not, the third is its fate; without one it was received.
#[derive(Deserialize)]
struct Line<'a>(
    i64,
    u64,
    #[serde(borrow, default)] Option<Cow<'a, str>>,
    #[serde(borrow, default)] Option<Cow<'a, str>>,
    #[serde(default)] Option<usize>,
    #[serde(borrow, default)] Option<&'a RawValue>,
);

/// The line of the log that says when the history began.
#[derive(Deserialize)]
struct Origin {
    origin: i64,
}

/// A line of the log of messages. Times are in microseconds since the network started.
#[derive(Debug)]
pub enum MessageEvent<'a> {
    /// The history began at this time.
    HistoryBegan(i64),
    /// A message was sent.
    Sent {
        /// The time.
        at: i64,
        /// The network's number for the message.
        id: u64,
        /// The sender.
        src: Cow<'a, str>,
        /// The receiver.
        dest: Cow<'a, str>,
        /// The index in the history of the operation that caused it, if that is known.
        operation: Option<usize>,
        /// The body.
        body: &'a str,
    },
    /// Something became of a message.
    Ended {
        /// The time.
        at: i64,
        /// The network's number for the message.
        id: u64,
        /// Its fate.
        fate: Fate,
    },
}

impl<'a> MessageEvent<'a> {
    /// Reads a line. Returns `None` if it tells a fate that this version does not know.
    ///
    /// # Errors
    ///
    /// The line has another format.
    pub fn parse(line: &'a str) -> serde_json::Result<Option<MessageEvent<'a>>> {
        if line.starts_with('{') {
            let Origin { origin } = serde_json::from_str(line)?;
            return Ok(Some(MessageEvent::HistoryBegan(origin)));
        }
        let Line(at, id, first, dest, operation, body) = serde_json::from_str(line)?;
        Ok(match (first, dest, body) {
            (Some(src), Some(dest), Some(body)) => Some(MessageEvent::Sent {
                at,
                id,
                src,
                dest,
                operation,
                body: body.get(),
            }),
            (name, ..) => {
                let name = name.as_deref().unwrap_or(Fate::Received.name());
                let fate = Fate::ALL.into_iter().find(|fate| fate.name() == name);
                fate.map(|fate| MessageEvent::Ended { at, id, fate })
            }
        })
    }
}
