//! The hardened solution: write sets are replicated in rounds, and a restarted node gets them again.
//!
//! The state of a node is a function of the *set* of write sets that it has received: for each register, the value with the
//! latest timestamp. Three properties follow.
//!
//! * Nodes with the same write sets have the same values, in whatever order they received them.
//! * A transaction reads from a state that contains each write set as a whole or not at all. If it
//!   reads one value of a transaction, it reads nothing older than that transaction's other values.
//! * A timestamp is later than those of all values that its transaction may have read, so transactions
//!   do not read from each other in a cycle.
//!
//! This is *read atomic* isolation, one level above monotonic atomic view. DESIGN.md explains which anomalies it permits,
//! and why a system that stays available under a partition can forbid few others.

pub(crate) mod integer;
pub mod micro_op;
pub mod store;
pub(crate) mod timestamp;

use std::cell::RefCell;

use dissemination::{Dissemination, Gossip, Item, Windows};
use glomers::prelude::*;

use crate::hardened::micro_op::execute;
use crate::hardened::store::Store;
use crate::hardened::timestamp::{Clock, Timestamp};
use crate::steps::write_sets::write_set;
use crate::{Key, MicroOp, Write};

/// Interval of the rounds in which write sets travel, by default. Two nodes then exchange about 40
/// messages per second, however many transactions there are.
pub const ROUND_INTERVAL: Duration = Duration::from_millis(50);

/// A request of a client or of another node.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// Executes a transaction.
    Txn {
        /// Its reads and writes, in order.
        txn: Vec<MicroOp>,
    },
    /// Carries write sets of other nodes.
    Gossip(Gossip<WriteSet>),
}

/// A reply to a client.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    /// Replies to a committed transaction.
    TxnOk {
        /// The same reads and writes, with the values of the reads.
        txn: Vec<MicroOp>,
    },
}

/// The writes of a transaction: the unit that nodes exchange.
#[derive(Clone, Serialize, Deserialize)]
pub struct WriteSet {
    /// The time of the transaction's timestamp.
    at: u64,
    /// The last value written to each register.
    writes: Vec<Write>,
}

impl Item for WriteSet {
    type Key = Key;

    /// Returns the registers. Once later write sets of the same origin, whose timestamps are later too,
    /// have overwritten all of them, the write set is no longer sent. A node that misses it has the
    /// values after it, and still has only whole write sets.
    fn keys(&self) -> Vec<Key> {
        self.writes.iter().map(|(key, _)| *key).collect()
    }
}

/// A node that executes transactions without communication.
pub struct Registers {
    store: RefCell<Store>,
    clock: Clock,
    dissemination: Dissemination<WriteSet>,
}

impl Registers {
    /// Returns a node without data, whose write sets travel in rounds of this interval.
    pub fn new(cx: &Context, round_interval: Duration) -> Self {
        Self {
            store: RefCell::default(),
            clock: Clock::default(),
            dissemination: Dissemination::new(cx, Windows::every(round_interval)),
        }
    }

    /// Executes a transaction: fills in its reads and commits its writes. Nothing is awaited, so no
    /// other transaction runs in between.
    fn execute(&self, txn: &mut [MicroOp], wall_clock: Duration) {
        let mut store = self.store.borrow_mut();
        let writes = write_set(execute(txn, &store));
        if writes.is_empty() {
            return;
        }
        let write_set = WriteSet {
            at: self.clock.tick(wall_clock),
            writes,
        };
        let timestamp = Timestamp {
            at: write_set.at,
            origin: self.dissemination.origin(),
        };
        store.apply(timestamp, &write_set.writes);
        self.dissemination.publish(write_set);
    }

    /// Applies the write sets of other nodes.
    fn apply(&self, sender: &str, gossip: Gossip<WriteSet>) {
        let mut store = self.store.borrow_mut();
        for (origin, WriteSet { at, writes }) in self.dissemination.handle(sender, gossip) {
            // A transaction that can read this gets a later timestamp.
            self.clock.observe(at);
            store.apply(Timestamp { at, origin }, &writes);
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
                self.apply(cx.sender(), gossip);
                None
            }
        };
        self.store.borrow().show(cx);
        Ok(reply)
    }

    async fn background(&self, cx: &Context) {
        self.dissemination.run(cx).await;
    }
}
