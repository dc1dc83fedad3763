//! The hardened solution: one versioned key per node, group commit, and refreshes on demand.
//!
//! Each node stores the total of its own clients' adds under its own key. This is its [`share`], and
//! the counter is the sum of all shares. Three techniques keep the message count low and reads fresh:
//!
//! - **Group commit.** One request to seq-kv is in flight at a time, and it stores all waiting adds.
//! - **Cached reads.** A node refreshes the other shares once per period, together with a request that
//!   it makes anyway, and only while clients are reading.
//! - **A write before each refresh.** seq-kv never shows a node a state from before its last write. A
//!   node therefore updates its own key first, and then reads the others.
//!
//! Read `share` first. In this file, `add` and `read` handle clients, and `round` talks to seq-kv.

pub mod share;

use std::collections::BTreeMap;

use glomers::prelude::*;
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio::time::sleep_until;

use crate::hardened::share::Share;
use crate::steps::node::{Reply, Request};

/// When an add is acknowledged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ack {
    /// After seq-kv has stored the add. The write starts immediately, and an acknowledged add survives a crash.
    SeqKv,
    /// Immediately. The add is stored within one period, so a crash loses the adds that are not stored yet.
    Local,
}

impl Ack {
    /// Returns the refresh period that keeps challenge 4 within its limit on messages per operation. A shorter period
    /// exceeds the limit, and a longer one makes reads staler. DESIGN.md derives the values.
    pub fn period(self) -> Duration {
        match self {
            Ack::SeqKv => Duration::from_millis(1500),
            Ack::Local => Duration::from_secs(3),
        }
    }
}

/// A node of the hardened grow-only counter.
///
/// A read includes every add that was in seq-kv two periods earlier, and every add that this node has acknowledged.
/// With a period of zero, a read includes every add that was in seq-kv when the read arrived.
pub struct GCounter {
    ack: Ack,
    /// The age at which the cached shares are refreshed along with the next write. At twice this age, reads wait for a
    /// refresh.
    period: Duration,
    /// Sum of the adds of this incarnation, stored or not.
    added: Cell<u128>,
    /// Total that this node stored in earlier incarnations.
    inherited: Cell<u128>,
    /// This node's share, as it is stored in seq-kv.
    own: Cell<Share>,
    /// The other nodes' shares, as of the last refresh.
    others: RefCell<BTreeMap<NodeId, Share>>,
    reads: Reads,
    /// Wakes the background loop for a waiting client.
    demand: Notify,
    progress: Cell<Progress>,
    /// Notifies waiting clients of progress. `Notify` wakes them in FIFO order, as deterministic simulation requires. A
    /// `watch` channel would wake them in random order.
    progressed: Notify,
}

/// The state that a node reports to Eddy's live view and player.
#[derive(Serialize)]
struct ShownState {
    value: u128,
    /// The part of this node's adds that a crash would lose.
    not_stored: u128,
    shares: BTreeMap<NodeId, u128>,
}

/// The state that determines whether a refresh is needed.
#[derive(Default)]
struct Reads {
    /// Whether a client has read since the last refresh began.
    seen: Cell<bool>,
    /// Whether a client waits for a refresh that has not begun.
    waiting: Cell<bool>,
    /// The most recently started refresh.
    begun: Cell<Refresh>,
}

/// A refresh of the other shares. It reads everything that was in seq-kv when it began.
#[derive(Clone, Copy, Default)]
struct Refresh {
    number: u64,
    begun_at: Option<Instant>,
}

/// The progress of the background loop.
#[derive(Clone, Copy, Default)]
struct Progress {
    /// The part of `added` that is stored.
    stored: u128,
    /// The most recently completed refresh.
    refresh: Refresh,
}

impl GCounter {
    /// Returns a node that has not yet read what it stored in earlier incarnations.
    pub fn new(ack: Ack, period: Duration) -> Self {
        Self {
            ack,
            period,
            added: Cell::new(0),
            inherited: Cell::new(0),
            own: Cell::default(),
            others: RefCell::default(),
            reads: Reads::default(),
            demand: Notify::new(),
            progress: Cell::default(),
            progressed: Notify::new(),
        }
    }

    async fn add(&self, delta: u64) {
        if delta == 0 {
            return; // Nothing to store.
        }
        let added = self.added.get() + u128::from(delta);
        self.added.set(added);
        self.demand.notify_one();
        if self.ack == Ack::SeqKv {
            self.wait_for(|progress| progress.stored >= added).await;
        }
    }

