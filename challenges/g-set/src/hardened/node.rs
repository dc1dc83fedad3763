//! The node of the hardened solution. It holds a replica of the set, replies to clients immediately, and leaves
//! replication to a [`Step`].

use std::collections::BTreeSet;
use std::rc::Rc;

use glomers::prelude::*;
use serde::de::DeserializeOwned;

/// The maximum number of elements that the node reports for display in Eddy, the test harness. If the set is larger,
/// the node reports only the set's size.
const MAX_DISPLAYED_ELEMENTS: usize = 300;

/// Returns the state that Eddy displays for a replica.
pub(crate) fn displayed_state(elements: &BTreeSet<i64>) -> Value {
    match elements.len() {
        count @ ..=MAX_DISPLAYED_ELEMENTS => json!({ "has": elements, "count": count }),
        count => json!({ "count": count }),
    }
}

/// A replication strategy.
#[allow(
    async_fn_in_trait,
    reason = "nodes are single-threaded, so the futures need no `Send` bound"
)]
pub trait Step: 'static {
    /// The body of the `gossip` messages that nodes exchange.
    type Message: DeserializeOwned + 'static;

    /// Tells the other nodes about a new element, immediately or later. The node calls this when a client adds the
    /// element.
    fn tell(&self, element: i64, cx: &Context);

    /// Returns the elements in a message from another node.
    fn elements(&self, message: Self::Message, cx: &Context) -> impl IntoIterator<Item = i64>;

    /// Does the step's background work, if any. This runs concurrently with the node's request handlers.
    async fn background(&self, _set: &Set, _cx: &Context) {}
}

/// A node's replica. It is copy-on-write, so that replies and messages can share it.
#[derive(Default)]
pub struct Set(RefCell<Rc<BTreeSet<i64>>>);

impl Set {
    /// Adds an element. Returns whether the element was new.
    fn insert(&self, element: i64) -> bool {
        Rc::make_mut(&mut self.0.borrow_mut()).insert(element)
    }

    /// Returns a snapshot of the elements.
    pub fn snapshot(&self) -> Rc<BTreeSet<i64>> {
        Rc::clone(&self.0.borrow())
    }
}

/// The requests that a node receives from clients and from other nodes.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request<M> {
    /// Adds an element.
    Add {
        /// The element.
        element: i64,
    },
    /// Lists the elements.
    Read,
    /// A message from another node.
    Gossip(M),
}

/// The replies to clients and nodes.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    /// This node has added the element. The other nodes receive it asynchronously.
    AddOk {},
    /// The elements in this node's replica.
    ReadOk {
        /// The elements.
        value: Rc<BTreeSet<i64>>,
    },
    /// Acknowledges a gossip message. This reply is sent only if the message's sender expects a reply.
    GossipOk {},
}

/// A node that replicates its set according to a [`Step`].
pub struct StepNode<S> {
    step: S,
    set: Set,
}

impl<S> From<S> for StepNode<S> {
    /// Creates a node with an empty set.
    fn from(step: S) -> Self {
        let set = Set::default();
        Self { step, set }
    }
}

impl<S: Step> Node for StepNode<S> {
    type Request = Request<S::Message>;
    type Reply = Reply;

    async fn handle(&self, request: Self::Request, cx: &Context) -> Result<Reply> {
        let reply = match request {
            Request::Add { element } => {
                // Replicate only new elements. For a known element, this node or a peer has already started
                // replication.
                if self.set.insert(element) {
                    self.step.tell(element, cx);
                }
                Reply::AddOk {}
            }
            Request::Read => Reply::ReadOk {
                value: self.set.snapshot(),
            },
            Request::Gossip(message) => {
                cx.refuse_clients()?;
                for element in self.step.elements(message, cx) {
                    self.set.insert(element);
                }
                Reply::GossipOk {}
            }
        };
        // Report this node's state, so that Eddy can display it.
        cx.show(|| displayed_state(&self.set.snapshot()));
        Ok(reply)
    }

    async fn background(&self, cx: &Context) {
        self.step.background(&self.set, cx).await;
    }
}
