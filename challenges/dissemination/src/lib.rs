//! Reliable broadcast: delivers every value that a node publishes to all other nodes.
//!
//! The first node is the *hub*, and the others are *leaves*. A value travels in four steps, which
//! are all in this file:
//!
//! 1. A leaf adds the value to its log ([`Dissemination::publish`]).
//! 2. The leaf sends its new values to the hub, just in time for the next round (`Leaf::flush`).
//! 3. The hub adds them to its own log (`Hub::receive`).
//! 4. The hub sends its new values to every leaf, which is a *round* (`Hub::send_round`).
//!
//! If two hops are too slow, a node instead sends its values *directly* to all others. If the hub does not serve a
//! leaf in time, that leaf is *stranded*, and exchanges values with the other leaves.
//!
//! The other files can be read in this order:
//!
//! | file | question |
//! |---|---|
//! | `log.rs` | What does a node keep? |
//! | `link.rs` | How does it know what a peer lacks? |
//! | `failover.rs` | What happens if a message is lost, or the hub dies? |
//! | `pace.rs` | How long may a value wait, and when is a message late? |
//! | `journal.rs` | What survives a crash? |
//!
//! ```no_run
//! use dissemination::{Dissemination, Gossip, Pace};
//! use glomers::prelude::*;
//!
//! #[derive(Deserialize)]
//! #[serde(rename_all = "snake_case")]
//! enum Request { Add { element: i64 }, Gossip(Gossip<i64>) }
//!
//! struct Printer(Dissemination<i64>);
//!
//! impl Node for Printer {
//!     type Request = Request;
//!     type Reply = Option<Value>;
//!
//!     async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Value>> {
//!         match request {
//!             Request::Add { element } => {
//!                 self.0.publish(element);
//!                 Ok(Some(json!({ "type": "add_ok" })))
//!             }
//!             Request::Gossip(gossip) => {
//!                 eprintln!("received {:?}", self.0.receive(cx.sender(), gossip));
//!                 Ok(None)
//!             }
//!         }
//!     }
//!
//!     async fn background(&self, _: &Context) {
//!         self.0.run().await;
//!     }
//! }
//!
//! fn main() -> std::process::ExitCode {
//!     let restore = |element: &i64| eprintln!("stored {element}");
//!     run(move |cx| Dissemination::open(cx, "set", Pace::BALANCED, restore).map(Printer))
//! }
//! ```

mod failover;
mod journal;
mod link;
mod log;
mod pace;

use std::cell::RefCell;
use std::collections::VecDeque;
use std::time::Duration;

use glomers::{Context, Result};
use tokio::sync::Notify;
use tokio::time::timeout;

pub use link::Gossip;
pub use log::{Item, Origin};
pub use pace::Pace;

use failover::{RollCall, Watch};
use link::{Announcement, Arrival, HUB, Kind, Links, Note};
use pace::{MIN_PROMISE, Pacer, REPAIR_ROUND, TIMER_DELAY, Time, heartbeat_interval, next_tick};

/// One node's part in the broadcast.
pub struct Dissemination<T: Item> {
    cx: Context,
    links: RefCell<Links<T>>,
    role: RefCell<Role>,
    /// Wakes [`Dissemination::run`], because a message may now be due earlier.
    changed: Notify,
}

enum Role {
    Hub(Hub),
    Leaf(Leaf),
}

impl<T: Item> Dissemination<T> {
    /// Opens the node's journal, and passes each stored value to `restore`.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk cannot be read, is damaged, or belongs to another node or cluster.
    pub fn open(
        cx: &Context,
        journal_name: &'static str,
        pace: Pace,
        restore: impl FnMut(&T),
    ) -> Result<Self> {
        let log = journal::open(cx, journal_name)?;
        log.values().for_each(restore);
        let links = Links::new(cx, log);
        let pacer = Pacer::new(cx, pace);
        let role = if links.origin.node == HUB {
            Role::Hub(Hub::new(pacer))
        } else {
            Role::Leaf(Leaf::new(pacer, &links))
        };
        Ok(Self {
            cx: cx.clone(),
            links: RefCell::new(links),
            role: RefCell::new(role),
            changed: Notify::new(),
        })
    }

