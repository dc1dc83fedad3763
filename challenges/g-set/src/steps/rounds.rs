//! Step 4, the solution: send only the elements that the receiver lacks, over a star and in rounds.
//!
//! The union of sets depends neither on their order nor on repetition. So a node adds the elements
//! of its clients at once and sends them to the other nodes later, and all nodes end with the same
//! set. This is a G-set, the simplest conflict-free replicated data type. The crate
//! [`dissemination`] delivers the elements.

use dissemination::{Dissemination, Gossip, Windows};
use glomers::prelude::*;

use crate::node::{Set, Step, StepNode};

/// The time between two rounds. At 100 ms per hop, half of all elements are known everywhere within
/// a second even by the longest way round a partition; DESIGN.md derives it.
pub const ROUND: Duration = Duration::from_millis(400);

/// One incarnation of a node that holds a set.
pub type GSet = StepNode<Rounds>;

impl GSet {
    /// Creates a node with an empty set.
    pub fn new(cx: &Context, windows: Windows) -> Self {
        Self::from(Rounds(Dissemination::new(cx, windows)))
    }
}

/// Publishes the elements of this node's clients.
pub struct Rounds(Dissemination<i64>);

impl Step for Rounds {
    type Message = Gossip<i64>;

    fn tell(&self, element: i64, _: &Context) {
        self.0.publish(element);
    }

    fn elements(&self, gossip: Gossip<i64>, cx: &Context) -> impl IntoIterator<Item = i64> {
        let news = self.0.handle(cx.sender(), gossip);
        news.into_iter().map(|(_, element)| element)
    }

    async fn background(&self, _: &Set, cx: &Context) {
        self.0.run(cx).await;
    }
}
