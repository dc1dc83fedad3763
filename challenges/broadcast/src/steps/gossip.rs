//! Step 3: gossip. Each node periodically sends all its values to a few random peers.
//!
//! Gossip needs no topology, acknowledgements or retries, because a later message repeats whatever
//! an earlier one lost. In exchange, every node receives every value many times, messages grow with
//! the set, and the latency has no upper bound.

use std::collections::BTreeSet;

use glomers::prelude::*;

use crate::hardened::values::Values;
use crate::steps::node::{Forward, Reply, Request};

/// The time between rounds. Together with [`FANOUT`], it meets the limits of challenge 3e. A shorter
/// round or a greater fanout trades messages for latency.
const ROUND: Duration = Duration::from_millis(150);

/// The number of peers that a node sends to in each round.
const FANOUT: usize = 3;

/// A node that gossips with random peers.
#[derive(Default)]
pub(crate) struct Gossip {
    values: RefCell<Values>,
}

impl Node for Gossip {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Reply> {
        let mut known = self.values.borrow_mut();
        let reply = match request {
            Request::Topology { .. } => Reply::TopologyOk,
            Request::Broadcast { message } => {
                known.insert(message);
                Reply::BroadcastOk
            }
            Request::Read => Reply::ReadOk {
                messages: known.as_json(),
            },
            // Gossip has no `msg_id`, so the runtime does not send this reply.
            Request::Forward { values } => {
                for value in values {
                    known.insert(value);
                }
                Reply::ForwardOk
            }
        };
        known.show(cx);
        Ok(reply)
    }

    async fn background(&self, cx: &Context) {
        loop {
            cx.sleep(ROUND).await;
            let values = self.values.borrow().to_vec();
            let everything = Forward { values };
            for peer in random_peers(cx) {
                cx.send(peer, &everything);
            }
        }
    }
}

/// Returns [`FANOUT`] different peers, or all peers if there are fewer.
fn random_peers(cx: &Context) -> BTreeSet<&NodeId> {
    let peers = cx.peers();
    let mut chosen = BTreeSet::new();
    while chosen.len() < FANOUT.min(peers.len()) {
        chosen.insert(&peers[cx.rng().random_range(0..peers.len())]);
    }
    chosen
}
