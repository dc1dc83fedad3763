//! Generates long histories like those that Eddy records: concurrent clients use a service that is
//! either correct or has one specific bug.
//!
//! A [`Service`] generates operations and applies them. [`record`] decides when each operation
//! begins, takes effect and ends. The seed is fixed, so the same name and length always yield the
//! same history.

mod counters;
mod logs;
mod pool;
mod registers;
mod sets;
mod transactions;

use std::time::Duration;

use eddy::check::Verdict;
use eddy::edn::Value;
use eddy::history::{History, Kind, Operation, Process};
use eddy::workload::{self, AnyWorkload};

use pool::Rng;

/// The number of concurrent clients.
const CLIENTS: usize = 10;

/// The time between two entries of a history.
const STEP: Duration = Duration::from_micros(50);

/// A kind of history.
pub struct Shape {
    /// The name on the command line.
    pub name: &'static str,
    /// A description of the operations, for the printed table.
    pub description: &'static str,
    /// The verdict that the checker must give.
    pub verdict: Verdict,
    workload: fn() -> AnyWorkload,
    service: fn(usize) -> Box<dyn Service>,
}

/// Every kind of history.
pub const SHAPES: [Shape; 10] = [
    Shape {
        name: "broadcast",
        description: "broadcasts, and six reads that return every value",
        verdict: Verdict::Valid,
        workload: || std::sync::Arc::new(workload::Broadcast),
        service: |operations| Box::new(sets::Complete::new("broadcast", operations)),
    },
    Shape {
        name: "g-set-forgetful",
        description: "as many adds as reads, which list only the four latest elements",
        verdict: Verdict::Invalid,
        workload: || std::sync::Arc::new(workload::GSet),
        service: |_| Box::new(sets::Forgetful::default()),
    },
    Shape {
        name: "pn-counter",
        description: "adds of -5 to 4 and reads; one in 200 operations is lost",
        verdict: Verdict::Valid,
        workload: || std::sync::Arc::new(workload::PnCounter),
        service: |_| Box::new(counters::Counter::default()),
    },
    Shape {
        name: "unique-ids",
        description: "an id per operation",
        verdict: Verdict::Valid,
        workload: || std::sync::Arc::new(workload::UniqueIds),
        service: |_| Box::new(counters::Ids::default()),
    },
    Shape {
        name: "kafka",
        description: "sends to 4 active keys of 1,024 messages, polls, assigns; one client reads all logs at the end",
        verdict: Verdict::Valid,
        workload: || std::sync::Arc::new(workload::Kafka),
        service: |_| Box::new(logs::Logs::new()),
    },
    Shape {
        name: "list-append",
        description: "1 to 4 reads and appends, 10 active keys of 16 appends, strictly serializable",
        verdict: Verdict::Valid,
        workload: || std::sync::Arc::new(workload::TxnListAppend),
        service: |_| Box::new(transactions::Lists::new(0)),
    },
    Shape {
        name: "list-append-stale",
        description: "the same, but one in 100 reads misses the latest elements",
        verdict: Verdict::Invalid,
        workload: || std::sync::Arc::new(workload::TxnListAppend),
        service: |_| Box::new(transactions::Lists::new(100)),
    },
    Shape {
        name: "rw-register",
        description: "1 to 4 reads and writes, 10 active keys of 16 writes, strictly serializable",
        verdict: Verdict::Valid,
        workload: || std::sync::Arc::new(workload::TxnRwRegister),
        service: |_| Box::new(transactions::Registers::new()),
    },
    Shape {
        name: "lin-kv",
        description: "reads, writes and cas of 5 values, 100 operations per key; one in 200 is lost",
        verdict: Verdict::Valid,
        workload: || std::sync::Arc::new(workload::LinKv),
        service: |_| Box::new(registers::Registers::new(0)),
    },
    Shape {
        name: "lin-kv-stale",
        description: "the same, but one in 100 reads shows an older value",
        verdict: Verdict::Invalid,
        workload: || std::sync::Arc::new(workload::LinKv),
        service: |_| Box::new(registers::Registers::new(100)),
    },
];

impl Shape {
    /// Returns the kind of history with this name.
    pub fn named(name: &str) -> Option<&'static Shape> {
        SHAPES.iter().find(|shape| shape.name == name)
    }

    /// Returns the workload whose checker applies to this history.
    pub fn workload(&self) -> AnyWorkload {
        (self.workload)()
    }

    /// Generates a history with this number of operations.
    pub fn history(&self, operations: usize) -> History {
        record(&mut *(self.service)(operations), operations)
    }
}