    async fn read(&self) -> u128 {
        self.reads.seen.set(true);
        let last = self.progress.get().refresh;
        if self.age(last) >= 2 * self.period {
            let begun = self.reads.begun.get();
            let next = if self.age(begun) < 2 * self.period {
                begun.number // A recent enough refresh is in flight.
            } else {
                self.reads.waiting.set(true);
                self.demand.notify_one();
                begun.number + 1
            };
            self.wait_for(|progress| progress.refresh.number >= next)
                .await;
        }
        self.sum()
    }

    /// Returns the time since a refresh began.
    fn age(&self, refresh: Refresh) -> Duration {
        refresh.begun_at.map_or(Duration::MAX, |at| at.elapsed())
    }

    fn sum(&self) -> u128 {
        let own = match self.ack {
            // Count only stored adds, because a crash may still lose the others.
            Ack::SeqKv => self.own.get().total,
            Ack::Local => self.inherited.get() + self.added.get(),
        };
        let others = self.others.borrow();
        own + others.values().map(|share| share.total).sum::<u128>()
    }

    /// Reports the value of the counter and all known shares.
    fn show(&self, cx: &Context) {
        cx.show(|| {
            let mut shares = BTreeMap::from([(cx.id().into(), self.own.get().total)]);
            let others = self.others.borrow();
            shares.extend(
                others
                    .iter()
                    .map(|(node, share)| (node.clone(), share.total)),
            );
            ShownState {
                value: self.sum(),
                not_stored: self.added.get() - self.progress.get().stored,
                shares,
            }
        });
    }

    async fn wait_for(&self, reached: impl Fn(Progress) -> bool) {
        loop {
            let progressed = self.progressed.notified();
            if reached(self.progress.get()) {
                return;
            }
            progressed.await;
        }
    }

    fn update_progress(&self, change: impl FnOnce(&mut Progress)) {
        let mut progress = self.progress.get();
        change(&mut progress);
        self.progress.set(progress);
        self.progressed.notify_waiters();
    }

    /// Waits until a client needs a round. With [`Ack::Local`], adds are held back until `store_at`.
    async fn demand(&self, store_at: Instant) {
        while !self.reads.waiting.get() {
            let adds = self.added.get() > self.progress.get().stored;
            if adds && self.ack == Ack::SeqKv {
                return;
            }
            tokio::select! {
                biased;
                () = sleep_until(store_at), if adds => return,
                () = self.demand.notified() => {}
            }
        }
    }

    /// Stores all pending adds. Also refreshes the other shares if a read is waiting, or if clients are reading and the
    /// last refresh is at least one period old.
    async fn round(&self, cx: &Context) {
        let begun = self.reads.begun.get();
        let due = self.reads.seen.get() && self.age(begun) >= self.period;
        let refresh = (due || self.reads.waiting.get()).then(|| Refresh {
            number: begun.number + 1,
            begun_at: Some(Instant::now()),
        });
        if let Some(refresh) = refresh {
            self.reads.begun.set(refresh);
            self.reads.seen.set(false);
            self.reads.waiting.set(false);
        }
        let added = self.added.get();
        // Write a new version even if there are no adds, so that the following reads from seq-kv are not stale.
        let own = self.own.get().followed_by(self.inherited.get() + added);
        share::replace(self.own.get(), own, cx).await;
        self.own.set(own);
        self.update_progress(|progress| progress.stored = added);
        if let Some(refresh) = refresh {
            self.read_others(cx).await;
            self.update_progress(|progress| progress.refresh = refresh);
        }
    }

    async fn read_others(&self, cx: &Context) {
        let mut reads = JoinSet::new();
        for node in cx.peers() {
            let (node, cx) = (node.clone(), cx.clone());
            reads.spawn_local(async move { (share::of(&node, &cx).await, node) });
        }
        while let Some(read) = reads.join_next().await {
            let (share, node) = read.expect("reading a share does not panic");
            let mut others = self.others.borrow_mut();
            let known = others.entry(node).or_default();
            *known = (*known).max(share);
        }
    }
}

impl Node for GCounter {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Reply> {
        match request {
            Request::Add { delta } => {
                self.add(delta).await;
                self.show(cx);
                Ok(Reply::AddOk {})
            }
            Request::Read => Ok(Reply::ReadOk {
                value: self.read().await,
            }),
        }
    }

    async fn background(&self, cx: &Context) {
        let own = share::take_over(cx).await;
        self.inherited.set(own.total);
        self.own.set(own);
        let mut store_at = Instant::now();
        loop {
            self.demand(store_at).await;
            store_at = Instant::now() + self.period;
            self.round(cx).await;
            self.show(cx);
        }
    }
}
