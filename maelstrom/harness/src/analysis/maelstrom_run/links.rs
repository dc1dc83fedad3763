//! Links each request in Maelstrom's journal to its operation in the history.
//!
//! Neither record refers to the other, but both are divided by Jepsen's *worker* threads:
//!
//! - In the history, worker `w` performs the operations of the processes `w`, `w + concurrency` and so on, one at a time.
//!   It always uses the same node. After an operation with an unknown outcome, it continues as the next process.
//! - In the journal, each worker has a file of its own. Unless the workload's clients are reusable, each of its processes
//!   has a new client, such as `c7`.
//!
//! A file belongs to a worker if the workload's client, given the worker's operations and the file's replies, would send
//! exactly the file's requests. An operation may send several requests, or none.
//!
//! Times never make a link, but they can rule one out. The two clocks differ only in their origin, so one origin must
//! place every request and every reply within its operation. If a file still fits several workers, it gets no links.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use serde_json::Value as Json;

use super::journal::{Event, Journal, Kind, Thread};
use crate::cluster::generator::Invocation;
use crate::cluster::trace::{EndpointRole, role};
use crate::edn::parse_json;
use crate::history::{self, History, Operation, Process};
use crate::run::workload::{Settings, Step, Workload};

/// The links of a run.
#[derive(Default)]
pub(super) struct Links {
    /// The history index of each request's invocation, by the ID of the request.
    pub operations: foldhash::HashMap<u64, usize>,
    /// The start of the history on the journal's clock, or `None` without links. It is late by the shortest time that a
    /// client took to send a request, which is usually below 1 ms.
    pub origin_ns: Option<i128>,
}

/// A client's request, and the reply that the client accepted.
struct Call<'a> {
    request: &'a Event,
    /// The request without its `msg_id`.
    body: Json,
    reply: Option<(&'a Event, Json)>,
}

/// The invocations and completions of one worker.
type Operations<'a> = Vec<(&'a Operation, Option<&'a Operation>)>;

/// A way to read a file as the work of a worker.
struct Candidate {
    file: usize,
    worker: u64,
    /// The ID of each request that fits, with the index of its invocation.
    links: Vec<(u64, usize)>,
    /// The origins that place those requests and their replies within their operations.
    origins: RangeInclusive<i128>,
    /// Whether all requests, operations and results agree. They don't if a record is incomplete, or where Maelstrom's
    /// client treats an odd reply differently from ours.
    is_exact: bool,
}

impl Links {
    /// Finds the links. For a given concurrency, this takes time linear in the length of the run.
    pub(super) fn find(
        journal: &Journal,
        history: &History,
        workload: &dyn Workload,
        settings: &Settings,
    ) -> Links {
        let workers = workers_by_node(history, settings);
        let mut candidates = Vec::new();
        for (file, thread) in journal.threads.iter().enumerate() {
            let calls = calls(thread);
            let Some(first_call) = calls.first() else {
                continue;
            };
            let Some(node_workers) = workers.get(&*first_call.request.message.dest) else {
                continue;
            };
            for (&worker, operations) in node_workers {
                let candidate = Candidate::new(file, worker);
                if let Some(candidate) = candidate.compare(&calls, operations, workload, settings) {
                    candidates.push(candidate);
                }
            }
        }
        Links::from_candidates(candidates)
    }

    /// Accepts each candidate that is the only one for its file, unless another file has only that worker too. That takes
    /// the worker and narrows the possible origins, which may rule out other candidates.
    fn from_candidates(mut candidates: Vec<Candidate>) -> Links {
        let mut links = Links::default();
        let mut origins = i128::MIN..=i128::MAX;
        let exact = Usage::of(candidates.iter().filter(|candidate| candidate.is_exact));
        candidates.retain(|candidate| candidate.is_exact || !exact.conflicts_with(candidate));
        loop {
            let all = Usage::of(candidates.iter());
            let sole = Usage::of(
                candidates
                    .iter()
                    .filter(|candidate| all.file_count(candidate) == 1),
            );
            let is_certain = |candidate: &mut Candidate| {
                sole.file_count(candidate) == 1 && sole.worker_count(candidate) == 1
            };
            let certain = Vec::from_iter(candidates.extract_if(.., is_certain));
            if certain.is_empty() {
                return links;
            }
            let taken = Usage::of(certain.iter());
            for candidate in certain {
                let remaining_origins = intersection(&origins, &candidate.origins);
                if !remaining_origins.is_empty() {
                    origins = remaining_origins;
                    links.operations.extend(candidate.links);
                    links.origin_ns = Some(*origins.end());
                }
            }
            candidates.retain(|candidate| {
                !taken.conflicts_with(candidate)
                    && !intersection(&origins, &candidate.origins).is_empty()
            });
        }
    }
}