    /// Publishes a value to all other nodes. It is on the disk before any later message leaves this node.
    /// Returns `false`, and does nothing, if the node already has the value or a newer one.
    pub fn publish(&self, value: T) -> bool {
        let links = &mut *self.links.borrow_mut();
        if !links.add_own(&value) {
            return false;
        }
        match &mut *self.role.borrow_mut() {
            Role::Hub(hub) => hub.schedule_round(hub.pacer.plan().direct, links.now()),
            Role::Leaf(leaf) => _ = leaf.unsent_since.get_or_insert(links.now()),
        }
        self.changed.notify_one();
        true
    }

    /// Handles a message, and returns the values that are new to this node. Values arrive in any order.
    /// The message is ignored unless `sender` is another node of the cluster.
    pub fn receive(&self, sender: &str, gossip: Gossip<T>) -> Vec<T> {
        let links = &mut *self.links.borrow_mut();
        let Some(peer) = links.find_peer(sender) else {
            return Vec::new();
        };
        let (new_values, arrival) = links.receive(peer, gossip);
        match (&mut *self.role.borrow_mut(), arrival) {
            (Role::Hub(hub), Some(arrival)) => hub.receive(&arrival, links),
            (Role::Leaf(leaf), Some(arrival)) => leaf.receive(&arrival, links),
            // Without an `arrival`, the values were sent directly. Their sender may die before the hub has them too.
            (Role::Leaf(leaf), None) => leaf.relay_by(links.now() + 2 * REPAIR_ROUND),
            (Role::Hub(hub), None) => hub.schedule_round(None, links.now()),
        }
        self.changed.notify_one();
        new_values
    }

    /// Sends each message when it is due. Call this from the node's `background` method. It never returns.
    pub async fn run(&self) {
        self.cx.wait_for_cluster().await;
        loop {
            let pause = self.send_due_messages();
            _ = timeout(pause, self.changed.notified()).await;
        }
    }

    /// Returns the time until the next message is due. Every deadline follows from the node's state, so there
    /// are no timers to cancel.
    fn send_due_messages(&self) -> Duration {
        let links = &mut *self.links.borrow_mut();
        let next_deadline = match &mut *self.role.borrow_mut() {
            Role::Hub(hub) => hub.poll(links),
            Role::Leaf(leaf) => leaf.poll(links),
        };
        next_deadline.saturating_sub(links.now())
    }

    /// Returns the name of this run of the node.
    pub fn origin(&self) -> Origin {
        self.links.borrow().origin
    }
}

/// A node that sends its values to the hub.
struct Leaf {
    pacer: Pacer,
    /// When the oldest value that this node has not sent yet was published.
    unsent_since: Option<Time>,
    /// When to pass on the values that other leaves have sent here.
    relay_at: Option<Time>,
    /// The end of the log at the last flush.
    flushed: u64,
    flushed_at: Option<Time>,
    /// When the hub's next round will arrive, if this leaf should hold its values back for it.
    next_round: Option<Time>,
    /// Notices when the hub fails, and then turns to the other leaves.
    watch: Watch,
}

impl Leaf {
    fn new<T: Item>(pacer: Pacer, links: &Links<T>) -> Self {
        Self {
            pacer,
            unsent_since: None,
            relay_at: None,
            flushed: links.log.end(),
            flushed_at: None,
            next_round: None,
            watch: Watch::new(),
        }
    }

    /// Sends what is due, and returns when to call this again.
    fn poll<T: Item>(&mut self, links: &mut Links<T>) -> Time {
        if self.watch.is_stranded() {
            self.pacer.guess(links.round_trips.network());
        }
        if self.flush_at().is_some_and(|at| at <= links.now()) {
            self.flush(links, false);
        }
        let check_at = self.watch.poll(links);
        self.flush_at().map_or(check_at, |at| at.min(check_at))
    }

    fn flush_at(&self) -> Option<Time> {
        let own_values_at = self.unsent_since.map(|since| self.hold_until(since));
        own_values_at.into_iter().chain(self.relay_at).min()
    }

