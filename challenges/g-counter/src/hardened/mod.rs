//! The hardened (fault-tolerant) g-counter. It keeps its state in seq-kv, Maelstrom's sequentially consistent key-value
//! store.
//!
//! Each node sums the deltas of the `add` requests that it receives, and stores the total under its own key. That total
//! is the node's *share* (module `share`), and the counter is the sum of all shares. Three techniques keep the
//! message count low and the reads fresh:
//!
//! - **Group commit.** A node has at most one write to seq-kv in flight. Each write stores all the adds that are
//!   waiting.
//! - **Cached reads.** A node caches the other nodes' shares. While clients are reading, the node *refreshes* the cache
//!   before it is more than one *period* old. The period is configurable.
//! - **A write before each refresh.** A read from seq-kv may be stale, but it reflects everything that happened before
//!   the reader's own last write. A refresh is therefore as old as the write before it. A busy node has just stored an
//!   add, so only an idle node needs an extra write.
//!
//! With [`Ack::Local`], a node acknowledges an add once its own journal has it (module `record`), and writes to seq-kv
//! only once per period.
//!
//! Start with module `share`. In this file, `add` and `read` serve clients, and `run_writes` and `run_refreshes` talk to
//! seq-kv.

mod protocol;
mod record;
mod share;

use std::collections::BTreeMap;

use glomers::prelude::*;
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio::time::{timeout, timeout_at};

use crate::hardened::protocol::{Reply, Request};
use crate::hardened::record::Record;
use crate::hardened::share::Share;

/// How long a request waits for seq-kv. It is just below the clients' timeout of 5 s, after which nobody would read the
/// error. A shorter wait would fail requests that a slow store can still serve.
const REQUEST_TIMEOUT: Duration = Duration::from_millis(4900);

/// The point at which an add is acknowledged to the client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ack {
    /// After seq-kv has stored the add. The write starts immediately, and an acknowledged add survives a crash.
    SeqKv,
    /// After the node's disk has the add, which seq-kv gets up to one period later. An acknowledged add survives a crash,
    /// but until then not the loss of that disk.
    Local,
}

impl Ack {
    /// Returns the refresh period for this mode. A shorter period would exceed the target number of messages per
    /// operation for Fly.io's challenge 4. A longer period would make reads staler than our goal. DESIGN.md derives
    /// the values.
    pub fn period(self) -> Duration {
        match self {
            Ack::SeqKv => Duration::from_millis(1300),
            Ack::Local => Duration::from_millis(600),
        }
    }
}

/// The settings of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Options {
    /// When an add is acknowledged.
    pub ack: Ack,
    /// The age at which the cached shares are refreshed, while clients are reading. With zero, every read refreshes them.
    pub period: Duration,
}

impl Options {
    /// Returns the settings for `ack`, with the [period](Ack::period) that suits it.
    pub fn for_ack(ack: Ack) -> Self {
        Self {
            ack,
            period: ack.period(),
        }
    }
}

impl Default for Options {
    fn default() -> Self {
        Self::for_ack(Ack::SeqKv)
    }
}

/// A node of the hardened grow-only counter.
///
/// A read includes every add that this node has acknowledged, and every add that seq-kv stored at least two periods
/// before the read. With a period of zero, a read therefore includes every add that was in seq-kv when the read
/// arrived.
///
/// A request fails if it has waited 4.9 s for seq-kv. The error of an add is indefinite, because the node keeps trying
/// to store the add.
pub struct GCounter {
    ack: Ack,
    /// The refresh period. Cached shares that are one period old are due for a refresh in the background. If the
    /// shares are two periods old, reads wait for a refresh.
    period: Duration,
    /// The sum of all adds, stored or not, that this node has received beyond `recovered_total`.
    added_total: Cell<u128>,
    /// The total of this node's share before this process started, in seq-kv or else in the journal.
    recovered_total: Cell<u128>,
    /// This node's share, as it is stored in seq-kv.
    own_share: Cell<Share>,
    /// When this node began its latest write to seq-kv.
    last_write_at: Cell<Instant>,
    /// The other nodes' shares, as of the last refresh.
    peer_shares: RefCell<BTreeMap<NodeId, Share>>,
    read_state: ReadState,
    /// Wakes `run_writes` when there is a new add, or a read that needs a refresh now or later.
    work_signal: Notify,
    progress: Cell<Progress>,
    /// Wakes `run_refreshes` and the waiting requests when `progress` changes. `Notify` wakes them in FIFO order, which keeps simulations
    /// deterministic. A `watch` channel would wake them in random order.
    progress_signal: Notify,
}

