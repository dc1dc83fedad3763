//! Asks lin-kv which temporary directory is this node's.
//!
//! The node has to find its files after a restart, but must not find those of an earlier test.
//! Maelstrom starts all nodes of all tests in the same way, so the process alone cannot tell the two
//! apart. But lin-kv outlives a node, and starts empty in every test. The node therefore creates a
//! directory with a random name, the *token*, and stores that name under a key of its own, unless
//! the key exists. If it does, this is a restart, and the key names the directory.
//!
//! Maelstrom's services may not be running before all nodes have answered `init`. So the search
//! answers `init` itself, and holds all later messages until the node exists. It runs on another
//! thread than the node, and therefore calls lin-kv through a [`Context`] of its own.

use std::collections::VecDeque;
use std::io::{self, Write};
use std::path::Path;
use std::pin::pin;
use std::rc::Rc;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout_at};

use super::temp_dir::{self, TempDir};
use crate::host::Host;
use crate::inbox::Setup;
use crate::outbox::HeaderField;
use crate::startup::STARTUP_TIMEOUT;
use crate::wire::{self, Init, Message};
use crate::{Backoff, Context, ErrorCode, NodeId, Result, Seams};

/// What a user can do if the search fails.
pub(super) const ADVICE: &str = "Outside of Maelstrom and Eddy, give it one with \
    `Context::set_data_dir`, which is --data-dir in the solutions of Glomers";

/// How long after `init` the search waits for the input to end before it asks lin-kv. With less, the
/// output of a pipe could show that request on a busy machine. More could delay a test's first reply.
const PIPE_GRACE: Duration = Duration::from_millis(50);

/// How long a client's request is held. Maelstrom's clients give up after 5 s. A shorter wait would
/// refuse the first requests on a slow network.
const REQUEST_TIMEOUT: Duration = Duration::from_millis(4500);

/// The reason why a search has found no directory.
#[derive(Debug)]
pub(super) enum Interruption {
    /// No harness ends a node's input, so nothing will ever restart this node.
    EndOfInput,
    Failed(io::Error),
}

impl Interruption {
    fn into_error(self) -> io::Error {
        match self {
            Self::EndOfInput => io::Error::other("the input ended before lin-kv had named it"),
            Self::Failed(error) => error,
        }
    }
}

impl From<io::Error> for Interruption {
    fn from(error: io::Error) -> Self {
        Self::Failed(error)
    }
}

/// The search for a node's directory.
pub(super) struct Search<'a> {
    cx: Context,
    setup: &'a mut Setup,
    output: &'a mut dyn Write,
    /// The source of the token and of the requests' IDs, which must differ in every start.
    random: u64,
    has_message: bool,
    /// The lines that the node will get, in order.
    held: Vec<Vec<u8>>,
    /// When each client's request times out, and its position in `held`.
    timeouts: VecDeque<(Instant, usize)>,
}

impl<'a> Search<'a> {
    pub(super) fn new(
        node: &str,
        nodes: &[String],
        setup: &'a mut Setup,
        output: &'a mut dyn Write,
        random: u64,
    ) -> Self {
        let init = Init {
            node_id: node.into(),
            node_ids: nodes.iter().map(|node| NodeId::from(&**node)).collect(),
        };
        let host = Host::new(
            Seams::simulated(random),
            Box::new(|_, _| unreachable!("the search opens no disk")),
            oneshot::channel().0,
        );
        Self {
            cx: Context::new(init, Rc::new(host)),
            setup,
            output,
            random,
            has_message: false,
            held: Vec::new(),
            timeouts: VecDeque::new(),
        }
    }

    /// Returns this node's directory in `root`, and puts the held lines back into the inbox. That
    /// takes two messages at the node's first start, and four after a restart.
    pub(super) async fn run(mut self, root: &Path) -> Result<TempDir, Interruption> {
        let outcome = self.find(root).await;
        self.setup.inbox.put_back(self.held);
        outcome
    }

    async fn find(&mut self, root: &Path) -> Result<TempDir, Interruption> {
        let init = self.setup.unanswered_init.take().unwrap_or_default();
        self.reply(&init, json!({"type": "init_ok"}))?;
        self.wait_for_cluster().await?;

        // The directory exists before its token does, so a token without a directory proves that
        // data was lost.
        let candidate = temp_dir::Candidate::create(root, self.random)?;
        let token = self.claim(candidate.token()).await?;
        Ok(candidate.resolve(&token)?)
    }

    /// Waits like [`Context::wait_for_cluster`](crate::Context::wait_for_cluster).
    async fn wait_for_cluster(&mut self) -> Result<(), Interruption> {
        let start = Instant::now();
        while let Ok(outcome) = timeout_at(start + PIPE_GRACE, self.receive()).await {
            outcome?;
        }
        while !self.has_message
            && let Ok(outcome) = timeout_at(start + STARTUP_TIMEOUT, self.receive()).await
        {
            outcome?;
        }
        Ok(())
    }