/// A simulated service, and the generator of its clients' requests.
trait Service {
    /// Generates the next request of a client.
    fn next_request(&mut self, client: usize, rng: &mut Rng) -> Request;

    /// Applies a request, and returns its outcome and result.
    fn apply(&mut self, client: usize, request: &Request, rng: &mut Rng) -> (Kind, Value);

    /// Returns *n* such that one in *n* operations gets no response. Half of those operations take
    /// effect.
    fn lost_one_in(&self) -> u64 {
        u64::MAX
    }

    /// Called when a client restarts as a new process after an indeterminate operation.
    fn restart(&mut self, _client: usize) {}

    /// Returns the next request of the final phase, in which a single client runs alone, or `None`
    /// if the phase is over.
    fn final_request(&mut self) -> Option<Request> {
        None
    }
}

/// An operation to perform.
#[derive(Clone)]
struct Request {
    f: &'static str,
    argument: Value,
}

impl Request {
    fn new(f: &'static str, argument: impl Into<Value>) -> Request {
        Request {
            f,
            argument: argument.into(),
        }
    }
}

/// The state of a client.
enum State {
    Idle,
    Invoked(Request),
    Applied(&'static str, Kind, Value),
}

/// Records the concurrent operations of the clients, followed by the final phase.
fn record(service: &mut dyn Service, operations: usize) -> History {
    let mut rng = Rng::new(operations as u64);
    let mut history = History::default();
    let mut clients: Vec<(u64, State)> = (0..CLIENTS as u64).map(|id| (id, State::Idle)).collect();
    let (mut started, mut in_progress) = (0, 0);
    while started < operations || in_progress > 0 {
        let client = rng.below(CLIENTS as u64) as usize;
        let (process, state) = &mut clients[client];
        *state = match std::mem::replace(state, State::Idle) {
            State::Idle if started == operations => continue,
            State::Idle => {
                let request = service.next_request(client, &mut rng);
                push(
                    &mut history,
                    *process,
                    Kind::Invoke,
                    request.f,
                    request.argument.clone(),
                    false,
                );
                started += 1;
                in_progress += 1;
                State::Invoked(request)
            }
            State::Invoked(request) if rng.one_in(service.lost_one_in()) => {
                if rng.one_in(2) {
                    service.apply(client, &request, &mut rng);
                }
                push(
                    &mut history,
                    *process,
                    Kind::Info,
                    request.f,
                    request.argument,
                    false,
                );
                service.restart(client);
                *process += CLIENTS as u64;
                in_progress -= 1;
                State::Idle
            }
            State::Invoked(request) => {
                let (kind, value) = service.apply(client, &request, &mut rng);
                State::Applied(request.f, kind, value)
            }
            State::Applied(f, kind, value) => {
                push(&mut history, *process, kind, f, value, false);
                in_progress -= 1;
                State::Idle
            }
        };
    }
    // As in Eddy's workloads, the final phase uses a new client process.
    let process = clients[0].0 + CLIENTS as u64;
    while let Some(request) = service.final_request() {
        let (kind, value) = service.apply(0, &request, &mut rng);
        push(
            &mut history,
            process,
            Kind::Invoke,
            request.f,
            request.argument,
            true,
        );
        push(&mut history, process, kind, request.f, value, true);
    }
    history
}

fn push(
    history: &mut History,
    process: u64,
    kind: Kind,
    f: &'static str,
    value: Value,
    is_final: bool,
) {
    history.push(Operation {
        index: 0,
        time: STEP * history.len() as u32,
        kind,
        process: Process::Client(process),
        f: f.into(),
        value,
        error: None,
        exception: None,
        extra: match is_final {
            true => vec![("final?".into(), true.into())],
            false => Vec::new(),
        },
    });
}

#[cfg(test)]
mod tests {
    use eddy::check;
    use eddy::workload::Settings;

    use super::*;

    #[test]
    fn every_history_gets_its_verdict() {
        for shape in &SHAPES {
            let (history, workload) = (shape.history(5_000), shape.workload());
            let settings = Settings::of_history(&*workload);
            let results = check::check(&history, &*workload, &settings, None);
            let explanation = results.explanation();
            assert_eq!(
                results.verdict(),
                shape.verdict,
                "{}: {explanation:?}",
                shape.name
            );
        }
    }

    #[test]
    fn generation_is_deterministic() {
        let kafka = Shape::named("kafka").unwrap();
        assert_eq!(kafka.history(500), kafka.history(500));
    }
}
