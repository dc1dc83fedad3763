//! Two levels of stars, for clusters that are too large for one hub. A cluster of up to
//! [`MAX_STAR_SIZE`] nodes runs nothing in this directory.
//!
//! The cluster is divided into groups, and each group is a [`Star`]. The root of a group's star is the group's *hub*. The
//! hubs form a second star, whose root is *the* root. Both stars replicate the same logs, so each of them repairs losses,
//! fails over and detects restarts as usual. This module decides only who takes part in the second star, and when the
//! two stars send.

mod beat;
mod hub;
mod layout;
mod watched;

use std::time::Duration;

use tokio::time::Instant;

use crate::gossip::{BetweenGroups, Gossip};
use crate::logs::{Item, Logs, Origin, Run};
use crate::protocol::Protocol;
use crate::star::Star;
use crate::star::message::{Message, Wants};
use crate::timing::to_ms;
use hub::Hub;
use layout::Layout;
use watched::Watched;

/// The size of the largest cluster that needs only one hub. With [`Windows::balanced`](crate::Windows::balanced), that hub
/// sends and receives about 330 messages per second.
pub(crate) const MAX_STAR_SIZE: usize = 64;

/// One node of a cluster with groups.
pub(crate) struct Grouped<T> {
    me: usize,
    layout: Layout,
    interval: Duration,
    /// The star of this node's group, in which nodes are identified by position.
    group: Watched<T>,
    hub: Option<Hub<T>>,
    /// The incarnation for the star of hubs. It changes whenever this node becomes a hub, so that each term as a hub looks
    /// like a restart to the other hubs.
    hub_incarnation: u32,
    outbox: Vec<(usize, Gossip<T>)>,
}

impl<T: Item> Grouped<T> {
    pub(crate) fn new(origin: Origin, node_count: usize, interval: Duration, now: Instant) -> Self {
        let Origin {
            node: me,
            incarnation,
        } = origin;
        let layout = Layout::new(node_count);
        let group_size = layout.members(layout.group_of(me)).len();
        let mut node = Self {
            me,
            layout,
            interval,
            group: Watched::new(Star::new(
                layout.position(me),
                group_size,
                incarnation,
                interval,
                now,
            )),
            hub: None,
            hub_incarnation: incarnation,
            outbox: Vec::new(),
        };
        node.update_role(&Logs::new(), now);
        node
    }

    /// Joins or leaves the star of hubs, if this node's role in its group has changed.
    fn update_role(&mut self, logs: &Logs<T>, now: Instant) {
        if !self.group.star.is_root() {
            self.hub = None;
        } else if self.hub.is_none() {
            let layout = self.layout;
            self.hub_incarnation = self.hub_incarnation.wrapping_add(1);
            let mut star = Star::new(
                layout.rank(self.me),
                layout.group_count(),
                self.hub_incarnation,
                self.interval,
                now,
            );
            if layout.position(self.me) > 0 {
                // The root expects only the first node of each group, and the fault may have hit the root too.
                star.probe_hub(logs, now);
            }
            self.hub = Some(Hub::new(
                layout,
                layout.group_of(self.me),
                star,
                self.interval,
                logs,
            ));
        }
    }

    fn receive_from_group(
        &mut self,
        from: usize,
        mut message: Message<T>,
        logs: &mut Logs<T>,
        now: Instant,
    ) -> Vec<(Origin, T)> {
        if self.hub.is_some() && message.head.wants != Wants::Answer {
            // A leaf's wait ends at the exchange, not at the round, so it is no reason for an extra round.
            message.head.due_in = None;
        }
        let position = self.layout.position(from);
        let arrival = self.group.receive(position, message, logs, now);
        self.update_role(logs, now);
        if !arrival.values.is_empty() {
            self.group.star.forward(arrival.due_in, logs, now);
            if let Some(hub) = &mut self.hub {
                hub.forward(None, arrival.due_in, logs, now);
            }
        }
        arrival.values
    }

