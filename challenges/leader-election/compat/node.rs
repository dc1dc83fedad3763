//! One node type for the lease and for the three algorithms that it was released with.

use clap::ValueEnum;
use glomers::prelude::*;
use raft::Disk;

use super::bully::{self, Bully};
use super::first_live::{FirstLive, Heartbeat};
use crate::{Clock, Lease, Reply, Term, Timing, message};

/// How a leader is chosen.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// The leader is the first live node in the node list. Wrong: a partition causes split brain.
    FirstLive,
    /// The leader is the live node with the highest ID. Wrong: a partition causes split brain.
    Bully,
    /// Like `first-live`, but the leader must hear from a majority. Wrong: a one-way partition causes split brain.
    Majority,
    /// The hardened solution: a majority grants the leader a lease.
    #[value(name = "hardened", alias = "lease")]
    Lease,
}

impl Strategy {
    /// Creates a node that follows this strategy. Only the lease strategy uses `disk`, `timing` and `clock`.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk cannot be read or its contents are damaged.
    pub fn node<D: Disk>(
        self,
        cx: &Context,
        disk: impl FnOnce() -> Result<D>,
        timing: Timing,
        clock: Clock,
    ) -> Result<LeaderElection> {
        match self {
            Self::FirstLive => Ok(LeaderElection::first_live(cx)),
            Self::Bully => Ok(LeaderElection::bully(cx)),
            Self::Majority => Ok(LeaderElection::majority(cx)),
            Self::Lease => LeaderElection::lease(cx, disk()?, timing, clock),
        }
    }
}

/// The messages that a node receives from clients and from other nodes.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// Asks which node is the leader.
    Leader,
    /// A message between nodes that use the [`Bully`] strategy.
    Bully(bully::Message),
    /// A message between nodes that use the [`FirstLive`] strategy.
    FirstLive(Heartbeat),
    /// A message between nodes that use the [`Lease`] strategy.
    Lease(message::Envelope),
}

/// A node that runs one of the election strategies.
#[expect(clippy::large_enum_variant, reason = "a process has only one node")]
pub enum LeaderElection {
    /// The leader is the live node with the highest ID.
    Bully(Bully),
    /// The leader is the first live node in the node list.
    FirstLive(FirstLive),
    /// A majority grants one node the leadership for a limited time.
    Lease(Lease),
}

impl LeaderElection {
    /// Creates a node that runs the Bully algorithm.
    pub fn bully(cx: &Context) -> Self {
        Self::Bully(Bully::new(cx))
    }

    /// Creates a node that treats the first live node in the node list as the leader.
    pub fn first_live(cx: &Context) -> Self {
        Self::FirstLive(FirstLive::new(cx))
    }

    /// Like [`first_live`](Self::first_live), but the node recognizes a leader only while it receives heartbeats from a
    /// majority.
    pub fn majority(cx: &Context) -> Self {
        Self::FirstLive(FirstLive::with_majority(cx))
    }

    /// Creates a node that runs lease-based elections. The node persists its terms and votes on `disk`.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk cannot be read or its contents are damaged.
    pub fn lease(cx: &Context, disk: impl Disk, timing: Timing, clock: Clock) -> Result<Self> {
        Ok(Self::Lease(Lease::new(cx, disk, timing, clock)?))
    }

    /// Returns the leader and its term, as far as this node knows at this moment.
    fn leader(&self, cx: &Context) -> Option<(NodeId, Term)> {
        match self {
            Self::Bully(node) => node.leader(cx),
            Self::FirstLive(node) => node.leader(cx),
            Self::Lease(node) => node.leader(),
        }
    }
}

impl Node for LeaderElection {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        if !matches!(request, Request::Leader) {
            cx.refuse_clients()?;
        }
        match (request, self) {
            // There must be no `.await` between the lookup and the reply, because a lease could expire in the meantime.
            (Request::Leader, _) => {
                let (leader, term) = self
                    .leader(cx)
                    .ok_or_else(|| Error::temporarily_unavailable("no leader"))?;
                return Ok(Some(Reply::LeaderOk { leader, term }));
            }
            (Request::Bully(message), Self::Bully(node)) => node.receive(cx, message),
            (Request::FirstLive(heartbeat), Self::FirstLive(node)) => node.receive(cx, heartbeat),
            (Request::Lease(envelope), Self::Lease(node)) => node.receive(cx, envelope),
            _ => {
                return Err(Error::malformed_request(
                    "this node follows another strategy",
                ));
            }
        }
        Ok(None)
    }

    async fn background(&self, cx: &Context) {
        match self {
            Self::Bully(node) => node.run(cx).await,
            Self::FirstLive(node) => node.run(cx).await,
            Self::Lease(node) => node.run(cx).await,
        }
    }
}
