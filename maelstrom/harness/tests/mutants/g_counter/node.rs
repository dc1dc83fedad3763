//! The node that serves the g-counter workload from a [`Counter`].

use glomers::prelude::*;

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Request {
    Add { delta: u64 },
    Read,
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub(super) enum Reply {
    AddOk {},
    ReadOk { value: u128 },
}

/// The part of a node that differs between mutants: how it updates and reads the sum.
pub(super) trait Counter: 'static {
    /// Adds to the counter.
    async fn add(&self, delta: u64, cx: &Context) -> Result<()>;

    /// Returns the value of the counter.
    async fn read(&self, cx: &Context) -> Result<u128>;

    /// Does any background work, concurrently with `add` and `read`.
    async fn background(&self, _cx: &Context) {}
}

/// A counter node that delegates to a [`Counter`].
pub(super) struct CounterNode<C>(pub C);

impl<C: Counter> Node for CounterNode<C> {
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
