//! Step 3: each node periodically sends the total of its own clients' changes. A lost or duplicated message is harmless.
//!
//! **Wrong** if a node restarts: its total starts from zero, and overwrites the old total on its peers.

use std::collections::BTreeMap;

use glomers::prelude::*;

/// The time between gossip rounds. A longer interval saves messages but makes reads staler.
const GOSSIP_INTERVAL: Duration = Duration::from_millis(400);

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

/// The message between nodes. It holds the sender's own total.
#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename = "gossip")]
pub struct Gossip {
    #[serde(serialize_with = "write_sum", deserialize_with = "read_sum")]
    total: i128,
}

#[derive(Default)]
pub struct MyNode {
    /// The sum of the changes that this node's clients have made.
    own_total: Cell<i128>,
    /// The last total that each other node has sent.
    other_totals: RefCell<BTreeMap<String, i128>>,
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
                let sender = cx.sender().to_owned();
                self.other_totals.borrow_mut().insert(sender, gossip.total);
                None
            }
        })
    }

    async fn background(&self, cx: &Context) {
        cx.wait_for_cluster().await;
        loop {
            cx.sleep(GOSSIP_INTERVAL).await;
            let total = self.own_total.get();
            for peer in cx.peers() {
                cx.send(peer, &Gossip { total });
            }
        }
    }
}

impl MyNode {
    pub fn new(_cx: &Context) -> MyNode {
        MyNode::default()
    }

    /// Adds to this node's own total.
    fn add(&self, delta: i64) {
        self.own_total.update(|total| total + i128::from(delta));
    }

    /// Returns the value of the counter.
    pub fn sum(&self) -> i128 {
        self.own_total.get() + self.other_totals.borrow().values().sum::<i128>()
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
