//! Checks that the default seeds of a challenge find the mistake that the challenge is about. The nodes run in this
//! process, with the plans and the seeds of `eddy test CHALLENGE`.

use std::collections::BTreeMap;

use eddy::internal::are_correct_in_process;
use glomers::prelude::*;

/// When a [`Replica`] sends its state to its peers.
#[derive(Clone, Copy, Debug)]
enum Sending {
    /// Once, in the handler of each write.
    Immediately,
    /// At this interval, but only this many times after a write.
    Limited { interval_ms: u64, times: u32 },
    /// Every second, forever. This is the only correct choice.
    Always,
}

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum Request {
    Topology {},
    Broadcast { message: u64 },
    Add { delta: u64 },
    Read,
    Merge { entries: BTreeMap<String, u64> },
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Reply {
    TopologyOk,
    BroadcastOk,
    AddOk,
    #[serde(rename = "read_ok")]
    Messages {
        messages: Vec<u64>,
    },
    #[serde(rename = "read_ok")]
    Sum {
        value: u64,
    },
}

/// A broadcast node or a counter that always sends its whole state. Any later write therefore repairs a dropped
/// message, which makes the mistake hard to find.
struct Replica {
    is_counter: bool,
    sending: Sending,
    /// The broadcast values, or the total of each node. Two entries merge to their maximum.
    entries: RefCell<BTreeMap<String, u64>>,
    sends_since_write: RefCell<u32>,
}

impl Replica {
    fn add(&self, key: String, amount: u64, cx: &Context) {
        *self.entries.borrow_mut().entry(key).or_default() += amount;
        self.sends_since_write.replace(0);
        if let Sending::Immediately = self.sending {
            self.send_state(cx);
        }
    }

    fn send_state(&self, cx: &Context) {
        let body = json!({ "type": "merge", "entries": *self.entries.borrow() });
        for peer in cx.peers() {
            cx.send(peer, &body);
        }
        *self.sends_since_write.borrow_mut() += 1;
    }
}

impl Node for Replica {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        Ok(match request {
            Request::Topology {} => Some(Reply::TopologyOk),
            Request::Broadcast { message } => {
                self.add(message.to_string(), message, cx);
                Some(Reply::BroadcastOk)
            }
            Request::Add { delta } => {
                self.add(cx.id().to_owned(), delta, cx);
                Some(Reply::AddOk)
            }
            Request::Read if self.is_counter => Some(Reply::Sum {
                value: self.entries.borrow().values().sum(),
            }),
            Request::Read => Some(Reply::Messages {
                messages: self.entries.borrow().values().copied().collect(),
            }),
            Request::Merge { entries } => {
                let mut own_entries = self.entries.borrow_mut();
                for (key, value) in entries {
                    let own_value = own_entries.entry(key).or_default();
                    *own_value = value.max(*own_value);
                }
                None
            }
        })
    }

    async fn background(&self, cx: &Context) {
        let (interval_ms, times) = match self.sending {
            Sending::Immediately => return,
            Sending::Limited { interval_ms, times } => (interval_ms, times),
            Sending::Always => (1000, u32::MAX),
        };
        loop {
            cx.sleep(Duration::from_millis(interval_ms)).await;
            if *self.sends_since_write.borrow() < times {
                self.send_state(cx);
            }
        }
    }
}

fn is_replica_correct(challenge: &str, sending: Sending) -> bool {
    let is_counter = challenge == "4";
    are_correct_in_process(challenge, move |_| Replica {
        is_counter,
        sending,
        entries: RefCell::default(),
        sends_since_write: RefCell::default(),
    })
}

#[test]
fn node_that_stops_resending_fails_a_partition_challenge_whatever_its_timer() {
    let limited = [
        (10, 1),
        (200, 1),
        (1000, 1),
        (5000, 1),
        (100, 10),
        (1000, 5),
    ]
    .map(|(interval_ms, times)| Sending::Limited { interval_ms, times });
    for challenge in ["3c", "4"] {
        for sending in limited.into_iter().chain([Sending::Immediately]) {
            assert!(
                !is_replica_correct(challenge, sending),
                "{challenge}: {sending:?}"
            );
        }
        assert!(
            is_replica_correct(challenge, Sending::Always),
            "{challenge}"
        );
    }
}

#[test]
fn node_that_never_resends_passes_without_partitions() {
    assert!(is_replica_correct("3b", Sending::Immediately));
}

#[test]
fn node_that_never_replicates_fails_3b() {
    let never = Sending::Limited {
        interval_ms: 1000,
        times: 0,
    };
    assert!(!is_replica_correct("3b", never));
}

#[test]
fn ids_from_a_counter_or_a_clock_fail_2() {
    use unique_ids::Strategy::{Clock, Count};
    for step in [Count, Clock] {
        assert!(
            !are_correct_in_process("2", move |cx| step.node(cx)),
            "{step:?}"
        );
    }
}

#[test]
fn lost_updates_and_stale_reads_of_seq_kv_fail_4() {
    use g_counter::Strategy::{CompareAndSet, OneKey};
    for step in [OneKey, CompareAndSet] {
        assert!(
            !are_correct_in_process("4", move |cx| step.node(cx, g_counter::Options::default())),
            "{step:?}"
        );
    }
}

#[test]
fn separate_logs_fail_5b() {
    let make_node = |cx: &Context| kafka::Strategy::Memory.node(cx, kafka::Settings::default());
    assert!(!are_correct_in_process("5b", make_node));
}

#[test]
fn missing_replication_fails_6b_and_partial_transactions_fail_6c() {
    use txn_rw_register::Strategy::{Local, Writes};
    for (challenge, step) in [("6b", Local), ("6c", Writes)] {
        assert!(
            !are_correct_in_process(challenge, move |cx| step.node(cx, txn_rw_register::ROUND)),
            "{step:?}"
        );
    }
}
