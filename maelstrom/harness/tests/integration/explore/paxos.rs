//! Tests that exhaustive search finds a deliberate bug in an implementation of single-decree Paxos (Lamport, "Paxos
//! made simple", 2001). The search tries every order of message deliveries and crashes.
//!
//! An acceptor must remember its promises across crashes. The buggy version does not write its promises to disk.

use std::cell::RefCell;
use std::rc::Rc;

use eddy_harness::history::Kind;
use eddy_harness::simulation::explore::Scope;
use eddy_harness::simulation::{Load, Simulation};
use eddy_harness::workload;
use glomers::prelude::*;

use super::assert_search_finds_bug;

/// The state that an acceptor must persist.
#[derive(Clone, Copy, Debug, Default)]
struct Acceptor {
    /// The highest ballot that this acceptor has promised.
    promised: u64,
    /// The ballot and the value of the last accepted proposal.
    accepted: Option<(u64, u64)>,
}

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    /// Proposes a value. The write succeeds if its value is chosen, and fails if another value is chosen.
    Write {
        key: u64,
        value: u64,
    },
    Prepare {
        ballot: u64,
    },
    Accept {
        ballot: u64,
        value: u64,
    },
}

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Reply {
    WriteOk {},
    Promise { accepted: Option<(u64, u64)> },
    Accepted {},
}

struct Paxos {
    forgets_promises: bool,
    acceptor: RefCell<Acceptor>,
    disk: Rc<RefCell<Acceptor>>,
}

impl Paxos {
    fn prepare(&self, ballot: u64) -> Result<Option<(u64, u64)>> {
        let mut acceptor = self.acceptor.borrow_mut();
        if ballot < acceptor.promised {
            return Err(Error::abort("promised to a later ballot"));
        }
        acceptor.promised = ballot;
        if !self.forgets_promises {
            *self.disk.borrow_mut() = *acceptor;
        }
        Ok(acceptor.accepted)
    }

    fn accept(&self, ballot: u64, value: u64) -> Result<()> {
        self.prepare(ballot)?;
        let mut acceptor = self.acceptor.borrow_mut();
        acceptor.accepted = Some((ballot, value));
        *self.disk.borrow_mut() = *acceptor;
        Ok(())
    }

    /// Proposes a value. The cluster has three nodes, and only n0 and n2 propose. Each proposer uses two acceptors,
    /// itself and n1, which form a majority.
    async fn propose(&self, value: u64, cx: &Context) -> Result<Reply> {
        let node_index = cx.nodes().iter().position(|node| **node == *cx.id());
        let ballot = 1 + node_index.expect("the node is in the cluster") as u64;
        let remote_acceptor = &*cx.nodes()[1];
        let locally_accepted = self.prepare(ballot)?;
        let reply = cx
            .call(remote_acceptor, &Request::Prepare { ballot })
            .await?;
        let Reply::Promise { accepted } = reply else {
            return Err(Error::crash("no promise"));
        };
        let latest_accepted = locally_accepted.max(accepted);
        let proposed_value = latest_accepted.map_or(value, |(_, accepted)| accepted);
        self.accept(ballot, proposed_value)?;
        let accept = Request::Accept {
            ballot,
            value: proposed_value,
        };
        let _: Reply = cx.call(remote_acceptor, &accept).await?;
        if proposed_value == value {
            Ok(Reply::WriteOk {})
        } else {
            Err(Error::abort("another value was chosen"))
        }
    }
}

impl Node for Paxos {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Reply> {
        match request {
            Request::Write { value, .. } => self.propose(value, cx).await,
            Request::Prepare { ballot } => {
                let accepted = self.prepare(ballot)?;
                Ok(Reply::Promise { accepted })
            }
            Request::Accept { ballot, value } => {
                self.accept(ballot, value)?;
                Ok(Reply::Accepted {})
            }
        }
    }
}

/// Runs two competing writes, and asserts that at most one succeeds. `is_buggy` selects the buggy version.
pub(super) fn run(simulation: Simulation, is_buggy: bool) {
    let disks: [Rc<RefCell<Acceptor>>; 3] = Default::default();
    let make_node = move |cx: &Context| {
        let node_index = cx.nodes().iter().position(|node| **node == *cx.id());
        let disk = disks[node_index.expect("the node is in the cluster")].clone();
        let acceptor = RefCell::new(*disk.borrow());
        Paxos {
            forgets_promises: is_buggy,
            acceptor,
            disk,
        }
    };
    // One client asks n0 to write value 1 to key 0. Another client asks n2 to write value 2 to the same key.
    let load = Load::of(workload::LinKv)
        .client(0, ["write [0 1]"])
        .client(2, ["write [0 2]"]);
    let run = simulation.nodes(3, make_node).run(load);
    let successful_writes = run.history().clients().filter(|op| op.kind == Kind::Ok);
    assert!(successful_writes.count() < 2, "two values were chosen");
}

#[test]
fn search_finds_the_forgotten_promise_bug() {
    assert_search_finds_bug(&Scope::new().crashes(1), "two values were chosen", run);
}
