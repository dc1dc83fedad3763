//! The path of a message through a node.
//!
//! 1. [`event_loop`] takes a batch of lines from the link, and passes it to the [`Server`].
//! 2. [`raw_node`] parses a line as one of the node's requests, and returns its handler. If that
//!    fails, [`Server::dispatch`] goes by the header: `init` creates the node, a reply completes its
//!    call, and a bad request is refused.
//! 3. [`handlers`] runs the handler.
//! 4. [`responder`] writes the reply or the error to the [outbox](crate::outbox).
//! 5. [`event_loop`] syncs the [journal](crate::journal), and then flushes the outbox to the link.

mod any_node;
mod event_loop;
mod handlers;
mod raw_node;
mod responder;

use std::borrow::Cow;
use std::rc::Rc;

use serde_json::json;

pub use self::any_node::AnyNode;
pub(crate) use self::any_node::erase_node_type;
pub use self::event_loop::serve;
pub(crate) use self::event_loop::serve_erased;
pub(crate) use self::raw_node::MakeNode;
use self::raw_node::RawNode;
use self::responder::Responder;
use crate::diagnostics::pending::{self, LIST_TASKS};
use crate::host::Host;
use crate::panic::catch_panic;
use crate::tasks::Tasks;
use crate::wire::{self, Body, Init, Message};
use crate::{Context, Error, Result};

/// How much of a bad line is logged: enough to recognize it, without flooding the log.
const MAX_LOGGED_CHARS: usize = 200;

/// Owns a node, and dispatches its incoming messages. Dropping the server stops the node.
struct Server<'m> {
    /// The first valid `init` takes this function.
    make_node: Option<MakeNode<'m>>,
    state: State,
    /// The handlers that are waiting. Unlike other tasks, they may finish after the input ends.
    handlers: Tasks,
    host: Rc<Host>,
}

enum State {
    AwaitingInit,
    Running(Rc<dyn RawNode>, Context),
    FailedToStart(Error),
}

impl<'m> Server<'m> {
    fn new(host: Rc<Host>, make_node: MakeNode<'m>) -> Self {
        Self {
            make_node: Some(make_node),
            state: State::AwaitingInit,
            handlers: Tasks::new("requests in progress"),
            host,
        }
    }

    fn awaits_init(&self) -> bool {
        matches!(self.state, State::AwaitingInit)
    }

    /// Processes a batch of lines in order. A bad line does not affect the others.
    fn receive_batch(&mut self, batch: &[u8]) {
        wire::for_each_line(batch, |line| match line {
            // The rest of the batch could still change the node's files.
            _ if self.host.has_failed() => {}
            Ok("") => {}
            Ok(LIST_TASKS) => self.list_tasks(),
            Ok(line) => self.receive_line(line),
            Err(error) => self.host.log(&format!("skipped a line: {error}")),
        });
    }

    fn receive_line(&mut self, line: &str) {
        // A shortcut for valid requests, which reads the line once instead of three times. Without
        // it, an echo takes 50% more instructions, and gossip among 1,000 nodes 16% more. It only
        // parses: both ways end in `Handler::start`, and every refusal happens below. That includes
        // the refusal after a panic in the node's `Deserialize` code, since the line may be a reply.
        if let State::Running(node, cx) = &self.state
            && let Ok(Some(handler)) = catch_panic(|| Rc::clone(node).handler_for_line(line, cx))
        {
            handler.start(&mut self.handlers);
            return;
        }

        match Message::parse(line) {
            Ok(message) => {
                if let Err(error) = self.dispatch(&message) {
                    self.responder(&message).refuse(&error);
                }
            }
            Err(error) => self.host.log(&format!(
                "skipped a line that is not a message ({error}): {}",
                abbreviate(line)
            )),
        }
    }

