//! Step 3: gossip. Each node periodically sends all its values to a few random peers.
//!
//! Gossip needs no topology, acknowledgements or retries, because later messages repeat the contents of any lost
//! message. It has three costs: every node receives every value many times, messages grow as values accumulate, and the
//! latency has no upper bound.

use std::collections::BTreeSet;

use glomers::prelude::*;

use crate::hardened::values::Values;
use crate::steps::node::{Forward, Reply, Request};

/// The time between two rounds of gossip. This interval and [`FANOUT`] were chosen to meet challenge 3e's limits on
/// latency and message count. A shorter interval or a larger fanout lowers latency but costs more messages.
const ROUND_INTERVAL: Duration = Duration::from_millis(150);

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
        let mut known_values = self.values.borrow_mut();
        let reply = match request {
            Request::Topology { .. } => Reply::TopologyOk,
            Request::Broadcast { message } => {
                known_values.insert(message);
                Reply::BroadcastOk
            }
            Request::Read => Reply::ReadOk {
                messages: known_values.as_json(),
            },
            // Peers send `Forward` without a `msg_id`, so they expect no reply. The runtime therefore discards the
            // `ForwardOk` below.
            Request::Forward { values } => {
                for value in values {
                    known_values.insert(value);
                }
                Reply::ForwardOk
            }
        };
        // Report the values to the test harness, which displays them.
        known_values.show(cx);
        Ok(reply)
    }

    async fn background(&self, cx: &Context) {
        loop {
            cx.sleep(ROUND_INTERVAL).await;
            let values = self.values.borrow().to_vec();
            let message = Forward { values };
            for peer in random_peers(cx) {
                cx.send(peer, &message);
            }
        }
    }
}

/// Returns [`FANOUT`] distinct random peers, or all peers if there are fewer.
fn random_peers(cx: &Context) -> BTreeSet<&NodeId> {
    let peers = cx.peers();
    let mut chosen_peers = BTreeSet::new();
    while chosen_peers.len() < FANOUT.min(peers.len()) {
        chosen_peers.insert(&peers[cx.rng().random_range(0..peers.len())]);
    }
    chosen_peers
}
