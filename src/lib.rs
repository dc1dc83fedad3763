//! A runtime for [Maelstrom](https://github.com/jepsen-io/maelstrom) nodes.
//!
//! Maelstrom tests a distributed system by running each node as a process, and exchanging JSON
//! messages with it over stdin and stdout. This crate speaks that protocol, so that you only write
//! the algorithm. Implement [`Node`], pass it to [`run`], and use the [`Context`] to reach other
//! nodes.
//!
//! # A complete node
//!
//! ```
//! use glomers::prelude::*;
//!
//! #[derive(Deserialize)]
//! #[serde(rename_all = "snake_case")]
//! enum Request { Echo { echo: Value } }
//!
//! #[derive(Serialize)]
//! #[serde(tag = "type", rename_all = "snake_case")]
//! enum Reply { EchoOk { echo: Value } }
//!
//! struct Echo;
//!
//! impl Node for Echo {
//!     type Request = Request;
//!     type Reply = Reply;
//!
//!     async fn handle(&self, Request::Echo { echo }: Request, _: &Context) -> Result<Reply> {
//!         Ok(Reply::EchoOk { echo })
//!     }
//! }
//!
//! fn main() -> std::process::ExitCode {
//!     run(|_| Echo)
//! }
//! ```
//!
//! The handler *returns* the reply, and an `Err` becomes an error reply. The runtime sends either
//! one only if the request had a `msg_id`, so the same handler also serves one-way messages such as
//! gossip.
//!
//! # Layout
//!
//! The modules are private. To read the source, start with `node`, and then follow a message
//! through `server`.
//!
//! - `node`, `context` and `error` define the types that every node uses.
//! - `server` has the event loop. It dispatches each message, runs its handler and sends the reply.
//! - `wire` parses incoming messages, and `outbox` serializes outgoing ones.
//! - `link` defines a node's inputs, and `stdio` connects them to the operating system.
//! - `rpc` sends requests to other nodes, with timeouts and retries.
//! - `service` has the clients of Maelstrom's key-value stores and timestamp oracle.
//! - `journal` collects a node's records, and `disk` keeps them in a file.
//! - `diagnostics` reports a node's state and waiting tasks to Eddy, this project's test harness.
//!
//! # What a node can do
//!
//! | Methods of [`Context`] | Purpose |
//! |---|---|
//! | [`id`], [`peers`], [`nodes`], [`index_of`], [`sender`] | Identify this node, its cluster and a request's sender. |
//! | [`send`] | Send a message once. The network may lose it. |
//! | [`call`] | Send a request, and wait for its reply. |
//! | [`retry`] | Run an operation again after a transient error. A late reply still counts. |
//! | [`deliver`] | Retry a request in the background until it is acknowledged. |
//! | [`lin_kv`], [`seq_kv`], [`lww_kv`], [`lin_tso`] | Use Maelstrom's services. |
//! | [`store`], [`recover`] | Keep records across a crash. |
//! | [`refuse_clients`] | Reject a request that only nodes may send. |
//! | [`wait_for_cluster`] | Wait until the other nodes can receive messages. |
//! | [`spawn_with`], [`sleep`] | Start a task, or pause one. |
//! | [`rng`], [`wall_clock`] | Get random numbers and the time, reproducibly in a simulation. |
//! | [`log`], [`show`] | Write to the log, or report the node's state to Eddy. |
//! | [`fail`] | Stop a node that cannot continue. |
//!
//! The next node forwards each news item to its peers, and retries until they have it. Its requests
//! need `#[serde(tag = "type")]` because it also sends them. [`Node::background`] runs concurrently
//! with the handlers, and here reports the number of items every 100 ms.
//!
//! ```
//! use std::collections::BTreeSet;
//!
//! use glomers::prelude::*;
//!
//! #[derive(Clone, Serialize, Deserialize)]
//! #[serde(tag = "type", rename_all = "snake_case")]
//! enum Request { News { text: String } }
//!
//! #[derive(Serialize)]
//! #[serde(tag = "type", rename_all = "snake_case")]
//! enum Reply { NewsOk }
//!
//! #[derive(Default)]
//! struct Reporter { known: RefCell<BTreeSet<String>> }
//!
//! impl Node for Reporter {
//!     type Request = Request;
//!     type Reply = Reply;
//!
//!     async fn handle(&self, request: Request, cx: &Context) -> Result<Reply> {
//!         let Request::News { text } = &request;
//!         // An item can arrive more than once, so forward it only the first time.
//!         if self.known.borrow_mut().insert(text.clone()) {
//!             for peer in cx.peers() {
//!                 cx.deliver(peer, request.clone());
//!             }
//!         }
//!         Ok(Reply::NewsOk)
//!     }
//!
//!     async fn background(&self, cx: &Context) {
//!         loop {
//!             cx.sleep(Duration::from_millis(100)).await;
//!             cx.show(|| json!({ "known": self.known.borrow().len() }));
//!         }
//!     }
//! }
//! ```
//!
//! This counter keeps its total in one of Maelstrom's key-value stores:
//!
//! ```
//! # use glomers::prelude::*;
//! # #[derive(Deserialize)]
//! # #[serde(rename_all = "snake_case")]
//! # enum Request { Add { delta: u64 } }
//! # #[derive(Serialize)]
//! # #[serde(tag = "type", rename_all = "snake_case")]
//! # enum Reply { AddOk }
//! struct Counter;
//!
//! impl Node for Counter {
//! #   type Request = Request;
//! #   type Reply = Reply;
//!     // …
//!     async fn handle(&self, Request::Add { delta }: Request, cx: &Context) -> Result<Reply> {
//!         // `update` retries after a conflict. Any other error goes to the client.
//!         cx.seq_kv().update("total", |total| total.unwrap_or(0) + delta).await?;
//!         Ok(Reply::AddOk)
//!     }
//! }
//! ```
//!
//! # Surviving a crash
//!
//! A node has a *journal*. It [`store`]s a record for each change, and its constructor gets the
//! records of earlier starts from [`recover`]. No message leaves the node before the records that
//! precede it are on the disk, so a client never hears of a change that a crash could erase.
//!
//! ```
//! use glomers::TestNode;
//! use glomers::prelude::*;
//!
//! #[derive(Deserialize)]
//! #[serde(rename_all = "snake_case")]
//! enum Request { Add { delta: i64 } }
//!
//! struct Counter { total: Cell<i64> }
//!
//! impl Counter {
//!     fn new(cx: &Context) -> Result<Self> {
//!         let deltas: Vec<i64> = cx.recover()?;
//!         Ok(Self { total: Cell::new(deltas.iter().sum()) })
//!     }
//! }
//!
//! impl Node for Counter {
//!     type Request = Request;
//!     type Reply = Value;
//!
//!     async fn handle(&self, Request::Add { delta }: Request, cx: &Context) -> Result<Value> {
//!         cx.store(&delta);
//!         self.total.update(|total| total + delta);
//!         Ok(json!({ "type": "add_ok", "total": self.total.get() }))
//!     }
//! }
//!
//! let mut node = TestNode::start(Counter::new);
//! node.call(json!({ "type": "add", "delta": 2 }));
//! node.restart();
//! assert_eq!(node.call(json!({ "type": "add", "delta": 3 }))["total"], 5);
//! ```
//!
//! The node finds a directory that lasts as long as its test, on Maelstrom too, or uses the one
//! that [`set_data_dir`] names. [`store_snapshot`] keeps the journal from growing forever.
//!
//! # Concurrency
//!
//! A node runs on one thread, and its handlers interleave only where they `.await`. Nothing has to
//! be `Send`, so keep your state in `Cell` and `RefCell`.
//!
//! End every `RefCell` borrow before the next `.await`. Otherwise, a handler that runs in the
//! meantime panics when it borrows the same cell. Clippy's `await_holding_refcell_ref` lint finds
//! that mistake.
//!
//! # Simulation
//!
//! A node has four inputs: its messages ([`Link`]), a clock and a random seed ([`Seams`]), and a
//! disk ([`Disks`]). [`run`] takes them from the operating system, while [`serve`] lets you supply
//! them. With an in-memory link, tokio's paused clock and a fixed seed, the same node is
//! deterministic. A [`TestNode`] sets all of that up, for a test of one node. This does it by hand:
//!
//! ```
//! # use glomers::prelude::*;
//! # struct Mute;
//! # impl Node for Mute {
//! #     type Request = Value;
//! #     type Reply = ();
//! #     async fn handle(&self, _: Value, _: &Context) -> Result<()> { Ok(()) }
//! # }
//! # let mut runtime = tokio::runtime::Builder::new_current_thread();
//! # let runtime = runtime.enable_time().build_local(Default::default()).unwrap();
//! # runtime.block_on(async {
//! let (link, to_node, mut from_node) = glomers::Link::in_memory();
//! let seams = glomers::Seams::simulated(7319);
//! let node = tokio::task::spawn_local(glomers::serve(link, seams, |_: &Context| Mute));
//!
//! let body = r#"{"type":"init","msg_id":1,"node_id":"n1","node_ids":["n1"]}"#;
//! to_node.send(format!(r#"{{"src":"c0","dest":"n1","body":{body}}}"#).into()).unwrap();
//! let reply = from_node.recv().await.unwrap();
//! assert_eq!(reply, r#"{"src":"n1","dest":"c0","body":{"type":"init_ok","in_reply_to":1}}"#);
//! # node.abort();
//! # });
//! ```
//!
//! # Guarantees
//!
//! - A node is created when `init` arrives. An earlier request gets error 11.
//! - Handlers start in the order of their requests. A handler that waits does not delay the others.
//! - Every call has a timeout, and releases its resources when it ends or is dropped.
//! - Bad input does not stop a node. An unknown type gets error 10, a malformed body gets error 12,
//!   and a panic in a handler or in the request's `Deserialize` code becomes error 13. A line that
//!   is not a message is logged and skipped. So is a line on stdin that is longer than 64 MiB.
//! - A node can safely wrap a client's values in its own messages. A client gets error 12 if a
//!   field has more than 100 levels of arrays and objects, or contains the one string that
//!   `serde_json` reserves.
//! - When the input ends, running handlers have five seconds to finish.
//! - A queue that keeps growing causes a warning in the log.
//! - A node that stores nothing touches no file.
//!
//! [`id`]: Context::id
//! [`peers`]: Context::peers
//! [`nodes`]: Context::nodes
//! [`index_of`]: Context::index_of
//! [`sender`]: Context::sender
//! [`refuse_clients`]: Context::refuse_clients
//! [`send`]: Context::send
//! [`deliver`]: Context::deliver
//! [`wait_for_cluster`]: Context::wait_for_cluster
//! [`call`]: Context::call
//! [`store`]: Context::store
//! [`recover`]: Context::recover
//! [`store_snapshot`]: Context::store_snapshot
//! [`set_data_dir`]: Context::set_data_dir
//! [`retry`]: Context::retry
//! [`lin_kv`]: Context::lin_kv
//! [`seq_kv`]: Context::seq_kv
//! [`lww_kv`]: Context::lww_kv
//! [`lin_tso`]: Context::lin_tso
//! [`spawn_with`]: Context::spawn_with
//! [`sleep`]: Context::sleep
//! [`rng`]: Context::rng
//! [`wall_clock`]: Context::wall_clock
//! [`log`]: Context::log
//! [`show`]: Context::show
//! [`fail`]: Context::fail

