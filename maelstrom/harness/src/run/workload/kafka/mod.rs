//! The kafka workload: append-only logs. Every acknowledged message must be read, and reads must follow log order.
//!
//! Each key has its own log. A client can `send` a message to any key. It can also `poll` the keys that are assigned to
//! it, and each poll continues where the previous one ended. Occasionally, an `assign` operation changes a client's
//! keys, or a `crash` operation discards the client and starts a fresh one. In the final phase, every client reads all
//! logs from the beginning.

mod client;
mod commit_messages;
mod commits;
mod final_phase;
mod large_offsets;
mod log_query;
mod lost_commits;
pub(super) mod missed_commit;
mod negative_offsets;
mod offsets;
mod skipped_messages;
mod traffic;
pub(super) mod uncommitted_offsets;
mod unlisted_offsets;

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use serde_json::Value as Json;

use super::read_back::{DependentWrites, KeyWrites, Query};
use super::{
    Audit, Client, DataModel, Effect, EffectKind, FinalPhase, Malformed, OptionSpec, Phases,
    RequestSpec, Rules, Scale, Settings, Workload,
};
use crate::cluster::generator::{Access, Invocation, Stagger};
use crate::edn::Value;
use crate::history::{History, Kind, Operation};
use crate::run::check::{Analysis, log, staleness};
use crate::tools::limits::{KEYS, WRITES_PER_KEY};
use client::KafkaClient;
use commits::Commits;
use final_phase::FinalReads;
use large_offsets::LargeOffsets;
use log_query::LogQuery;
use lost_commits::LostCommits;
use negative_offsets::NegativeOffsets;
use offsets::{Key, OffsetTracker};
use skipped_messages::SkippedMessages;
use traffic::TrafficGenerator;
use uncommitted_offsets::UncommittedOffsets;
use unlisted_offsets::UnlistedOffsets;

/// The field of an `assign` operation that makes the client read from offset 0, without asking for committed offsets.
const SEEK_TO_BEGINNING: &str = "seek-to-beginning?";

/// The time limit of the final phase. The phase ends at this limit even if some clients have not read everything.
const FINAL_PHASE_LIMIT: Duration = Duration::from_secs(10);

/// The kafka workload.
#[derive(Clone, Copy, Debug)]
pub struct Kafka;

impl Workload for Kafka {
    fn name(&self) -> &str {
        "kafka"
    }

    fn summary(&self) -> &str {
        "append-only logs; every acknowledged message must be polled, in order"
    }

    fn protocol(&self) -> &str {
        include_str!("protocol.md")
    }

    fn requests(&self) -> Vec<RequestSpec> {
        RequestSpec::parse_all(include_str!("requests.json"))
    }

    fn functions(&self) -> &[&str] {
        &["send", "poll", "assign", "crash", "subscribe", "txn"]
    }

    fn options(&self) -> Vec<OptionSpec> {
        vec![
            OptionSpec::count("key-count", 10, "Number of keys in use at a time").with_limit(KEYS),
            OptionSpec::count(
                "max-writes-per-key",
                16,
                "Number of writes after which a key is replaced",
            )
            .with_limit(WRITES_PER_KEY),
        ]
    }

    /// Converts a `send` request into an operation, and returns `None` for any other request. A `poll` operation
    /// depends on how far the client has already read, so it cannot be derived from a single request.
    fn operation(&self, _: &str, request: &Json) -> Option<Invocation> {
        if request["type"] != "send" {
            return None;
        }
        let key = request.get("key")?.as_str()?;
        let message = request.get("msg")?;
        let fields = [key.into(), Value::from_json(message)];
        Some(Invocation::new("send", micro_op_value("send", fields)))
    }

    fn check_reply(
        &self,
        _: &Settings,
        _: &str,
        request: &Json,
        reply: &Json,
    ) -> Result<(), Malformed> {
        client::check_reply(request["type"].as_str().unwrap_or_default(), reply)
    }

    /// Returns the operations that read or write one key. The *adversary*, a nemesis that sends its own requests, uses
    /// them to probe a node.
    fn probe(&self, access: Access, _: &str, _: &Settings) -> Vec<Invocation> {
        match access {
            Access::Read(key) => vec![assign([&Key::from(key)]), poll()],
            Access::Write(key, message) => vec![send(key, message)],
        }
    }

    /// Returns the size of each run in swarm testing, which searches for bugs in many short, random runs.
    fn scale(&self) -> Scale {
        Scale {
            rate: 60,
            seconds: 12,
            ..Scale::SMALL
        }
    }
    fn data_model(&self) -> Option<DataModel> {
        Some(DataModel::Logs)
    }