    /// Returns when to send a value that has waited here since `since`. A value that reaches the hub early
    /// only waits there. It might as well wait here, where later values can share its message.
    fn hold_until(&self, since: Time) -> Time {
        let plan = self.pacer.plan();
        if let Some(wait) = plan.direct {
            return since + wait;
        }
        let (Some(next_round), Some(lead)) = (self.next_round, plan.lead) else {
            return since;
        };
        // A message catches the round that arrives here one round trip later. The lead covers small delays.
        let ahead = self.pacer.round_trip() + lead;
        // The round for which this leaf has just flushed needs no second message.
        let earliest = self.flushed_at.map_or(since, |at| since.max(at + lead));
        let last_moment = next_tick(next_round, plan.round, earliest + ahead) - ahead;
        last_moment.min(since + plan.round)
    }

    fn relay_by(&mut self, deadline: Time) {
        self.relay_at = Some(self.relay_at.map_or(deadline, |at| at.min(deadline)));
    }

    /// Sends the new values to the hub, and this node's own values to all other leaves too if two hops are
    /// too slow. After a roll call, it sends a batch even without values.
    fn flush<T: Item>(&mut self, links: &mut Links<T>, is_roll_call: bool) {
        let now = links.now();
        let plan = self.pacer.plan();
        let waited = self.unsent_since.take().map(|since| now - since);
        self.relay_at = None;
        // After a change of plan, values may have waited too long for two hops.
        let is_overdue = plan
            .max_wait
            .is_some_and(|max_wait| waited > Some(max_wait + TIMER_DELAY));
        if plan.direct.is_some() || is_overdue {
            links.send_directly(self.flushed, self.watch.is_stranded());
        }
        self.flushed = links.log.end();
        self.flushed_at = Some(now);

        let has_news = links.has_news_for_hub();
        if self.watch.is_stranded() || !(has_news || is_roll_call) {
            return;
        }
        let may_wait = plan
            .max_wait
            .zip(waited)
            .map(|(max_wait, waited)| max_wait.saturating_sub(waited).into());
        links.send_news(HUB, &Note::Leaf { may_wait });
        if has_news {
            self.watch.expect_ack(links.log.end(), now + plan.round);
        }
    }

    /// Reacts to a batch, whose values are already in the log.
    fn receive<T: Item>(&mut self, arrival: &Arrival, links: &mut Links<T>) {
        let now = links.now();
        let was_stranded = self.watch.is_stranded();
        self.watch.receive(arrival, links);
        let Note::Hub(announcement) = &arrival.note else {
            if arrival.has_new_values {
                self.relay_by(self.hold_until(now));
            }
            return;
        };
        if self.watch.is_stranded() {
            return;
        }
        self.pacer.update(announcement.network, now);
        self.next_round = announcement.next.map(|next| now + next.into());
        if announcement.is_roll_call || was_stranded {
            self.flush(links, announcement.is_roll_call);
        }
    }
}

/// The node that relays the values of all others.
///
/// ```text
/// values:   x    x  x      x                          x
/// rounds:   1--------2--------3--------4 . . . . . .  5--------
///           at once  tick     tick     empty: idle    at once
/// ```
///
/// A busy hub sends its rounds on regular ticks. Each promises another, so the leaves notice if one is missing.
/// Once a promised round has nothing to carry, the hub is idle. No leaf expects the round after that, so it is a
/// *roll call*, to which every leaf must reply.
struct Hub {
    pacer: Pacer,
    /// When the values in the log, or the acknowledgements for them, must leave.
    due_at: Option<Time>,
    /// The time of the next regular round, and the interval of those after it.
    tick: Time,
    interval: Duration,
    /// Whether the leaves hold their values back for the regular rounds.
    are_leaves_holding: bool,
    /// When the leaves expect a round at the latest, even an empty one.
    promised_at: Time,
    /// Whether the leaves expect no round with values, because the last was empty or there has been none.
    is_idle: bool,
    /// The roll calls that have not ended yet, the oldest first.
    roll_calls: VecDeque<RollCall>,
}

impl Hub {
    /// Creates a hub that starts with a round. The leaves' replies measure the network.
    fn new(pacer: Pacer) -> Self {
        Self {
            interval: pacer.plan().round,
            pacer,
            due_at: Some(Time::ZERO),
            tick: Time::ZERO,
            are_leaves_holding: false,
            promised_at: Time::ZERO,
            is_idle: true,
            roll_calls: VecDeque::new(),
        }
    }

