//! A correct leader election protocol and its *mutants*. Each mutant is a variant with one typical mistake.
//!
//! The protocol works as follows. About every 400 ms, a node that knows of no leader asks all nodes for their votes. A
//! leader also asks for votes, in order to renew its lease. After voting, a node refuses other candidates for 2 s. The
//! leader's lease lasts only 1 s, so it expires before another node can be elected. Each node stores its term on disk.

use std::cell::RefCell;
use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, ms, secs};
use eddy_harness::workload;
use glomers::prelude::*;
use serde_json::json;
use tokio::time::{Instant, sleep};

use crate::fault_profile::FaultProfile;
use crate::suite::{Mutant, MutantSuite};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Flaw {
    None,
    /// A node votes for every candidate that asks, instead of for only one candidate per term.
    VotesTwice,
    /// Instead of its term, a node reports the number of leaders that it has seen since it last started.
    TermResetsOnRestart,
    /// A leader keeps leading after its lease has expired. It steps down only when it sees a higher term.
    NeverStepsDown,
    /// A voter does not learn which candidate was elected.
    NeverLearnsLeader,
    /// The term is sent as a string.
    TermIsString,
}

pub(crate) static SUITE: MutantSuite = MutantSuite::new(
    &workload::LeaderElection,
    |profile, seed| run(Flaw::None, profile, seed),
    &[
        Mutant {
            flaw: "vote for every candidate of a term",
            profile: FaultProfile::LowLatency,
            anomaly: "two-leaders-in-a-term",
            run: |profile, seed| run(Flaw::VotesTwice, profile, seed),
        },
        Mutant {
            flaw: "count terms from their own start",
            profile: FaultProfile::Kills,
            anomaly: "term-went-back",
            run: |profile, seed| run(Flaw::TermResetsOnRestart, profile, seed),
        },
        Mutant {
            flaw: "lead until they hear of a higher term",
            profile: FaultProfile::IsolatedNode,
            anomaly: "split-brain",
            run: |profile, seed| run(Flaw::NeverStepsDown, profile, seed),
        },
        Mutant {
            flaw: "do not learn which candidate was elected",
            profile: FaultProfile::NoFaults,
            anomaly: "no-agreement",
            run: |profile, seed| run(Flaw::NeverLearnsLeader, profile, seed),
        },
        Mutant {
            flaw: "send the term as a string",
            profile: FaultProfile::NoFaults,
            anomaly: "malformed-reply",
            run: |profile, seed| run(Flaw::TermIsString, profile, seed),
        },
    ],
);

/// The duration of a leader's lease. The lease starts when a vote request is sent, provided that a majority grants the
/// request.
const LEASE_DURATION: Duration = secs(1);

/// How long a node refuses to vote for a different candidate after it has voted.
const PROMISE_DURATION: Duration = secs(2);

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    /// A client's question about the current leader and term.
    Leader,
    /// A vote request. `leads` is true if the sender is already the leader.
    Ask {
        term: u64,
        round: u64,
        leads: bool,
    },
    Vote {
        term: u64,
        round: u64,
    },
}

/// The simulated disks, keyed by node ID. Each disk holds the node's latest term and its vote in that term.
type Disks = Rc<RefCell<BTreeMap<String, (u64, String)>>>;

struct ElectionNode {
    flaw: Flaw,
    disks: Disks,
    state: RefCell<State>,
}

struct State {
    term: u64,
    voted_for: String,
    /// Until this time, the node is bound by its last vote. It neither votes for a different candidate nor becomes a
    /// candidate itself.
    promised_until: Instant,
    /// The leader of `term`, or `None` if this node knows of no such leader.
    leader: Option<String>,
    /// The number of leaders that this node has seen since it started.
    leaders_seen: u64,
    /// The term in which this node last requested votes, and the time of that request.
    last_request: (u64, Instant),
    /// The number of times that this node has requested votes. Each request carries this number and each vote echoes
    /// it, so that the node can ignore votes that answer an earlier request.
    round: u64,
    votes: BTreeSet<String>,
    lease_end: Instant,
}

impl ElectionNode {
    fn new(flaw: Flaw, disks: &Disks, cx: &Context) -> Self {
        let now = Instant::now();
        let persisted_vote = disks.borrow().get(cx.id()).cloned();
        let promised_until = persisted_vote
            .as_ref()
            .map_or(now, |_| now + PROMISE_DURATION);
        let (term, voted_for) = persisted_vote.unwrap_or_default();
        Self {
            flaw,
            disks: Rc::clone(disks),
            state: RefCell::new(State {
                term,
                voted_for,
                promised_until,
                leader: None,
                leaders_seen: 0,
                last_request: (0, now),
                round: 0,
                votes: BTreeSet::new(),
                lease_end: now,
            }),
        }
    }

    fn set_vote(&self, cx: &Context, state: &mut State, term: u64, candidate: &str) {
        if term > state.term {
            state.leader = None;
        }
        state.term = term;
        state.voted_for = candidate.to_owned();
        let persisted_vote = (term, candidate.to_owned());
        self.disks
            .borrow_mut()
            .insert(cx.id().to_owned(), persisted_vote);
    }

