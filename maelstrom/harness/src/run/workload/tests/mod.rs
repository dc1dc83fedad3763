//! Tests of the workloads, using a minimal harness and stub nodes.

mod counters_and_sets;
mod kafka;
mod kafka_client;
mod lin_kv;
mod pages;
mod schemas;
mod txn;

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::{Value as Json, json};

use super::*;
use crate::cluster::generator::{Next, Threads, Turn};
use crate::history::{History, Kind, Operation, Process};
use crate::tools::seed::{ChaCha8Rng, Seed};

/// The latency of every call. A *call* is one request to a node and its reply.
const CALL_LATENCY: Duration = Duration::from_millis(1);

/// A test harness without a network. The closure `node` stands in for all nodes. For each call, it receives the client
/// thread's index and the request body. It returns the reply, or `None` to simulate a timeout.
struct Harness<'a, N> {
    workload: &'a dyn Workload,
    settings: Settings,
    node: N,
    rng: ChaCha8Rng,
    threads: Threads,
    clients: Vec<Option<Box<dyn Client>>>,
    /// The completions that are not in the history yet, keyed by `(completion time, thread)`.
    pending: BTreeMap<(Duration, usize), Operation>,
    history: History,
    now: Duration,
}

/// Returns settings without any workload-specific options. [`run`] adds those options later, with their default values.
fn settings(node_count: usize, concurrency: usize, rate: f64) -> Settings {
    Settings {
        concurrency,
        rate,
        ..Settings::new(&Echo, (0..node_count).map(|i| format!("n{i}")).collect())
    }
}

/// Runs the workload's main phase for `seconds` seconds, followed by its final phase if it has one. Returns the
/// history.
fn run(
    workload: &dyn Workload,
    settings: Settings,
    seconds: u64,
    node: impl FnMut(usize, &Json) -> Option<Json>,
) -> History {
    let settings = Settings {
        options: Options::defaults(&workload.options()),
        ..settings
    };
    let Phases {
        mut main,
        last: final_phase,
    } = workload.phases(&settings);
    let mut harness = Harness {
        workload,
        node,
        rng: Seed(0).stream("generator"),
        threads: Threads::new(settings.concurrency),
        clients: (0..settings.concurrency).map(|_| None).collect(),
        pending: BTreeMap::new(),
        history: History::default(),
        now: Duration::ZERO,
        settings,
    };
    harness.run_phase(main.as_mut(), Duration::from_secs(seconds));
    if let Some(mut phase) = final_phase {
        harness.now += Duration::from_secs(10);
        let end = harness.now + phase.limit.unwrap_or(Duration::from_hours(1));
        harness.run_phase(phase.generator.as_mut(), end);
    }
    harness.history
}

impl<N: FnMut(usize, &Json) -> Option<Json>> Harness<'_, N> {
    fn run_phase(&mut self, generator: &mut dyn Generator, end: Duration) {
        loop {
            let mut turn = Turn {
                now: self.now,
                threads: &self.threads,
                rng: &mut self.rng,
            };
            let wake_time = match generator.next(&mut turn) {
                _ if self.now >= end => break,
                Next::Invoke {
                    thread, invocation, ..
                } => {
                    self.start_operation(thread, &invocation, generator);
                    continue;
                }
                Next::Wait(wake_time) => wake_time,
                Next::Done => break,
            };
            assert!(
                wake_time.is_none_or(|wake_time| wake_time > self.now),
                "the generator asked to wait until a time that has already passed"
            );
            let next_completion_time = self.pending.keys().next().map(|(time, _)| *time);
            self.now = [wake_time, next_completion_time, Some(end)]
                .into_iter()
                .flatten()
                .min()
                .expect("`end` is always present");
            self.complete_due_operations(generator);
        }
        while let Some((time, _)) = self.pending.keys().next() {
            self.now = *time;
            self.complete_due_operations(generator);
        }
    }

    fn start_operation(
        &mut self,
        thread: usize,
        invocation: &Invocation,
        generator: &mut dyn Generator,
    ) {
        self.threads.dispatch(Some(thread));
        let process = Process::Client(self.threads.process(thread));
        let operation = Operation {
            index: 0,
            time: self.now,
            kind: Kind::Invoke,
            process,
            f: invocation.f.clone(),
            value: invocation.value.clone(),
            error: None,
            exception: None,
            extra: invocation.extra.clone(),
        };
        generator.observe(self.history.push(operation.clone()));
        let (duration, kind, value) = self.perform(thread, invocation);
        let value = value.unwrap_or(operation.value);
        let operation = Operation {
            kind,
            value,
            ..operation
        };
        self.pending
            .insert((self.now + duration, thread), operation);
    }

    /// Makes all the calls of an operation. Returns `(duration, outcome, result)`. The result is `None` unless the
    /// operation succeeded.
    fn perform(
        &mut self,
        thread: usize,
        invocation: &Invocation,
    ) -> (Duration, Kind, Option<Value>) {
        let rules = self.workload.rules(&self.settings);
        // `rules.idempotent` lists the operations without side effects, such as reads. If one of them times out, it can
        // safely count as failed. Any other operation may have taken effect.
        let kind_on_timeout = if rules.idempotent.contains(&invocation.f) {
            Kind::Fail
        } else {
            Kind::Info
        };
        let new_client = || self.workload.client(&self.settings);
        let client = self.clients[thread].get_or_insert_with(new_client);
        let mut step = client.invoke(invocation);
        let mut duration = CALL_LATENCY;
        loop {
            let request = match step {
                Step::Call(request) => request,
                Step::Ok(value) => return (duration, Kind::Ok, Some(value)),
                Step::Crash => return (duration, Kind::Info, None),
            };
            duration += CALL_LATENCY;
            match (self.node)(thread, &request) {
                None => return (duration + rules.timeout, kind_on_timeout, None),
                Some(body) if body["type"] == "error" => return (duration, Kind::Fail, None),
                Some(body) => match client.reply(invocation, &body) {
                    Ok(next) => step = next,
                    Err(_) => return (duration, Kind::Info, None),
                },
            }
        }
    }

    fn complete_due_operations(&mut self, generator: &mut dyn Generator) {
        while let Some(entry) = self.pending.first_entry().filter(|e| e.key().0 <= self.now) {
            let ((time, thread), operation) = entry.remove_entry();
            let crashed = operation.kind == Kind::Info;
            if crashed && !self.workload.rules(&self.settings).reusable {
                self.clients[thread] = None;
            }
            self.threads.release(thread, crashed);
            generator.observe(self.history.push(Operation { time, ..operation }));
        }
    }
}