    /// Reacts to a batch, whose values are already in the log.
    fn receive<T: Item>(&mut self, arrival: &Arrival, links: &mut Links<T>) {
        let now = links.now();
        let was_direct = self.pacer.plan().direct.is_some();
        // The fastest replies come first, so the first measurement waits for all of them.
        let is_early = self.pacer.measured().is_none()
            && self
                .roll_calls
                .front()
                .is_some_and(|call| !call.is_complete(links));
        let network = links.round_trips.network().filter(|_| !is_early);
        self.pacer.update(network, now);
        if was_direct && network.is_some() && self.pacer.plan().direct.is_none() {
            // Until they hear that two hops fit, the leaves send every value to every node.
            self.schedule_round(Some(Duration::ZERO), now);
        }
        if arrival.kind == Kind::Ask {
            links.send_answer(arrival, Note::Hub(self.announcement(now)));
        }
        // Even values that the hub already had need a round, because it acknowledges them.
        let needs_ack = arrival.kind == Kind::News && arrival.has_values;
        if let Note::Leaf { may_wait } = arrival.note
            && (arrival.has_new_values || needs_ack)
        {
            self.schedule_round(may_wait.map(Duration::from), now);
        }
    }

    /// Makes sure that a round leaves within `may_wait`. That is normally the next regular round. But values
    /// that have just missed theirs get an extra round, and an idle hub does not wait at all.
    fn schedule_round(&mut self, may_wait: Option<Duration>, now: Time) {
        // Skip the ticks at which there was nothing to send.
        self.tick = next_tick(self.tick, self.interval, now);
        let plan = self.pacer.plan();
        let due_at = if self.is_idle {
            now
        } else if self.are_leaves_holding && self.tick <= now + plan.window {
            // The values were held back for this round.
            self.tick
        } else {
            self.tick.min(now + may_wait.unwrap_or(plan.round))
        };
        self.due_at = Some(self.due_at.map_or(due_at, |at| at.min(due_at)));
    }

    /// Sends what is due, and returns when to call this again.
    fn poll<T: Item>(&mut self, links: &mut Links<T>) -> Time {
        let now = links.now();
        if self.round_at() <= now {
            self.send_round(links);
        }
        while let Some(roll_call) = self.roll_calls.pop_front_if(|call| call.ends_at <= now) {
            roll_call.send_helpers(self.announcement(now), links);
        }
        let round_at = self.round_at();
        self.roll_calls
            .front()
            .map_or(round_at, |call| call.ends_at.min(round_at))
    }

    fn round_at(&self) -> Time {
        self.due_at
            .map_or(self.promised_at, |at| at.min(self.promised_at))
    }

    /// Sends each leaf the values that it has not been sent yet, and promises another round.
    fn send_round<T: Item>(&mut self, links: &mut Links<T>) {
        let now = links.now();
        let plan = self.pacer.plan();
        let was_idle = self.is_idle;
        self.is_idle = self.due_at.take().is_none();

        // An extra round must not move the regular round for which the leaves are holding values.
        if was_idle || !self.are_leaves_holding || self.tick <= now {
            self.tick = now + plan.round;
            self.interval = plan.round;
            self.are_leaves_holding = self
                .pacer
                .should_hold(links.log.end(), links.leaves().len());
        }
        self.promised_at = if self.is_idle {
            now + heartbeat_interval(links.leaves().len())
        } else {
            self.tick.max(now + MIN_PROMISE)
        };

        let is_roll_call = was_idle && !self.is_idle;
        if is_roll_call {
            self.roll_calls.push_back(RollCall::begin(links));
        }
        let note = Note::Hub(Announcement {
            is_roll_call,
            ..self.announcement(now)
        });
        for leaf in links.leaves() {
            links.send_news(leaf, &note);
        }
    }

    fn announcement(&self, now: Time) -> Announcement {
        let next = next_tick(self.tick, self.interval, now) - now;
        Announcement {
            within: self.promised_at.saturating_sub(now).into(),
            next: (self.are_leaves_holding && !self.is_idle).then(|| next.into()),
            network: self.pacer.measured(),
            is_roll_call: false,
            unreached: Vec::new(),
        }
    }
}
