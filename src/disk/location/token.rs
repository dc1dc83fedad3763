//! Asks lin-kv which temporary directory is this node's.
//!
//! The node has to find its files after a restart, but must not find those of an earlier test.
//! Maelstrom starts all nodes of all tests in the same way, so the process alone cannot tell the two
//! apart. But lin-kv outlives a node, and starts empty in every test. The node therefore creates a
//! directory with a random name, the *token*, and stores that name under a key of its own, unless
//! the key exists. If it does, this is a restart, and the key names the directory.
//!
//! Maelstrom's services may not be running before all nodes have answered `init`. So the search
//! answers `init` itself, and holds all later messages until the node exists.

use std::collections::VecDeque;
use std::io::{self, Write};
use std::path::Path;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::{Instant, timeout_at};

use super::temp_dir::{self, TempDir};
use crate::inbox::Setup;
use crate::outbox::{HeaderField, Outbox};
use crate::startup::STARTUP_TIMEOUT;
use crate::wire::{self, Message};
use crate::{ErrorCode, Result};

/// What a user can do if the search fails.
pub(super) const ADVICE: &str = "Outside of Maelstrom and Eddy, give it one with \
    `Context::set_data_dir`, which is --data-dir in the solutions of Glomers";

/// How long after `init` the search waits for the input to end before it asks lin-kv. With less, the
/// output of a pipe could show that request on a busy machine. More could delay a test's first reply.
const PIPE_GRACE: Duration = Duration::from_millis(50);

/// How long a client's request is held. Maelstrom's clients give up after 5 s. A shorter wait would
/// refuse the first requests on a slow network.
const REQUEST_TIMEOUT: Duration = Duration::from_millis(4500);

/// The pause after the first attempt of a request to lin-kv. It doubles up to [`MAX_RETRY_INTERVAL`].
const FIRST_RETRY_INTERVAL: Duration = Duration::from_secs(1);
const MAX_RETRY_INTERVAL: Duration = Duration::from_secs(8);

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
    node: &'a str,
    nodes: Vec<String>,
    setup: &'a mut Setup,
    output: &'a mut (dyn Write + Send),
    /// The source of the token and of the requests' IDs, which must differ in every start.
    random: u64,
    last_msg_id: u64,
    has_message: bool,
    /// The lines that the node will get, in order.
    held: Vec<Vec<u8>>,
    /// When each client's request times out, and its position in `held`.
    timeouts: VecDeque<(Instant, usize)>,
}

impl<'a> Search<'a> {
    pub(super) fn new(
        node: &'a str,
        nodes: Vec<String>,
        setup: &'a mut Setup,
        output: &'a mut (dyn Write + Send),
        random: u64,
    ) -> Self {
        Self {
            node,
            nodes,
            setup,
            output,
            random,
            // Many JSON parsers are exact only up to 53 bits.
            last_msg_id: random >> 16,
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
        while self.receive(start + PIPE_GRACE).await? {}
        while !self.has_message && self.receive(start + STARTUP_TIMEOUT).await? {}
        Ok(())
    }

    /// Stores `token` in lin-kv unless this node has one, and returns the token that lin-kv then holds.
    async fn claim(&mut self, token: &str) -> Result<String, Interruption> {
        let key = format!("glomers/data-dir/{}", self.node);
        let create = json!({"type": "cas", "key": key, "from": token, "to": token, "create_if_not_exists": true});
        let stored = match self.call_lin_kv(create).await? {
            Ok(_) => return Ok(token.to_owned()),
            Err(error) if error.code == ErrorCode::PreconditionFailed => {
                // This is a restart, so the node must not fall back to an empty memory.
                let read = self.call_lin_kv(json!({"type": "read", "key": key})).await;
                read.map_err(Interruption::into_error)?
            }
            Err(error) => Err(error),
        };
        match stored {
            Ok(reply) => Ok(reply["value"].as_str().unwrap_or_default().to_owned()),
            Err(error) => Err(io::Error::other(format!("lin-kv failed: {error}")).into()),
        }
    }

    /// Retries a request until any of its attempts gets a reply other than a transient error.
    async fn call_lin_kv(&mut self, request: Value) -> Result<Result<Value>, Interruption> {
        let first_msg_id = self.last_msg_id + 1;
        let mut interval = FIRST_RETRY_INTERVAL;
        loop {
            self.last_msg_id += 1;
            self.write("lin-kv", HeaderField::MsgId(self.last_msg_id), &request)?;
            let retry_at = Instant::now() + interval;
            interval = MAX_RETRY_INTERVAL.min(2 * interval);
            while self.receive(retry_at).await? {
                if let Some((msg_id, reply)) = self.held.last().and_then(|line| parse_reply(line))
                    && (first_msg_id..=self.last_msg_id).contains(&msg_id)
                {
                    self.held.pop();
                    if !reply.as_ref().is_err_and(|error| error.is_transient()) {
                        return Ok(reply);
                    }
                }
            }
        }
    }

    /// Holds the next line, or returns `false` at the deadline. Answers overdue requests meanwhile.
    async fn receive(&mut self, deadline: Instant) -> Result<bool, Interruption> {
        loop {
            let now = Instant::now();
            while let Some((_, position)) = self.timeouts.pop_front_if(|(at, _)| *at <= now) {
                self.answer_overdue(position)?;
            }
            if deadline <= now {
                return Ok(false);
            }
            let wake_at = self
                .timeouts
                .front()
                .map_or(deadline, |(at, _)| deadline.min(*at));
            if let Ok(line) = timeout_at(wake_at, self.setup.inbox.next_line()).await {
                self.hold(line.ok_or(Interruption::EndOfInput)?);
                return Ok(true);
            }
        }
    }

    fn hold(&mut self, line: Vec<u8>) {
        if let Some(message) = parse(&line) {
            self.has_message = true;
            let is_from_client = !self.nodes.iter().any(|node| *node == message.src);
            let is_reply = message
                .body
                .is_ok_and(|body| body.header.in_reply_to.is_some());
            if is_from_client && !is_reply && message.msg_id.is_some() {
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
        match parse(request) {
            Some(Message {
                src,
                msg_id: Some(msg_id),
                ..
            }) => self.write(&src, HeaderField::InReplyTo(msg_id), &body),
            _ => Ok(()),
        }
    }

    fn write(&mut self, dest: &str, field: HeaderField<'_>, body: &Value) -> io::Result<()> {
        let outbox = Outbox::default();
        outbox.write_message(self.node, dest, Some(field), body)?;
        outbox.flush(outbox.len(), self.output)
    }
}

fn parse(line: &[u8]) -> Option<Message<'_>> {
    Message::parse(str::from_utf8(line).ok()?).ok()
}

/// Returns the ID of the request that a line answers, and the answer.
fn parse_reply(line: &[u8]) -> Option<(u64, Result<Value>)> {
    let body = parse(line)?.body.ok()?;
    let msg_id = body.header.in_reply_to?.get().parse().ok()?;
    let reply = wire::reply_or_error(&body).and_then(|json| Ok(serde_json::from_str(json.get())?));
    Some((msg_id, reply))
}