/// A summary of the node's state, which the test harness Eddy displays.
#[derive(Serialize)]
struct DisplayState {
    value: u128,
    /// The sum of the adds that seq-kv does not have yet.
    not_stored: u128,
    shares: BTreeMap<NodeId, u128>,
}

/// The state that determines whether a refresh is needed.
#[derive(Default)]
struct ReadState {
    /// Whether a client has read since the latest refresh became half a period old.
    has_recent_read: Cell<bool>,
    /// Whether a read is waiting for a refresh that has not started yet.
    has_waiting_read: Cell<bool>,
    /// The most recently started refresh.
    latest_refresh: Cell<Refresh>,
}

/// One refresh of the cached shares. It observes every write that seq-kv had applied before the time `as_of`.
#[derive(Clone, Copy, Default)]
struct Refresh {
    /// The sequence number. The first refresh has number 1.
    number: u64,
    /// When the node began its last write before this refresh. `None` means that there has been no refresh yet.
    as_of: Option<Instant>,
}

/// The progress of the background loops.
#[derive(Clone, Copy, Default)]
struct Progress {
    /// The part of `added_total` that is stored.
    stored_total: u128,
    /// The latest refresh whose write is complete, and which may therefore read the other shares.
    ready_refresh: Refresh,
    /// The most recently completed refresh.
    refresh: Refresh,
}

impl GCounter {
    /// Creates a node. The node loads its stored share from seq-kv when its background task starts.
    ///
    /// # Errors
    ///
    /// With [`Ack::Local`], returns an error if the journal cannot be opened.
    pub fn new(cx: &Context, Options { ack, period }: Options) -> Result<Self> {
        let record = match ack {
            Ack::SeqKv => Record::default(),
            Ack::Local => Record::recover(cx)?,
        };
        Ok(Self {
            ack,
            period,
            added_total: Cell::new(record.early),
            recovered_total: Cell::new(record.total),
            own_share: Cell::default(),
            last_write_at: Cell::new(Instant::now()),
            peer_shares: RefCell::default(),
            read_state: ReadState::default(),
            work_signal: Notify::new(),
            progress: Cell::default(),
            progress_signal: Notify::new(),
        })
    }

    async fn add(&self, delta: u64, cx: &Context) {
        if delta == 0 {
            return; // Nothing to store.
        }
        let added_total = self.added_total.get() + u128::from(delta);
        self.added_total.set(added_total);
        self.work_signal.notify_one();
        match self.ack {
            Ack::SeqKv => {
                self.wait_for(|progress| progress.stored_total >= added_total)
                    .await;
            }
            Ack::Local => self.record().store(cx),
        }
    }

    /// Returns the sum of all adds that this node has received, stored or not.
    fn own_total(&self) -> u128 {
        self.recovered_total.get() + self.added_total.get()
    }

    fn record(&self) -> Record {
        // No stored share has version 0.
        let is_share_known = self.own_share.get().version > 0;
        let early = if is_share_known {
            0
        } else {
            self.added_total.get()
        };
        let total = self.own_total() - early;
        Record { total, early }
    }

    async fn read(&self) -> u128 {
        let latest_refresh = self.read_state.latest_refresh.get();
        // A read of young shares asks for no refresh, because its client may be gone by the time that one is due.
        if self.refresh_age(latest_refresh) >= self.period / 2 {
            self.read_state.has_recent_read.set(true);
            self.work_signal.notify_one();
        }
        let is_latest_too_old = self.refresh_age(latest_refresh) >= self.max_refresh_age();
        if is_latest_too_old {
            self.read_state.has_waiting_read.set(true);
        }
        if is_latest_too_old || self.refresh_age(self.progress.get().refresh) >= 2 * self.period {
            let required_number = latest_refresh.number + u64::from(is_latest_too_old);
            self.wait_for(|progress| progress.refresh.number >= required_number)
                .await;
        }
        self.sum()
    }

