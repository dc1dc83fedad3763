//! The hardened solution: a delta-state CRDT, which sends only the elements that the receiver
//! lacks.
//!
//! Set union is commutative, associative and idempotent. A node can therefore insert its clients' elements immediately
//! and replicate them later, and all replicas converge. The [`dissemination`] crate sends the elements in batches, once
//! per gossip round. One node, the *hub*, relays the batches to all other nodes. The crate also writes the elements
//! to the node's disk.

use std::collections::BTreeSet;
use std::rc::Rc;

use dissemination::{Dissemination, Gossip, Pace};
use glomers::prelude::*;

/// The interval between gossip rounds. At a latency of 100 ms per hop, the median time for an element to reach all
/// nodes is under a second. This holds even if a partition forces the element to take several hops. DESIGN.md derives
/// the value.
pub const ROUND: Duration = Duration::from_millis(400);

/// The maximum number of elements that the node reports for display in Eddy, the test harness. If the set is larger,
/// the node reports only the set's size.
const MAX_DISPLAYED_ELEMENTS: usize = 300;

/// The requests that a node receives from clients and from other nodes.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Request {
    /// Adds an element.
    Add {
        /// The element.
        element: i64,
    },
    /// Lists the elements.
    Read,
    /// A message from another node.
    Gossip(Gossip<i64>),
}

/// The replies to clients.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub(crate) enum Reply {
    /// This node has added the element. The other nodes receive it asynchronously.
    AddOk {},
    /// The elements in this node's replica.
    ReadOk {
        /// The elements.
        value: Rc<BTreeSet<i64>>,
    },
}

/// A node that holds a replica of the set, and replies to clients without waiting for other nodes.
pub(crate) struct GSet {
    /// The replica. It is copy-on-write, so that replies can share it.
    elements: RefCell<Rc<BTreeSet<i64>>>,
    dissemination: Dissemination<i64>,
}

impl GSet {
    /// Creates a node with the elements on its disk, which it replicates once per `round`.
    pub(crate) fn open(cx: &Context, round: Duration) -> Result<Self> {
        let mut elements = BTreeSet::new();
        let restore = |&element: &i64| _ = elements.insert(element);
        let dissemination = Dissemination::open(cx, "g-set", Pace::Rounds(round), restore)?;
        Ok(Self {
            elements: RefCell::new(Rc::new(elements)),
            dissemination,
        })
    }

    fn insert(&self, element: i64) {
        Rc::make_mut(&mut self.elements.borrow_mut()).insert(element);
    }
}

impl Node for GSet {
    type Request = Request;
    /// Gossip from other nodes needs no reply.
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        let reply = match request {
            Request::Add { element } => {
                if self.dissemination.publish(element) {
                    self.insert(element);
                }
                Some(Reply::AddOk {})
            }
            Request::Read => Some(Reply::ReadOk {
                value: Rc::clone(&self.elements.borrow()),
            }),
            Request::Gossip(gossip) => {
                cx.refuse_clients()?;
                for element in self.dissemination.receive(cx.sender(), gossip) {
                    self.insert(element);
                }
                None
            }
        };
        // Report this node's state, so that Eddy can display it.
        cx.show(|| displayed_state(&self.elements.borrow()));
        Ok(reply)
    }

    async fn background(&self, _: &Context) {
        self.dissemination.run().await;
    }
}

/// Returns the state that Eddy displays for a replica.
pub(crate) fn displayed_state(elements: &BTreeSet<i64>) -> Value {
    match elements.len() {
        count @ ..=MAX_DISPLAYED_ELEMENTS => json!({ "has": elements, "count": count }),
        count => json!({ "count": count }),
    }
}
