//! A simulated cluster of Rust nodes to experiment with. Time can be slowed down, paused and rewound.
//!
//! ```sh
//! cargo run -p eddy --example playground
//! ```

use std::cell::RefCell;

use eddy::Test;
use eddy::net::Latency;
use eddy::simulation::ms;
use eddy::workload::Broadcast;
use glomers::prelude::*;

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    Topology {},
    Broadcast { message: u64 },
    Read {},
    Gossip { message: u64 },
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Reply {
    TopologyOk,
    BroadcastOk,
    ReadOk { messages: Vec<u64> },
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Gossip {
    Gossip { message: u64 },
}

/// A broadcast node that sends each new value to every other node once. A lost message is never retried.
#[derive(Default)]
struct FireAndForget {
    values: RefCell<Vec<u64>>,
}

impl Node for FireAndForget {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        Ok(match request {
            Request::Topology {} => Some(Reply::TopologyOk),
            Request::Broadcast { message } => {
                self.values.borrow_mut().push(message);
                for peer in cx.peers() {
                    cx.send(peer, &Gossip::Gossip { message });
                }
                Some(Reply::BroadcastOk)
            }
            Request::Read {} => {
                let messages = self.values.borrow().clone();
                Some(Reply::ReadOk { messages })
            }
            Request::Gossip { message } => {
                self.values.borrow_mut().push(message);
                None
            }
        })
    }
}

fn main() -> anyhow::Result<()> {
    eddy::play(|| {
        Test::new(Broadcast)
            .node_count(5)
            .rate(2.0)
            .latency(Latency::constant(ms(200)))
            .simulated(|_: &Context| FireAndForget::default())
    })
}
