//! The lin-kv workload: independent registers, each of which must be linearizable.
//!
//! Checking linearizability is expensive, so each register is used only briefly, by a small group of two threads per
//! node. A group moves to a fresh key once too many processes have used the current key. Every operation with an
//! unknown outcome adds a process.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use rand::RngExt;
use rand::seq::IteratorRandom;
use serde_json::{Value as Json, json};

use super::{
    Client, Fields, Malformed, Phases, RequestSpec, Rules, Scale, Settings, Step, Workload,
};
use crate::check::{Analysis, linearizable};
use crate::edn::Value;
use crate::generator::{Access, Generator, Invocation, Next, Stagger, Threads, Turn};
use crate::history::History;
use crate::seed::ChaCha8Rng;

/// Maelstrom's limit of processes per key. With 11 or more nodes a single group exceeds it, and Maelstrom never finds a
/// usable key. Eddy then uses the group size as the limit.
const PROCESSES_PER_KEY: usize = 20;

/// The lin-kv workload.
#[derive(Clone, Copy, Debug)]
pub struct LinKv;

impl Workload for LinKv {
    fn name(&self) -> &str {
        "lin-kv"
    }

    fn summary(&self) -> &str {
        "linearizable registers with read, write and compare-and-set"
    }

    fn protocol(&self) -> &str {
        include_str!("protocol.md")
    }

    fn requests(&self) -> Vec<RequestSpec> {
        RequestSpec::parse_all(include_str!("requests.json"))
    }

    fn functions(&self) -> &[&str] {
        &["read", "write", "cas"]
    }

    fn validate(&self, settings: &Settings) -> Result<(), String> {
        let (threads, group) = (settings.concurrency, 2 * settings.nodes.len());
        match threads > 0 && threads.is_multiple_of(group) {
            true => Ok(()),
            false => Err(format!(
                "lin-kv needs a concurrency that is a multiple of twice the number of nodes: \
                 {threads} is not a multiple of {group} (try --concurrency 2n)"
            )),
        }
    }

    fn operation(&self, _: &str, request: &Json) -> Option<Invocation> {
        let field = |name| request.get(name).map(Value::from_json);
        let (f, value) = match request["type"].as_str()? {
            "read" => ("read", Value::Nil),
            "write" => ("write", field("value")?),
            "cas" => ("cas", Value::Vector([field("from")?, field("to")?].into())),
            _ => return None,
        };
        Some(Invocation::new(f, keyed(field("key")?, value)))
    }

    fn probe(&self, access: Access, _: &str, _: &Settings) -> Vec<Invocation> {
        vec![match access {
            Access::Read(key) => read(key),
            Access::Write(key, value) => Invocation::new("write", keyed(key.into(), value.into())),
        }]
    }

    fn scale(&self) -> Scale {
        Scale::WITH_LEADER
    }

    fn phases(&self, settings: &Settings) -> Phases {
        let (nodes, threads) = (settings.nodes.len(), settings.concurrency);
        let group = 2 * nodes;
        let registers = Registers {
            readers: 0..nodes,
            groups: (0..threads / group)
                .map(|i| Group {
                    threads: i * group..(i + 1) * group,
                    key: None,
                    seen: BTreeSet::new(),
                })
                .collect(),
            next_key: 0,
            processes_max: PROCESSES_PER_KEY.max(group),
        };
        Phases::main(Stagger::new(settings.rate, registers))
    }

    /// Returns the minimum number of threads that this workload needs.
    fn default_concurrency(&self, nodes: usize) -> usize {
        2 * nodes
    }

    fn client(&self, _: &Settings) -> Box<dyn Client> {
        Box::new(LinKvClient)
    }

    fn rules(&self, settings: &Settings) -> Rules {
        Rules {
            idempotent: vec!["read".into()],
            reusable: true,
            timeout: (settings.latency * 10).max(Duration::from_secs(1)),
            ..Rules::default()
        }
    }

    fn check(&self, history: &History, _: &Settings) -> Box<dyn Analysis> {
        Box::new(linearizable::check(history))
    }
}

/// All groups of threads, and the keys they use.
struct Registers {
    /// The threads that read. They are all in the first group, and every thread of the other groups writes. This
    /// matches Maelstrom, which numbers threads globally and not within a group.
    readers: Range<usize>,
    groups: Vec<Group>,
    next_key: u64,
    processes_max: usize,
}

