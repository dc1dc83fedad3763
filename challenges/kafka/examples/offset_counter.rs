//! Step 3 of the lesson, with a counter for each log and a key for each message in lin-kv.
//!
//! Requests stay small however long a log grows, but a send takes two steps: it reserves an offset, and then writes its
//! message. A poll must stop at a *hole*, an offset without a message, because that write may still be on its way.
//!
//! **Wrong** if a node crashes between the two steps: the hole stays, and hides all later messages of its log.
//!
//! ```sh
//! cargo build -p kafka --example offset_counter
//! eddy test 5c --bin target/debug/examples/offset_counter
//! ```

#[path = "../src/programs/step3_compare_and_set.rs"]
#[allow(unreachable_pub, reason = "a step is also the starter's library")]
mod step3;

use std::collections::BTreeMap;

use glomers::prelude::*;

use step3::{MyNode, Reply, Request};

struct OffsetCounter {
    /// Handles the committed offsets.
    step3: MyNode,
}

impl Node for OffsetCounter {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Reply> {
        match request {
            Request::Send { key, msg } => produce(&key, msg, cx).await,
            Request::Poll { offsets } => poll(offsets, cx).await,
            _ => self.step3.handle(request, cx).await,
        }
    }
}

async fn produce(key: &str, msg: Value, cx: &Context) -> Result<Reply> {
    let increment = |last: Option<u64>| last.map_or(0, |offset| offset + 1);
    let offset = cx.lin_kv().update(("last", key), increment).await?;
    cx.lin_kv().write(("message", key, offset), msg).await?;
    Ok(Reply::SendOk { offset })
}

async fn poll(offsets: BTreeMap<String, u64>, cx: &Context) -> Result<Reply> {
    let mut msgs = BTreeMap::new();
    for (key, mut offset) in offsets {
        let mut messages = Vec::new();
        while let Some(msg) = cx.lin_kv().read(("message", &key, offset)).await? {
            messages.push((offset, msg));
            offset += 1;
        }
        if !messages.is_empty() {
            msgs.insert(key, messages);
        }
    }
    Ok(Reply::PollOk { msgs })
}

fn main() -> std::process::ExitCode {
    run(|cx| OffsetCounter {
        step3: MyNode::new(cx),
    })
}
