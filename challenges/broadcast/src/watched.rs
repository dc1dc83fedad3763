//! Reports the values of a lesson's program to Eddy, which displays them. The programs then need no code for that.

use std::collections::BTreeSet;

use glomers::AnyNode;
use glomers::prelude::*;

/// Returns the values of a node.
type ValuesOf<N> = fn(&N) -> &RefCell<BTreeSet<i64>>;

/// Returns a node that behaves like `node`, and reports its values after each request.
pub(crate) fn watched<N: Node>(node: N, values_of: ValuesOf<N>) -> AnyNode {
    AnyNode::new(Watched {
        node,
        values_of,
        reported: RefCell::default(),
    })
}

struct Watched<N> {
    node: N,
    values_of: ValuesOf<N>,
    reported: RefCell<Reported>,
}

/// The values that have been reported.
#[derive(Default, Serialize)]
struct Reported {
    /// The values in order of arrival. A list that grows only at its end can be reported as a short change.
    has: Vec<i64>,
    #[serde(skip)]
    set: BTreeSet<i64>,
}

impl<N: Node> Watched<N> {
    fn report(&self, cx: &Context) {
        let values = (self.values_of)(&self.node).borrow();
        let mut reported = self.reported.borrow_mut();
        // Values are never removed, so an equal count means that nothing has changed. An empty set is reported too.
        if !values.is_empty() && values.len() == reported.set.len() {
            return;
        }
        let new_values: Vec<i64> = values.difference(&reported.set).copied().collect();
        reported.set.extend(&new_values);
        reported.has.extend(new_values);
        cx.show(|| &*reported);
    }
}

impl<N: Node> Node for Watched<N> {
    type Request = N::Request;
    type Reply = N::Reply;

    async fn handle(&self, request: N::Request, cx: &Context) -> Result<N::Reply> {
        let reply = self.node.handle(request, cx).await;
        if cx.is_watched() {
            self.report(cx);
        }
        reply
    }

    async fn background(&self, cx: &Context) {
        self.node.background(cx).await;
    }
}
