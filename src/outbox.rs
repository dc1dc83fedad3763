//! The output buffer of a node. Every outgoing message gets its envelope and its header here.
//!
//! Messages are serialized straight into one buffer of lines, so sending never waits. The event
//! loop flushes the buffer when it runs out of input, so many messages share one system call.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::io::{self, Write};
use std::task::{Poll, Waker};

use serde::de::IgnoredAny;
use serde::ser::Error as _;
use serde::{Deserialize, Serialize};
use serde_json::ser::{Formatter, Serializer};
use serde_json::value::RawValue;

use crate::link::shrink_batch;

/// The messages that a node has sent since the last flush.
#[derive(Default)]
pub(crate) struct Outbox {
    buffer: RefCell<Vec<u8>>,
    /// Wakes the event loop, if it is waiting for a message.
    waker: Cell<Option<Waker>>,
    is_closed: Cell<bool>,
}

/// The field that the runtime adds to the body of a call or a reply. It serializes as its value.
#[derive(Clone, Copy, Serialize)]
#[serde(untagged)]
pub(crate) enum HeaderField<'a> {
    MsgId(u64),
    /// The request's `msg_id` as raw JSON, so that a client gets back exactly what it sent.
    InReplyTo(&'a RawValue),
}

impl HeaderField<'_> {
    fn name(self) -> &'static str {
        match self {
            Self::MsgId(_) => "msg_id",
            Self::InReplyTo(_) => "in_reply_to",
        }
    }
}

/// `Serialize` as a trait object, so that sending is not compiled again for each type of message.
pub(crate) trait ToJson {
    fn append_to(&self, buffer: &mut Vec<u8>) -> serde_json::Result<()>;
}

impl<T: Serialize> ToJson for T {
    fn append_to(&self, buffer: &mut Vec<u8>) -> serde_json::Result<()> {
        self.serialize(&mut Serializer::with_formatter(buffer, SingleLine))
    }
}

/// Writes compact JSON without line breaks, even if a [`RawValue`] in it has some.
struct SingleLine;

impl Formatter for SingleLine {
    fn write_raw_fragment<W>(&mut self, writer: &mut W, fragment: &str) -> io::Result<()>
    where
        W: Write + ?Sized,
    {
        // A string must escape these characters, so in valid JSON they are only white space.
        fragment
            .as_bytes()
            .split(|byte| matches!(byte, b'\r' | b'\n'))
            .try_for_each(|line| writer.write_all(line))
    }
}