    /// Returns the age at which a refresh can no longer serve a new read.
    fn max_refresh_age(&self) -> Duration {
        match self.ack {
            Ack::SeqKv => 2 * self.period,
            // An add has spent up to one period at its own node, so a read accepts no refresh that is overdue.
            Ack::Local => self.period,
        }
    }

    /// Returns the age of the shares that a refresh reads, or `Duration::MAX` if there has been no refresh yet.
    fn refresh_age(&self, refresh: Refresh) -> Duration {
        refresh.as_of.map_or(Duration::MAX, |at| at.elapsed())
    }

    fn sum(&self) -> u128 {
        let own_total = match self.ack {
            // Count only stored adds, because a crash could lose the rest.
            Ack::SeqKv => self.own_share.get().total,
            Ack::Local => self.own_total(),
        };
        let peer_shares = self.peer_shares.borrow();
        own_total + peer_shares.values().map(|share| share.total).sum::<u128>()
    }

    /// Reports the counter's value and all known shares, so that Eddy can display them.
    fn show(&self, cx: &Context) {
        cx.show(|| {
            let mut shares = BTreeMap::from([(cx.id().into(), self.own_share.get().total)]);
            let peer_shares = self.peer_shares.borrow();
            shares.extend(
                peer_shares
                    .iter()
                    .map(|(node, share)| (node.clone(), share.total)),
            );
            DisplayState {
                value: self.sum(),
                not_stored: self.own_total() - self.own_share.get().total,
                shares,
            }
        });
    }

    async fn wait_for(&self, condition: impl Fn(Progress) -> bool) {
        loop {
            let notification = self.progress_signal.notified();
            if condition(self.progress.get()) {
                return;
            }
            notification.await;
        }
    }

    fn update_progress(&self, change: impl FnOnce(&mut Progress)) {
        let mut progress = self.progress.get();
        change(&mut progress);
        self.progress.set(progress);
        self.progress_signal.notify_waiters();
    }

    /// Returns when the waiting adds must be stored, or `None` if there are none.
    fn store_deadline(&self) -> Option<Instant> {
        let has_unstored_adds = self.own_total() > self.own_share.get().total;
        has_unstored_adds.then(|| match self.ack {
            Ack::SeqKv => self.last_write_at.get(),
            Ack::Local => self.last_write_at.get() + self.period,
        })
    }

    /// Returns when the next refresh must start, or `None` if no read has asked for one.
    fn refresh_deadline(&self) -> Option<Instant> {
        if self.read_state.has_waiting_read.get() {
            return Some(Instant::now());
        }
        let as_of = self.read_state.latest_refresh.get().as_of?;
        let has_recent_read = self.read_state.has_recent_read.get();
        has_recent_read.then(|| as_of + self.period)
    }

    /// Waits until it is time to store adds or to refresh.
    async fn wait_for_work(&self) {
        loop {
            let deadlines = [self.store_deadline(), self.refresh_deadline()];
            match deadlines.into_iter().flatten().min() {
                Some(deadline) if deadline <= Instant::now() => return,
                Some(deadline) => _ = timeout_at(deadline, self.work_signal.notified()).await,
                None => self.work_signal.notified().await,
            }
        }
    }

    /// Loads this node's share, and fences off any late writes from its previous process.
    async fn take_over_share(&self, cx: &Context) {
        self.last_write_at.set(Instant::now());
        let own_share = share::take_over(cx).await;
        self.recovered_total
            .update(|total| total.max(own_share.total));
        self.own_share.set(own_share);
        if self.ack == Ack::Local {
            self.record().store(cx);
            // Adds from before a crash have waited long enough, and the next crash may come within a period.
            if self.store_deadline().is_some() {
                self.last_write_at.set(Instant::now());
                self.store_own_share(cx).await;
            }
        }
    }

