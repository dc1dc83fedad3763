//! The hardened solution: a delta-state CRDT. A node sends a peer only the state that the peer
//! lacks.
//!
//! An *origin* is one incarnation of a node, so a node becomes a new origin whenever it restarts. An origin's *total*
//! is the sum of the additions that it has received from clients. The counter is the sum of all totals. A total has a
//! single writer, so its latest version supersedes its earlier versions. Lost, duplicated or reordered messages
//! therefore do no harm.
//!
//! The [`dissemination`] crate spreads the totals in periodic gossip rounds. One node acts as a hub and relays them.

pub mod node;
mod wide;

use std::collections::BTreeMap;

use dissemination::{Dissemination, Gossip, Item, Origin, Windows};
use glomers::prelude::*;

use crate::node::{Step, StepNode, try_into_i64};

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

/// A node that holds a replica of the counter.
pub type PnCounter = StepNode<Rounds>;

impl PnCounter {
    /// Creates a node whose counter starts at 0. `windows` holds the timing settings, such as the interval between
    /// gossip rounds.
    pub fn new(cx: &Context, windows: Windows) -> Self {
        StepNode(Rounds {
            own_total: Cell::new(0),
            other_totals: RefCell::default(),
            dissemination: Dissemination::new(cx, windows),
        })
    }
}

/// Publishes this origin's total in periodic gossip rounds, and stores the totals of all other origins.
pub struct Rounds {
    own_total: Cell<i128>,
    /// The latest totals of all other origins, including earlier incarnations of this node.
    other_totals: RefCell<BTreeMap<Origin, Total>>,
    dissemination: Dissemination<Total>,
}

impl Step for Rounds {
    type Message = Gossip<Total>;

    fn add(&self, delta: i64, _: &Context) {
        let total = self.own_total.get() + i128::from(delta);
        if total != self.own_total.replace(total) {
            self.dissemination.publish(Total(total));
        }
    }

    fn receive(&self, gossip: Gossip<Total>, cx: &Context) {
        let new_totals = self.dissemination.handle(cx.sender(), gossip);
        self.other_totals.borrow_mut().extend(new_totals);
    }

    fn value(&self) -> i64 {
        try_into_i64(self.wide_value()).expect("the counter fits in 64 bits")
    }

    /// Returns the counter as a 128-bit integer. Unlike `value`, this works even if the counter exceeds 64 bits.
    fn wide_value(&self) -> i128 {
        let other_totals = self.other_totals.borrow();
        self.own_total.get()
            + other_totals
                .values()
                .map(|Total(total)| total)
                .sum::<i128>()
    }

    /// Returns the counter's value and one total per node, for display. If a node has restarted, the totals of its
    /// incarnations are added up.
    fn state(&self, cx: &Context) -> Value {
        let mut totals = BTreeMap::from([(cx.id(), self.own_total.get())]);
        for (origin, Total(total)) in &*self.other_totals.borrow() {
            *totals.entry(&*cx.nodes()[origin.node]).or_default() += total;
        }
        // Show a large sum as a string, because `json!` panics on an integer of more than 64 bits.
        let to_json =
            |sum: i128| try_into_i64(sum).map_or_else(|_| json!(sum.to_string()), Value::from);
        let totals = totals
            .into_iter()
            .map(|(node, total)| (node, to_json(total)));
        json!({ "value": to_json(self.wide_value()), "totals": Value::from_iter(totals) })
    }

    async fn background(&self, cx: &Context) {
        cx.wait_for_cluster().await;
        self.dissemination.run(cx).await;
    }
}
