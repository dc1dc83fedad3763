//! Step 5, the solution: a delta-state CRDT, which sends only the totals that the receiver lacks.
//!
//! Each incarnation of each node has its own total, the sum of its clients' additions. The counter is the sum of all
//! totals. A total has a single writer, so its latest version supersedes all others, and lost, duplicated or reordered
//! messages do no harm. The [`dissemination`] crate delivers the totals through a hub, in rounds.

use std::collections::BTreeMap;

use dissemination::{Dissemination, Gossip, Item, Origin, Windows};
use glomers::prelude::*;

use crate::steps::node::{Step, StepNode, narrow};

/// The sum of the adds of one incarnation of one node.
///
/// The classic PN-Counter keeps one sum of additions and one of subtractions, and merges each by taking the
/// maximum. Here, sequence numbers from the origin identify its latest total instead. A total has 128 bits, so that
/// 64-bit adds cannot overflow it.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Total(i128);

impl Item for Total {
    type Key = ();

    /// Returns the key that all totals share, so that only an origin's latest total is kept and sent.
    fn keys(&self) -> Vec<()> {
        vec![()]
    }
}

/// The time between two rounds. At 100 ms per hop, an addition reaches all nodes within 0.7 s. On the
/// longest path around a partition, the median is under a second. g-set's DESIGN.md derives the value.
pub const ROUND: Duration = Duration::from_millis(400);

/// A node that holds a replica of the counter.
pub type PnCounter = StepNode<Rounds>;

impl PnCounter {
    /// Creates a node that counts from 0.
    pub fn new(cx: &Context, windows: Windows) -> Self {
        StepNode(Rounds {
            own: Cell::new(0),
            others: RefCell::default(),
            dissemination: Dissemination::new(cx, windows),
        })
    }
}

/// Publishes the total of this incarnation, and stores the totals of all others.
pub struct Rounds {
    own: Cell<i128>,
    /// The latest totals of all other origins, this node's former incarnations included.
    others: RefCell<BTreeMap<Origin, Total>>,
    dissemination: Dissemination<Total>,
}

impl Step for Rounds {
    type Message = Gossip<Total>;

    fn add(&self, delta: i64, _: &Context) {
        let total = self.own.get() + i128::from(delta);
        if total != self.own.replace(total) {
            self.dissemination.publish(Total(total));
        }
    }

    fn receive(&self, gossip: Gossip<Total>, cx: &Context) {
        let delta = self.dissemination.handle(cx.sender(), gossip);
        self.others.borrow_mut().extend(delta);
    }

    fn value(&self) -> i64 {
        narrow(self.wide_value()).expect("the counter fits in 64 bits")
    }

    fn wide_value(&self) -> i128 {
        let others = self.others.borrow();
        self.own.get() + others.values().map(|Total(total)| total).sum::<i128>()
    }

    /// Returns the counter, and the totals of all nodes that this one knows.
    fn state(&self, cx: &Context) -> Value {
        let mut totals = BTreeMap::from([(cx.id(), self.own.get())]);
        for (origin, Total(total)) in &*self.others.borrow() {
            *totals.entry(&*cx.nodes()[origin.node]).or_default() += total;
        }
        // Show a large sum as a string, because `json!` panics on an integer of more than 64 bits.
        let to_json = |sum: i128| narrow(sum).map_or_else(|_| json!(sum.to_string()), Value::from);
        let totals = totals
            .into_iter()
            .map(|(node, total)| (node, to_json(total)));
        json!({ "value": to_json(self.wide_value()), "totals": Value::from_iter(totals) })
    }

    async fn background(&self, cx: &Context) {
        self.dissemination.run(cx).await;
    }
}