    /// Asks for votes. A candidate starts a new term. A leader stays in its current term, and uses the votes to renew
    /// its lease.
    fn request_votes(&self, cx: &Context) {
        let now = Instant::now();
        let state = &mut *self.state.borrow_mut();
        let is_leader = state.leader.as_deref() == Some(cx.id());
        if is_leader && now >= state.lease_end && self.flaw != Flaw::NeverStepsDown {
            state.leader = None;
            return;
        }
        if !is_leader {
            if now < state.promised_until {
                return;
            }
            state.leader = None;
            let term = state.term + 1;
            self.set_vote(cx, state, term, cx.id());
        }
        state.round += 1;
        state.last_request = (state.term, now);
        state.votes = BTreeSet::from([cx.id().to_owned()]);
        for peer in cx.peers() {
            let term = state.term;
            let round = state.round;
            let request =
                json!({ "type": "ask", "term": term, "round": round, "leads": is_leader });
            cx.send(peer, &request);
        }
        // Count the votes now, because in a one-node cluster the node's own vote is a majority.
        state.count_votes(cx);
    }

    /// Handles a vote request from a candidate, or from a leader that is renewing its lease.
    fn on_vote_request(&self, cx: &Context, term: u64, round: u64, sender_is_leader: bool) {
        let now = Instant::now();
        let state = &mut *self.state.borrow_mut();
        let candidate = cx.sender();
        if term > state.term && state.leader.as_deref() == Some(cx.id()) {
            // Step down. The sender has a higher term, so it would never follow this node.
            state.leader = None;
            state.lease_end = now;
        }
        let may_vote = now >= state.promised_until && now >= state.lease_end;
        let grants_vote = match term.cmp(&state.term) {
            Ordering::Greater => may_vote || sender_is_leader,
            Ordering::Equal => {
                state.voted_for == candidate || sender_is_leader || self.flaw == Flaw::VotesTwice
            }
            Ordering::Less => false,
        };
        if !grants_vote {
            return;
        }
        self.set_vote(cx, state, term, candidate);
        state.promised_until = now + PROMISE_DURATION;
        if sender_is_leader && self.flaw != Flaw::NeverLearnsLeader {
            state.record_leader(candidate);
        }
        cx.send(
            candidate,
            &json!({ "type": "vote", "term": term, "round": round }),
        );
    }

    fn on_vote(&self, cx: &Context, term: u64, round: u64) {
        let state = &mut *self.state.borrow_mut();
        if (term, round) != (state.last_request.0, state.round) || term != state.term {
            return;
        }
        state.votes.insert(cx.sender().to_owned());
        state.count_votes(cx);
    }

    fn leader_reply(&self, cx: &Context) -> Result<Value> {
        let state = self.state.borrow();
        let is_leader = state.leader.as_deref() == Some(cx.id());
        let lease_has_expired = is_leader && Instant::now() >= state.lease_end;
        let has_stepped_down = lease_has_expired && self.flaw != Flaw::NeverStepsDown;
        let leader = match &state.leader {
            Some(leader) if !has_stepped_down => leader,
            _ => return Err(Error::temporarily_unavailable("no leader")),
        };
        let term = match self.flaw {
            Flaw::TermIsString => json!(state.term.to_string()),
            Flaw::TermResetsOnRestart => json!(state.leaders_seen),
            _ => json!(state.term),
        };
        Ok(json!({ "type": "leader_ok", "leader": leader, "term": term }))
    }
}

impl State {
    fn count_votes(&mut self, cx: &Context) {
        if 2 * self.votes.len() > cx.nodes().len() {
            self.record_leader(cx.id());
            self.lease_end = self.last_request.1 + LEASE_DURATION;
        }
    }

    fn record_leader(&mut self, leader: &str) {
        if self.leader.as_deref() != Some(leader) {
            self.leader = Some(leader.to_owned());
            self.leaders_seen += 1;
        }
    }
}

impl Node for ElectionNode {
    type Request = Request;
    type Reply = Option<Value>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Value>> {
        match request {
            Request::Leader => return self.leader_reply(cx).map(Some),
            Request::Ask { term, round, leads } => self.on_vote_request(cx, term, round, leads),
            Request::Vote { term, round } => self.on_vote(cx, term, round),
        }
        Ok(None)
    }

    async fn background(&self, cx: &Context) {
        loop {
            let delay_ms = cx.rng().random_range(300..500);
            sleep(ms(delay_ms)).await;
            self.request_votes(cx);
        }
    }
}

fn run(flaw: Flaw, profile: FaultProfile, seed: Seed) -> Run {
    let disks = Disks::default();
    let simulation =
        Simulation::new(seed).nodes(3, move |cx: &Context| ElectionNode::new(flaw, &disks, cx));
    let load = Load::of(workload::LeaderElection)
        .rate(60.0)
        .time_limit(secs(15));
    profile.apply_to(simulation).run(load)
}

#[test]
fn every_mutant_shows_its_expected_anomaly() {
    SUITE.assert_mutants_rejected();
}

#[test]
fn correct_version_is_accepted() {
    SUITE.assert_correct_version_accepted();
}
