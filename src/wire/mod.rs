//! Parsing of incoming messages.
//!
//! ```text
//! {"src": "c1", "dest": "n1", "body": {"type": "echo", "msg_id": 7, "echo": "hello"}}
//!  └────── envelope ───────┘           └──────── header ─────────┘  └── content ──┘
//! ```
//!
//! Most lines are valid requests, which [`parse_request_line`] reads in one pass, with the help of
//! [`request`]. For any other line, [`Message::parse`] reads the envelope and the header. The header
//! determines which function reads the content: [`parse_init`], [`parse_request`] or [`parse_reply`].
//!
//! [`nesting`] limits the values that a client may send. The remaining submodules adapt serde to the
//! protocol, and you can skip them on a first reading.

mod integer_keys;
mod known_type;
pub(crate) mod nesting;
mod node_ids;
mod reply;
mod request;
#[cfg(test)]
mod tests;
mod text;
mod type_as_variant;

use std::borrow::Cow;
use std::rc::Rc;
use std::str::Utf8Error;

use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::value::RawValue;

use self::known_type::is_known_type;
use self::reply::ReplyBody;
use self::request::RequestBody;
pub(crate) use self::request::RequestHeader;
use crate::{Error, ErrorCode, NodeId, Result};

/// One line of input. Other fields, such as the `id` that Maelstrom adds, are ignored.
#[derive(Deserialize)]
pub(crate) struct Envelope<'a, B> {
    #[serde(borrow)]
    pub(crate) src: Cow<'a, str>,
    #[serde(borrow)]
    dest: Cow<'a, str>,
    pub(crate) body: B,
}

/// The fields that any body can have. An ID may be any JSON value.
#[derive(Deserialize)]
pub(crate) struct Header<'a> {
    #[serde(borrow, rename = "type")]
    pub(crate) kind: Cow<'a, str>,
    #[serde(borrow)]
    pub(crate) msg_id: Option<&'a RawValue>,
    #[serde(borrow)]
    pub(crate) in_reply_to: Option<&'a RawValue>,
}

/// The only part of a malformed body that an error reply needs.
#[derive(Deserialize)]
struct MsgId<'a> {
    #[serde(borrow)]
    msg_id: Option<&'a RawValue>,
}

/// An incoming message whose content has not been parsed yet.
pub(crate) struct Message<'a> {
    pub(crate) src: Cow<'a, str>,
    pub(crate) dest: Cow<'a, str>,
    pub(crate) msg_id: Option<&'a RawValue>,
    /// The body, or the error with which to refuse it.
    pub(crate) body: Result<Body<'a>>,
}

/// A body with a valid header.
pub(crate) struct Body<'a> {
    pub(crate) header: Header<'a>,
    pub(crate) json: &'a RawValue,
}

impl<'a> Message<'a> {
    /// Parses a line. Fails if the envelope is invalid, because then there is no one to reply to.
    pub(crate) fn parse(line: &'a str) -> serde_json::Result<Self> {
        let Envelope::<&RawValue> {
            src,
            dest,
            body: json,
        } = match serde_json::from_str(line) {
            Ok(envelope) => envelope,
            Err(error) => return Self::parse_with_reserved_key(line).ok_or(error),
        };
        let (msg_id, body) = match serde_json::from_str::<Header<'_>>(json.get()) {
            Ok(header) => (header.msg_id, Ok(Body { header, json })),
            Err(error) => {
                let msg_id =
                    serde_json::from_str(json.get()).map_or(None, |MsgId { msg_id }| msg_id);
                (msg_id, Err(malformed("body", &error)))
            }
        };
        Ok(Self {
            src,
            dest,
            msg_id,
            body,
        })
    }

    /// Parses a valid line whose body does not fit in a `RawValue`, so that it can be refused. That
    /// happens if an object in the body begins with the key that `serde_json` reserves.
    fn parse_with_reserved_key(line: &'a str) -> Option<Self> {
        let Envelope::<MsgId<'_>> { src, dest, body } = serde_json::from_str(line).ok()?;
        Some(Self {
            src,
            dest,
            msg_id: body.msg_id,
            body: Err(nesting::reserved_key()),
        })
    }
}

