//! Raft consensus: a replicated log, and the state machines that apply its entries.
//!
//! The crate is meant to be read alongside the Raft paper: Ongaro and Ousterhout, "In Search of an Understandable
//! Consensus Algorithm" (extended version, 2014). The code uses the paper's names, and the comments cite the paper's
//! rules and figures. Comments that cite the "dissertation" mean Ongaro's 2014 dissertation. The README lists all rules
//! and the differences from the paper.
//!
//! # Reading order
//!
//! 1. Modules `message`, `log` and `persistent` define the messages that servers exchange and the state that each
//!    server persists.
//! 2. Module `server` implements the algorithm, [`Raft`], with no disk, network or clock. Start with its `mod.rs`, then
//!    read `step`, `election` and `replication`, and finally `snapshot`, `reads`, `heartbeat` and `membership`. The
//!    server leaves all I/O to its caller, the *driver*. An [`Output`] tells the driver what to do, such as which
//!    records to persist and which messages to send. The driver must persist the records before it does anything else.
//! 3. Module `wal` makes the records durable. The write-ahead log, [`Wal`], writes them to the node's disk,
//!    which is either a real file or simulated. Module `recovery` reads them back.
//! 4. Modules `admission` and `envelope` handle a server that starts with an empty disk. Such a server may have
//!    forgotten earlier votes and acknowledgements. [`Admission`] keeps the server out of the protocol until it can
//!    take part without contradicting those votes and acknowledgements. It also keeps different clusters apart.
//! 5. Modules `session` and `replica` serve clients. [`Replica`] runs all of the above inside a Maelstrom node. It
//!    executes the commands of a [`StateMachine`] exactly once ([`Replica::execute`]) and serves linearizable reads
//!    ([`Replica::read`]).
//!
//! # A replicated counter
//!
//! In this example, each node runs a `Replica` in a background task. The node passes all client requests and peer
//! messages to that replica.
//!
//! ```no_run
//! use std::time::Duration;
//!
//! use glomers::prelude::*;
//! use raft::{Message, Options, Replica, StateMachine};
//!
//! #[derive(Default, Serialize, Deserialize)]
//! struct Total(i64);
//!
//! impl StateMachine for Total {
//!     type Command = i64;
//!     type Output = i64;
//!
//!     fn apply(&mut self, delta: &i64) -> i64 {
//!         self.0 += delta;
//!         self.0
//!     }
//! }
//!
//! #[derive(Deserialize)]
//! #[serde(rename_all = "snake_case")]
//! enum Request { Add { delta: i64 }, Read, Raft(Message<Total>) }
//!
//! #[derive(Serialize)]
//! #[serde(tag = "type", rename_all = "snake_case")]
//! enum Reply { AddOk { value: i64 }, ReadOk { value: i64 } }
//!
//! struct Counter(Replica<Total>);
//!
//! impl Node for Counter {
//!     type Request = Request;
//!     type Reply = Option<Reply>;
//!
//!     async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
//!         Ok(Some(match request {
//!             // Appends the command to the log, and returns once this node has applied it.
//!             Request::Add { delta } => Reply::AddOk { value: self.0.execute(delta).await? },
//!             // A read needs no log entry: a majority confirms that the state is current.
//!             Request::Read => Reply::ReadOk { value: self.0.read(|total| total.0).await? },
//!             Request::Raft(message) => {
//!                 cx.refuse_clients()?;
//!                 self.0.receive(cx.sender(), message);
//!                 return Ok(None);
//!             }
//!         }))
//!     }
//!
//!     async fn background(&self, cx: &Context) {
//!         cx.wait_for_cluster().await;
//!         self.0.run(cx).await;
//!     }
//! }
//!
//! fn main() -> std::process::ExitCode {
//!     let options = Options::with_request_timeout(Duration::from_millis(900));
//!     glomers::run(|cx| Replica::new(cx, options).map(Counter))
//! }
//! ```

mod admission;
mod envelope;
mod log;
mod message;
mod persistent;
mod recovery;
mod replica;
mod server;
mod session;
mod wal;

pub use self::admission::{
    Admission, AdmissionState, DiskId, Floor, Founders, LogEnd, Note, Outbound, Participant,
    Purpose, Report, StartMode, Status,
};
pub use self::envelope::Envelope;
pub use self::log::Log;
pub use self::message::{
    Appended, Command, Entry, Index, Packet, ReadId, Rpc, Snapshot, Term, Voters,
};
pub use self::persistent::{Persistent, Record};
pub use self::recovery::{Recovered, recover};
pub use self::replica::{LogCommand, Message, Options, Replica, StateMachine};
pub use self::server::{ChangeRefused, Config, NotLeader, Output, Raft};
pub use self::session::Stamped;
pub use self::wal::{LOG_FORMAT, Scanned, Wal};