    fn effects<'a>(&self, operation: &'a Operation) -> Vec<Effect<'a>> {
        let micro_ops = operation.value.as_seq().unwrap_or_default().iter();
        let mut effects = Vec::new();
        for micro_op in micro_ops.filter_map(Value::as_seq) {
            add_effects(micro_op, operation.kind, &mut effects);
        }
        effects
    }

    fn read_back(&self, keys: &[&KeyWrites], _: &Settings) -> Option<Vec<Box<dyn Query>>> {
        Some(
            keys.iter()
                .map(|key| Box::new(LogQuery::new(key)) as Box<dyn Query>)
                .collect(),
        )
    }

    /// One consumer polls a key and commits its offset.
    fn session(&self, request: &Json) -> Option<String> {
        request["offsets"].as_object()?.keys().next().cloned()
    }

    fn dependent_writes(
        &self,
        nodes: &[usize],
        new_key: &mut dyn FnMut() -> u64,
    ) -> Option<Box<dyn DependentWrites>> {
        Some(Box::new(Commits::new(nodes, new_key)))
    }

    fn audits(&self, settings: &Settings) -> Vec<Box<dyn Audit>> {
        vec![
            Box::new(LargeOffsets),
            Box::new(LostCommits::new(settings)),
            Box::new(NegativeOffsets),
            Box::<SkippedMessages>::default(),
            Box::<UncommittedOffsets>::default(),
            Box::<UnlistedOffsets>::default(),
        ]
    }

    fn phases(&self, settings: &Settings) -> Phases {
        // The main phase records the offsets that it sees. The final phase then reads each log up to its last recorded
        // offset.
        let offsets: Rc<RefCell<OffsetTracker>> = Rc::default();
        let traffic = TrafficGenerator::new(settings, Rc::clone(&offsets));
        Phases::main(Stagger::new(settings.rate, traffic)).then(FinalPhase {
            generator: Box::new(FinalReads::new(offsets)),
            limit: Some(FINAL_PHASE_LIMIT),
        })
    }

    fn client(&self, _: &Settings) -> Box<dyn Client> {
        Box::<KafkaClient>::default()
    }

    fn rules(&self, _: &Settings) -> Rules {
        Rules {
            idempotent: vec!["assign".into()],
            ..Rules::default()
        }
    }

    /// The `history.edn` of Maelstrom 0.2.3 has the final polls without their messages.
    fn lacks_result(&self, completion: &Operation) -> bool {
        completion.f == "poll" && completion.value == poll().value
    }

    fn stale_data(&self) -> Option<staleness::Data> {
        Some(staleness::Data::Logs)
    }

    fn check(&self, history: &History, _: &Settings) -> Box<dyn Analysis> {
        Box::new(log::check(history))
    }
}

/// Decodes `[:send key record]` and `[:poll {key [record …]}]`. A record is `[offset message]`, or only the message in an
/// invocation and in a send whose offset is unknown.
fn add_effects<'a>(micro_op: &'a [Value], entry_kind: Kind, effects: &mut Vec<Effect<'a>>) {
    let effect = |kind, key, record: &'a Value| match record.as_seq() {
        Some([offset, message]) if entry_kind != Kind::Invoke => {
            Effect::new(kind, key, message).at_offset(offset.as_int())
        }
        _ => Effect::new(kind, key, record),
    };
    match micro_op {
        [_send, key, record] => effects.push(effect(EffectKind::Write, key, record)),
        [_poll, Value::Map(logs)] => {
            for (key, log) in logs {
                let records = log.as_seq().unwrap_or_default().iter();
                effects.extend(records.map(|record| effect(EffectKind::Read, key, record)));
            }
        }
        _ => {}
    }
}

/// Builds the value of an operation. The value is a list with one micro-operation, such as `[[:send "k" 1]]`. `f` is
/// the micro-operation's name, and `fields` are its remaining elements.
fn micro_op_value(f: &str, fields: impl IntoIterator<Item = Value>) -> Value {
    let micro_op = [Value::keyword(f)].into_iter().chain(fields);
    Value::Vector([Value::Vector(micro_op.collect())].into())
}

fn send(key: u64, message: u64) -> Invocation {
    Invocation::new(
        "send",
        micro_op_value("send", [key.to_string().into(), message.into()]),
    )
}

fn poll() -> Invocation {
    Invocation::new("poll", micro_op_value("poll", []))
}

fn crash() -> Invocation {
    Invocation::new("crash", Value::Nil)
}

fn assign<'a>(keys: impl IntoIterator<Item = &'a Key>) -> Invocation {
    let name = |key: &Key| key.as_str().map_or_else(|| key.to_string(), str::to_owned);
    Invocation::new("assign", Value::vector(keys.into_iter().map(name)))
}