/// Returns the workload called `name`.
fn workload_by_name(name: &str) -> AnyWorkload {
    Workloads::default().find(name).expect("a workload")
}

/// Acts as a node that answers every request with a minimal reply of the right type.
fn reply_ok(_: usize, request: &Json) -> Option<Json> {
    let kind = request["type"].as_str().expect("a request has a type");
    let mut reply = json!({ "type": format!("{kind}_ok"), "in_reply_to": 1 });
    match kind {
        "txn" => reply["txn"] = request["txn"].clone(),
        "read" => reply["value"] = Json::Null,
        _ => {}
    }
    Some(reply)
}

fn invocations(history: &History) -> impl Iterator<Item = &Operation> {
    history.iter().filter(|op| op.kind == Kind::Invoke)
}

/// Returns the thread that performed an operation.
fn thread_of(op: &Operation, concurrency: usize) -> usize {
    match op.process {
        Process::Client(process) => process as usize % concurrency,
        Process::Nemesis => panic!("these tests have no nemesis"),
    }
}

/// Counts the invocations for each value of `:f`, such as `read` or `write`.
fn count_by_function(history: &History) -> BTreeMap<String, usize> {
    let mut counts = BTreeMap::new();
    for op in invocations(history) {
        *counts.entry(op.f.to_string()).or_default() += 1;
    }
    counts
}

/// Asserts that `count / total` is close to `probability`. The tolerance is four standard deviations of the binomial
/// distribution.
#[track_caller]
fn assert_fraction(count: usize, total: usize, probability: f64) {
    let count = count as f64;
    let total = total as f64;
    let standard_deviation = (total * probability * (1.0 - probability)).sqrt();
    let distance = (count - total * probability).abs();
    assert!(
        distance <= 4.0 * standard_deviation,
        "{count} of {total} at probability {probability}"
    );
}

/// Each workload must follow the same rules as in Maelstrom. `handles_errors` says whether errors are classified as
/// definite or indefinite. `idempotent` lists the operations without side effects. `reusable` says whether a client is
/// kept after an operation with an unknown outcome.
#[test]
fn error_rules_match_maelstrom() {
    let secs = |seconds| Duration::from_secs(seconds);
    // The columns are `name`, `handles_errors`, `idempotent`, `reusable` and `timeout`.
    let expected: [(&str, bool, &[&str], bool, Duration); 10] = [
        ("broadcast", true, &["read"], false, secs(5)),
        ("echo", true, &[], false, secs(5)),
        ("g-counter", false, &[], false, secs(5)),
        ("g-set", false, &[], false, secs(5)),
        ("kafka", true, &["assign"], false, secs(5)),
        ("lin-kv", true, &["read"], true, secs(1)),
        ("pn-counter", false, &[], false, secs(5)),
        ("txn-list-append", true, &[], true, secs(5)),
        ("txn-rw-register", true, &[], true, secs(5)),
        ("unique-ids", true, &[], true, secs(5)),
    ];
    for (name, handles_errors, idempotent, reusable, timeout) in expected {
        let rules = workload_by_name(name).rules(&settings(1, 1, 1.0));
        assert_eq!(rules.handles_errors, handles_errors, "{name}");
        assert_eq!(rules.idempotent, idempotent, "{name}");
        assert_eq!(rules.reusable, reusable, "{name}");
        assert_eq!(rules.timeout, timeout, "{name}");
    }
}

#[test]
fn zero_rate_generates_no_operations() {
    for workload in built_in() {
        let settings = Settings {
            options: Options::defaults(&workload.options()),
            ..settings(1, 2, 0.0)
        };
        let mut generator = workload.phases(&settings).main;
        let mut turn = Turn {
            now: Duration::ZERO,
            threads: &Threads::new(2),
            rng: &mut Seed(0).stream("generator"),
        };
        assert!(matches!(generator.next(&mut turn), Next::Wait(None)));
    }
}

#[test]
fn same_seed_gives_same_history() {
    for workload in built_in() {
        let history = || run(&*workload, settings(1, 2, 100.0), 5, reply_ok);
        assert_eq!(history(), history(), "{workload:?}");
    }
}