    /// Makes all writes to seq-kv, one at a time.
    async fn run_writes(&self, cx: &Context) {
        loop {
            // A read that has waited for the last write cannot afford another, if the network is slow.
            if self.read_state.has_waiting_read.get()
                && self.last_write_at.get().elapsed() < self.max_refresh_age()
            {
                let refresh = self.begin_refresh();
                self.update_progress(|progress| progress.ready_refresh = refresh);
            }
            self.wait_for_work().await;
            self.write_if_due(cx).await;
            self.show(cx);
        }
    }

    /// Reads the other shares after the write of each refresh. The next write goes ahead meanwhile, because on a slow
    /// network, its adds cannot afford another round trip.
    async fn run_refreshes(&self, cx: &Context) {
        loop {
            self.wait_for(|progress| progress.ready_refresh.number > progress.refresh.number)
                .await;
            let refresh = self.progress.get().ready_refresh;
            self.refresh_peer_shares(cx).await;
            self.update_progress(|progress| progress.refresh = refresh);
            self.show(cx);
        }
    }

    /// Stores the waiting adds and begins a refresh, each if it is due.
    async fn write_if_due(&self, cx: &Context) {
        let now = Instant::now();
        let is_due = |deadline: Option<Instant>| deadline.is_some_and(|at| at <= Instant::now());
        let is_refresh_due = is_due(self.refresh_deadline());
        // A refresh that relies on an old write is soon due again. Beyond a quarter of a period, a new write is cheaper.
        let is_last_write_old = now - self.last_write_at.get() >= self.period / 4;
        let must_write = is_due(self.store_deadline()) || (is_refresh_due && is_last_write_old);
        if must_write {
            self.last_write_at.set(now);
        }
        let refresh = is_refresh_due.then(|| self.begin_refresh());
        if must_write {
            self.store_own_share(cx).await;
        }
        if let Some(refresh) = refresh {
            self.update_progress(|progress| progress.ready_refresh = refresh);
        }
    }

    /// Records the start of a refresh, which serves all reads so far.
    fn begin_refresh(&self) -> Refresh {
        let refresh = Refresh {
            number: self.read_state.latest_refresh.get().number + 1,
            as_of: Some(self.last_write_at.get()),
        };
        self.read_state.latest_refresh.set(refresh);
        self.read_state.has_recent_read.set(false);
        self.read_state.has_waiting_read.set(false);
        refresh
    }

    /// Writes a new version of this node's share, which includes all waiting adds, if there are any.
    async fn store_own_share(&self, cx: &Context) {
        let added_total = self.added_total.get();
        let old_share = self.own_share.get();
        let new_share = old_share.next_version(self.own_total());
        share::replace(old_share, new_share, cx).await;
        self.own_share.set(new_share);
        self.update_progress(|progress| progress.stored_total = added_total);
    }

    async fn refresh_peer_shares(&self, cx: &Context) {
        let mut read_tasks = JoinSet::new();
        for node in cx.peers() {
            let node = node.clone();
            let cx = cx.clone();
            read_tasks.spawn_local(async move { (share::read_share(&node, &cx).await, node) });
        }
        while let Some(result) = read_tasks.join_next().await {
            let (share, node) = result.expect("reading a share does not panic");
            let mut peer_shares = self.peer_shares.borrow_mut();
            let cached_share = peer_shares.entry(node).or_default();
            *cached_share = (*cached_share).max(share);
        }
    }
}

impl Node for GCounter {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Reply> {
        let reply = match request {
            Request::Add { delta } => {
                let outcome = timeout(REQUEST_TIMEOUT, self.add(delta, cx)).await;
                self.show(cx);
                outcome.map(|()| Reply::AddOk {}).map_err(|_| {
                    Error::timeout("seq-kv is not answering; the add may still be stored")
                })
            }
            Request::Read => timeout(REQUEST_TIMEOUT, self.read())
                .await
                .map(|value| Reply::ReadOk { value })
                .map_err(|_| Error::temporarily_unavailable("seq-kv is not answering")),
        };
        reply.inspect_err(|error| cx.log(&format!("a request failed: {error}")))
    }

    async fn background(&self, cx: &Context) {
        cx.wait_for_cluster().await;
        self.take_over_share(cx).await;
        tokio::join!(biased; self.run_writes(cx), self.run_refreshes(cx));
    }
}
