//! The events of a run, and the observers that read them. The console, the run's files, live pages and the audits are
//! all observers.

use std::cell::RefCell;
use std::rc::{Rc, Weak};
use std::time::Duration;

use crate::cluster::net::{Body, CausalPast, EndpointId, Role};
use crate::cluster::steering::Command;
use crate::cluster::trace::{LogLine, NodeState, StateReport};
use crate::history::{History, Operation};
use crate::run::warning::Warning;

/// Receives the events of a run as they happen.
pub trait Observer {
    /// Handles an event. The default implementation ignores it.
    fn observe(&mut self, _event: Event<'_>) {}

    /// Returns whether the rest of the run is of no interest. The run then aborts before it waits for the next event.
    fn has_seen_enough(&self) -> bool {
        false
    }
}

impl<O: Observer + ?Sized> Observer for &mut O {
    fn observe(&mut self, event: Event<'_>) {
        (**self).observe(event);
    }

    fn has_seen_enough(&self) -> bool {
        (**self).has_seen_enough()
    }
}

/// An observer that does nothing.
pub struct NoopObserver;

impl Observer for NoopObserver {}

/// Something that happened in a run. Times are measured from the start of the history. A node is identified by its index
/// in the list of nodes.
#[derive(Clone, Copy)]
#[non_exhaustive]
pub enum Event<'a> {
    /// The run reached a milestone, such as `Setting up nodes`.
    Milestone(&'a str),
    /// A node misbehaved, or something else needs the user's attention.
    Warning(&'a str),
    /// The load phase is about to wait for the next event.
    Progress {
        /// The time since the phase began.
        elapsed: Duration,
        /// The planned length of the phase.
        total: Duration,
    },
    /// A command from a user or a schedule is being executed.
    Command {
        /// The time of the command.
        at: Duration,
        /// The command.
        command: &'a Command,
    },
    /// An entry was added to the history: an invocation, a completion or a fault.
    Entry(&'a Operation),
    /// A client began an operation. This event follows the invocation's `Entry`.
    Invoked {
        /// The node that receives the operation's requests.
        node: usize,
        /// The entry in the history.
        invocation: &'a Operation,
    },
    /// An operation that sent requests has ended. This event follows the completion's `Entry`.
    Completed(Completed<'a>),
    /// A message entered the network, which may still drop it.
    Sent(Transit<'a>),
    /// A message reached its receiver.
    Delivered(Transit<'a>),
    /// A node was killed or exited, and lost its memory.
    NodeDown(usize),
    /// A node exited by itself. Either the run aborts next, or it records the exit as a kill.
    NodeExited {
        /// The node.
        node: usize,
        /// The exit status and the node's last output, as the console shows them.
        report: &'a str,
    },
    /// A node reported its state on stderr.
    StateReported {
        /// The time of the report.
        at: Duration,
        /// The node.
        node: usize,
        /// The node's full state as JSON.
        state: &'a str,
    },
    /// A reported state was recorded. States are left out once they exceed the record's limits.
    StateRecorded {
        /// The full state.
        state: &'a NodeState,
        /// The report as it is stored, which may be a delta.
        report: &'a StateReport,
    },
    /// A node wrote a line to stderr that is not a state.
    Logged(&'a LogLine),
    /// A node wrote a message to a client that no longer exists. The message is not delivered.
    SentToGoneClient {
        /// The name of the client.
        client: &'a str,
        /// The body as JSON.
        body: &'a str,
    },
    /// The run began a phase, or its time has advanced noticeably.
    Reached(Position),
    /// The recovery check may have a long wait ahead. The history is final, and these are its warnings.
    Waiting(&'a History, &'a [Warning]),
}

/// How far a run has come.
#[derive(Clone, Copy, Debug, Default)]
pub struct Position {
    /// The name of the phase.
    pub phase: &'static str,
    /// The time on the run's clock.
    pub time: Duration,
    /// The planned length of the history, once it has begun. The final reads and the recovery check follow it.
    pub total: Option<Duration>,
}

/// The end of an operation.
#[derive(Clone, Copy)]
pub struct Completed<'a> {
    /// The node that received the operation's requests.
    pub(crate) node: usize,
    /// The entry in the history.
    pub(crate) completion: &'a Operation,
    /// The history so far.
    pub(crate) history: &'a History,
    /// The requests from which a chain of messages leads to the operation's client.
    pub(crate) past: &'a CausalPast,
}

/// A message at the moment when it is sent or delivered.
#[derive(Clone, Copy)]
pub struct Transit<'a> {
    /// The time of the event.
    pub(super) at: Duration,
    /// The ID of the message. The duplicates of a message share its ID.
    pub id: u64,
    /// The endpoint that wrote the message.
    pub(super) src: Endpoint<'a>,
    /// The receiver.
    pub dest: Endpoint<'a>,
    /// The body as JSON.
    pub body: &'a Body,
    /// The sender that the message names. It differs from `src` if a node relays a message under another's name.
    pub named_src: Endpoint<'a>,
}

/// The sender or the receiver of a message.
#[derive(Clone, Copy)]
pub struct Endpoint<'a> {
    /// The ID in the network. The ID of a node is its index.
    pub(super) id: EndpointId,
    /// Whether the endpoint is a node, a service or a client.
    pub(super) role: Role,
    /// The name, such as `n1` or `c4`.
    pub name: &'a str,
}

impl Transit<'_> {
    /// Returns whether a node wrote the message under another's name.
    pub(crate) fn is_relayed(&self) -> bool {
        self.src.id != self.named_src.id
    }

    /// Returns the roles of the sender and the receiver.
    pub(super) fn roles(&self) -> (Role, Role) {
        (self.src.role, self.dest.role)
    }

    /// Returns the indices of the sender and the receiver if they are two different nodes.
    pub(super) fn peers(&self) -> Option<[usize; 2]> {
        let is_between_peers =
            self.roles() == (Role::Node, Role::Node) && self.src.id != self.dest.id;
        is_between_peers.then(|| [self.src.id.index(), self.dest.id.index()])
    }
}

/// The observers of a run.
#[derive(Default)]
pub(crate) struct Observers<'a>(Vec<Weak<RefCell<dyn Observer + 'a>>>);

impl<'a> Observers<'a> {
    /// Adds an observer, which receives events until the returned handle is dropped. The handle must not be borrowed
    /// while the run moves on.
    #[must_use]
    pub(crate) fn attach<O: Observer + 'a>(&mut self, observer: O) -> Rc<RefCell<O>> {
        let observer = Rc::new(RefCell::new(observer));
        let handle: Weak<RefCell<O>> = Rc::downgrade(&observer);
        self.0.push(handle);
        observer
    }

    pub(super) fn has_any_seen_enough(&self) -> bool {
        self.0
            .iter()
            .filter_map(Weak::upgrade)
            .any(|observer| observer.borrow().has_seen_enough())
    }

    pub(super) fn notify(&self, event: Event<'_>) {
        for observer in self.0.iter().filter_map(Weak::upgrade) {
            observer.borrow_mut().observe(event);
        }
    }
}

#[cfg(test)]
impl<'a> Transit<'a> {
    /// Returns a message between two unnamed endpoints, each given by its role and its index.
    pub(crate) fn between(
        [src, dest]: [(Role, usize); 2],
        at: Duration,
        body: &'a Body,
    ) -> Transit<'a> {
        let endpoint = |(role, index)| Endpoint {
            id: EndpointId::of_node(index),
            role,
            name: "",
        };
        Transit {
            at,
            id: 0,
            src: endpoint(src),
            dest: endpoint(dest),
            body,
            named_src: endpoint(src),
        }
    }
}
