//! Four strategies for electing a leader. Each strategy fixes a flaw in the previous one. The README explains them in
//! the following order, which is also the best order for reading the code:
//!
//! 1. [`FirstLive`]: the nodes exchange heartbeats, and the leader is the first live node in the node list.
//! 2. [`Bully`]: the leader is the live node with the highest ID (Garcia-Molina, "Elections in a Distributed Computing
//!    System", 1982).
//! 3. [`FirstLive::with_majority`]: like strategy 1, but the leader must receive heartbeats from a majority.
//! 4. [`Lease`]: a majority grants one node the leadership for a limited time. This is the default, and the only
//!    one of the four that never has two leaders at once.
//!
//! With every strategy, clients find the leader by sending [`Request::Leader`].
//!
//! `simple.rs` is a complete lease-based solution in one file. It needs no disk, and shares no code with the strategies.

#[path = "../compat/mod.rs"]
mod compat;
mod hardened;
mod programs;
#[allow(dead_code, reason = "`main` is used only in a standalone build")]
mod simple;
mod strategy;

use std::collections::BTreeMap;

use glomers::prelude::*;
use raft::Disk;

pub use hardened::clock::Clock;
pub use hardened::{CLOCK_RATE_ERROR, Elector, Lease, Output, Timing, message};
pub use programs::step1_first_live::FirstLive;
pub use programs::step2_bully as bully;
pub use programs::step2_bully::Bully;
pub use strategy::Strategy;
#[doc(hidden)]
pub use strategy::Variant;

/// A number that identifies a period of leadership. Each term should have at most one leader, and a new leader should
/// have a higher term than all earlier leaders.
pub type Term = u64;

/// The messages that a node receives from clients and from other nodes.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// Asks which node is the leader.
    Leader,
    /// A message between nodes that use the [`Bully`] strategy.
    Bully(bully::Message),
    /// A message between nodes that use the [`FirstLive`] strategy.
    FirstLive(programs::step1_first_live::Heartbeat),
    /// A message between nodes that use the [`Lease`] strategy.
    Lease(message::Envelope),
}

/// The replies to clients.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    /// Names the current leader, as far as the replying node knows. A node may name itself.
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

/// Reports this node's role, term and current leader to the test harness, which displays them.
fn report_election_state(
    cx: &Context,
    leader: Option<(NodeId, Term)>,
    term: Term,
    is_electing: bool,
) {
    cx.show(|| {
        let role = match &leader {
            _ if is_electing => "candidate",
            Some((leader, _)) if **leader == *cx.id() => "leader",
            _ => "follower",
        };
        json!({ "role": role, "term": term, "leader": leader.map(|(leader, _)| leader) })
    });
}

/// Returns each node's position in the node list of the `init` message. The strategies rank nodes by position, because
/// comparing IDs as strings would put `n10` before `n9`.
fn positions_by_node(cx: &Context) -> BTreeMap<NodeId, usize> {
    cx.nodes().iter().cloned().zip(0..).collect()
}

/// Returns a term that is higher than `highest_seen`. This function is for strategies that do not store terms on disk.
///
/// The result is at least the wall-clock time in milliseconds, so terms usually keep increasing across a restart.
/// However, a restarted node may reuse a term if its clock has jumped backward.
fn next_wall_clock_term(cx: &Context, highest_seen: Term) -> Term {
    let wall_clock = cx.wall_clock().as_millis() as Term;
    wall_clock.max(highest_seen + 1)
}