/// The number of candidates for each file and for each worker.
#[derive(Default)]
struct Usage {
    files: BTreeMap<usize, usize>,
    workers: BTreeMap<u64, usize>,
}

impl Usage {
    fn of<'a>(candidates: impl Iterator<Item = &'a Candidate>) -> Usage {
        let mut usage = Usage::default();
        for candidate in candidates {
            *usage.files.entry(candidate.file).or_default() += 1;
            *usage.workers.entry(candidate.worker).or_default() += 1;
        }
        usage
    }

    /// Returns the number of candidates that have the same file as `candidate`.
    fn file_count(&self, candidate: &Candidate) -> usize {
        self.files.get(&candidate.file).copied().unwrap_or(0)
    }

    /// Returns the number of candidates that have the same worker as `candidate`.
    fn worker_count(&self, candidate: &Candidate) -> usize {
        self.workers.get(&candidate.worker).copied().unwrap_or(0)
    }

    /// Returns whether the file or the worker of `candidate` is in use.
    fn conflicts_with(&self, candidate: &Candidate) -> bool {
        self.file_count(candidate) > 0 || self.worker_count(candidate) > 0
    }
}

impl Candidate {
    fn new(file: usize, worker: u64) -> Candidate {
        Candidate {
            file,
            worker,
            links: Vec::new(),
            origins: i128::MIN..=i128::MAX,
            is_exact: true,
        }
    }

    /// Replays the worker's operations with the file's replies, until the two records diverge.
    /// Returns `None` if the file cannot belong to the worker.
    fn compare(
        mut self,
        calls: &[Call<'_>],
        operations: &Operations<'_>,
        workload: &dyn Workload,
        settings: &Settings,
    ) -> Option<Candidate> {
        let is_reusable = workload.rules(settings).reusable;
        let mut calls = calls.iter();
        let mut client = workload.client(settings);
        let (first_entry, _) = operations.first()?;
        let mut process = first_entry.process;
        let mut client_name = None;
        let mut is_new_client = true;
        'operations: for &(entry, completion) in operations {
            if entry.process != process && !is_reusable {
                process = entry.process;
                client = workload.client(settings);
                is_new_client = true;
            }
            let invocation = Invocation {
                f: entry.f.clone(),
                value: entry.value.clone(),
                extra: entry.extra.clone(),
            };
            let mut step = client.invoke(&invocation);
            while let Step::Call(expected) = &step {
                let Some(call) = calls.next().filter(|call| {
                    let has_new_sender = client_name != Some(&call.request.message.src);
                    call.body["type"] == expected["type"] && has_new_sender == is_new_client
                }) else {
                    self.is_exact = false;
                    break 'operations;
                };
                client_name = Some(&call.request.message.src);
                is_new_client = false;
                self.origins = intersection(&self.origins, &call.origins(entry, completion));
                if self.origins.is_empty() {
                    return None;
                }
                if call.body == *expected {
                    self.links.push((call.request.message.id, entry.index));
                } else {
                    self.is_exact = false;
                }
                step = call
                    .reply
                    .as_ref()
                    .filter(|(_, reply)| reply["type"] != "error")
                    .and_then(|(_, reply)| client.reply(&invocation, reply).ok())
                    .unwrap_or(Step::Crash);
            }
            self.is_exact &= has_result(completion, &step);
        }
        self.is_exact &= calls.next().is_none();
        (!self.links.is_empty()).then_some(self)
    }
}

/// Returns whether an operation ended as the client's last step says.
fn has_result(completion: Option<&Operation>, last_step: &Step) -> bool {
    let success = completion.filter(|completion| completion.kind == history::Kind::Ok);
    match (success, last_step) {
        (Some(success), Step::Ok(value)) => success.value.to_plain_json() == value.to_plain_json(),
        (None, Step::Crash) => true,
        _ => false,
    }
}

impl Call<'_> {
    /// Returns the origins that place this call within an operation.
    fn origins(
        &self,
        invocation: &Operation,
        completion: Option<&Operation>,
    ) -> RangeInclusive<i128> {
        let origin = |event: &Event, entry: &Operation| event.at_ns - entry.time.as_nanos() as i128;
        let last_event = self.reply.as_ref().map_or(self.request, |(event, _)| event);
        let earliest = completion.map_or(i128::MIN, |completion| origin(last_event, completion));
        earliest..=origin(self.request, invocation)
    }
}

