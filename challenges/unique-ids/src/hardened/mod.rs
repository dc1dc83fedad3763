//! Step 5, the solution: each incarnation of a node picks a random number, so it need not know which IDs it issued
//! before a restart.
//!
//! An ID consists of a timestamp and an issuer, which is the node's index and that random number. Issuers differ, and no
//! issuer uses a timestamp twice, so all IDs differ without any message between nodes. DESIGN.md derives the width of
//! each part.

use glomers::prelude::*;

use crate::steps::node::{Reply, Request};

/// The widths of the per-millisecond counter, the node index and the incarnation. With 48 bits of milliseconds, which
/// last until the year 10889, an ID has 128 bits.
const COUNT_BITS: u32 = 16;
const NODE_BITS: u32 = 16;
const INCARNATION_BITS: u32 = 48;

/// A node that issues IDs.
pub struct UniqueIds {
    /// The node's index and the random number of its incarnation.
    issuer: u64,
    /// The timestamp of the last ID: milliseconds since the Unix epoch, followed by a per-millisecond counter.
    last: Cell<u64>,
}

impl UniqueIds {
    /// Returns a node that has issued no ID in this incarnation.
    ///
    /// # Errors
    ///
    /// Returns an error if this node is not among the first 65,536 nodes of the cluster.
    pub fn new(cx: &Context) -> Result<Self> {
        let number = cx.nodes().iter().position(|node| **node == *cx.id());
        let number = number
            .filter(|number| *number < 1 << NODE_BITS)
            .ok_or_else(|| {
                Error::abort(format!("{} is not among the first 65,536 nodes", cx.id()))
            })?;
        // A crashed node has lost its memory, and its clock may have jumped backward. Only a random
        // number distinguishes its incarnations.
        let incarnation = cx.rng().random_range(0..1_u64 << INCARNATION_BITS);
        let issuer = (number as u64) << INCARNATION_BITS | incarnation;
        Ok(Self {
            issuer,
            last: Cell::new(0),
        })
    }

    /// Returns an ID that is greater than all earlier IDs of this incarnation.
    fn generate(&self, wall_clock: Duration) -> String {
        let now = (wall_clock.as_millis() as u64) << COUNT_BITS;
        // If the clock has not advanced, the count in the low bits increases. A count that overflows
        // carries into the milliseconds.
        let timestamp = now.max(self.last.get() + 1);
        self.last.set(timestamp);
        format!("{timestamp:016x}{:016x}", self.issuer)
    }

    /// Returns the random number of this incarnation, as it appears at the end of its IDs.
    fn incarnation(&self) -> String {
        format!("{:012x}", self.issuer & ((1 << INCARNATION_BITS) - 1))
    }
}

impl Node for UniqueIds {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, Request::Generate: Request, cx: &Context) -> Result<Reply> {
        let id = self.generate(cx.wall_clock());
        cx.show(|| json!({ "last": id, "incarnation": self.incarnation() }));
        Ok(Reply::GenerateOk { id })
    }
}
