//! Figure 8 of the Raft paper (Ongaro and Ousterhout, 2014). A leader must not commit an entry from an earlier term by
//! counting its replicas, because a server with a later entry may still be elected and overwrite it.
//!
//! The servers are as simple as the scenario allows. On each client request, the server starts an election, which it
//! wins with n1's vote. An append returns an indefinite error before the entry is replicated.

use std::cell::{Cell, RefCell};

use eddy_bench::simulation::explore::Scope;
use eddy_bench::simulation::{Load, Simulation};
use eddy_bench::workload;
use glomers::prelude::*;

use super::assert_found;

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
    /// Whether a new leader first appends a no-op in its own term. Committing that entry by counting replicas is safe,
    /// so this is `true` in the correct version.
    appends_no_op: bool,
    term: Cell<u64>,
    log: RefCell<Vec<Entry>>,
}

impl Server {
    fn last_term_and_length(&self) -> (u64, usize) {
        let log = self.log.borrow();
        (log.last().map_or(0, |(term, _)| *term), log.len())
    }

    /// Advances to `term`, or fails if a later term is known.
    fn advance_term(&self, term: u64) -> Result<()> {
        if term < self.term.get() {
            return Err(Error::abort("there is a later term"));
        }
        self.term.set(term);
        Ok(())
    }

    /// Runs an election, which needs only n1's vote. Returns the new term.
    async fn campaign(&self, cx: &Context) -> Result<u64> {
        let node_index = cx.nodes().iter().position(|node| **node == *cx.id());
        let node_index = node_index.expect("the node is in the cluster") as u64;
        // No two servers are candidates in the same term.
        let term = 3 * (self.term.get() / 3 + 1) + node_index;
        self.term.set(term);
        let (last, length) = self.last_term_and_length();
        let vote = Request::Vote { term, last, length };
        let _: Reply = cx.call(&cx.nodes()[1], &vote).await?;
        self.advance_term(term)?;
        Ok(term)
    }

    async fn append(&self, value: u64, cx: &Context) -> Result<Reply> {
        let term = self.campaign(cx).await?;
        self.log.borrow_mut().push((term, Some(value)));
        Err(Error::timeout("not replicated yet"))
    }

    /// Commits the log by replicating it to n1, and returns the log's values.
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

pub fn run(simulation: Simulation, is_broken: bool) {
    let make_node = move |_: &Context| Server {
        appends_no_op: !is_broken,
        term: Cell::default(),
        log: RefCell::default(),
    };
    let load = Load::of(workload::TxnListAppend)
        .client(0, ["txn [[:append 0 1]]", "txn [[:r 0 nil]]"])
        .client(2, ["txn [[:append 0 2]]", "txn [[:r 0 nil]]"]);
    simulation.nodes(3, make_node).run(load).assert_safe();
}

#[test]
fn unsafe_old_term_commit_is_found() {
    assert_found(&Scope::new(), "incompatible", run);
}
