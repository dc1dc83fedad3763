//! Tests that an exhaustive search over message orderings finds a known bug in a replicated register. The register uses
//! the ABD algorithm (Attiya, Bar-Noy and Dolev, 1995).
//!
//! In the correct algorithm, a read *writes back* its value to a majority before returning the value. The buggy version
//! skips this step. A read may then return a value that only one node has, and a later read may miss that value.

use std::cell::RefCell;

use eddy_harness::simulation::explore::Scope;
use eddy_harness::simulation::{Load, Simulation};
use eddy_harness::workload;
use glomers::prelude::*;

use super::assert_search_finds_bug;

/// The sequence number of a write, and the written value. There is only one writer, so the sequence number serves as a
/// timestamp.
#[derive(Clone, Copy, Debug, Default, PartialEq, PartialOrd, Serialize, Deserialize)]
struct Version(u64, Option<u64>);

/// Clients send `Read` and `Write`. A node sends `Load` to get a peer's `Version`, and `Store` to update it.
#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    Read { key: u64 },
    Write { key: u64, value: u64 },
    Load {},
    Store { version: Version },
}

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Reply {
    ReadOk { value: Option<u64> },
    WriteOk {},
    LoadOk { version: Version },
    StoreOk {},
}

struct Register {
    /// Whether reads perform the write-back.
    writes_back: bool,
    version: RefCell<Version>,
}

impl Register {
    fn store(&self, version: Version) {
        let mut current = self.version.borrow_mut();
        if version > *current {
            *current = version;
        }
    }

    /// Stores a version on two of the three nodes: this node and its predecessor.
    async fn store_at_majority(&self, version: Version, cx: &Context) -> Result<()> {
        self.store(version);
        let pending_reply = cx.call(predecessor(cx), &Request::Store { version });
        pending_reply.await.map(|_: Reply| ())
    }
}

/// Returns the node before this one in the node list. The first node's predecessor is the last node.
fn predecessor(cx: &Context) -> &str {
    let node_index = cx
        .nodes()
        .iter()
        .position(|node| **node == *cx.id())
        .expect("the node is in the cluster");
    &cx.nodes()[(node_index + cx.nodes().len() - 1) % cx.nodes().len()]
}

impl Node for Register {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Reply> {
        Ok(match request {
            Request::Write { value, .. } => {
                let Version(number, _) = *self.version.borrow();
                let version = Version(number + 1, Some(value));
                self.store_at_majority(version, cx).await?;
                Reply::WriteOk {}
            }
            Request::Read { .. } => {
                let mut version = *self.version.borrow();
                let reply = cx.call(predecessor(cx), &Request::Load {}).await?;
                if let Reply::LoadOk {
                    version: peer_version,
                } = reply
                    && peer_version > version
                {
                    version = peer_version;
                }
                if self.writes_back {
                    self.store_at_majority(version, cx).await?;
                }
                Reply::ReadOk { value: version.1 }
            }
            Request::Load {} => Reply::LoadOk {
                version: *self.version.borrow(),
            },
            Request::Store { version } => {
                self.store(version);
                Reply::StoreOk {}
            }
        })
    }
}

/// Runs one writer and two readers, and asserts that the history is linearizable. If `is_broken` is true, reads skip
/// the write-back.
pub(super) fn run(simulation: Simulation, is_broken: bool) {
    let make_node = move |_: &Context| Register {
        writes_back: !is_broken,
        version: RefCell::default(),
    };
    // Each operation's argument is `[key value]`.
    let load = Load::of(workload::LinKv)
        .client(0, ["write [0 1]", "write [0 2]"])
        .client(1, ["read [0 nil]"])
        .client(2, ["read [0 nil]"]);
    simulation.nodes(3, make_node).run(load).assert_safe();
}

#[test]
fn missing_write_back_is_found() {
    assert_search_finds_bug(&Scope::new(), "not linearizable", run);
}
