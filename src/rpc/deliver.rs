//! Requests that are retried in the background until they are acknowledged.

use std::panic::Location;

use serde::Serialize;
use serde::de::IgnoredAny;

use crate::diagnostics::pending::Origin;
use crate::diagnostics::trace::Caller;
use crate::outbox::ToJson;
use crate::panic::CatchPanic;
use crate::{Backoff, Context, NodeId};

impl Context {
    /// Sends a request in the background and retries it until `dest` replies, so that it survives
    /// lost messages, partitions and restarts of the other node. A late reply to an earlier attempt
    /// counts too.
    ///
    /// The other node may receive the request **more than once**. A request that it rejects with a
    /// permanent error is logged and not retried.
    ///
    /// ```no_run
    /// # use glomers::prelude::*;
    /// # fn forward(cx: &Context, message: i64) {
    /// for peer in cx.peers() {
    ///     cx.deliver(peer, json!({"type": "forward", "message": message}));
    /// }
    /// # }
    /// ```
    #[track_caller]
    pub fn deliver(&self, dest: &str, request: impl Serialize + 'static) {
        self.deliver_with_caller(Location::caller(), dest, Box::new(request));
    }

    fn deliver_with_caller(&self, caller: Caller, dest: &str, request: Box<dyn ToJson>) {
        let dest = NodeId::from(dest);
        let cx = self.clone();
        let task = async move {
            let attempt = || cx.call_with_caller::<IgnoredAny>(caller, None, &dest, &*request);
            if let Err(error) = cx
                .retry_with_caller(caller, Backoff::default(), attempt)
                .await
            {
                cx.log(&format!("a message to {dest} is not repeated: {error}"));
            }
        };
        self.spawn_as(Origin::Delivery(caller), CatchPanic::new(task));
    }
}
