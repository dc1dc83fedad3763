//! Raft consensus: a replicated log, and the state machines that apply its entries.
//!
//! The crate implements Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm" (extended version,
//! 2014), and is meant to be read alongside that paper. It uses the paper's names, and the comments cite the rules and
//! figures that the code implements. "Dissertation" refers to Ongaro's 2014 dissertation. The README lists all rules
//! and the differences from the paper.
//!
//! # Reading order
//!
//! 1. Modules `message`, `log` and `persistent` define the messages between servers and each server's persistent state.
//! 2. Module `server` implements the algorithm, [`Raft`], with no disk, network or clock. Start with its `mod.rs`, then
//!    read `step`, `election` and `replication`, and finally `snapshot`, `reads`, `heartbeat` and `membership`. An
//!    [`Output`] lists the actions for the *driver*, the code that performs a server's I/O. The driver must persist the
//!    output's records first.
//! 3. In modules `wal` and `disk`, [`Wal`] makes records durable on a [`Disk`]. That is either a [`FileDisk`] or one of
//!    the simulated [`Disks`], which lose unsynced bytes in a crash.
//! 4. In modules `admission` and `envelope`, [`Admission`] keeps a server with an empty disk out of the protocol until
//!    the server cannot contradict any vote or acknowledgement that it has forgotten.
//! 5. In modules `session` and `replica`, [`Replica`] runs these components on the node runtime and serves clients. It
//!    executes the commands of a [`StateMachine`] exactly once ([`Replica::execute`]) and serves linearizable reads
//!    ([`Replica::read`]).
//!
//! [`ExactJson`] preserves clients' JSON values exactly as they pass through the log.
//!
//! # A replicated counter
//!
//! A node runs its replica in a background task, and passes all client requests and peer messages to that replica.
//!
//! ```no_run
//! use std::time::Duration;
//!
//! use glomers::prelude::*;
//! use raft::{FileDisk, Message, Options, Replica, StateMachine};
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
//!                 self.0.receive(cx.sender(), message);
//!                 return Ok(None);
//!             }
//!         }))
//!     }
//!
//!     async fn background(&self, cx: &Context) {
//!         self.0.run(cx).await;
//!     }
//! }
//!
//! fn main() -> std::process::ExitCode {
//!     glomers::run(|cx| {
//!         let disk = FileDisk::for_node(cx, None)?;
//!         let options = Options::with_request_timeout(Duration::from_millis(900));
//!         Ok::<_, Error>(Counter(Replica::new(cx, disk, options)?))
//!     })
//! }
//! ```

mod admission;
mod compat;
mod disk;
mod envelope;
mod exact_json;
mod log;
mod message;
mod persistent;
mod replica;
mod server;
mod session;
mod wal;

pub use self::admission::{
    Admission, AdmissionState, DiskId, Floor, Founders, LogEnd, Note, Outbound, Participant,
    Purpose, Report, Status,
};
#[expect(deprecated, reason = "a released name")]
pub use self::compat::Standing;
pub use self::disk::{
    Disk, DiskWriteFuture, Disks, FileDisk, MemoryDisk, NODE_REPLACEMENT_HINT, data_dir,
};
#[expect(deprecated, reason = "released names")]
pub use self::disk::{REPLACEMENT, Written};
pub use self::envelope::Envelope;
pub use self::exact_json::ExactJson;
pub use self::log::Log;
pub use self::message::{
    Appended, Command, Entry, Index, Packet, ReadId, Rpc, Snapshot, Term, Voters,
};
pub use self::persistent::{Persistent, Record};
pub use self::replica::{LogCommand, Message, Options, Replica, StateMachine};
pub use self::server::{ChangeRefused, Config, NotLeader, Output, Raft, ShownState};
pub use self::session::{Sessions, Stamped};
pub use self::wal::{Recovered, Scanned, Wal};