/// Passes each line of a batch to `visit`, without the whitespace around it.
pub(crate) fn for_each_line(batch: &[u8], visit: impl FnMut(Result<&str, Utf8Error>)) {
    // Text splits faster than bytes, so only an invalid batch is validated line by line.
    match str::from_utf8(batch) {
        Ok(text) => text
            .split('\n')
            .map(|line| Ok(line.trim_ascii()))
            .for_each(visit),
        Err(_) => batch
            .split(|byte| *byte == b'\n')
            .map(|line| str::from_utf8(line).map(str::trim_ascii))
            .for_each(visit),
    }
}

/// The body of `init`.
#[derive(Deserialize)]
pub(crate) struct Init {
    pub(crate) node_id: NodeId,
    #[serde(deserialize_with = "node_ids::deserialize")]
    pub(crate) node_ids: Rc<[NodeId]>,
}

/// Parses the body of `init`. Fails with error 12 if it is malformed.
pub(crate) fn parse_init(body: &RawValue) -> Result<Init> {
    serde_json::from_str(body.get()).map_err(|error| malformed("init", &error))
}

/// Parses a request. Fails with error 10 if its type is unknown, or 12 if it is malformed.
pub(crate) fn parse_request<R: DeserializeOwned>(body: &Body<'_>) -> Result<R> {
    let kind = &body.header.kind;
    match serde_json::from_str::<RequestBody<'_, R>>(body.json.get()) {
        Ok(body) => Ok(body.request),
        Err(error) if is_known_type::<R>(kind) => {
            integer_keys::parse(body.json, &["msg_id", "in_reply_to"])
                .ok_or_else(|| malformed(kind, &error))
        }
        Err(_) => {
            let text = format!("unknown request type: {kind}");
            Err(Error::with_untrusted_text(ErrorCode::NotSupported, &text))
        }
    }
}

/// Parses the envelope, the header and the content of a request in one pass. Returns `None` for any
/// line that needs a closer look by [`Message::parse`].
pub(crate) fn parse_request_line<R: DeserializeOwned>(
    line: &str,
) -> Option<Envelope<'_, RequestBody<'_, R>>> {
    serde_json::from_str(line).ok()
}

fn malformed(subject: &str, error: &serde_json::Error) -> Error {
    let text = format!("malformed {subject}: {error}");
    Error::with_untrusted_text(ErrorCode::MalformedRequest, &text)
}

/// Returns the body of a successful reply, or the error in an error reply.
///
/// This comes before [`parse_reply`], so that a permissive type such as `Value` cannot mistake an
/// error for a success. An error without a valid code becomes a crash, which is indefinite.
pub(crate) fn reply_or_error(Body { header, json }: &Body<'_>) -> Result<Box<RawValue>> {
    #[derive(Deserialize)]
    struct ErrorReply<'a> {
        code: ErrorCode,
        #[serde(borrow)]
        text: Option<&'a RawValue>,
    }

    if header.kind != "error" {
        return Ok(RawValue::to_owned(json));
    }
    let ErrorReply { code, text } = serde_json::from_str(json.get())
        .map_err(|_| Error::crash(format!("an error reply without a valid code: {json}")))?;
    // The code counts even if the text is missing or is not a string.
    let raw_text = text.map_or("", RawValue::get);
    let text = serde_json::from_str(raw_text).unwrap_or_else(|_| raw_text.to_owned());
    Err(Error::with_untrusted_text(code, &text))
}

/// Parses the body of a successful reply.
pub(crate) fn parse_reply<R: DeserializeOwned>(body: &RawValue) -> serde_json::Result<R> {
    match serde_json::from_str(body.get()) {
        Ok(ReplyBody(reply)) => Ok(reply),
        Err(error) => integer_keys::parse(body, &[]).ok_or(error),
    }
}
