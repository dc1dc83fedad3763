//! Kept only for backward compatibility. This is the node that runs a [`Step`].

use glomers::prelude::*;

pub use crate::hardened::protocol::{Reply, Request};

/// The part of a node that differs between steps: how it updates and reads the sum.
#[allow(
    async_fn_in_trait,
    reason = "nodes are single-threaded, so the futures need no `Send` bound"
)]
pub trait Step: 'static {
    /// Adds to the counter.
    async fn add(&self, delta: u64, cx: &Context) -> Result<()>;

    /// Returns the value of the counter.
    async fn read(&self, cx: &Context) -> Result<u128>;

    /// Does any background work, concurrently with `add` and `read`.
    async fn background(&self, _cx: &Context) {}
}

/// A counter node that delegates to a [`Step`].
pub struct StepNode<S>(pub S);

impl<S: Step> Node for StepNode<S> {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Reply> {
        Ok(match request {
            Request::Add { delta } => {
                self.0.add(delta, cx).await?;
                Reply::AddOk {}
            }
            Request::Read => Reply::ReadOk {
                value: self.0.read(cx).await?,
            },
        })
    }

    async fn background(&self, cx: &Context) {
        self.0.background(cx).await;
    }
}
