//! The node type that the steps of this library share. It parses requests, and passes client operations and
//! peer messages to a [`Step`].

use glomers::Call;
use glomers::prelude::*;
use raft::{ExactJson, StateMachine};
use serde::de::DeserializeOwned;

use crate::hardened::registers::{Change, Registers};

/// The replication protocol of one lesson step. The protocol decides which node executes an operation, and when that
/// node may reply.
#[allow(
    async_fn_in_trait,
    reason = "nodes are single-threaded, so the futures need no `Send` bound"
)]
pub trait Step: 'static {
    /// A request that one node sends to another as part of this protocol.
    type Message: Serialize + DeserializeOwned;
    /// The reply to a `Message`.
    type Answer: Serialize + DeserializeOwned;

    /// Executes a client's operation. Returns the value that was read, or null if the operation is a change.
    async fn perform(&self, operation: &Operation, cx: &Context) -> Result<ExactJson>;

    /// Handles a `Message` from another node.
    fn receive(&self, message: Self::Message, cx: &Context) -> Self::Answer;

    /// Runs the step's background work, concurrently with the request handlers.
    async fn background(&self, _cx: &Context) {}
}

/// A client operation.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Operation {
    /// Reads the value of a key.
    Read(ExactJson),
    /// Changes the value of a key.
    Change(Change),
}

impl Operation {
    /// Applies the operation to one replica of the store, which has one register per key.
    pub fn apply_to(&self, registers: &mut Registers) -> Result<ExactJson> {
        match self {
            Self::Read(key) => Ok(registers.read(key)?),
            Self::Change(change) => {
                registers.apply(change)?;
                Ok(ExactJson::null())
            }
        }
    }

    /// Returns a short label, such as `x=1`, for use in diagrams.
    pub fn label(&self) -> String {
        match self {
            Self::Read(key) => format!("{key}?"),
            Self::Change(change) => Registers::describe(change),
        }
    }
}

/// A request from a client or another node. `M` is the step's `Message` type.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
#[allow(missing_docs, reason = "the workload specifies these fields")]
pub enum Request<M> {
    Read {
        key: ExactJson,
    },
    Write {
        key: ExactJson,
        value: ExactJson,
    },
    Cas {
        key: ExactJson,
        from: ExactJson,
        to: ExactJson,
    },
    /// A client's operation, forwarded by another node.
    Forward(Operation),
    /// A message of the step's replication protocol.
    Peer(M),
}

/// A reply to a client or another node. `A` is the step's `Answer` type.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
#[allow(missing_docs, reason = "the workload specifies these fields")]
pub enum Reply<A> {
    ReadOk { value: ExactJson },
    WriteOk {},
    CasOk {},
    ForwardOk(Outcome),
    PeerOk(A),
}

/// The result of a forwarded operation.
#[derive(Serialize, Deserialize)]
pub struct Outcome {
    value: ExactJson,
}

/// A request to another node.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum OutgoingRequest<O, M> {
    Forward(O),
    Peer(M),
}

/// Forwards a client's operation to the primary or leader, whose name is `to`. Returns an error if the operation was
/// itself forwarded to this node, because forwarding it again could create a loop.
pub async fn forward(operation: &Operation, to: &str, cx: &Context) -> Result<ExactJson> {
    if cx.peers().iter().any(|peer| **peer == *cx.sender()) {
        let text = "the nodes do not agree on a leader yet";
        return Err(Error::temporarily_unavailable(text));
    }
    let outcome: Outcome = cx
        .call(to, &OutgoingRequest::<_, ()>::Forward(operation))
        .await?;
    Ok(outcome.value)
}

/// Sends a request to another node, and waits at most `timeout` for its reply.
pub fn call_peer<A: DeserializeOwned>(
    node: &str,
    message: &impl Serialize,
    timeout: Duration,
    cx: &Context,
) -> Call<A> {
    cx.call_within(timeout, node, &OutgoingRequest::<(), _>::Peer(message))
}

/// Sends a request to another node, and retries until it is acknowledged.
pub fn deliver(node: &str, message: impl Serialize + 'static, cx: &Context) {
    cx.deliver(node, OutgoingRequest::<(), _>::Peer(message));
}

/// A node that uses the protocol `S` to replicate its store.
pub struct StepNode<S>(pub S);

impl<S: Step> Node for StepNode<S> {
    type Request = Request<S::Message>;
    type Reply = Reply<S::Answer>;

    async fn handle(&self, request: Self::Request, cx: &Context) -> Result<Self::Reply> {
        let Self(step) = self;
        Ok(match request {
            Request::Read { key } => {
                let value = step.perform(&Operation::Read(key), cx).await?;
                Reply::ReadOk { value }
            }
            Request::Write { key, value } => {
                let write = Operation::Change(Change::Write { key, value });
                step.perform(&write, cx).await?;
                Reply::WriteOk {}
            }
            Request::Cas { key, from, to } => {
                let cas = Operation::Change(Change::Cas { key, from, to });
                step.perform(&cas, cx).await?;
                Reply::CasOk {}
            }
            Request::Forward(operation) => {
                let value = step.perform(&operation, cx).await?;
                Reply::ForwardOk(Outcome { value })
            }
            Request::Peer(message) => Reply::PeerOk(step.receive(message, cx)),
        })
    }

    async fn background(&self, cx: &Context) {
        self.0.background(cx).await;
    }
}

/// Deprecated name of [`call_peer`].
#[deprecated(since = "0.2.0", note = "renamed to `call_peer`")]
pub fn ask<A: DeserializeOwned>(
    node: &str,
    message: &impl Serialize,
    timeout: Duration,
    cx: &Context,
) -> Call<A> {
    call_peer(node, message, timeout, cx)
}
