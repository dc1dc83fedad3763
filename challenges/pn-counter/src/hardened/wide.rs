//! Replies to reads with sums of any size.
//!
//! The public [`Reply`] holds 64 bits. With only that type, one large add would make every later read fail.

use glomers::AnyNode;
use glomers::prelude::*;

use super::PnCounter;
use crate::node::{Reply, Request, Step};

impl PnCounter {
    /// Returns this node with reads that succeed even if the sum does not fit in 64 bits. The program runs this form.
    pub fn with_wide_reads(self) -> AnyNode {
        AnyNode::new(WideReads(self))
    }
}

struct WideReads(PnCounter);

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum WideReply {
    ReadOk {
        value: i128,
    },
    #[serde(untagged)]
    Other(Reply),
}

impl Node for WideReads {
    type Request = <PnCounter as Node>::Request;
    type Reply = WideReply;

    async fn handle(&self, request: Self::Request, cx: &Context) -> Result<WideReply> {
        let Self(counter) = self;
        if let Request::Read = request {
            cx.show(|| counter.0.state(cx));
            let value = counter.0.wide_value();
            return Ok(WideReply::ReadOk { value });
        }
        counter.handle(request, cx).await.map(WideReply::Other)
    }

    async fn background(&self, cx: &Context) {
        self.0.background(cx).await;
    }
}