    fn receive_from_hub(
        &mut self,
        from: usize,
        message: Message<T>,
        failover_hubs: Vec<usize>,
        logs: &mut Logs<T>,
        now: Instant,
    ) -> Vec<(Origin, T)> {
        let Some(hub) = &mut self.hub else {
            let refusal = Gossip {
                between: Some(BetweenGroups::NotAHub(message.head.to)),
                ..Gossip::of(Vec::new())
            };
            self.outbox.push((from, refusal));
            return Vec::new();
        };
        let rank = self.layout.rank(from);
        let arrival = hub.receive(rank, message, failover_hubs, logs, now);
        if !arrival.values.is_empty() {
            hub.forward(Some(rank), arrival.due_in, logs, now);
            self.group.star.forward(arrival.due_in, logs, now);
        }
        arrival.values
    }

    /// Handles the values of an exchange. A node that is not a hub ignores them, because its hub gets them from the root.
    fn receive_exchange(
        &mut self,
        from: usize,
        runs: Vec<Run<T>>,
        logs: &mut Logs<T>,
    ) -> Vec<(Origin, T)> {
        let Some(hub) = &mut self.hub else {
            return Vec::new();
        };
        hub.record_exchanged(self.layout.group_of(from), &runs, None);
        logs.merge_runs(runs)
    }

    /// Polls the star of the group. If the hubs have a common beat, its rounds follow the exchanges, and its leaves aim for
    /// the exchanges.
    fn poll_group(&mut self, logs: &Logs<T>, now: Instant) {
        let beat = self.hub.as_ref().and_then(Hub::beat);
        if let Some(beat) = beat {
            let gap = min_gap(self.interval);
            self.group
                .star
                .reschedule_round(|last_at| beat.round_at(last_at + gap));
        }
        let members = self.layout.members(self.layout.group_of(self.me));
        for (position, mut message) in self.group.poll(logs, now) {
            if let (Some(beat), Some(schedule)) = (beat, &mut message.head.schedule) {
                schedule.next = to_ms(beat.exchange_at(now) - now);
            }
            self.outbox.extend(
                members
                    .clone()
                    .nth(position)
                    .map(|node| (node, message.into())),
            );
        }
    }
}

impl<T: Item> Protocol<T> for Grouped<T> {
    fn on_new_values(&mut self, logs: &Logs<T>, now: Instant) {
        self.group.star.on_new_values(logs, now);
        if let Some(hub) = &mut self.hub {
            hub.forward(None, None, logs, now);
        }
    }

    fn on_gossip(
        &mut self,
        from: usize,
        gossip: Gossip<T>,
        logs: &mut Logs<T>,
        now: Instant,
    ) -> Vec<(Origin, T)> {
        let Gossip {
            runs,
            head,
            between,
            ..
        } = gossip;
        match (head.map(|head| *head), between) {
            (Some(head), None) => self.receive_from_group(from, Message { runs, head }, logs, now),
            (Some(head), Some(BetweenGroups::Hubs(failover_hubs))) => {
                self.receive_from_hub(from, Message { runs, head }, failover_hubs, logs, now)
            }
            (_, Some(BetweenGroups::NotAHub(incarnation))) => {
                if let Some(hub) = &mut self.hub {
                    hub.remove(self.layout.rank(from), incarnation);
                }
                Vec::new()
            }
            (None, _) => self.receive_exchange(from, runs, logs),
        }
    }

    fn poll_gossip(&mut self, logs: &Logs<T>, now: Instant) -> Vec<(usize, Gossip<T>)> {
        self.poll_group(logs, now);
        self.update_role(logs, now);
        if let Some(hub) = &mut self.hub {
            hub.assume_rtt(self.group.star.rtt(0));
            self.outbox.extend(hub.poll(logs, now));
        }
        std::mem::take(&mut self.outbox)
    }

    fn next_poll_at(&self, logs: &Logs<T>) -> Option<Instant> {
        let hub_deadline = self.hub.as_ref().and_then(|hub| hub.next_deadline(logs));
        hub_deadline
            .into_iter()
            .chain(self.group.next_deadline(logs))
            .min()
    }
}

/// Returns the minimum time between two rounds or two exchanges. Without it, a slight shift of the beat would cause two in
/// quick succession.
fn min_gap(interval: Duration) -> Duration {
    interval / 8
}
