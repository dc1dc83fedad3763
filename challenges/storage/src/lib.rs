//! Durable storage for a node: a disk that survives a restart, and a checksummed log on it.
//!
//! A node that stores its writes follows one rule: *nothing leaves the node before the records that it depends on are
//! durable.* This counter does so with a [`RecordLog`]:
//!
//! ```no_run
//! use glomers::prelude::*;
//! use storage::{Format, RecordLog, Storage};
//!
//! #[derive(Deserialize)]
//! #[serde(rename_all = "snake_case")]
//! enum Request { Add { delta: i64 } }
//!
//! struct Counter { total: Cell<i64>, log: RecordLog<i64> }
//!
//! impl Node for Counter {
//!     type Request = Request;
//!     type Reply = Value;
//!
//!     async fn handle(&self, Request::Add { delta }: Request, _: &Context) -> Result<Value> {
//!         let total = self.total.get() + delta;
//!         self.total.set(total);
//!         self.log.append(&delta);
//!         self.log.sync().await;
//!         Ok(json!({ "type": "add_ok", "total": total }))
//!     }
//! }
//!
//! fn main() -> std::process::ExitCode {
//!     run(|cx| {
//!         Storage::data_dir(None).start(cx, Format::of_records("counter"), |cx, disk| {
//!             let mut total = 0;
//!             let log = RecordLog::open(cx, disk, 1, |delta: i64| total += delta)?;
//!             Ok(Counter { total: Cell::new(total), log })
//!         })
//!     })
//! }
//! ```
//!
//! # Reading order
//!
//! 1. `disk`: the [`Disk`] trait, which is one file. A [`FileDisk`] is real, and [`Disks`] are simulated.
//! 2. `log`: the [`Log`], which stores checksummed frames on a disk, and recovers from a torn write.
//! 3. `records`: the [`RecordLog`], in which concurrent writes share a frame and a sync.
//! 4. `location`: [`Storage`], which finds a node's directory, even under a harness that provides none.
//!
//! The crate's `README.md` describes the files, and what happens if they are damaged.

mod disk;
mod format;
mod location;
mod log;
mod records;

#[cfg(unix)]
pub use self::disk::FileDisk;
pub use self::disk::{Disk, DiskWriteFuture, Disks, Losses, MemoryDisk, StartMode};
pub use self::format::Format;
pub use self::location::Storage;
pub use self::log::{Log, ScannedLog};
pub use self::records::RecordLog;