fn intersection(a: &RangeInclusive<i128>, b: &RangeInclusive<i128>) -> RangeInclusive<i128> {
    *a.start().max(b.start())..=*a.end().min(b.end())
}

/// Returns the calls of a thread. There are none unless the thread works for clients.
fn calls(thread: &Thread) -> Vec<Call<'_>> {
    let mut calls: Vec<Call<'_>> = Vec::new();
    let mut msg_id = None;
    let is_of_client = |event: &&Event| role(&event.actor) == EndpointRole::Client;
    for event in thread.events.iter().filter(is_of_client) {
        let mut body = parse_json(&event.message.body).unwrap_or_default();
        if event.kind == Kind::Send {
            msg_id = body
                .as_object_mut()
                .and_then(|fields| fields.remove("msg_id"));
            calls.push(Call {
                request: event,
                body,
                reply: None,
            });
        } else if let Some(call) = calls.last_mut()
            && body.get("in_reply_to") == msg_id.as_ref()
        {
            call.reply = Some((event, body));
        }
    }
    calls
}

/// Returns the operations of each worker, by the name of its node and by its number.
fn workers_by_node<'a>(
    history: &'a History,
    settings: &'a Settings,
) -> BTreeMap<&'a str, BTreeMap<u64, Operations<'a>>> {
    let mut workers: BTreeMap<&str, BTreeMap<u64, Operations<'_>>> = BTreeMap::new();
    for (invocation, completion) in history.pairs() {
        if let Process::Client(process) = invocation.process
            && let Some(node) = settings.node_of(process)
        {
            let worker = process % settings.concurrency as u64;
            let operations = workers.entry(node).or_default().entry(worker).or_default();
            operations.push((invocation, completion));
        }
    }
    workers
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::read_edn;
    use crate::run::workload::UniqueIds;

    /// Returns the links of two workers on one node, each of which generates one ID. A worker is given by the times of its
    /// invocation and its completion in milliseconds, and its result. The journal has requests at 1,002 and 1,003 ms, and
    /// their replies with `ids` at 1,010 and 1,020 ms.
    fn links(workers: [([u64; 2], u64); 2], ids: [u64; 2]) -> Vec<(u64, usize)> {
        let mut entries = Vec::new();
        for (process, ([from, to], id)) in workers.into_iter().enumerate() {
            let entry = |ms: u64, kind, value| {
                let time = ms * 1_000_000;
                (
                    ms,
                    format!(
                        "{{:time {time} :type :{kind} :process {process} :f :generate :value {value}}}\n"
                    ),
                )
            };
            entries.extend([
                entry(from, "invoke", "nil".to_owned()),
                entry(to, "ok", id.to_string()),
            ]);
        }
        entries.sort();
        let edn: String = entries.into_iter().map(|(_, entry)| entry).collect();
        let history = read_edn(&edn).unwrap();
        let request = r#"{"type":"generate","msg_id":1}"#;
        let replies =
            ids.map(|id| format!(r#"{{"type":"generate_ok","id":{id},"in_reply_to":1}}"#));
        let journal = Journal::of_clients(&[
            &[
                &format!("1002 c2 n0 {request}"),
                &format!("1010 n0 c2 {}", replies[0]),
            ],
            &[
                &format!("1003 c3 n0 {request}"),
                &format!("1020 n0 c3 {}", replies[1]),
            ],
        ]);
        let mut settings = Settings::new(&UniqueIds, vec!["n0".to_owned()]);
        settings.concurrency = 2;
        let mut links =
            Vec::from_iter(Links::find(&journal, &history, &UniqueIds, &settings).operations);
        links.sort();
        links
    }

    #[test]
    fn results_decide_although_the_order_of_the_requests_misleads() {
        let workers = [([0, 30], 8), ([1, 31], 7)];
        assert_eq!(links(workers, [7, 8]), [(1002, 1), (1003, 0)]);
    }

    #[test]
    fn equal_workers_get_no_links() {
        assert_eq!(links([([0, 30], 7), ([1, 31], 7)], [7, 7]), []);
    }

    #[test]
    fn operation_that_is_too_short_for_a_call_decides_between_equal_workers() {
        let workers = [([0, 30], 7), ([1, 11], 7)];
        assert_eq!(links(workers, [7, 7]), [(1002, 1), (1003, 0)]);
    }
}
