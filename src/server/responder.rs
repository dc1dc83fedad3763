//! Replies to requests. Every reply and every error reply is made here.

use serde::Serialize;
use serde_json::value::RawValue;

use crate::host::Host;
use crate::outbox::{HeaderField, ToJson};
use crate::panic::{Panic, catch_panic};
use crate::{Error, ErrorCode, Result};

/// What a handler returns, with the type of its reply erased.
pub(super) type HandlerResult = Result<Box<dyn ToJson>>;

/// Answers one request. Its methods consume it, because a request gets at most one reply.
pub(super) struct Responder<'a> {
    pub(super) host: &'a Host,
    pub(super) node_id: &'a str,
    pub(super) requester: &'a str,
    /// The ID of the request, or `None` if the requester expects no reply.
    pub(super) msg_id: Option<&'a RawValue>,
}

#[derive(Serialize)]
#[serde(tag = "type", rename = "error")]
struct ErrorReply<'a> {
    code: ErrorCode,
    text: &'a str,
}

impl Responder<'_> {
    /// Sends the reply or the error with which a handler has ended.
    pub(super) fn answer(self, outcome: Result<HandlerResult, Panic>) {
        match outcome {
            Ok(Ok(reply)) => self.reply(&*reply),
            Ok(Err(error)) => self.refuse(&error),
            Err(panic) => self.report_panic("the handler", &panic),
        }
    }

    /// Sends error 13. A panic is a bug in the node, so it is logged even if the requester hears of
    /// it.
    pub(super) fn report_panic(self, culprit: &str, panic: &Panic) {
        let error = Error::crash(format!("{culprit} panicked: {panic}"));
        self.log_error(&error);
        self.send_error(&error);
    }

    /// Sends a reply, or error 13 if the reply cannot be serialized.
    pub(super) fn reply(self, reply: &dyn ToJson) {
        let reason = match catch_panic(|| self.send(reply)) {
            Ok(Ok(())) => return,
            Ok(Err(error)) => format!("the reply cannot be serialized: {error}"),
            Err(panic) => format!("serializing the reply panicked: {panic}"),
        };
        self.refuse(&Error::crash(reason));
    }

    /// Sends an error reply, or logs the error if the requester expects no reply.
    pub(super) fn refuse(self, error: &Error) {
        if self.msg_id.is_some() {
            self.send_error(error);
        } else {
            self.log_error(error);
        }
    }

    fn log_error(&self, error: &Error) {
        let line = format!("a message from {} failed: {error}", self.requester);
        self.host.log(&line);
    }

    fn send_error(&self, error: &Error) {
        let reply = ErrorReply {
            code: error.reply_code(),
            text: &error.text,
        };
        self.send(&reply).expect("an error can be serialized");
    }

    /// Sends a body, if the requester expects a reply.
    fn send(&self, body: &dyn ToJson) -> serde_json::Result<()> {
        let Some(msg_id) = self.msg_id else {
            return Ok(());
        };
        let field = Some(HeaderField::InReplyTo(msg_id));
        self.host
            .outbox
            .write_message(self.node_id, self.requester, field, body)
    }
}
