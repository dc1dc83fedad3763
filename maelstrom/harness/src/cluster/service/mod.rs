//! The services that Maelstrom offers to nodes: three key-value stores and a timestamp oracle.
//!
//! Each service is a state machine that takes one request and returns one response. Queuing, latency and the
//! `in_reply_to` field are left to the network. The same services therefore work for both real processes and simulated
//! nodes. The caller supplies the random number generator, so that a run can be replayed.
//!
//! | id | guarantee |
//! |---|---|
//! | `lin-kv` | linearizable: a single replica |
//! | `seq-kv` | sequentially consistent: reads may be stale |
//! | `lww-kv` | last write wins: two replicas |
//! | `lin-tso` | strictly increasing timestamps |

mod kv;
mod lww_kv;
mod seq_kv;
mod tso;

pub use lww_kv::Merges;

use kv::LinKv;
use lww_kv::LwwKv;
use seq_kv::SeqKv;
use tso::LinTso;

use serde_json::Value as Json;

use crate::tools::seed::ChaCha8Rng;

/// A service on the network.
pub trait Service {
    /// Handles a request and returns the response. `requester` is the node that sent the request. The caller adds
    /// `in_reply_to` to the response. Returns `None` if the request's type is unknown, because such a request gets no
    /// response.
    fn handle(&mut self, requester: &str, body: &Json, rng: &mut ChaCha8Rng) -> Option<Json>;
}

/// The names that nodes use to address the services.
pub const NAMES: [&str; 4] = ["lin-kv", "lin-tso", "lww-kv", "seq-kv"];

/// The service configuration for a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ServiceOptions {
    /// What `lww-kv` does with the merged state after it merges its two replicas. By default it discards that state, as
    /// Maelstrom does, so the replicas never converge.
    pub lww_kv: Merges,
}

/// Returns the services of a run, with their names.
pub fn all(options: ServiceOptions) -> Vec<(&'static str, Box<dyn Service>)> {
    let services: [Box<dyn Service>; 4] = [
        Box::<LinKv>::default(),
        Box::<LinTso>::default(),
        Box::new(LwwKv::new(options.lww_kv)),
        Box::<SeqKv>::default(),
    ];
    NAMES.into_iter().zip(services).collect()
}

#[cfg(test)]
mod tests;
