//! A PN-Counter in one file: a state-based CRDT.
//!
//! Every node keeps the total of its own clients' additions. The counter is the sum of all totals.
//! At a fixed interval, a node sends all known totals to the other nodes. Each total has a single
//! writer and a *version* number, and merging keeps the higher version. Merging is commutative,
//! associative and idempotent, so the replicas converge in any delivery order.
//!
//! The textbook PN-Counter is a pair of G-Counters, one for increments and one for decrements. Both
//! only grow, so the greater value is the later one. A signed total can also shrink, so here the
//! version tells which is later. The two designs converge to the same sum.
//!
//! The counter tolerates partitions, pauses, crashes, and lost, duplicated or reordered messages.
//! However, a crash loses the additions that no other node has received. Each *incarnation* (one
//! run of a node) has its own total, so a restart overwrites nothing, but makes the state grow.

use std::collections::BTreeMap;

use glomers::prelude::*;

/// The time between gossip rounds. An addition reaches all nodes within one interval plus one
/// network delay, so a longer interval saves messages but makes reads staler.
const GOSSIP_INTERVAL: Duration = Duration::from_millis(600);

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    Add { delta: i64 },
    Read,
    Gossip(Gossip),
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    AddOk,
    ReadOk { value: i128 },
}

/// The message between nodes. It gets no reply.
#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename = "gossip")]
pub struct Gossip {
    totals: BTreeMap<String, Total>,
}

/// One incarnation's total. `version` counts its additions. `sum` has 128 bits to avoid overflow.
#[derive(Clone, Default, Serialize, Deserialize)]
struct Total {
    version: u64,
    #[serde(serialize_with = "write_sum", deserialize_with = "read_sum")]
    sum: i128,
}

pub struct MyNode {
    /// The name of this run of the node.
    incarnation: String,
    /// The latest known total of each incarnation of each node.
    totals: RefCell<BTreeMap<String, Total>>,
}

impl Node for MyNode {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        Ok(match request {
            Request::Add { delta } => {
                self.add(delta);
                Some(Reply::AddOk)
            }
            Request::Read => Some(Reply::ReadOk { value: self.sum() }),
            Request::Gossip(gossip) => {
                cx.refuse_clients()?; // Fails unless the sender is a node.
                self.merge(gossip);
                None
            }
        })
    }

    async fn background(&self, cx: &Context) {
        cx.wait_for_cluster().await;
        loop {
            cx.sleep(GOSSIP_INTERVAL).await;
            let totals = self.totals.borrow().clone();
            let gossip = Gossip { totals };
            for peer in cx.peers() {
                cx.send(peer, &gossip);
            }
        }
    }
}

impl MyNode {
    pub fn new(cx: &Context) -> MyNode {
        MyNode {
            incarnation: format!("{}-{:x}", cx.id(), cx.rng().random::<u64>()),
            totals: RefCell::default(),
        }
    }

    /// Adds to this incarnation's own total.
    fn add(&self, delta: i64) {
        let mut totals = self.totals.borrow_mut();
        let own = totals.entry(self.incarnation.clone()).or_default();
        own.version += 1;
        own.sum += i128::from(delta);
    }

    /// Keeps the later version of each total.
    fn merge(&self, gossip: Gossip) {
        let mut totals = self.totals.borrow_mut();
        for (incarnation, theirs) in gossip.totals {
            let ours = totals.entry(incarnation).or_default();
            if theirs.version > ours.version {
                *ours = theirs;
            }
        }
    }

    /// Returns the value of the counter.
    fn sum(&self) -> i128 {
        self.totals.borrow().values().map(|total| total.sum).sum()
    }
}

/// Serde cannot read an `i128` inside a tagged enum, so a sum beyond 64 bits is sent as a string.
fn write_sum<S: serde::Serializer>(sum: &i128, serializer: S) -> Result<S::Ok, S::Error> {
    match i64::try_from(*sum) {
        Ok(sum) => serializer.serialize_i64(sum),
        Err(_) => serializer.collect_str(sum),
    }
}

fn read_sum<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<i128, D::Error> {
    let digits = match Value::deserialize(deserializer)? {
        Value::String(digits) => digits,
        number => number.to_string(),
    };
    digits.parse().map_err(serde::de::Error::custom)
}

fn main() -> std::process::ExitCode {
    run(MyNode::new)
}
