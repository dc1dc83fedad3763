//! Executes client operations, and records the outcome of each as `ok`, `fail` or `info`.
//!
//! A *worker* executes one operation at a time. Every client thread has its own worker. There are also *extra workers*,
//! which belong to no thread and execute [tasks](Task).

use std::time::Duration;

use anyhow::Result;
use glomers::ErrorCode;

use super::Runner;
use super::calls::{Call, CallOutcome, Purpose};
use super::error_replies::{UNKNOWN_CODE, error_name};
use super::quote::quote;
use crate::cluster::generator::Invocation;
use crate::cluster::net::EndpointId;
use crate::edn::{Value, json_text};
use crate::history::{Kind, Operation, Process};
use crate::run::check::silence::TIMEOUT_EXCEPTION_TYPE;
use crate::run::observer::{Completed, Event};
use crate::run::warning::WarningKind;
use crate::run::workload::{Client, Rules, Settings, Step};

/// The exception class that Maelstrom reports for any client error.
const EXCEPTION_CLASS: &str = "clojure.lang.ExceptionInfo";

/// A series of operations that one client performs outside the workload's generator.
pub(crate) trait Task {
    /// Returns the next operation, or `None` if the task is done. The invocation gets this `index` in the history.
    fn next_operation(&mut self, index: usize) -> Option<Invocation>;

    /// Returns how long a request may wait for its reply, if that is longer than the workload allows.
    fn min_timeout(&self) -> Duration {
        Duration::ZERO
    }

    /// Called when a request gets its reply or times out.
    fn on_call_ended(&mut self, _outcome: &CallOutcome) {}

    /// Called when an operation has ended.
    fn on_completion(&mut self, _completion: &Operation) {}
}

pub(super) struct Workers {
    /// The workers of the client threads, followed by the extra workers.
    all: Vec<Worker>,
    pub rules: Rules,
}

impl Workers {
    pub(super) fn new(settings: &Settings, rules: Rules) -> Workers {
        Workers {
            all: (0..settings.concurrency)
                .map(|thread| Worker::new(thread % settings.nodes.len(), None))
                .collect(),
            rules,
        }
    }

    /// Returns the history index of the invocation that a worker is executing.
    pub(super) fn invocation_index(&self, worker: usize) -> usize {
        self.all[worker].invocation_index
    }

    /// Returns how long a worker waits for the reply to its next request.
    pub(super) fn timeout(&self, worker: usize) -> Duration {
        let task = self.all[worker].task.as_ref();
        let min_timeout = task.map_or(Duration::ZERO, |task| task.min_timeout());
        self.rules.timeout.max(min_timeout)
    }
}

struct Worker {
    /// The node that receives all of this worker's requests.
    node: usize,
    connection: Option<Connection>,
    /// The operation in progress.
    invocation: Option<Invocation>,
    /// The history index of the current operation's `invoke` entry.
    invocation_index: usize,
    /// The process ID under which an extra worker appears in the history. It is `None` for a client thread's worker,
    /// whose process ID is stored in `Threads`.
    process: Option<u64>,
    task: Option<Box<dyn Task>>,
}

struct Connection {
    endpoint: EndpointId,
    client: Box<dyn Client>,
    last_msg_id: u64,
}

/// How an operation ended.
struct Completion {
    kind: Kind,
    value: Value,
    error: Option<Value>,
    exception: Option<Value>,
}

impl Worker {
    /// Creates a worker that sends its requests to `node`. `process` is the process ID of an extra worker, or `None`
    /// for a client thread's worker.
    fn new(node: usize, process: Option<u64>) -> Worker {
        Worker {
            node,
            connection: None,
            invocation: None,
            invocation_index: 0,
            process,
            task: None,
        }
    }

    /// Returns whether this worker is idle and sends its requests to `node`.
    fn is_idle_for(&self, node: usize) -> bool {
        self.node == node && self.invocation.is_none()
    }
}

