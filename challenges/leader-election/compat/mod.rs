//! Released items that dependent crates still use. Neither the lesson nor the binary does.

#[path = "../../orders/src/hardened/primary/election.rs"]
pub mod bully;
mod first_live;
mod node;

use std::collections::BTreeMap;
use std::ops::{Deref, DerefMut};

use glomers::{Context, NodeId};

pub use first_live::FirstLive;
pub use node::{LeaderElection, Request, Strategy};

use crate::Term;
use crate::message::{Envelope, Packet};

/// In 0.1.0, [`Request::Lease`](crate::Request::Lease) held a packet. This keeps the packet's fields within reach.
impl Deref for Envelope {
    type Target = Packet;

    fn deref(&self) -> &Packet {
        &self.packet
    }
}

impl DerefMut for Envelope {
    fn deref_mut(&mut self) -> &mut Packet {
        &mut self.packet
    }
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