impl Outbox {
    /// Appends a message, unless the outbox is closed. A body that serializes to `null` means that
    /// there is nothing to send, except in a call, which would then wait in vain.
    ///
    /// `field` replaces a field of the same name in the body, so a handler can return a reply that
    /// it has received.
    ///
    /// Fails if the body does not serialize to an object with a `type`.
    pub(crate) fn write_message(
        &self,
        src: &str,
        dest: &str,
        field: Option<HeaderField<'_>>,
        body: &dyn ToJson,
    ) -> serde_json::Result<()> {
        if self.is_closed.get() {
            return Ok(());
        }
        let mut lines = self.buffer.borrow_mut();
        let draft = Draft::new(&mut lines);
        let buffer = &mut *draft.buffer;

        buffer.extend_from_slice(br#"{"src":"#);
        src.append_to(buffer)?;
        buffer.extend_from_slice(br#","dest":"#);
        dest.append_to(buffer)?;
        buffer.extend_from_slice(br#","body":"#);
        let body_start = buffer.len();
        body.append_to(buffer)?;
        let is_call = matches!(field, Some(HeaderField::MsgId(_)));
        match &buffer[body_start..] {
            b"null" if !is_call => return Ok(()),
            json => check_body(json)?,
        }
        if let Some(field) = field {
            remove_field(buffer, body_start, field.name())?;
            append_field(buffer, field)?;
        }
        buffer.extend_from_slice(b"}\n");
        draft.commit();

        if let Some(waker) = self.waker.take() {
            waker.wake();
        }
        Ok(())
    }

    /// Returns the number of buffered bytes.
    pub(crate) fn len(&self) -> usize {
        self.buffer.borrow().len()
    }

    /// Waits until there is something to flush. Only the event loop may wait.
    pub(crate) fn wait_for_message(&self) -> impl Future<Output = ()> {
        poll_fn(|task| {
            if self.len() > 0 {
                return Poll::Ready(());
            }
            self.waker.set(Some(task.waker().clone()));
            Poll::Pending
        })
    }

    /// Keeps the next message from waking the event loop. The loop calls this before it runs
    /// handlers, whose replies would otherwise schedule it for a needless second poll.
    pub(crate) fn cancel_wakeup(&self) {
        self.waker.set(None);
    }

    /// Writes the messages that were buffered when [`len`](Self::len) returned `length`.
    pub(crate) fn flush(&self, length: usize, output: &mut dyn Write) -> io::Result<()> {
        let mut buffer = self.buffer.borrow_mut();
        if length > 0 {
            output.write_all(&buffer[..length])?;
            output.flush()?;
            buffer.drain(..length);
            shrink_batch(&mut buffer);
        }
        Ok(())
    }

    /// Discards the buffered messages.
    pub(crate) fn clear(&self) {
        self.buffer.take();
    }

    /// Discards all later messages. Those in the buffer can still be flushed.
    pub(crate) fn close(&self) {
        self.is_closed.set(true);
    }
}

/// Checks that a serialized body is an object with a `type`.
fn check_body(json: &[u8]) -> serde_json::Result<()> {
    #[derive(Deserialize)]
    struct Typed {
        #[serde(rename = "type")]
        _kind: IgnoredAny,
    }

    if !matches!(json, [b'{', .., b'}']) {
        return Err(serde_json::Error::custom(
            "a message body must be an object",
        ));
    }
    // A tagged enum begins with its type, so most bodies need no parsing.
    if !json.starts_with(br#"{"type":"#) && serde_json::from_slice::<Typed>(json).is_err() {
        return Err(serde_json::Error::custom(
            "a message body needs a `type`; an enum has one with #[serde(tag = \"type\")]",
        ));
    }
    Ok(())
}

/// Removes a field, if it exists, from the JSON object in `buffer[start..]`.
fn remove_field(buffer: &mut Vec<u8>, start: usize, name: &str) -> serde_json::Result<()> {
    let json = str::from_utf8(&buffer[start..]).expect("JSON is UTF-8");
    // Hardly any body has the field, and searching is much cheaper than parsing. Raw JSON from
    // another node may spell the name with escapes.
    if !json.contains(name) && !json.contains("\\u") {
        return Ok(());
    }
    if let Ok(mut fields) = serde_json::from_str::<BTreeMap<String, Box<RawValue>>>(json)
        && fields.remove(name).is_some()
    {
        buffer.truncate(start);
        fields.append_to(buffer)?;
    }
    Ok(())
}

/// Adds a field to the nonempty JSON object at the end of `buffer`.
fn append_field(buffer: &mut Vec<u8>, field: HeaderField<'_>) -> serde_json::Result<()> {
    buffer.pop(); // The closing brace.
    buffer.extend_from_slice(b",\"");
    buffer.extend_from_slice(field.name().as_bytes());
    buffer.extend_from_slice(b"\":");
    field.append_to(buffer)?;
    buffer.push(b'}');
    Ok(())
}

/// A line under construction. Unless it is committed, dropping it removes the line, so an error or
/// a panic in a node's `Serialize` code cannot leave half a message in the buffer.
struct Draft<'a> {
    committed_len: usize,
    buffer: &'a mut Vec<u8>,
}

impl<'a> Draft<'a> {
    fn new(buffer: &'a mut Vec<u8>) -> Self {
        Self {
            committed_len: buffer.len(),
            buffer,
        }
    }

    fn commit(mut self) {
        self.committed_len = self.buffer.len();
    }
}

impl Drop for Draft<'_> {
    fn drop(&mut self) {
        self.buffer.truncate(self.committed_len);
    }
}