impl Runner<'_> {
    /// Returns how long the workload's clients wait for a reply.
    pub(crate) fn request_timeout(&self) -> Duration {
        self.workers.rules.timeout
    }

    /// Starts a task on an idle extra worker for `node`, which is created if necessary.
    pub(crate) fn begin_task(&mut self, node: usize, task: impl Task + 'static) -> Result<()> {
        let thread_count = self.threads.len();
        let workers = &mut self.workers.all;
        let idle_worker =
            (thread_count..workers.len()).find(|index| workers[*index].is_idle_for(node));
        let worker_index = idle_worker.unwrap_or_else(|| {
            let process = self.threads.new_process(node % thread_count);
            workers.push(Worker::new(node, Some(process)));
            workers.len() - 1
        });
        self.continue_task(worker_index, Box::new(task))
    }

    fn continue_task(&mut self, worker_index: usize, mut task: Box<dyn Task>) -> Result<()> {
        let Some(invocation) = task.next_operation(self.history.len()) else {
            return Ok(());
        };
        self.workers.all[worker_index].task = Some(task);
        self.begin_operation(worker_index, self.now(), invocation)
    }

    /// Starts an operation on the worker at `worker_index`, which must be idle. A client thread's worker has the
    /// index of its thread.
    pub(crate) fn begin_operation(
        &mut self,
        worker_index: usize,
        at: Duration,
        invocation: Invocation,
    ) -> Result<()> {
        if worker_index < self.threads.len() {
            self.threads.dispatch(Some(worker_index));
        }
        self.record_entry(Operation {
            time: at,
            ..invocation.to_entry(self.process_of(worker_index), Kind::Invoke)
        });
        self.workers.all[worker_index].invocation_index = self.history.len() - 1;
        self.observers.notify(Event::Invoked {
            node: self.workers.all[worker_index].node,
            invocation: self.last_entry(),
        });
        if self.workers.all[worker_index].connection.is_none() {
            let endpoint = self.open_client();
            let client = self.workload.client(&self.settings);
            self.workers.all[worker_index].connection = Some(Connection {
                endpoint,
                client,
                last_msg_id: 0,
            });
        }
        let connection = self.workers.all[worker_index]
            .connection
            .as_mut()
            .expect("just connected");
        let step = connection.client.invoke(&invocation);
        self.workers.all[worker_index].invocation = Some(invocation);
        self.execute_step(worker_index, step)
    }

    /// Continues a worker's operation when its pending request gets a reply or times out.
    pub(super) fn continue_operation(
        &mut self,
        worker_index: usize,
        call: &mut Call,
        outcome: CallOutcome,
    ) -> Result<()> {
        let rules = &self.workers.rules;
        let worker = &mut self.workers.all[worker_index];
        if let Some(task) = &mut worker.task {
            task.on_call_ended(&outcome);
        }
        let invocation = worker
            .invocation
            .as_ref()
            .expect("an answer belongs to an operation");
        let error_warning = outcome.error_warning(call.request_type(), rules);
        // After a timeout or an indefinite error, the outcome is normally unknown (`info`). But `rules.idempotent`
        // lists the operations that have no side effects, such as reads. They can safely be recorded as failed.
        let indefinite_kind = if rules.idempotent.contains(&invocation.f) {
            Kind::Fail
        } else {
            Kind::Info
        };
        let completion = match outcome {
            CallOutcome::Reply(body) => {
                let connection = worker.connection.as_mut().expect("a caller is connected");
                match connection.client.reply(invocation, &body) {
                    Ok(step) => return self.execute_step(worker_index, step),
                    Err(malformed) => {
                        let text = format!("{malformed}: {}", quote(&json_text(&body)));
                        let completion = Completion::exception(invocation, &text);
                        self.reject_reply(call, &body, &malformed);
                        completion
                    }
                }
            }
            CallOutcome::Error(code, text) if !rules.handles_errors => {
                Completion::exception(invocation, &format!("error {code}: {text}"))
            }
            CallOutcome::Timeout if !rules.handles_errors => {
                Completion::timeout_exception(invocation)
            }
            CallOutcome::Error(code, text) => {
                let code = ErrorCode::from(code.as_i64().unwrap_or(UNKNOWN_CODE));
                let kind = if code.is_definite() {
                    Kind::Fail
                } else {
                    indefinite_kind
                };
                let name = Value::keyword(error_name(code));
                let error = Value::Vector([name, text.into()].into());
                Completion::failure(invocation, kind, error)
            }
            CallOutcome::Timeout => {
                Completion::failure(invocation, indefinite_kind, Value::keyword("net-timeout"))
            }
        };
        self.complete_operation(worker_index, completion)?;
        if let Some(error_warning) = error_warning {
            let node = EndpointId::of_node(self.workers.all[worker_index].node);
            self.warn_about(node, WarningKind::ErrorReply, &error_warning);
        }
        Ok(())
    }

    /// Carries out the client's next step, which either sends a request or completes the operation.
    fn execute_step(&mut self, worker_index: usize, step: Step) -> Result<()> {
        let worker = &mut self.workers.all[worker_index];
        let invocation = worker
            .invocation
            .as_ref()
            .expect("a step belongs to an operation");
        let completion = match step {
            Step::Call(body) => {
                let connection = worker.connection.as_mut().expect("a caller is connected");
                connection.last_msg_id += 1;
                let endpoint = connection.endpoint;
                let msg_id = connection.last_msg_id;
                let node = worker.node;
                let purpose = Purpose::Operation(worker_index);
                self.call(endpoint, node, body, msg_id, purpose);
                return Ok(());
            }
            Step::Ok(value) => Completion::new(Kind::Ok, value),
            Step::Crash => Completion::new(Kind::Info, invocation.value.clone()),
        };
        self.complete_operation(worker_index, completion)
    }

    fn complete_operation(&mut self, worker_index: usize, completion: Completion) -> Result<()> {
        let worker = &mut self.workers.all[worker_index];
        let invocation = worker.invocation.take().expect("an operation ends once");
        let node = worker.node;
        let client_endpoint = worker
            .connection
            .as_ref()
            .map(|connection| connection.endpoint);
        // As in Jepsen, a process counts as crashed after an `info` outcome, and a new process replaces it.
        let crashed = completion.kind == Kind::Info;
        let closes_connection = crashed && !self.workers.rules.reusable;
        if closes_connection && let Some(connection) = worker.connection.take() {
            self.net.unregister(connection.endpoint);
        }
        let operation = Operation {
            time: self.now(),
            value: completion.value,
            error: completion.error.map(Box::new),
            exception: completion.exception.map(Box::new),
            ..invocation.to_entry(self.process_of(worker_index), completion.kind)
        };
        let worker = &mut self.workers.all[worker_index];
        match &mut worker.process {
            None => self.threads.release(worker_index, crashed),
            Some(process) if crashed => {
                *process = self.threads.new_process(worker.node % self.threads.len());
            }
            Some(_) => {}
        }
        self.record_entry(operation);
        if let Some(endpoint) = client_endpoint {
            self.observers.notify(Event::Completed(Completed {
                node,
                completion: self.last_entry(),
                history: &self.history,
                past: self.net.causal_past(endpoint),
            }));
        }
        let Some(mut task) = self.workers.all[worker_index].task.take() else {
            return Ok(());
        };
        task.on_completion(self.last_entry());
        self.continue_task(worker_index, task)
    }

    fn last_entry(&self) -> &Operation {
        let entry = self.history.iter().next_back();
        entry.expect("an entry was just recorded")
    }

    fn process_of(&self, worker_index: usize) -> Process {
        let extra_worker_process = self.workers.all[worker_index].process;
        Process::Client(extra_worker_process.unwrap_or_else(|| self.threads.process(worker_index)))
    }
}

