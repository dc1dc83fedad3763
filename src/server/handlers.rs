//! Runs handlers, and answers each request when its handler ends.
//!
//! A handler is first polled in place. Most handlers finish there, so they need no task, and their
//! replies keep the order of the requests. A handler that has to wait moves to a task of its own,
//! where it delays no other. A task for every handler would triple the cost of an in-memory echo.

use std::pin::Pin;
use std::task::{self, Poll, Waker};

use serde_json::value::RawValue;

use super::responder::{HandlerResult, Responder};
use crate::Context;
use crate::diagnostics::pending::Origin;
use crate::panic::CatchPanic;
use crate::tasks::Tasks;
use crate::wire::RequestHeader;

/// A call of [`Node::handle`](crate::Node::handle) that has not been polled yet.
pub(crate) struct Handler<'a> {
    pub(super) header: RequestHeader<'a>,
    pub(super) cx: Context,
    pub(super) future: CatchPanic<HandlerResult>,
}

impl Handler<'_> {
    /// Runs the handler as far as it gets without waiting, and spawns the rest of it in `tasks`.
    pub(super) fn start(self, tasks: &mut Tasks) {
        let Self {
            header,
            cx,
            mut future,
        } = self;

        // This poll needs no waker, because the new task below polls again with its own.
        let mut first_poll = task::Context::from_waker(Waker::noop());
        if let Poll::Ready(outcome) = Pin::new(&mut future).poll(&mut first_poll) {
            responder(&cx, header.msg_id).answer(outcome);
            return;
        }

        // The header borrows from the line, which the task outlives.
        let origin = Origin::Handler(header.kind.into());
        let msg_id = header.msg_id.map(ToOwned::to_owned);
        tasks.spawn(&cx, origin, future, move |cx, outcome| {
            responder(cx, msg_id.as_deref()).answer(outcome);
        });
    }
}

fn responder<'a>(cx: &'a Context, msg_id: Option<&'a RawValue>) -> Responder<'a> {
    Responder {
        host: &cx.shared.host,
        node_id: cx.id(),
        requester: cx.sender(),
        msg_id,
    }
}
