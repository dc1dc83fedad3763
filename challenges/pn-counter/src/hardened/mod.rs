//! The hardened solution: a delta-state CRDT. A node sends a peer only the state that the peer
//! lacks.
//!
//! An *origin* is one incarnation of a node, so a node becomes a new origin whenever it restarts. An origin's *total*
//! is the sum of the additions that it has received from clients. The counter is the sum of all totals. A total has a
//! single writer, so its latest version supersedes its earlier versions. Lost, duplicated or reordered messages
//! therefore do no harm.
//!
//! The [`dissemination`] crate spreads the totals in periodic gossip rounds. One node acts as a hub and relays them.

use std::collections::BTreeMap;

use dissemination::{Dissemination, Gossip, Item, Origin, Windows};
use glomers::prelude::*;

/// The sum of the additions that one origin has accepted.
///
/// The classic PN-Counter keeps separate sums for increments and decrements. Both sums only grow, so a larger value is
/// always a newer value. A `Total` combines the two sums, so it can also decrease. The newest version is instead
/// identified by its sequence number, which the `dissemination` crate assigns.
///
/// A total has 128 bits, so that 64-bit additions cannot overflow it.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Total(i128);

impl Item for Total {
    type Key = ();

    /// Returns the same key for every total, so that a newer total from an origin replaces the older one.
    fn keys(&self) -> Vec<()> {
        vec![()]
    }
}

/// The interval between gossip rounds. With a network latency of 100 ms, an addition reaches all nodes within 0.7 s.
/// Even if a partition forces totals to travel along a chain of nodes, the median delay is under a second.
/// `challenges/g-set/DESIGN.md` explains how this interval was chosen.
pub const ROUND: Duration = Duration::from_millis(400);

/// A request from a client or from another node.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// Adds to the counter.
    Add {
        /// The amount to add. A negative amount subtracts.
        delta: i64,
    },
    /// Reads the counter.
    Read,
    /// A message from another node.
    Gossip(Gossip<Total>),
}

/// A reply to a client or to another node.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    /// This node has added the amount. The other nodes receive it asynchronously.
    AddOk {},
    /// This node's current value of the counter.
    ReadOk {
        /// The sum of all additions that this node has seen.
        value: i128,
    },
    /// Acknowledges a message from another node, if that node expects a reply.
    GossipOk {},
}

/// A node that holds a replica of the counter, and replies to clients without waiting for other nodes.
pub struct PnCounter {
    own_total: Cell<i128>,
    /// The latest totals of all other origins, including earlier incarnations of this node.
    other_totals: RefCell<BTreeMap<Origin, Total>>,
    dissemination: Dissemination<Total>,
}

impl PnCounter {
    /// Creates a node whose counter starts at 0, and which replicates its total once per `round`.
    pub fn new(cx: &Context, round: Duration) -> Self {
        Self {
            own_total: Cell::new(0),
            other_totals: RefCell::default(),
            dissemination: Dissemination::new(cx, Windows::every(round)),
        }
    }

    fn add(&self, delta: i64) {
        let total = self.own_total.get() + i128::from(delta);
        if total != self.own_total.replace(total) {
            self.dissemination.publish(Total(total));
        }
    }

    fn value(&self) -> i128 {
        let other_totals = self.other_totals.borrow();
        let others: i128 = other_totals.values().map(|Total(total)| total).sum();
        self.own_total.get() + others
    }

    /// Returns the counter's value and one total per node, for display. If a node has restarted, the totals of its
    /// incarnations are added up.
    fn displayed_state(&self, cx: &Context) -> Value {
        let mut totals = BTreeMap::from([(cx.id(), self.own_total.get())]);
        for (origin, Total(total)) in &*self.other_totals.borrow() {
            *totals.entry(&*cx.nodes()[origin.node]).or_default() += total;
        }
        // Show a large sum as a string, because `json!` panics on an integer of more than 64 bits.
        let to_json =
            |sum: i128| i64::try_from(sum).map_or_else(|_| json!(sum.to_string()), Value::from);
        let totals = totals
            .into_iter()
            .map(|(node, total)| (node, to_json(total)));
        json!({ "value": to_json(self.value()), "totals": Value::from_iter(totals) })
    }
}

impl Node for PnCounter {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Reply> {
        let reply = match request {
            Request::Add { delta } => {
                self.add(delta);
                Reply::AddOk {}
            }
            Request::Read => Reply::ReadOk {
                value: self.value(),
            },
            Request::Gossip(gossip) => {
                cx.refuse_clients()?;
                let new_totals = self.dissemination.handle(cx.sender(), gossip);
                self.other_totals.borrow_mut().extend(new_totals);
                Reply::GossipOk {}
            }
        };
        cx.show(|| self.displayed_state(cx));
        Ok(reply)
    }

    async fn background(&self, cx: &Context) {
        cx.wait_for_cluster().await;
        self.dissemination.run(cx).await;
    }
}