impl Completion {
    fn new(kind: Kind, value: Value) -> Completion {
        Completion {
            kind,
            value,
            error: None,
            exception: None,
        }
    }

    fn failure(invocation: &Invocation, kind: Kind, error: Value) -> Completion {
        Completion {
            error: Some(error),
            ..Completion::new(kind, invocation.value.clone())
        }
    }

    /// Creates an `info` completion (an unknown outcome) that holds an exception in Maelstrom's format.
    fn exception(invocation: &Invocation, text: &str) -> Completion {
        Completion::exception_with_data(invocation, text, None)
    }

    /// Creates the completion of a request that timed out, in a workload whose clients do not handle errors.
    fn timeout_exception(invocation: &Invocation) -> Completion {
        let data = Value::map([("type", Value::keyword(TIMEOUT_EXCEPTION_TYPE))]);
        Completion::exception_with_data(invocation, "timed out waiting for a reply", Some(data))
    }

    fn exception_with_data(invocation: &Invocation, text: &str, data: Option<Value>) -> Completion {
        let cause = Value::map([
            ("type", Value::Symbol(EXCEPTION_CLASS.into())),
            ("message", Value::from(text)),
        ]);
        let mut fields = vec![("via", Value::Vector([cause].into()))];
        fields.extend(data.map(|data| ("data", data)));
        let error = Value::from(format!("indeterminate: {text}"));
        Completion {
            exception: Some(Value::map(fields)),
            ..Completion::failure(invocation, Kind::Info, error)
        }
    }
}
