//! Generates long histories for benchmarks. They resemble the histories that Eddy (the test harness) records. In each
//! history, concurrent clients use a service that either is correct or has one specific bug.
//!
//! A [`Service`] generates operations and applies them. [`record_history`] decides when each operation begins, takes
//! effect and ends. Generation is deterministic: a history depends only on its kind and its length.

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

/// The time between consecutive entries of a history.
const ENTRY_INTERVAL: Duration = Duration::from_micros(50);

/// A recipe for generating histories of one workload.
pub(crate) struct HistoryKind {
    /// The name that selects this kind of history on the command line.
    pub name: &'static str,
    /// A description of the operations, which is printed in the table of results.
    pub description: &'static str,
    /// The verdict that the checker should return.
    pub verdict: Verdict,
    workload: fn() -> AnyWorkload,
    /// Creates the service. The argument is the number of operations in the history.
    service: fn(usize) -> Box<dyn Service>,
}

/// Every kind of history.
///
/// `Lists::new` and `registers::Registers::new` take a number that sets how often reads are stale. For example, 100
/// means that one in 100 reads is stale. Zero means that there are no stale reads.
pub(crate) const HISTORY_KINDS: [HistoryKind; 10] = [
    HistoryKind {
        name: "broadcast",
        description: "broadcasts, and six reads that return every value",
        verdict: Verdict::Valid,
        workload: || std::sync::Arc::new(workload::Broadcast),
        service: |operation_count| Box::new(sets::CorrectSet::new("broadcast", operation_count)),
    },
    HistoryKind {
        name: "g-set-forgetful",
        description: "as many adds as reads, which list only the four latest elements",
        verdict: Verdict::Invalid,
        workload: || std::sync::Arc::new(workload::GSet),
        service: |_| Box::new(sets::LossySet::default()),
    },
    HistoryKind {
        name: "pn-counter",
        description: "adds of -5 to 4 and reads; one in 200 operations is lost",
        verdict: Verdict::Valid,
        workload: || std::sync::Arc::new(workload::PnCounter),
        service: |_| Box::new(counters::Counter::default()),
    },
    HistoryKind {
        name: "unique-ids",
        description: "an id per operation",
        verdict: Verdict::Valid,
        workload: || std::sync::Arc::new(workload::UniqueIds),
        service: |_| Box::new(counters::IdGenerator::default()),
    },
    HistoryKind {
        name: "kafka",
        description: "sends to 4 active keys of 1,024 messages, polls, assigns; one client reads all logs at the end",
        verdict: Verdict::Valid,
        workload: || std::sync::Arc::new(workload::Kafka),
        service: |_| Box::new(logs::Logs::new()),
    },
    HistoryKind {
        name: "list-append",
        description: "1 to 4 reads and appends, 10 active keys of 16 appends, strictly serializable",
        verdict: Verdict::Valid,
        workload: || std::sync::Arc::new(workload::TxnListAppend),
        service: |_| Box::new(transactions::Lists::new(0)),
    },
    HistoryKind {
        name: "list-append-stale",
        description: "the same, but one in 100 reads misses the latest elements",
        verdict: Verdict::Invalid,
        workload: || std::sync::Arc::new(workload::TxnListAppend),
        service: |_| Box::new(transactions::Lists::new(100)),
    },
    HistoryKind {
        name: "rw-register",
        description: "1 to 4 reads and writes, 10 active keys of 16 writes, strictly serializable",
        verdict: Verdict::Valid,
        workload: || std::sync::Arc::new(workload::TxnRwRegister),
        service: |_| Box::new(transactions::Registers::new()),
    },
    HistoryKind {
        name: "lin-kv",
        description: "reads, writes and cas of 5 values, 100 operations per key; one in 200 is lost",
        verdict: Verdict::Valid,
        workload: || std::sync::Arc::new(workload::LinKv),
        service: |_| Box::new(registers::Registers::new(0)),
    },
    HistoryKind {
        name: "lin-kv-stale",
        description: "the same, but one in 100 reads shows an older value",
        verdict: Verdict::Invalid,
        workload: || std::sync::Arc::new(workload::LinKv),
        service: |_| Box::new(registers::Registers::new(100)),
    },
];

impl HistoryKind {
    /// Returns the kind of history that is called `name`, if there is one.
    pub(crate) fn from_name(name: &str) -> Option<&'static HistoryKind> {
        HISTORY_KINDS.iter().find(|kind| kind.name == name)
    }

    /// Returns the workload whose checker applies to this kind of history.
    pub(crate) fn workload(&self) -> AnyWorkload {
        (self.workload)()
    }

    /// Generates a history with the given number of operations.
    pub(crate) fn generate(&self, operation_count: usize) -> History {
        record_history(&mut *(self.service)(operation_count), operation_count)
    }
}

