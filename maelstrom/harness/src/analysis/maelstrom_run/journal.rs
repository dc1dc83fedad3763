//! Reads the *journal*, in which Maelstrom records the messages of a run.
//!
//! The journal is a directory with one file for each of Maelstrom's threads that sent or received messages. A file is a
//! sequence of events in Fressian, a binary format from Clojure. The events of all files are numbered from 0, without
//! gaps. The journal records neither a dropped message nor a line that Maelstrom rejected.

use std::fs;
use std::path::Path;
use std::rc::Rc;

use anyhow::{Context, Result, ensure};
use serde::Deserialize;
use serde_json::Value as Json;

use super::fressian::{Reader, Truncated};
use crate::cluster::net::{Body, body_text};
use crate::cluster::trace::{EndpointRole, role};

/// The sending or the receipt of a message.
pub(super) struct Event {
    id: u64,
    /// The time on the JVM's monotonic clock, whose origin is arbitrary.
    pub at_ns: i128,
    pub kind: Kind,
    pub message: Message,
    /// The endpoint for which Maelstrom's thread works. It differs from `src` if a node sends under another's name.
    pub actor: Rc<str>,
}

#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "lowercase")]
pub(super) enum Kind {
    Send,
    Recv,
}

#[derive(Debug, PartialEq)]
pub(super) struct Message {
    pub id: u64,
    pub src: Rc<str>,
    pub dest: Rc<str>,
    pub body: Body,
}

#[derive(Deserialize)]
struct StoredEvent {
    id: u64,
    at_ns: i64,
    kind: Kind,
    message: StoredMessage,
}

#[derive(Deserialize)]
struct StoredMessage {
    id: u64,
    src: Rc<str>,
    dest: Rc<str>,
    body: serde_json::Map<String, Json>,
}

/// The events of one of Maelstrom's threads.
pub(super) struct Thread {
    pub events: Vec<Event>,
    /// Whether the file ends within an event, or before the first. Maelstrom creates a file only to write an event.
    is_cut_off: bool,
}

pub(super) struct Journal {
    pub threads: Vec<Thread>,
}

impl Journal {
    /// Reads the journal in `directory`.
    ///
    /// # Errors
    ///
    /// Returns an error that names the file if one cannot be read or is damaged. A file that ends early is not an error,
    /// but leaves a [gap](Journal::gap).
    pub(super) fn read(directory: &Path) -> Result<Journal> {
        let describe = |path: &Path| format!("Maelstrom's journal {}", path.display());
        let mut files = Vec::new();
        for entry in fs::read_dir(directory).with_context(|| describe(directory))? {
            files.push(entry.with_context(|| describe(directory))?.path());
        }
        // When macOS copies a file to another file system, it adds a hidden one with the same extension.
        files.retain(|file| {
            let name = file.file_name().unwrap_or_default().to_string_lossy();
            name.ends_with(".fressian") && !name.starts_with('.')
        });
        files.sort();
        let mut threads = Vec::new();
        for file in files {
            let bytes = fs::read(&file).with_context(|| describe(&file))?;
            let thread = Thread::read(&bytes);
            threads.push(thread.with_context(|| describe(&file) + " is damaged")?);
        }
        Journal::new(threads).with_context(|| describe(directory) + " is damaged")
    }

    /// Returns an error if the threads contradict each other.
    fn new(threads: Vec<Thread>) -> Result<Journal> {
        let journal = Journal { threads };
        let mut ids = foldhash::HashSet::default();
        let mut first_events = foldhash::HashMap::default();
        for event in journal.timeline() {
            ensure!(ids.insert(event.id), "event {} occurs twice", event.id);
            let id = event.message.id;
            if let Some(first) = first_events.insert(id, event) {
                ensure!(
                    first.kind == Kind::Send
                        && event.kind == Kind::Recv
                        && first.message == event.message,
                    "message {id} was not received as it was sent"
                );
            }
        }
        for thread in &journal.threads {
            ensure!(
                thread.events.is_sorted_by_key(|event| event.at_ns),
                "the times in one of its files go back"
            );
        }
        Ok(journal)
    }

    fn events(&self) -> impl Iterator<Item = &Event> {
        self.threads.iter().flat_map(|thread| &thread.events)
    }

    /// Returns the events of all threads, ordered by time.
    pub(super) fn timeline(&self) -> Vec<&Event> {
        let mut events = Vec::from_iter(self.events());
        events.sort_by_key(|event| (event.at_ns, event.id));
        events
    }

