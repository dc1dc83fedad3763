//! Reports the registers of a lesson's program to Eddy, which displays them. The programs then need no code for that.

use std::collections::BTreeMap;

use glomers::AnyNode;
use glomers::prelude::*;

use crate::hardened::store::MAX_DISPLAYED_REGISTERS;

/// Returns the registers of a node. `R` is what the program stores for each register.
type RegistersOf<N, R> = fn(&N) -> &RefCell<BTreeMap<i64, R>>;

/// Returns a node that behaves like `node`, and reports its registers after each request.
pub(crate) fn watched<N: Node, R: 'static>(
    node: N,
    registers_of: RegistersOf<N, R>,
    value_of: fn(&R) -> Option<i64>,
) -> AnyNode {
    AnyNode::new(Watched {
        node,
        registers_of,
        value_of,
    })
}

struct Watched<N, R> {
    node: N,
    registers_of: RegistersOf<N, R>,
    value_of: fn(&R) -> Option<i64>,
}

#[derive(Serialize)]
struct State {
    registers: BTreeMap<i64, Option<i64>>,
}

impl<N: Node, R: 'static> Node for Watched<N, R> {
    type Request = N::Request;
    type Reply = N::Reply;

    async fn handle(&self, request: N::Request, cx: &Context) -> Result<N::Reply> {
        let reply = self.node.handle(request, cx).await;
        // The workload keeps moving on to greater keys, so those are the ones in use.
        cx.show(|| State {
            registers: (self.registers_of)(&self.node)
                .borrow()
                .iter()
                .rev()
                .take(MAX_DISPLAYED_REGISTERS)
                .map(|(key, register)| (*key, (self.value_of)(register)))
                .collect(),
        });
        reply
    }

    async fn background(&self, cx: &Context) {
        self.node.background(cx).await;
    }
}
