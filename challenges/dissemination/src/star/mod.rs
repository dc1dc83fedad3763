//! The fast path: leaves send their values to a hub, which passes them on in rounds.
//!
//! A value takes this path:
//!
//! 1. Its [`Leaf`] sends it at once, or holds it until just before the hub's next round ([`uplink`]).
//! 2. The [`Hub`] adds it to its logs, and passes it on in that round ([`rounds`]).
//! 3. The other leaves add it to their logs.
//!
//! `Replica::new` chooses the hub, which never changes, and nothing here is ever sent twice. Each [`Link`] only notices
//! when something has gone wrong.

mod link;
mod rounds;
mod uplink;

use std::time::Duration;

use tokio::time::Instant;

use crate::logs::{Item, Vector};
use crate::protocol::{Arrival, Protocol};
use crate::state::State;
use crate::windows::Windows;
pub(crate) use link::Link;
use rounds::Rounds;
use uplink::{Timetable, Uplink};

/// A node's part in one star.
pub(crate) enum Star {
    Hub(Hub),
    Leaf(Leaf),
}

impl Star {
    /// Returns the values that reach the other nodes by another route, so that this star only lists them.
    pub(crate) fn bypassed(&mut self) -> &mut Vector {
        match self {
            Self::Hub(hub) => &mut hub.bypassed,
            Self::Leaf(leaf) => &mut leaf.bypassed,
        }
    }
}

impl<T: Item> Protocol<T> for Star {
    fn on_new_values(&mut self, state: &State<T>, now: Instant) {
        if let Self::Leaf(leaf) = self
            && state.links[&leaf.hub].has_unsent_values(&state.logs)
        {
            leaf.uplink.hold(now);
        }
    }

    fn on_arrival(&mut self, arrival: &Arrival, state: &State<T>, now: Instant) {
        if let (Self::Leaf(leaf), Some(head)) = (self, arrival.head) {
            leaf.update_timetable(head.next.map(Duration::from_millis), state, now);
        }
    }

    fn poll(&mut self, state: &mut State<T>, now: Instant) {
        match self {
            Self::Hub(hub) => _ = hub.poll(|next| next, state, now),
            Self::Leaf(leaf) => leaf.poll(state, now),
        }
    }

    fn next_deadline(&self, state: &State<T>) -> Option<Instant> {
        match self {
            Self::Hub(hub) => hub.next_round_at(state),
            Self::Leaf(leaf) => leaf.next_batch_at(state),
        }
    }
}

/// The center of a star.
pub(crate) struct Hub {
    leaves: Vec<usize>,
    pub(crate) rounds: Rounds,
    /// Whether leaves send their values at once. They hold them only if the hub announces its rounds.
    eager: bool,
    /// The version of the logs at the last round.
    round_version: u64,
    bypassed: Vector,
}

impl Hub {
    pub(crate) fn new(leaves: Vec<usize>, windows: Windows, now: Instant) -> Self {
        Self {
            leaves,
            rounds: Rounds::new(windows.round, now),
            eager: windows.eager,
            round_version: 0,
            bypassed: Vector::default(),
        }
    }

    /// Returns the time of the next round, or `None` if no leaf needs one.
    pub(crate) fn next_round_at<T: Item>(&self, state: &State<T>) -> Option<Instant> {
        self.leaves
            .iter()
            .any(|leaf| state.links[leaf].needs_round(&state.logs))
            .then(|| self.rounds.due_at())
    }

    /// Sends a round if one is due, and returns the time until the next that it has announced. `adjust` may change that time.
    pub(crate) fn poll<T: Item>(
        &mut self,
        adjust: impl FnOnce(Duration) -> Duration,
        state: &mut State<T>,
        now: Instant,
    ) -> Option<Duration> {
        self.next_round_at(state).filter(|&at| at <= now)?;
        // A round without new values only tells the leaves that the hub is idle. The next value need not wait for it.
        let has_values = |leaf| state.links[leaf].has_unsent_values(&state.logs);
        if self.round_version < state.logs.version() || self.leaves.iter().any(has_values) {
            self.round_version = state.logs.version();
            self.rounds.depart(now);
        }
        let next = if self.eager {
            None
        } else {
            self.rounds.next_in(now).map(adjust)
        };
        for &leaf in &self.leaves {
            let link = state.links.get_mut(&leaf).expect("a leaf has a link");
            if link.needs_round(&state.logs) {
                let message = link.send(next, &self.bypassed, &state.logs, now);
                state.outbox.push((leaf, message));
            }
        }
        next
    }
}

/// A node that sends its values to a hub.
pub(crate) struct Leaf {
    hub: usize,
    /// The interval between rounds.
    interval: Duration,
    uplink: Uplink,
    bypassed: Vector,
}

impl Leaf {
    pub(crate) fn new(hub: usize, interval: Duration) -> Self {
        Self {
            hub,
            interval,
            uplink: Uplink::default(),
            bypassed: Vector::default(),
        }
    }

    fn update_timetable<T: Item>(
        &mut self,
        next: Option<Duration>,
        state: &State<T>,
        now: Instant,
    ) {
        let rtt = state.links[&self.hub].usual_rtt();
        let timetable = next.zip(rtt).map(|(next_round_in, rtt)| Timetable {
            received_at: now,
            next_round_in,
            interval: self.interval,
            rtt,
        });
        self.uplink.set_timetable(timetable, now);
    }

    /// Returns when to send the held values or an acknowledgement.
    fn next_batch_at<T: Item>(&self, state: &State<T>) -> Option<Instant> {
        if state.is_stranded {
            return None;
        }
        let ack_due_at = state.links[&self.hub].ack_due_at();
        self.uplink.send_at().into_iter().chain(ack_due_at).min()
    }

    fn poll<T: Item>(&mut self, state: &mut State<T>, now: Instant) {
        if self.next_batch_at(state).is_some_and(|at| at <= now) {
            self.send(state, now);
        }
    }

    /// Sends the hub the values that it lacks, or else an acknowledgement if one is due.
    pub(crate) fn send<T: Item>(&mut self, state: &mut State<T>, now: Instant) {
        self.uplink.release();
        let link = state.links.get_mut(&self.hub).expect("the hub has a link");
        let is_ack_due = link.ack_due_at().is_some_and(|at| at <= now);
        if state.is_stranded || !(is_ack_due || link.has_unsent_values(&state.logs)) {
            return;
        }
        let message = link.send(None, &self.bypassed, &state.logs, now);
        state.outbox.push((self.hub, message));
    }
}