mod context;
mod diagnostics;
#[doc(hidden)]
pub mod disk;
mod error;
mod exact_json;
mod hash;
mod host;
mod inbox;
mod journal;
mod link;
mod node;
mod outbox;
mod panic;
mod rpc;
mod server;
mod service;
mod startup;
mod stdio;
mod tasks;
mod test_node;
mod wire;

pub use context::{Context, NodeId, Random};
pub use diagnostics::show::watch_states;
#[doc(hidden)]
pub use diagnostics::{pending::LIST_TASKS, state_change};
#[doc(inline)]
pub use disk::Disks;
pub use error::{Error, ErrorCode, Result};
#[doc(hidden)]
pub use exact_json::ExactJson;
pub use hash::{stable_hash, stable_hash_with};
#[doc(hidden)]
pub use journal::DiskInfo;
pub use link::{Link, Seams};
pub use node::{IntoNode, Node};
pub use rpc::{Backoff, Call};
#[doc(hidden)]
pub use server::AnyNode;
pub use server::serve;
pub use service::{Kv, Tso};
pub use stdio::run;
pub use test_node::TestNode;
/// Channels, locks and notifications, with which one task of a node waits for another.
#[doc(no_inline)]
pub use tokio::sync;
pub use wire::nesting::check_nesting;

/// The imports that nearly every node needs: `use glomers::prelude::*`.
pub mod prelude {
    pub use std::cell::{Cell, RefCell};
    pub use std::time::Duration;

    pub use rand::RngExt as _;
    pub use serde::{Deserialize, Serialize};
    pub use serde_json::{Value, json};
    /// The node's clock, which in a simulation is virtual; that of the standard library is not.
    pub use tokio::time::Instant;

    pub use crate::{Backoff, Context, Error, ErrorCode, Node, NodeId, Result, run};
}
