//! The [`Context`], through which a node reaches the outside world.
//!
//! This file has its state and its basic methods. Each larger feature adds its methods in its own
//! module: [`rpc`](crate::rpc), [`service`](crate::service), [`tasks`](crate::tasks),
//! [`startup`](crate::startup), [`journal`](crate::journal), [`disk`](crate::disk) and
//! [`show`](crate::diagnostics::show).

use std::cell::{OnceCell, RefCell};
use std::fmt;
use std::panic::Location;
use std::rc::Rc;
use std::time::Duration;

use rand::SeedableRng;
use rand::rand_core::TryRng;
use rand_chacha::ChaCha8Rng;
use serde::Serialize;

use crate::diagnostics::pending::PendingTasks;
use crate::diagnostics::show::StateReporter;
use crate::diagnostics::trace::{self, Awaited};
use crate::host::Host;
use crate::outbox::{HeaderField, ToJson};
use crate::rpc::Calls;
use crate::startup::Startup;
use crate::tasks::Tasks;
use crate::wire::Init;
use crate::{Error, Result, stable_hash};

/// The name of a node, a client or a service, such as `n1`, `c2` or `lin-kv`.
pub type NodeId = Rc<str>;

/// A node's handle to the outside world.
///
/// It is cheap to clone, so clone it for a future that outlives its handler. The
/// [front page](crate#what-a-node-can-do) has an overview of its methods.
#[derive(Clone)]
pub struct Context {
    pub(crate) shared: Rc<Shared>,
    sender: NodeId,
    /// Multiplies the timeout of this handle's calls. Only [`Self::retry_patiently`] raises it.
    pub(crate) timeout_factor: u32,
}

/// The state that all contexts of a node share.
pub(crate) struct Shared {
    id: NodeId,
    nodes: Rc<[NodeId]>,
    /// Computed on first use, because the list is long in a large cluster.
    peers: OnceCell<Vec<NodeId>>,
    rng: RefCell<ChaCha8Rng>,
    /// Saves an allocation when consecutive requests have the same sender.
    last_sender: RefCell<NodeId>,
    pub(crate) host: Rc<Host>,
    pub(crate) calls: Rc<Calls>,
    /// The spawned tasks, or `None` once the node has stopped.
    pub(crate) tasks: RefCell<Option<Tasks>>,
    pub(crate) startup: Startup,
    pub(crate) pending: PendingTasks,
    pub(crate) state_reporter: StateReporter,
}

impl Context {
    pub(crate) fn new(init: Init, host: Rc<Host>) -> Self {
        let seed = host.seams.seed;
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        // Nodes that share a seed must still get different numbers.
        rng.set_stream(stable_hash(init.node_id.as_bytes()));
        let shared = Shared {
            id: init.node_id.clone(),
            nodes: init.node_ids,
            peers: OnceCell::new(),
            rng: RefCell::new(rng),
            last_sender: RefCell::new(init.node_id.clone()),
            host,
            calls: Rc::new(Calls::new(seed)),
            tasks: RefCell::new(Some(Tasks::new("spawned tasks"))),
            startup: Startup::new(),
            pending: PendingTasks::default(),
            state_reporter: StateReporter::new(),
        };
        Self {
            shared: Rc::new(shared),
            sender: init.node_id,
            timeout_factor: 1,
        }
    }

    /// Records that a request has arrived, and returns the context for its handler.
    pub(crate) fn begin_request(&self, sender: &str) -> Self {
        self.shared.startup.record_request();
        let mut last_sender = self.shared.last_sender.borrow_mut();
        if **last_sender != *sender {
            *last_sender = sender.into();
        }
        Self {
            shared: Rc::clone(&self.shared),
            sender: Rc::clone(&last_sender),
            timeout_factor: 1,
        }
    }

    /// Returns the name of this node.
    pub fn id(&self) -> &str {
        &self.shared.id
    }

    /// Returns all nodes of the cluster, including this one, in the order of `init`. Every node
    /// sees the same order.
    pub fn nodes(&self) -> &[NodeId] {
        &self.shared.nodes
    }

    /// Returns all nodes except this one, in the order of `init`.
    pub fn peers(&self) -> &[NodeId] {
        let Shared { id, nodes, .. } = &*self.shared;
        let peers = || nodes.iter().filter(|node| *node != id).cloned().collect();
        self.shared.peers.get_or_init(peers)
    }

