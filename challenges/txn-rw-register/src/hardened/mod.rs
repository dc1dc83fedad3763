//! The hardened solution to the `txn-rw-register` workload. This solution tolerates node restarts.
//!
//! A transaction's *write set* contains its last write to each register. In periodic rounds, nodes send each other
//! their new write sets. A node writes each write set to its disk before any client or peer learns of it.
//!
//! Each register holds the value with the latest timestamp, so a node's state depends only on which write sets it has
//! received. Three properties follow:
//!
//! * Nodes with the same write sets have the same values, regardless of the order of arrival.
//! * A transaction sees each write set entirely or not at all. If T2 reads one of T1's writes, then T2 also sees T1's
//!   other writes, or newer values.
//! * A transaction's timestamp is later than the timestamp of every value that it may have read, so transactions
//!   cannot read from each other in a cycle.
//!
//! This is *read atomic* isolation, which is slightly stronger than monotonic atomic view. `DESIGN.md` explains which
//! anomalies this level permits, and why a system that stays available under a partition cannot do much better.

mod integer;
mod micro_op;
pub(crate) mod store;
mod timestamp;

use std::cell::RefCell;

use dissemination::{Dissemination, Gossip, Item, Origin, Pace};
use glomers::prelude::*;

use crate::hardened::micro_op::{MicroOp, execute, write_set};
use crate::hardened::store::{Key, Store, Write};
use crate::hardened::timestamp::{Clock, Timestamp};

/// The default time between two replication rounds. At this interval, a cluster of two nodes sends about 40 messages
/// per second, regardless of the number of transactions.
pub const ROUND: Duration = Duration::from_millis(50);

/// A request from a client or another node.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Request {
    /// Executes a transaction.
    Txn {
        /// The transaction's reads and writes, in order.
        txn: Vec<MicroOp>,
    },
    /// Carries write sets from other nodes.
    Gossip(Gossip<WriteSet>),
}

/// A reply to a client.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub(crate) enum Reply {
    /// The transaction has committed.
    TxnOk {
        /// The reads and writes from the request. Each read now holds its result.
        txn: Vec<MicroOp>,
    },
}

/// The writes of one transaction. Nodes replicate them as a unit.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct WriteSet {
    timestamp: Timestamp,
    /// The last value written to each register.
    writes: Vec<Write>,
}

impl WriteSet {
    fn apply(&self, store: &mut Store, clock: &Clock) {
        // Any transaction that can read these writes must get a later timestamp.
        clock.observe(self.timestamp.time);
        store.apply(self.timestamp, &self.writes);
    }
}

/// A write set is kept and sent, always as a whole, until later ones have overwritten all of its registers.
impl Item for WriteSet {
    type Key = Key;
    type Version = Timestamp;
    type Legacy = LegacyWriteSet;

    fn keys(&self) -> impl Iterator<Item = Key> {
        self.writes.iter().map(|(key, _)| *key)
    }

    fn version(&self) -> Timestamp {
        self.timestamp
    }

    fn from_legacy(legacy: LegacyWriteSet, origin: Origin, _: u64) -> Self {
        let time = legacy.at;
        Self {
            timestamp: Timestamp { time, origin },
            writes: legacy.writes,
        }
    }
}

/// A write set as release 0.3.0 stored it.
#[derive(Deserialize)]
pub(crate) struct LegacyWriteSet {
    at: u64,
    writes: Vec<Write>,
}

/// A node that executes transactions without waiting for other nodes.
pub(crate) struct Registers {
    store: RefCell<Store>,
    clock: Clock,
    dissemination: Dissemination<WriteSet>,
}

impl Registers {
    /// Creates a node with the write sets on its disk. It replicates new ones once per `round`.
    pub(crate) fn open(cx: &Context, round: Duration) -> Result<Self> {
        let mut store = Store::default();
        let clock = Clock::default();
        let restore = |write_set: &WriteSet| write_set.apply(&mut store, &clock);
        let dissemination =
            Dissemination::open(cx, "txn-rw-register", Pace::Rounds(round), restore)?;
        Ok(Self {
            store: RefCell::new(store),
            clock,
            dissemination,
        })
    }

    /// Executes a transaction: fills in its reads and commits its writes. This method is synchronous, so transactions
    /// cannot interleave.
    fn execute(&self, txn: &mut [MicroOp], wall_clock: Duration) {
        let mut store = self.store.borrow_mut();
        let writes = write_set(execute(txn, &store));
        if writes.is_empty() {
            return;
        }
        let timestamp = Timestamp {
            time: self.clock.tick(wall_clock),
            origin: self.dissemination.origin(),
        };
        let write_set = WriteSet { timestamp, writes };
        write_set.apply(&mut store, &self.clock);
        self.dissemination.publish(write_set);
    }

    /// Applies the write sets of other nodes.
    fn apply_gossip(&self, sender: &str, gossip: Gossip<WriteSet>) {
        let mut store = self.store.borrow_mut();
        for write_set in self.dissemination.receive(sender, gossip) {
            write_set.apply(&mut store, &self.clock);
        }
    }
}

impl Node for Registers {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        let reply = match request {
            Request::Txn { mut txn } => {
                self.execute(&mut txn, cx.wall_clock());
                Some(Reply::TxnOk { txn })
            }
            Request::Gossip(gossip) => {
                cx.refuse_clients()?;
                self.apply_gossip(cx.sender(), gossip);
                None
            }
        };
        self.store.borrow().report_state(cx);
        Ok(reply)
    }

    async fn background(&self, _: &Context) {
        self.dissemination.run().await;
    }
}
