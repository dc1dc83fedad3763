//! The hardened solution: a delta-state CRDT. A node sends a peer only the state that the peer
//! lacks.
//!
//! An *origin* is one incarnation of a node, so a node becomes a new origin whenever it restarts. An origin's *total*
//! is the sum of the additions that it has received from clients. The counter is the sum of all totals. A total has a
//! single writer, so its latest version supersedes its earlier versions. Lost, duplicated or reordered messages
//! therefore do no harm.
//!
//! The [`dissemination`] crate spreads the totals in periodic gossip rounds. One node acts as a hub and relays them.
//! The crate also writes the totals to the node's disk.

use std::collections::BTreeMap;

use dissemination::{Dissemination, Gossip, Item, Origin, Pace};
use glomers::prelude::*;

/// The sum of the additions that one origin has accepted.
///
/// The classic PN-Counter keeps separate sums for increments and decrements. Both sums only grow, so a larger value is
/// always a newer value. A `Total` combines the two sums, so it can also decrease, and needs a version.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Total {
    origin: Origin,
    /// The number of additions in the sum.
    version: u64,
    /// The sum has 128 bits, so that 64-bit additions cannot overflow it.
    sum: i128,
}

/// A newer total from an origin replaces the older one.
impl Item for Total {
    type Key = Origin;
    type Version = u64;
    type Legacy = i128;

    fn keys(&self) -> impl Iterator<Item = Origin> {
        std::iter::once(self.origin)
    }

    fn version(&self) -> u64 {
        self.version
    }

    fn from_legacy(sum: i128, origin: Origin, version: u64) -> Self {
        Self {
            origin,
            version,
            sum,
        }
    }
}

/// The interval between gossip rounds. With a network latency of 100 ms, an addition reaches all nodes within 0.7 s.
/// Even if a partition forces totals to travel along a chain of nodes, the median delay is under a second.
/// `challenges/g-set/DESIGN.md` explains how this interval was chosen.
pub const ROUND: Duration = Duration::from_millis(400);

/// A request from a client or from another node.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Request {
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

/// A reply to a client.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub(crate) enum Reply {
    /// This node has added the amount. The other nodes receive it asynchronously.
    AddOk {},
    /// This node's current value of the counter.
    ReadOk {
        /// The sum of all additions that this node has seen.
        value: i128,
    },
}

/// A node that holds a replica of the counter, and replies to clients without waiting for other nodes.
pub(crate) struct PnCounter {
    /// The latest total of each origin.
    totals: RefCell<BTreeMap<Origin, Total>>,
    dissemination: Dissemination<Total>,
}

impl PnCounter {
    /// Creates a node with the totals on its disk. It replicates its own total once per `round`.
    pub(crate) fn open(cx: &Context, round: Duration) -> Result<Self> {
        let mut totals = BTreeMap::new();
        let restore = |total: &Total| _ = totals.insert(total.origin, *total);
        let dissemination = Dissemination::open(cx, "pn-counter", Pace::Rounds(round), restore)?;
        Ok(Self {
            totals: RefCell::new(totals),
            dissemination,
        })
    }

    fn add(&self, delta: i64) {
        if delta == 0 {
            return;
        }
        let mut totals = self.totals.borrow_mut();
        let origin = self.dissemination.origin();
        let total = totals.entry(origin).or_insert(Total {
            origin,
            version: 0,
            sum: 0,
        });
        total.version += 1;
        total.sum += i128::from(delta);
        self.dissemination.publish(*total);
    }

    fn value(&self) -> i128 {
        self.totals.borrow().values().map(|total| total.sum).sum()
    }

    /// Returns the counter's value and one total per node, for display. If a node has restarted, the totals of its
    /// incarnations are added up.
    fn displayed_state(&self, cx: &Context) -> Value {
        let mut totals = BTreeMap::from([(cx.id(), 0)]);
        for (origin, total) in &*self.totals.borrow() {
            *totals.entry(&*cx.nodes()[origin.node]).or_default() += total.sum;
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
    /// Gossip from other nodes needs no reply.
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        let reply = match request {
            Request::Add { delta } => {
                self.add(delta);
                Some(Reply::AddOk {})
            }
            Request::Read => Some(Reply::ReadOk {
                value: self.value(),
            }),
            Request::Gossip(gossip) => {
                cx.refuse_clients()?;
                for total in self.dissemination.receive(cx.sender(), gossip) {
                    self.totals.borrow_mut().insert(total.origin, total);
                }
                None
            }
        };
        cx.show(|| self.displayed_state(cx));
        Ok(reply)
    }

    async fn background(&self, _: &Context) {
        self.dissemination.run().await;
    }
}