    /// Stores `token` in lin-kv unless this node has one, and returns the token that lin-kv then holds.
    async fn claim(&mut self, token: &str) -> Result<String, Interruption> {
        let key = format!("glomers/data-dir/{}", self.cx.id());
        let create = async |cx: &Context| cx.lin_kv().create_if_absent(&key, token).await;
        let stored = match self.retry(create).await? {
            Ok(()) => return Ok(token.to_owned()),
            Err(error) if error.code == ErrorCode::PreconditionFailed => {
                let read = async |cx: &Context| cx.lin_kv().read::<Value>(&key).await;
                // This is a restart, so the node must not fall back to an empty memory.
                self.retry(read).await.map_err(Interruption::into_error)?
            }
            Err(error) => Err(error),
        };
        match stored {
            Ok(value) => Ok(value
                .unwrap_or_default()
                .as_str()
                .unwrap_or_default()
                .to_owned()),
            Err(error) => Err(io::Error::other(format!("lin-kv failed: {error}")).into()),
        }
    }

    /// Retries a call, and meanwhile stands in for the event loop.
    async fn retry<T>(
        &mut self,
        attempt: impl AsyncFnMut(&Context) -> Result<T>,
    ) -> Result<Result<T>, Interruption> {
        let cx = self.cx.clone();
        let mut call = pin!(cx.retry_patiently(Backoff::default(), attempt));
        loop {
            tokio::select! {
                biased;
                outcome = &mut call => return Ok(outcome),
                () = cx.shared.host.outbox.wait_for_message() => self.flush()?,
                outcome = self.receive() => outcome?,
            }
        }
    }

    /// Takes the next line, and answers overdue requests meanwhile. Canceling the call loses nothing.
    async fn receive(&mut self) -> Result<(), Interruption> {
        let line = loop {
            let now = Instant::now();
            while let Some((_, position)) = self.timeouts.pop_front_if(|(at, _)| *at <= now) {
                self.answer_overdue(position)?;
            }
            let next_line = self.setup.inbox.next_line();
            let Some(&(wake_at, _)) = self.timeouts.front() else {
                break next_line.await;
            };
            if let Ok(line) = timeout_at(wake_at, next_line).await {
                break line;
            }
        };
        self.dispatch(line.ok_or(Interruption::EndOfInput)?);
        Ok(())
    }

    /// Passes a reply to its call, and holds any other line for the node.
    fn dispatch(&mut self, line: Vec<u8>) {
        if let Some(message) = parse(&line) {
            self.has_message = true;
            if let Ok(body) = &message.body
                && let Some(in_reply_to) = body.header.in_reply_to
            {
                self.cx
                    .complete_call(in_reply_to, wire::reply_or_error(body));
                return;
            }
            if !self.cx.is_node(&message.src) && message.msg_id.is_some() {
                let timeout = (Instant::now() + REQUEST_TIMEOUT, self.held.len());
                self.timeouts.push_back(timeout);
            }
        }
        self.held.push(line);
    }

    /// Refuses a request that the node cannot handle in time. But Maelstrom aborts the test unless
    /// `topology` succeeds, so that one is acknowledged, and the node gets it without its `msg_id`.
    fn answer_overdue(&mut self, position: usize) -> io::Result<()> {
        let line = std::mem::take(&mut self.held[position]);
        if let Ok(mut message) = serde_json::from_slice::<Value>(&line)
            && let Some(Value::Object(body)) = message.get_mut("body")
            && body.get("type").is_some_and(|kind| kind == "topology")
        {
            body.remove("msg_id");
            self.held[position] = message.to_string().into_bytes();
            return self.reply(&line, json!({"type": "topology_ok"}));
        }
        let text = format!("this node has no data directory, and lin-kv does not answer. {ADVICE}");
        let code = ErrorCode::TemporarilyUnavailable;
        self.reply(&line, json!({"type": "error", "code": code, "text": text}))
    }

    fn reply(&mut self, request: &[u8], body: Value) -> io::Result<()> {
        if let Some(message) = parse(request)
            && let Some(msg_id) = message.msg_id
        {
            let field = HeaderField::InReplyTo(msg_id);
            self.cx.write_message(&message.src, Some(field), &body)?;
        }
        self.flush()
    }

    fn flush(&mut self) -> io::Result<()> {
        let outbox = &self.cx.shared.host.outbox;
        outbox.flush(outbox.len(), self.output)
    }
}

fn parse(line: &[u8]) -> Option<Message<'_>> {
    Message::parse(str::from_utf8(line).ok()?).ok()
}