    /// Acts on a message, or returns the error with which to refuse it.
    fn dispatch(&mut self, message: &Message<'_>) -> Result<()> {
        let body = message.body.as_ref().map_err(Error::clone)?;
        if let Some(in_reply_to) = body.header.in_reply_to {
            // A node that is not running has no calls, and a reply needs no answer.
            if let State::Running(_, cx) = &self.state {
                cx.complete_call(in_reply_to, wire::reply_or_error(body));
            }
            Ok(())
        } else if body.header.kind == "init" {
            self.initialize(wire::parse_init(body.json)?, message)
        } else {
            self.start_handler(message, body)
        }
    }

    /// Creates the node, replies with `init_ok`, and starts the background task.
    fn initialize(&mut self, init: Init, message: &Message<'_>) -> Result<()> {
        if let State::FailedToStart(error) = &self.state {
            return Err(error.clone());
        }
        let Some(make_node) = self.make_node.take() else {
            return Err(Error::precondition_failed(
                "the node is already initialized",
            ));
        };

        let cx = Context::new(init, Rc::clone(&self.host));
        cx.log(&format!("node {}, seed {}", cx.id(), self.host.seams.seed));
        let created = catch_panic(|| make_node(&cx)).unwrap_or_else(|panic| {
            let text = format!("constructing the node panicked: {panic}");
            Err(Error::crash(text))
        });
        match created {
            Ok(node) => {
                if !self.host.has_answered_init() {
                    self.responder(message).reply(&json!({"type": "init_ok"}));
                }
                cx.spawn_background(Rc::clone(&node).background_task(cx.clone()));
                self.state = State::Running(node, cx);
                Ok(())
            }
            Err(error) => {
                cx.log(&format!("the node failed to start: {error}"));
                cx.cancel_tasks();
                if self.host.journal.close() {
                    // The constructor's messages may depend on its records.
                    self.host.outbox.clear();
                }
                if self.host.has_answered_init() {
                    // Only an exit can still report the error.
                    cx.fail(error.clone());
                }
                self.state = State::FailedToStart(error.clone());
                Err(error)
            }
        }
    }

    fn start_handler(&mut self, message: &Message<'_>, body: &Body<'_>) -> Result<()> {
        match &self.state {
            State::Running(node, cx) => {
                let cx = cx.begin_request(&message.src);
                match catch_panic(|| Rc::clone(node).handler_for_body(body, cx)) {
                    Ok(handler) => handler?.start(&mut self.handlers),
                    Err(panic) => self
                        .responder(message)
                        .report_panic("parsing the request", &panic),
                }
                Ok(())
            }
            State::AwaitingInit => Err(Error::temporarily_unavailable("the node waits for init")),
            State::FailedToStart(error) => Err(Error::temporarily_unavailable(format!(
                "the node failed to start: {error}"
            ))),
        }
    }

    fn responder<'a>(&'a self, message: &'a Message<'_>) -> Responder<'a> {
        let node_id = match &self.state {
            State::Running(_, cx) => cx.id(),
            // Without a name of its own, the node uses the one by which it was addressed.
            State::AwaitingInit | State::FailedToStart(_) => &message.dest,
        };
        Responder {
            host: &self.host,
            node_id,
            requester: &message.src,
            msg_id: message.msg_id,
        }
    }

    fn list_tasks(&self) {
        match &self.state {
            State::Running(_, cx) => cx.shared.pending.log_list(&self.host.seams, cx.nodes()),
            State::AwaitingInit | State::FailedToStart(_) => {
                self.host.log(&pending::format_list(""))
            }
        }
    }
}

impl Drop for Server<'_> {
    fn drop(&mut self) {
        // Tasks and contexts hold each other, so the tasks would otherwise never be dropped.
        if let State::Running(_, cx) = &self.state {
            self.host.outbox.close();
            cx.cancel_tasks();
        }
    }
}

fn abbreviate(line: &str) -> Cow<'_, str> {
    match line.char_indices().nth(MAX_LOGGED_CHARS) {
        Some((end, _)) => Cow::Owned(format!("{}…", &line[..end])),
        None => Cow::Borrowed(line),
    }
}
