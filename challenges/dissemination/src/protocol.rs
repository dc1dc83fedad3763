//! The interface of a fast path: a single star, direct mode, or groups.

use tokio::time::Instant;

use crate::gossip::Batch;
use crate::logs::{Item, Vector};
use crate::state::State;

/// A state machine that decides when a node sends its values, and to whom, as long as nothing goes wrong.
pub(crate) trait Protocol<T: Item> {
    /// Reports that the logs may have values that this protocol has not brought: published or repaired ones.
    fn on_new_values(&mut self, state: &State<T>, now: Instant);

    /// Handles a message of this protocol, whose values are already in the logs.
    fn on_arrival(&mut self, arrival: &Arrival, state: &State<T>, now: Instant);

    /// Sends the messages that are due.
    fn poll(&mut self, state: &mut State<T>, now: Instant);

    /// Returns when to poll next if no event occurs, or `None` if the node is idle.
    fn next_deadline(&self, state: &State<T>) -> Option<Instant>;
}

/// A message that has arrived on the fast path.
pub(crate) struct Arrival<'a> {
    pub(crate) from: usize,
    /// The header of a neighbor's batch, or `None` if the message has bypassed the star.
    pub(crate) head: Option<&'a Batch>,
    /// How far the message's values reach in each log.
    pub(crate) carried: Vector,
    pub(crate) has_new_values: bool,
}