/// A group of threads that use the same key.
struct Group {
    threads: Range<usize>,
    key: Option<u64>,
    /// The processes that have run on these threads since the group moved to the key.
    seen: BTreeSet<u64>,
}

impl Generator for Registers {
    fn next(&mut self, turn: &mut Turn<'_>) -> Next {
        let free = |threads: &Range<usize>| threads.clone().any(|t| turn.threads.is_free(t));
        let available = self.groups.iter_mut().filter(|group| free(&group.threads));
        let Some(group) = available.choose(turn.rng) else {
            return Next::Wait(None);
        };
        let (readers, writers) = group.split(&self.readers);
        let reads = match (free(&readers), free(&writers)) {
            (true, true) => turn.rng.random_bool(0.5),
            (readers_free, _) => readers_free,
        };
        let candidates = if reads { readers } else { writers };
        let thread = turn
            .threads
            .next_free_among(|thread| candidates.contains(&thread));
        let thread = thread.expect("a free thread was seen in this range");

        let key = group.key(turn.threads, self.processes_max, &mut self.next_key);
        let invocation = if reads {
            read(key)
        } else {
            write_or_cas(key, turn.rng)
        };
        Next::invoke(thread, turn.now, invocation)
    }
}

impl Group {
    /// Returns the group's current key. Allocates a fresh key on first use, and whenever more than `processes_max`
    /// processes have used the current key.
    fn key(&mut self, threads: &Threads, processes_max: usize, next_key: &mut u64) -> u64 {
        let processes = self.threads.clone().map(|thread| threads.process(thread));
        self.seen.extend(processes.clone());
        if self.seen.len() > processes_max {
            self.seen = processes.collect();
            self.key = None;
        }
        *self.key.get_or_insert_with(|| {
            *next_key += 1;
            *next_key - 1
        })
    }

    /// Splits the group's threads into readers and writers.
    fn split(&self, readers: &Range<usize>) -> (Range<usize>, Range<usize>) {
        let boundary = readers.end.clamp(self.threads.start, self.threads.end);
        (self.threads.start..boundary, boundary..self.threads.end)
    }
}

fn read(key: u64) -> Invocation {
    Invocation::new("read", keyed(key.into(), Value::Nil))
}

/// Returns a write with probability 1/3, and otherwise a compare-and-set.
fn write_or_cas(key: u64, rng: &mut ChaCha8Rng) -> Invocation {
    let mut value = || Value::from(rng.random_range(0..5));
    let (a, b) = (value(), value());
    match rng.random_range(0..3) {
        0 => Invocation::new("write", keyed(key.into(), a)),
        _ => Invocation::new("cas", keyed(key.into(), Value::Vector([a, b].into()))),
    }
}

/// Returns the `[key value]` pair that the history records.
fn keyed(key: Value, value: Value) -> Value {
    Value::Vector([key, value].into())
}

struct LinKvClient;

impl Client for LinKvClient {
    fn invoke(&mut self, invocation: &Invocation) -> Step {
        let (key, value) = parts(&invocation.value);
        let key = key.to_json();
        Step::Call(match (&*invocation.f, value.as_seq()) {
            ("cas", Some([from, to])) => {
                json!({ "type": "cas", "key": key, "from": from.to_json(), "to": to.to_json() })
            }
            ("write", _) => json!({ "type": "write", "key": key, "value": value.to_json() }),
            _ => json!({ "type": "read", "key": key }),
        })
    }

    fn reply(&mut self, invocation: &Invocation, body: &Json) -> Result<Step, Malformed> {
        let mut fields = Fields::of(body, &format!("{}_ok", invocation.f))?;
        let (key, value) = parts(&invocation.value);
        let value = match &*invocation.f {
            "read" => fields.take_any("value")?,
            _ => value.clone(),
        };
        fields.end()?;
        Ok(Step::Ok(keyed(key.clone(), value)))
    }
}

/// Splits the value of an operation into the register's key and value.
fn parts(value: &Value) -> (&Value, &Value) {
    match value.as_seq() {
        Some([key, value]) => (key, value),
        _ => panic!("an operation of lin-kv has a key and a value, not {value}"),
    }
}
