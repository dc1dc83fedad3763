//! Reports the role of a node of step 2 to Eddy, which displays it. The program then needs no code for that.

use glomers::prelude::*;

use crate::programs::step2_primary::{Message, MyNode, Reply};

/// A node that reports its role after each message.
pub(crate) struct Watched(pub MyNode);

impl Node for Watched {
    type Request = Message;
    type Reply = Option<Reply>;

    async fn handle(&self, message: Message, cx: &Context) -> Result<Option<Reply>> {
        let reply = self.0.handle(message, cx).await;
        cx.show(|| {
            let is_primary = self.0.primary(cx).is_some_and(|id| *id == *cx.id());
            json!({ "role": if is_primary { "primary" } else { "backup" } })
        });
        reply
    }

    async fn background(&self, cx: &Context) {
        self.0.background(cx).await;
    }
}
