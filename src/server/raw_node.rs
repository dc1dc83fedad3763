//! Type erasure for nodes.
//!
//! Generic code is compiled again for every node, so the server knows its node only as a
//! `dyn RawNode`. This module holds the few steps that need the node's own types.

use std::borrow::Cow;
use std::rc::Rc;

use super::handlers::Handler;
use crate::outbox::ToJson;
use crate::panic::CatchPanic;
use crate::wire::{self, Body, Envelope, RequestHeader, nesting};
use crate::{Context, Node, Result};

/// Creates the node when `init` arrives.
pub(crate) type MakeNode<'m> = Box<dyn FnOnce(&Context) -> Result<Rc<dyn RawNode>> + 'm>;

/// A [`Node`] that takes its requests as JSON text.
///
/// Eddy looks for this trait's name in backtraces, to tell the runtime's frames from the node's.
pub(crate) trait RawNode {
    /// Parses the body of a request, and returns its handler. `cx` is the request's own context.
    fn handler_for_body<'a>(self: Rc<Self>, body: &'a Body<'a>, cx: Context)
    -> Result<Handler<'a>>;

    /// Parses a whole line in one pass, and returns its handler if the line is a valid request.
    fn handler_for_line<'a>(self: Rc<Self>, line: &'a str, cx: &Context) -> Option<Handler<'a>>;

    /// Returns the future of [`Node::background`].
    fn background_task(self: Rc<Self>, cx: Context) -> CatchPanic<()>;
}

impl<N: Node> RawNode for N {
    fn handler_for_body<'a>(
        self: Rc<Self>,
        body: &'a Body<'a>,
        cx: Context,
    ) -> Result<Handler<'a>> {
        nesting::check_body(body.json, &|| cx.is_node(cx.sender()))?;
        let request = wire::parse_request(body)?;
        let header = RequestHeader {
            kind: Cow::Borrowed(&body.header.kind),
            msg_id: body.header.msg_id,
        };
        Ok(handler(self, header, request, cx))
    }

    fn handler_for_line<'a>(self: Rc<Self>, line: &'a str, cx: &Context) -> Option<Handler<'a>> {
        let Envelope { src, body, .. } = wire::parse_request_line(line)?;
        nesting::check_line(line, &|| cx.is_node(&src)).ok()?;
        let cx = cx.begin_request(&src);
        Some(handler(self, body.header, body.request, cx))
    }

    fn background_task(self: Rc<Self>, cx: Context) -> CatchPanic<()> {
        CatchPanic::new(async move { self.background(&cx).await })
    }
}

fn handler<N: Node>(
    node: Rc<N>,
    header: RequestHeader<'_>,
    request: N::Request,
    cx: Context,
) -> Handler<'_> {
    Handler {
        header,
        cx: cx.clone(),
        future: CatchPanic::new(async move {
            let reply = node.handle(request, &cx).await?;
            Ok(Box::new(reply) as Box<dyn ToJson>)
        }),
    }
}
