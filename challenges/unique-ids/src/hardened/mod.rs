//! The hardened solution to the unique-ids challenge. Every time a node starts, it begins a new
//! *incarnation* and picks a random incarnation number. The node therefore does not need to remember which IDs it
//! issued before a restart.
//!
//! An ID consists of a timestamp and an *issuer*, which combines the node's index with its incarnation number. Each
//! incarnation has its own issuer, because the chance that a node picks the same number twice is negligible. An
//! incarnation never reuses a timestamp. IDs are therefore unique without any coordination. `DESIGN.md` explains how
//! many bits each part needs.

use glomers::prelude::*;

/// The number of bits in the counter that distinguishes IDs within one millisecond. The other 48 bits of a timestamp
/// hold the Unix time in milliseconds, and will not overflow until the year 10889.
const COUNT_BITS: u32 = 16;
/// The number of bits in the node index.
const NODE_BITS: u32 = 16;
/// The number of bits in the incarnation number.
const INCARNATION_BITS: u32 = 48;

/// A request from a client.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// Asks for a new ID.
    Generate,
}

/// A reply to a client.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    /// The reply to `generate`.
    GenerateOk {
        /// The ID.
        id: String,
    },
}

/// A node that issues IDs.
pub struct UniqueIds {
    /// The node's index in the high bits, and its incarnation number in the low bits.
    issuer: u64,
    /// The timestamp of the last ID. The high bits hold the milliseconds since the Unix epoch, and the low bits hold a
    /// per-millisecond counter.
    last_timestamp: Cell<u64>,
}

impl UniqueIds {
    /// Creates a node with a new random incarnation number.
    ///
    /// # Errors
    ///
    /// Returns an error if this node is not among the first 65,536 nodes of the cluster.
    pub fn new(cx: &Context) -> Result<Self> {
        let node_index = cx
            .index_of(cx.id())
            .filter(|node_index| *node_index < 1 << NODE_BITS)
            .ok_or_else(|| {
                Error::abort(format!("{} is not among the first 65,536 nodes", cx.id()))
            })?;
        // The incarnation number must be random. A node cannot count its restarts, because each restart wipes its
        // memory. It cannot use the time either, because its clock may have jumped backward.
        let incarnation = cx.rng().random_range(0..1_u64 << INCARNATION_BITS);
        let issuer = (node_index as u64) << INCARNATION_BITS | incarnation;
        Ok(Self {
            issuer,
            last_timestamp: Cell::new(0),
        })
    }

    /// Returns an ID that is greater than all earlier IDs of this incarnation.
    fn generate(&self, wall_clock: Duration) -> String {
        let now = (wall_clock.as_millis() as u64) << COUNT_BITS;
        // If the clock has not advanced, the count in the low bits increases. A count that overflows
        // carries into the milliseconds.
        let timestamp = now.max(self.last_timestamp.get() + 1);
        self.last_timestamp.set(timestamp);
        format!("{timestamp:016x}{:016x}", self.issuer)
    }

    /// Returns the incarnation number in hex, as it appears at the end of each ID.
    fn incarnation_hex(&self) -> String {
        format!("{:012x}", self.issuer & ((1 << INCARNATION_BITS) - 1))
    }
}

impl Node for UniqueIds {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, Request::Generate: Request, cx: &Context) -> Result<Reply> {
        let id = self.generate(cx.wall_clock());
        // Report this node's state to the test harness, for display.
        cx.show(|| json!({ "last": id, "incarnation": self.incarnation_hex() }));
        Ok(Reply::GenerateOk { id })
    }
}
