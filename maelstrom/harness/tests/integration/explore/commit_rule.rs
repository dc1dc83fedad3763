//! Tests that exhaustive search finds a premature commit in a replicated log. The log has an optimization: while the
//! leader has only one follower, that follower commits each entry on receipt.
//!
//! The follower must commit only the entry that has just arrived. A buggy follower commits its whole log. Suppose that
//! the leader sends entry A, a new member joins, and the leader sends entry B. If B reaches the follower first, the
//! buggy follower commits both entries when A arrives, although the new member has not stored B yet.
//!
//! The test runs the Kafka workload on three nodes, which is the minimum for this bug. Node n0 is the leader, and n1 is
//! the follower. Node n2 joins later, and then takes over as leader. Node n0 does not wait for replication. It answers
//! every client's `send` with an indefinite error.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use eddy_harness::check::log::{ErrorType, LogAnalysis};
use eddy_harness::simulation::explore::Scope;
use eddy_harness::simulation::{Load, Simulation};
use eddy_harness::workload;
use glomers::prelude::*;

use super::assert_search_finds_bug;

/// A node's log: the message at each offset.
type Journal = BTreeMap<usize, Value>;

/// The result of a poll: for each key, a list of `(offset, message)` pairs.
type PolledMessages = BTreeMap<String, Vec<(usize, Value)>>;

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    Send {
        key: String,
        msg: Value,
    },
    Poll {},
    CommitOffsets {},
    /// An entry from the leader. `alone` is true if the receiver is the leader's only follower.
    Entry {
        offset: usize,
        msg: Value,
        alone: bool,
    },
    /// Sent by n2 to ask the leader for all current and future entries.
    Join {},
    /// Tells the leader that n2 has stored all entries that existed when n2 joined.
    Joined {},
}

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Reply {
    SendOk { offset: usize },
    PollOk { msgs: PolledMessages },
    CommitOffsetsOk {},
    JoinOk { journal: Journal },
}

struct Broker {
    /// Whether this node has the bug.
    commits_whole_log: bool,
    journal: RefCell<Journal>,
    /// The offsets of the log entries that this node has committed.
    committed_offsets: RefCell<BTreeSet<usize>>,
    /// Whether n2 has asked to join. Only the leader sets this flag.
    has_n2_asked_to_join: Cell<bool>,
    /// Whether n2 has every entry that might have been committed. If so, n2 can take over as leader. All nodes share
    /// this flag, as if it were kept in a linearizable store.
    is_n2_in_sync: Rc<Cell<bool>>,
}

impl Broker {
    fn append(&self, msg: Value, cx: &Context) -> Result<Reply> {
        let offset = self.journal.borrow().len();
        let nodes = cx.nodes();
        if *cx.id() == *nodes[2] {
            // Once n2 is in sync, it takes over as leader and assigns offsets on its own.
            return if self.is_n2_in_sync.get() {
                Ok(Reply::SendOk { offset })
            } else {
                Err(Error::temporarily_unavailable("another node leads"))
            };
        }
        self.journal.borrow_mut().insert(offset, msg.clone());
        let alone = !self.has_n2_asked_to_join.get();
        let entry = Request::Entry { offset, msg, alone };
        cx.send(&nodes[1], &entry);
        if !alone {
            cx.send(&nodes[2], &entry);
        }
        Err(Error::timeout("not replicated yet"))
    }

    fn store(&self, offset: usize, msg: Value, alone: bool) {
        self.journal.borrow_mut().insert(offset, msg);
        if alone {
            let mut committed_offsets = self.committed_offsets.borrow_mut();
            if self.commits_whole_log {
                committed_offsets.extend(self.journal.borrow().keys());
            } else {
                committed_offsets.insert(offset);
            }
        }
    }

    /// Returns the committed messages up to the first gap.
    fn poll(&self) -> PolledMessages {
        let committed_offsets = self.committed_offsets.borrow();
        let journal = self.journal.borrow();
        let messages = journal
            .iter()
            .map(|(offset, msg)| (*offset, msg.clone()))
            .enumerate()
            .take_while(|(index, (offset, _))| index == offset)
            .map(|(_, message)| message)
            .take_while(|(offset, _)| committed_offsets.contains(offset));
        BTreeMap::from([("k".to_owned(), messages.collect())])
    }
}

impl Node for Broker {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        Ok(Some(match request {
            Request::Send { msg, .. } => self.append(msg, cx)?,
            Request::Poll {} => Reply::PollOk { msgs: self.poll() },
            Request::CommitOffsets {} => Reply::CommitOffsetsOk {},
            Request::Join {} => {
                self.has_n2_asked_to_join.set(true);
                let journal = self.journal.borrow().clone();
                Reply::JoinOk { journal }
            }
            Request::Entry { offset, msg, alone } => {
                self.store(offset, msg, alone);
                return Ok(None);
            }
            Request::Joined {} => {
                self.is_n2_in_sync.set(true);
                return Ok(None);
            }
        }))
    }

    async fn background(&self, cx: &Context) {
        let nodes = cx.nodes();
        if *cx.id() == *nodes[2]
            && let Ok(Reply::JoinOk { journal }) = cx.call(&nodes[0], &Request::Join {}).await
        {
            self.journal.borrow_mut().extend(journal);
            cx.send(&nodes[0], &Request::Joined {});
        }
    }
}

pub(super) fn run(simulation: Simulation, has_bug: bool) {
    let is_n2_in_sync = Rc::default();
    let make_node = move |_: &Context| Broker {
        commits_whole_log: has_bug,
        journal: RefCell::default(),
        committed_offsets: RefCell::default(),
        has_n2_asked_to_join: Cell::default(),
        is_n2_in_sync: Rc::clone(&is_n2_in_sync),
    };
    let load = Load::of(workload::Kafka)
        .client(0, [r#"send [[:send "k" 1]]"#, r#"send [[:send "k" 2]]"#])
        .client(1, ["poll [[:poll]]"])
        .client(2, [r#"send [[:send "k" 3]]"#]);
    let run = simulation.nodes(3, make_node).run(load);
    let log = run.results().workload_as::<LogAnalysis>();
    let errors = log.expect("the workload is a log").errors();
    assert!(
        !errors.contains_key(&ErrorType::InconsistentOffsets),
        "two messages have the same offset"
    );
}

#[test]
fn premature_commit_is_found() {
    assert_search_finds_bug(&Scope::new(), "two messages have the same offset", run);
}
