//! Two levels of stars, for clusters that are too large for one hub. A cluster of up to
//! [`MAX_STAR_SIZE`](crate::layout::MAX_STAR_SIZE) nodes runs nothing in this directory.
//!
//! Each group of the [`Layout`] is a star. The groups' hubs form a second star, whose hub is the *root*. The leaves of a
//! group need not know any of this.
//!
//! In an *exchange*, a hub sends its group's new values to the root, and also straight to all other hubs. The root's
//! rounds list those values without carrying them, so a hub that has missed one asks the root for it.

mod beat;

use std::time::Duration;

use tokio::time::Instant;

use crate::gossip::Gossip;
use crate::layout::Layout;
use crate::logs::Item;
use crate::protocol::{Arrival, Protocol};
use crate::star::{Hub, Leaf, Star};
use crate::state::State;
use crate::windows::Windows;
use beat::Beat;

const ROOT: usize = 0;

/// The hub of a group.
pub(crate) struct GroupHub {
    me: usize,
    layout: Layout,
    interval: Duration,
    group: Hub,
    /// This node's part in the star of hubs.
    hubs: Star,
    beat: Option<Beat>,
    /// When the oldest value for the next exchange arrived.
    pending_since: Option<Instant>,
    last_exchange_at: Option<Instant>,
    exchanged_version: u64,
}

impl GroupHub {
    /// Creates a hub that exchanges the values after `exchanged_version` of the logs.
    pub(crate) fn new(
        me: usize,
        layout: Layout,
        windows: Windows,
        exchanged_version: u64,
        now: Instant,
    ) -> Self {
        let interval = windows.round;
        let hubs = if me == ROOT {
            let other_hubs = layout.column(ROOT).skip(1).collect();
            // The root is never eager, because the other hubs derive the beat from its announcements.
            let windows = Windows {
                eager: false,
                ..windows
            };
            Star::Hub(Hub::new(other_hubs, windows, now))
        } else {
            Star::Leaf(Leaf::new(ROOT, interval))
        };
        Self {
            me,
            layout,
            interval,
            group: Hub::new(layout.group(me).skip(1).collect(), windows, now),
            hubs,
            beat: None,
            pending_since: None,
            last_exchange_at: None,
            exchanged_version,
        }
    }

    /// Derives the beat from an announcement that the root has just sent, or that this node has just received from it.
    fn update_beat<T: Item>(&mut self, next: Option<Duration>, state: &State<T>, now: Instant) {
        let other_hubs = self.layout.column(ROOT).filter(|&hub| hub != self.me);
        let rtt = other_hubs
            .filter_map(|hub| state.links.get(&hub)?.usual_rtt())
            .min();
        if let (Some(next), Some(rtt)) = (next, rtt) {
            let age = if self.me == ROOT {
                Duration::ZERO
            } else {
                rtt / 2
            };
            self.beat = Some(Beat::new(next, age, rtt / 2, self.interval, now));
        }
    }

    /// Returns the time of this hub's next exchange. The root has none, because its rounds carry its group's values.
    fn next_exchange_at(&self) -> Option<Instant> {
        if self.me == ROOT {
            return None;
        }
        let since = self.pending_since?;
        let after_last = |gap| {
            self.last_exchange_at
                .map_or(since, |last| since.max(last + gap))
        };
        Some(match self.beat.filter(|beat| beat.is_current(since)) {
            Some(beat) => beat.exchange_at(after_last(self.min_gap())),
            None => after_last(self.interval / 2),
        })
    }

    fn exchange<T: Item>(&mut self, state: &mut State<T>, now: Instant) {
        if let Star::Leaf(leaf) = &mut self.hubs {
            leaf.send(state, now);
        }
        let group = self.layout.group(self.me);
        let starts = state
            .logs
            .starts_since(self.exchanged_version)
            .filter(|(origin, _)| group.contains(&origin.node));
        for runs in state.logs.read_all_runs(starts) {
            let hubs = self.layout.column(ROOT).skip(1);
            let messages = hubs
                .filter(|&hub| hub != self.me)
                .map(|hub| (hub, Gossip::of(runs.clone())));
            state.outbox.extend(messages);
        }
        self.exchanged_version = state.logs.version();
        self.pending_since = None;
        self.last_exchange_at = Some(now);
    }

    /// Sends the group its round if one is due. If the hubs have a common beat, the rounds follow the exchanges, and
    /// leaves that hold values aim for the exchanges.
    fn poll_group<T: Item>(&mut self, state: &mut State<T>, now: Instant) {
        let beat = self.beat;
        if let Some(beat) = beat {
            let gap = self.min_gap();
            self.group
                .rounds
                .reschedule(|last_at| beat.round_at(last_at + gap));
        }
        let aim_for_exchange = |next| beat.map_or(next, |beat| beat.exchange_at(now) - now);
        self.group.poll(aim_for_exchange, state, now);
    }

    /// Returns the minimum time between two rounds or two exchanges. Without it, a slight shift of the beat would cause
    /// two in quick succession.
    fn min_gap(&self) -> Duration {
        self.interval / 8
    }
}

impl<T: Item> Protocol<T> for GroupHub {
    fn on_new_values(&mut self, _: &State<T>, now: Instant) {
        self.pending_since.get_or_insert(now);
    }

    fn on_arrival(&mut self, arrival: &Arrival, state: &State<T>, now: Instant) {
        let senders_group = self.layout.group(arrival.from);
        if senders_group.contains(&self.me) {
            if arrival.has_new_values {
                self.on_new_values(state, now);
            }
        } else if arrival.from == ROOT {
            let next = arrival.head.and_then(|head| head.next);
            self.update_beat(next.map(Duration::from_millis), state, now);
        } else {
            for (origin, upto) in arrival.carried.entries() {
                if senders_group.contains(&origin.node) {
                    self.hubs.bypassed().raise(origin, upto);
                }
            }
        }
    }

    fn poll(&mut self, state: &mut State<T>, now: Instant) {
        self.poll_group(state, now);
        if self.next_exchange_at().is_some_and(|at| at <= now) {
            self.exchange(state, now);
        }
        if let Star::Hub(root) = &mut self.hubs {
            let next = root.poll(|next| next, state, now);
            self.update_beat(next, state, now);
        } else {
            self.hubs.poll(state, now);
        }
    }

    fn next_deadline(&self, state: &State<T>) -> Option<Instant> {
        [
            self.group.next_round_at(state),
            self.next_exchange_at(),
            self.hubs.next_deadline(state),
        ]
        .into_iter()
        .flatten()
        .min()
    }
}
