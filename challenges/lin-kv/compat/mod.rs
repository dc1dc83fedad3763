//! Public items that exist only for backward compatibility. The lin-kv lesson and the `lin-kv` binary do not use them.

#![allow(deprecated, reason = "these items extend the old steps")]

pub mod small_raft;
pub mod steps;

use glomers::{Context, Node, Result};
use raft::ExactJson;

use crate::node::{Operation, StepNode};
use crate::steps::watched::Watched;
use crate::{Registers, Strategy};

/// `Watched` is a node by itself, but may be wrapped like a step.
impl Node for StepNode<Watched> {
    type Request = <Watched as Node>::Request;
    type Reply = <Watched as Node>::Reply;

    async fn handle(&self, request: Self::Request, cx: &Context) -> Result<Self::Reply> {
        self.0.handle(request, cx).await
    }

    async fn background(&self, cx: &Context) {
        self.0.background(cx).await;
    }
}

impl Strategy {
    /// The former name of [`Simple`](Self::Simple).
    #[allow(non_upper_case_globals, reason = "the alias is named like a variant")]
    pub const SmallRaft: Self = Self::Simple;
}

impl Registers {
    /// A deprecated alias for [`Self::labels`].
    #[deprecated(since = "0.2.0", note = "renamed to `labels`")]
    pub fn words(&self) -> Vec<String> {
        self.labels()
    }
}

impl Operation {
    /// Deprecated name of [`Self::apply_to`].
    #[deprecated(since = "0.2.0", note = "renamed to `apply_to`")]
    pub fn on(&self, registers: &mut Registers) -> Result<ExactJson> {
        self.apply_to(registers)
    }

    /// Deprecated name of [`Self::label`].
    #[deprecated(since = "0.2.0", note = "renamed to `label`")]
    pub fn word(&self) -> String {
        self.label()
    }
}