    /// Says what is missing, if the journal is incomplete. `counted_events` is the number of events according to
    /// Maelstrom's results.
    pub(super) fn gap(&self, counted_events: Option<u64>) -> Option<String> {
        let count = self.events().count() as u64;
        let detail = match counted_events {
            Some(expected) if count >= expected => return None,
            Some(expected) => format!("it has {count} of the run's {expected} sends and receipts"),
            None if count == 0 => "it is empty".to_owned(),
            None if self.threads.iter().any(|thread| thread.is_cut_off) => {
                "its files end early".to_owned()
            }
            None if self.events().any(|event| event.id >= count) => {
                "some of its events are missing".to_owned()
            }
            None => return None,
        };
        Some(format!("Maelstrom's journal is incomplete: {detail}"))
    }
}

impl Thread {
    fn read(bytes: &[u8]) -> Result<Thread> {
        let mut reader = Reader::new(bytes);
        let mut events = Vec::new();
        // One thread reads the output of each node, in which `init_ok` identifies the node.
        let mut node = None;
        while !reader.is_at_end() {
            let StoredEvent {
                id,
                at_ns,
                kind,
                message,
            } = match reader.read_value() {
                Ok(event) => serde_json::from_value(event).context("expected an event")?,
                Err(error) if error.is::<Truncated>() => {
                    return Ok(Thread {
                        events,
                        is_cut_off: true,
                    });
                }
                Err(error) => return Err(error),
            };
            let body = Json::Object(message.body);
            if kind == Kind::Recv {
                node = None;
            } else if body["type"] == "init_ok" && role(&message.src) == EndpointRole::Node {
                node = Some(message.src.clone());
            }
            events.push(Event {
                id,
                at_ns: at_ns.into(),
                kind,
                actor: match kind {
                    Kind::Send => node.as_ref().unwrap_or(&message.src).clone(),
                    Kind::Recv => message.dest.clone(),
                },
                message: Message {
                    id: message.id,
                    src: message.src,
                    dest: message.dest,
                    body: body_text(&body),
                },
            });
        }
        Ok(Thread {
            is_cut_off: events.is_empty(),
            events,
        })
    }
}

#[cfg(test)]
impl Journal {
    /// Creates a journal of clients. Each thread is a list of messages with their times in milliseconds, in the form
    /// `TIME SRC DEST BODY`. A client sends or receives each one, and its ID is its time.
    pub(super) fn of_clients(threads: &[&[&str]]) -> Journal {
        let event = |line: &&str| {
            let [at_ms, src, dest, body] = Vec::from_iter(line.splitn(4, ' '))[..] else {
                panic!("{line}");
            };
            let id: u64 = at_ms.parse().unwrap();
            let (kind, actor) = match role(src) {
                EndpointRole::Client => (Kind::Send, src),
                _ => (Kind::Recv, dest),
            };
            Event {
                id,
                at_ns: i128::from(id) * 1_000_000,
                kind,
                actor: actor.into(),
                message: Message {
                    id,
                    src: src.into(),
                    dest: dest.into(),
                    body: body.into(),
                },
            }
        };
        let thread = |lines: &&[&str]| Thread {
            events: lines.iter().map(event).collect(),
            is_cut_off: false,
        };
        Journal::new(threads.iter().map(thread).collect()).unwrap()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// A journal of five events. It was written with the same Clojure library that Maelstrom uses.
    const EXAMPLE: &[u8] = include_bytes!("example.fressian");

    fn read(bytes: &[u8]) -> Result<Journal> {
        Journal::new(vec![Thread::read(bytes)?])
    }

    #[test]
    fn bodies_keep_every_kind_of_value() {
        let journal = read(EXAMPLE).unwrap();
        assert_eq!(journal.gap(None), None);
        let body: Json = journal.timeline()[0].message.body.parse().unwrap();
        assert_eq!(
            body["values"],
            json!([
                0,
                63,
                64,
                -1,
                -70,
                5000,
                600_000,
                40_000_000_000_i64,
                i64::MIN
            ])
        );
        assert_eq!(
            body["rest"],
            json!({ "7": true, "text": "longer than seven bytes", "ratio": 0.5, "none": null })
        );
    }

    #[test]
    fn every_truncation_is_reported() {
        let mut unnoticed_without_results = 0;
        for length in 0..EXAMPLE.len() {
            let journal = read(&EXAMPLE[..length]).unwrap();
            assert!(journal.gap(Some(5)).is_some(), "{length} bytes");
            unnoticed_without_results += usize::from(journal.gap(None).is_none());
        }
        // Without other threads, a file that ends between two events looks like that of a shorter run.
        assert_eq!(unnoticed_without_results, 4);
    }

    #[test]
    fn missing_and_repeated_events_are_reported() {
        let thread = || Thread::read(EXAMPLE).unwrap();
        assert!(Journal::new(vec![thread(), thread()]).is_err());
        let mut journal = Journal::new(vec![thread()]).unwrap();
        journal.threads[0].events.remove(2);
        assert!(journal.gap(None).unwrap().ends_with("events are missing"));
    }
}
