//! Tests that exploring all schedules (orders of events) finds the bug in Figure 8 of the Raft paper (Ongaro and
//! Ousterhout, 2014). A leader must not treat an entry from an earlier term as committed just because a majority stores
//! it. Another server with a more recent log could still be elected, and would then overwrite the entry.
//!
//! The three servers, n0 to n2, are as simple as the scenario allows. Clients send requests only to n0 and n2. Server
//! n1 just votes and stores entries. A server starts a new election for every client request, and wins if n1 votes for
//! it. When a client appends a value, the server adds an entry to its own log and returns an indefinite error. The
//! server does not replicate the entry until it handles a read.

use std::cell::{Cell, RefCell};

use eddy_harness::simulation::explore::Scope;
use eddy_harness::simulation::{Load, Simulation};
use eddy_harness::workload;
use glomers::prelude::*;

use super::assert_search_finds_bug;

/// A log entry: a term and the appended value. The value is `None` for a no-op.
type Entry = (u64, Option<u64>);

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    Txn {
        txn: Vec<(String, u64, Value)>,
    },
    /// A vote request. `last` is the term of the candidate's last entry, and `length` is the length of its log.
    Vote {
        term: u64,
        last: u64,
        length: usize,
    },
    Append {
        term: u64,
        log: Vec<Entry>,
    },
}

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Reply {
    TxnOk { txn: Vec<(String, u64, Value)> },
    Granted {},
    Appended {},
}

struct Server {
    /// Whether a new leader appends a no-op before it commits its log. The no-op belongs to the leader's own term,
    /// which makes the commit safe. This field is `false` in the buggy version.
    appends_no_op: bool,
    term: Cell<u64>,
    log: RefCell<Vec<Entry>>,
}

impl Server {
    fn last_term_and_length(&self) -> (u64, usize) {
        let log = self.log.borrow();
        (log.last().map_or(0, |(term, _)| *term), log.len())
    }

    /// Sets the current term to `term`. Fails if the current term is already higher.
    fn advance_term(&self, term: u64) -> Result<()> {
        if term < self.term.get() {
            return Err(Error::abort("there is a later term"));
        }
        self.term.set(term);
        Ok(())
    }

    /// Runs an election, which needs only n1's vote. Returns the new term.
    async fn campaign(&self, cx: &Context) -> Result<u64> {
        let node_index = cx
            .nodes()
            .iter()
            .position(|node| **node == *cx.id())
            .expect("the node is in the cluster") as u64;
        // Pick a higher term with `term % 3 == node_index`, so that no two candidates share a term.
        let term = 3 * (self.term.get() / 3 + 1) + node_index;
        self.term.set(term);
        let (last, length) = self.last_term_and_length();
        let vote = Request::Vote { term, last, length };
        let _: Reply = cx.call(&cx.nodes()[1], &vote).await?;
        // Give up if this server learned of a higher term while it waited for the vote.
        self.advance_term(term)?;
        Ok(term)
    }

    async fn append(&self, value: u64, cx: &Context) -> Result<Reply> {
        let term = self.campaign(cx).await?;
        self.log.borrow_mut().push((term, Some(value)));
        Err(Error::timeout("not replicated yet"))
    }

    /// Becomes leader, commits the log by replicating it to n1, and returns the log's values.
    async fn read(&self, cx: &Context) -> Result<Vec<u64>> {
        let term = self.campaign(cx).await?;
        if self.appends_no_op {
            self.log.borrow_mut().push((term, None));
        }
        let log = self.log.borrow().clone();
        let values = log.iter().filter_map(|(_, value)| *value).collect();
        let _: Reply = cx
            .call(&cx.nodes()[1], &Request::Append { term, log })
            .await?;
        Ok(values)
    }
}

impl Node for Server {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Reply> {
        match request {
            Request::Txn { mut txn } => {
                for (f, _, value) in &mut txn {
                    match &**f {
                        "r" => *value = self.read(cx).await?.into(),
                        _ => return self.append(value.as_u64().unwrap_or_default(), cx).await,
                    }
                }
                Ok(Reply::TxnOk { txn })
            }
            Request::Vote { term, last, length } => {
                self.advance_term(term)?;
                if (last, length) >= self.last_term_and_length() {
                    Ok(Reply::Granted {})
                } else {
                    Err(Error::abort("this server has a newer log"))
                }
            }
            Request::Append { term, log } => {
                self.advance_term(term)?;
                self.log.replace(log);
                Ok(Reply::Appended {})
            }
        }
    }
}

/// Runs the scenario, and panics if the checker finds an anomaly. `has_bug` selects the buggy version.
pub(super) fn run(simulation: Simulation, has_bug: bool) {
    let make_node = move |_: &Context| Server {
        appends_no_op: !has_bug,
        term: Cell::default(),
        log: RefCell::default(),
    };
    let load = Load::of(workload::TxnListAppend)
        .client(0, ["txn [[:append 0 1]]", "txn [[:r 0 nil]]"])
        .client(2, ["txn [[:append 0 2]]", "txn [[:r 0 nil]]"]);
    simulation.nodes(3, make_node).run(load).assert_safe();
}

/// With the bug, some schedule makes two reads return incompatible lists. Without the bug, every schedule passes.
#[test]
fn search_finds_unsafe_commit_of_entry_from_earlier_term() {
    assert_search_finds_bug(&Scope::new(), "incompatible", run);
}