    /// Returns the position of `name` in [`nodes`](Self::nodes), or `None` for a client or a service.
    pub fn index_of(&self, name: &str) -> Option<usize> {
        self.nodes().iter().position(|node| **node == *name)
    }

    /// Returns the sender of the request being handled. Outside of a handler that is this node.
    pub fn sender(&self) -> &str {
        &self.sender
    }

    /// Refuses the request being handled unless a node of the cluster sent it. Call it before
    /// acting on a message of your own protocol, so that a client cannot, for example, start an
    /// election.
    ///
    /// # Errors
    ///
    /// Returns error 10 (not supported) if the sender is not one of [`nodes`](Self::nodes).
    pub fn refuse_clients(&self) -> Result<()> {
        if !self.is_node(self.sender()) {
            return Err(Error::not_supported("only nodes may send this request"));
        }
        Ok(())
    }

    pub(crate) fn is_node(&self, name: &str) -> bool {
        self.index_of(name).is_some()
    }

    /// Sends a message without waiting for a reply. The network may lose it.
    ///
    /// `body` must serialize to an object with a `type`. A body that serializes to `null`, such as
    /// `None` or `()`, sends nothing. A body without a `type`, or one that cannot be serialized, is
    /// logged and not sent.
    pub fn send<B: Serialize + ?Sized>(&self, dest: &str, body: &B) {
        if let Err(error) = self.write_message(dest, None, &body) {
            self.log(&format!(
                "a message to {dest} cannot be serialized: {error}"
            ));
        }
    }

    pub(crate) fn write_message(
        &self,
        dest: &str,
        field: Option<HeaderField<'_>>,
        body: &dyn ToJson,
    ) -> serde_json::Result<()> {
        let outbox = &self.shared.host.outbox;
        outbox.write_message(self.id(), dest, field, body)
    }

    /// Waits for `duration`. In a simulation, the time is virtual.
    #[track_caller]
    pub fn sleep(&self, duration: Duration) -> impl Future<Output = ()> {
        trace::sleep(duration, Awaited::Sleep, Location::caller())
    }

    /// Stops the node because of an error that it cannot recover from, such as a failed disk.
    ///
    /// Messages sent before this call are still written, and later ones are dropped. Unsynced
    /// [records](Self::store) are kept only if such a message waits for them. The caller runs until
    /// it returns or waits, but no other handler or task runs again.
    /// [`serve`](crate::serve) returns the error, and [`run`](crate::run) prints it to stderr and
    /// exits with code 1. Only the first error counts.
    ///
    /// If only one request has failed, return the error from its handler instead.
    pub fn fail(&self, error: impl Into<Error>) {
        self.shared.host.fail(error.into());
    }

    /// Returns this node's random number generator. It may be held across an `.await`.
    pub fn rng(&self) -> Random<'_> {
        Random(&self.shared.rng)
    }

    /// Returns the time since the Unix epoch according to this node's wall clock.
    ///
    /// Wall clocks differ between nodes and can jump backward, so use this only for timestamps. To
    /// measure a duration, use the `Instant` of the [prelude](crate::prelude).
    pub fn wall_clock(&self) -> Duration {
        (self.shared.host.seams.wall_clock)()
    }

    /// Writes a line to the node's log.
    pub fn log(&self, line: &str) {
        self.shared.host.log(line);
    }
}

impl fmt::Debug for Context {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Context")
            .field("id", &self.id())
            .field("sender", &self.sender)
            .finish()
    }
}

/// A node's random number generator, determined by its seed and its id; see [`Context::rng`].
///
/// Use it through the traits of `rand`, for example `cx.rng().random_range(0..10)`.
pub struct Random<'a>(&'a RefCell<ChaCha8Rng>);

impl TryRng for Random<'_> {
    type Error = !;

    fn try_next_u32(&mut self) -> Result<u32, !> {
        self.0.borrow_mut().try_next_u32()
    }

    fn try_next_u64(&mut self) -> Result<u64, !> {
        self.0.borrow_mut().try_next_u64()
    }

    fn try_fill_bytes(&mut self, dst: &mut [u8]) -> Result<(), !> {
        self.0.borrow_mut().try_fill_bytes(dst)
    }
}