/// A simulated service, which also generates the clients' requests.
trait Service {
    /// Generates a client's next request.
    fn next_request(&mut self, client: usize, rng: &mut Rng) -> Request;

    /// Applies a request and returns its outcome (`Kind::Ok` or `Kind::Fail`) and its result.
    fn apply(&mut self, client: usize, request: &Request, rng: &mut Rng) -> (Kind, Value);

    /// Returns the average number of operations per lost response. For example, 200 means that one in 200 operations
    /// gets no response. Half of the unanswered operations still take effect.
    fn ops_per_lost_response(&self) -> u64 {
        u64::MAX
    }

    /// Resets a client's state after a lost response. As in Jepsen, the client continues under a new process ID.
    fn on_client_restart(&mut self, _client: usize) {}

    /// Returns the next request of the final phase, or `None` if that phase is over. In the final phase, a single
    /// client runs alone.
    fn final_request(&mut self) -> Option<Request> {
        None
    }
}

/// A client's request to the service.
#[derive(Clone)]
struct Request {
    /// The name of the operation, such as `read`. Jepsen calls it `:f`.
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
enum ClientState {
    Idle,
    Invoked(Request),
    /// The service has applied the request, but the completion is not recorded yet. The fields are the operation's
    /// name, outcome and result.
    Applied(&'static str, Kind, Value),
}

/// Records the concurrent operations of the clients, followed by the final phase.
fn record_history(service: &mut dyn Service, operation_count: usize) -> History {
    let mut rng = Rng::new(operation_count as u64);
    let mut history = History::default();
    // Each client has a process ID and a state.
    let mut clients: Vec<(u64, ClientState)> = (0..CLIENTS as u64)
        .map(|id| (id, ClientState::Idle))
        .collect();
    let mut started_count = 0;
    let mut pending_count = 0;
    while started_count < operation_count || pending_count > 0 {
        let client = rng.below(CLIENTS as u64) as usize;
        let (process, state) = &mut clients[client];
        *state = match std::mem::replace(state, ClientState::Idle) {
            ClientState::Idle if started_count == operation_count => continue,
            ClientState::Idle => {
                let request = service.next_request(client, &mut rng);
                push_entry(
                    &mut history,
                    *process,
                    Kind::Invoke,
                    request.f,
                    request.argument.clone(),
                    false,
                );
                started_count += 1;
                pending_count += 1;
                ClientState::Invoked(request)
            }
            ClientState::Invoked(request) if rng.one_in(service.ops_per_lost_response()) => {
                if rng.one_in(2) {
                    service.apply(client, &request, &mut rng);
                }
                push_entry(
                    &mut history,
                    *process,
                    Kind::Info,
                    request.f,
                    request.argument,
                    false,
                );
                service.on_client_restart(client);
                *process += CLIENTS as u64;
                pending_count -= 1;
                ClientState::Idle
            }
            ClientState::Invoked(request) => {
                let (kind, value) = service.apply(client, &request, &mut rng);
                ClientState::Applied(request.f, kind, value)
            }
            ClientState::Applied(f, kind, value) => {
                push_entry(&mut history, *process, kind, f, value, false);
                pending_count -= 1;
                ClientState::Idle
            }
        };
    }
    // As in Eddy's workloads, the final phase uses a new client process.
    let process = clients[0].0 + CLIENTS as u64;
    while let Some(request) = service.final_request() {
        let (kind, value) = service.apply(0, &request, &mut rng);
        push_entry(
            &mut history,
            process,
            Kind::Invoke,
            request.f,
            request.argument,
            true,
        );
        push_entry(&mut history, process, kind, request.f, value, true);
    }
    history
}

fn push_entry(
    history: &mut History,
    process: u64,
    kind: Kind,
    f: &'static str,
    value: Value,
    is_final: bool,
) {
    history.push(Operation {
        index: 0,
        time: ENTRY_INTERVAL * history.len() as u32,
        kind,
        process: Process::Client(process),
        f: f.into(),
        value,
        error: None,
        exception: None,
        extra: if is_final {
            vec![("final?".into(), true.into())]
        } else {
            Vec::new()
        },
    });
}

#[cfg(test)]
mod tests {
    use eddy::check;
    use eddy::workload::Settings;

    use super::*;

    #[test]
    fn every_history_gets_the_expected_verdict() {
        for kind in &HISTORY_KINDS {
            let history = kind.generate(5_000);
            let workload = kind.workload();
            let settings = Settings::with_unknown_nodes(&*workload);
            let results = check::check(&history, &*workload, &settings, None);
            let explanation = results.explanation();
            assert_eq!(
                results.verdict(),
                kind.verdict,
                "{}: {explanation:?}",
                kind.name
            );
        }
    }

    #[test]
    fn generation_is_deterministic() {
        let kafka = HistoryKind::from_name("kafka").unwrap();
        assert_eq!(kafka.generate(500), kafka.generate(500));
    }
}
