//! Four ways to choose a leader, each of which fixes a failure of the previous one. The README explains them.
//! Read the code in the same order:
//!
//! 1. [`FirstLive`]: the nodes exchange heartbeats, and the first live node in the node list leads.
//! 2. [`Bully`]: the highest id wins (Garcia-Molina, "Elections in a Distributed Computing System",
//!    1982).
//! 3. [`FirstLive::with_majority`]: the first live node leads if it hears from a quorum.
//! 4. [`Lease`]: a quorum elects a leader for a bounded time. This is the default, and the only strategy that never has
//!    two leaders.
//!
//! All of them serve the same request: [`Request::Leader`].

mod hardened;
mod steps;
mod strategy;

use std::collections::BTreeMap;

use glomers::prelude::*;
use raft::Disk;

pub use hardened::clock::Clock;
pub use hardened::{CLOCK_RATE_ERROR, Elector, Lease, Output, Timing, message};
pub use steps::bully;
pub use steps::bully::Bully;
pub use steps::first_live::FirstLive;
pub use strategy::Strategy;

/// A numbered period with at most one leader. Every new leader takes a term that is higher than all previous terms.
pub type Term = u64;

/// The requests of clients, and the messages between nodes.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// Asks which node leads.
    Leader,
    /// A message between nodes that run [`Bully`].
    Bully(bully::Message),
    /// A message between nodes that run [`FirstLive`].
    FirstLive(steps::first_live::Heartbeat),
    /// A message between nodes that run [`Lease`].
    Lease(message::Envelope),
}

/// The replies to clients.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    /// The leader as far as the replying node knows, which may be that node itself.
    LeaderOk {
        /// The leader.
        leader: NodeId,
        /// The leader's term.
        term: Term,
    },
}

/// A node that runs one of the election strategies.
#[expect(clippy::large_enum_variant, reason = "a process has only one node")]
pub enum LeaderElection {
    /// The highest id wins.
    Bully(Bully),
    /// The first live node in the node list leads.
    FirstLive(FirstLive),
    /// A majority elects a leader for a bounded time.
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

    /// Creates a node like [`first_live`](Self::first_live) that recognizes a leader only while it hears from
    /// a majority.
    pub fn majority(cx: &Context) -> Self {
        Self::FirstLive(FirstLive::with_majority(cx))
    }

    /// Creates a node that runs lease-based elections. `disk` holds its terms and votes.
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
        match (request, self) {
            // Do not await between this check and the reply, because the lease could expire in the meantime.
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

/// Reports this node's role and its current leader, for visualizations of the run.
fn show(cx: &Context, leader: Option<(NodeId, Term)>, term: Term, is_electing: bool) {
    cx.show(|| {
        let role = match &leader {
            _ if is_electing => "candidate",
            Some((leader, _)) if **leader == *cx.id() => "leader",
            _ => "follower",
        };
        json!({ "role": role, "term": term, "leader": leader.map(|(leader, _)| leader) })
    });
}

/// Returns each node's position in the node list from `init`. The list defines the order of IDs, in which
/// `n10` comes after `n9`.
fn positions(cx: &Context) -> BTreeMap<NodeId, usize> {
    cx.nodes().iter().cloned().zip(0..).collect()
}

/// Returns a term higher than any that the node has seen, for algorithms that do not persist terms. The term is at
/// least the wall clock's time in milliseconds, so terms usually keep increasing across a restart. A restarted node may
/// reuse a term if its clock has jumped backward.
fn next_wall_clock_term(cx: &Context, highest_seen: Term) -> Term {
    let wall_clock = cx.wall_clock().as_millis() as Term;
    wall_clock.max(highest_seen + 1)
}
