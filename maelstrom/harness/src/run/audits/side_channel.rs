//! Detects side channels between nodes, such as a shared file. A value has *leaked* through a side channel if it
//! reached a node although no message could have carried it there.
//!
//! The check relies only on the [causal past](CausalPast) of each reply. A client request is in that causal past if a
//! chain of messages leads from the request to the reply. A causal past is stored as a vector clock with one *entry*
//! per node. In a large cluster, several nodes share an entry.
//!
//! The check never looks at the content of messages, so it works for any encoding. The drawback is that the check
//! misses a side channel if the nodes also exchange messages often, because those messages could have carried the
//! value.
//!
//! The check covers sets, kafka, lin-kv, transactions and the final reads of counters. It ignores the value 0, which
//! many languages return for a missing entry. It does not run in runs that follow commands or a schedule.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use crate::cluster::net::{CausalPast, Request};
use crate::edn::Value;
use crate::history::{History, Kind, Operation};
use crate::run::observer::{Completed, Event, Observer};
use crate::run::warning::{Subject, Warning, WarningKind, format_seconds, short_excerpt};
use crate::run::workload::{AnyWorkload, Audit, CompletedRun, DataModel, Effect};

/// Checks that every value in a reply was written by a request in the reply's causal past.
pub(super) struct SideChannels {
    workload: AnyWorkload,
    /// The requests that wrote each value, by key and value. Set elements are stored under the key `nil`.
    writers: foldhash::HashMap<Value, foldhash::HashMap<Value, Vec<Request>>>,
    /// The requests that added to a counter, each with its delta.
    additions: Vec<(Request, i128)>,
    /// The nodes on which a final read of the counter has been checked, identified by their vector clock entries.
    /// Checking a read requires a scan of all additions, so only one read per entry is checked.
    checked_entries: BTreeSet<usize>,
    leak_count: u64,
    first_leak: Option<Leak>,
}

/// A read that observed a write from outside the read's causal past.
struct Leak {
    node: usize,
    /// The index of the read's completion in the history.
    read: usize,
    /// A description of the returned value, such as `value 7 of key 2`.
    value_description: String,
    write: Request,
}

impl Observer for SideChannels {
    fn observe(&mut self, event: Event<'_>) {
        match event {
            Event::Invoked { node, invocation } => self.record_invocation(node, invocation),
            Event::Completed(completed) => self.record_completion(completed),
            _ => {}
        }
    }
}

impl Audit for SideChannels {
    fn violations(&self, run: &CompletedRun<'_>) -> Vec<Warning> {
        Vec::from_iter(self.finding(run.history, &run.settings.nodes))
    }
}

impl SideChannels {
    pub(super) fn new(workload: AnyWorkload) -> SideChannels {
        SideChannels {
            workload,
            writers: foldhash::HashMap::default(),
            additions: Vec::new(),
            checked_entries: BTreeSet::new(),
            leak_count: 0,
            first_leak: None,
        }
    }

    /// Records the writes in `invocation`, which a client sends to `node`.
    fn record_invocation(&mut self, node: usize, invocation: &Operation) {
        let request = Request {
            node,
            operation: invocation.index,
        };
        for write in self
            .workload
            .effects(invocation)
            .into_iter()
            .filter(Effect::is_write)
        {
            if self.workload.data_model() == Some(DataModel::Counter) {
                if let Some(delta) = write.value.as_int() {
                    self.additions.push((request, delta.into()));
                }
            } else {
                self.add_writer(write.key, write.value, request);
            }
        }
    }

    fn add_writer(&mut self, key: &Value, value: &Value, request: Request) {
        // Ignore the value 0. In many languages, looking up a missing key returns 0, so a read of 0 is not evidence of
        // a side channel.
        if value.as_int() == Some(0) {
            return;
        }
        let writers_by_value = self.writers.entry(key.clone()).or_default();
        let writers = writers_by_value
            .entry(value.clone())
            .or_insert_with(|| vec![request]);
        // Keep only the first write per vector clock entry, which usually means per node. Later writes are redundant: a
        // causal past that includes one of them also includes the first write.
        if writers
            .iter()
            .all(|writer| writer.entry_index() != request.entry_index())
        {
            writers.push(request);
        }
    }

    /// Checks the result of an operation.
    fn record_completion(&mut self, completed: Completed<'_>) {
        let Completed {
            node,
            completion: op,
            past,
            ..
        } = completed;
        if op.kind != Kind::Ok {
            return;
        }
        let Some(model) = self.workload.data_model() else {
            return;
        };
        let mut reads = self
            .workload
            .effects(op)
            .into_iter()
            .filter(Effect::is_read);
        let leak = reads.find_map(|read| match model {
            DataModel::Counter => self.find_leaked_sum(read.value, completed),
            _ => self.find_leaked_value(read.key, model.values_in(read.value), past),
        });
        if let Some((value_description, write)) = leak {
            self.leak_count += 1;
            self.first_leak.get_or_insert(Leak {
                node,
                read: op.index,
                value_description,
                write,
            });
        }
    }

    /// Returns the first leaked value among `values`. A value has leaked if all requests that wrote it are outside
    /// `past`. The returned pair holds a description of the value and a request that wrote the value. A value that
    /// nobody wrote is skipped, because it indicates a different bug.
    fn find_leaked_value<'a>(
        &self,
        key: &Value,
        values: impl IntoIterator<Item = &'a Value>,
        past: &CausalPast,
    ) -> Option<(String, Request)> {
        let writers_by_value = self.writers.get(key)?;
        let (value, writers) = values
            .into_iter()
            .filter_map(|value| Some((value, writers_by_value.get(value)?)))
            .find(|(_, writers)| !writers.iter().any(|&writer| past.includes(writer)))?;
        let mut description = format!("value {}", short_excerpt(&value.to_prose()));
        if !key.is_nil() {
            description += &format!(" of key {}", short_excerpt(&key.to_prose()));
        }
        Some((description, writers[0]))
    }

    /// Checks whether a final read of the counter returned a leaked sum. A correct sum has leaked if the additions in
    /// `past` cannot explain it. An incorrect sum is ignored here, because the workload's checker already reports it.
    ///
    /// The returned pair holds a description of the sum and one of the additions outside `past`.
    fn find_leaked_sum(
        &mut self,
        sum: &Value,
        completed: Completed<'_>,
    ) -> Option<(String, Request)> {
        let Completed {
            node,
            completion: read,
            history,
            past,
        } = completed;
        let reader = Request {
            node,
            operation: read.index,
        };
        if !read.is_final() || !self.checked_entries.insert(reader.entry_index()) {
            return None;
        }
        let mut correct_sums = 0..=0;
        let mut explainable_sums = 0..=0;
        let mut unseen_addition = None;
        for &(addition, delta) in &self.additions {
            let invocation = history.get(addition.operation)?;
            let outcome = history
                .completion(invocation)
                .map(|completion| completion.kind);
            if outcome == Some(Kind::Fail) || delta == 0 {
                continue;
            }
            let is_acknowledged = outcome == Some(Kind::Ok);
            add_delta(&mut correct_sums, delta, is_acknowledged);
            if past.includes(addition) {
                // If this addition happened on another node, the sum may or may not include it. A chain of messages
                // leads from the addition to the reader, but those messages may have carried only unrelated data.
                add_delta(
                    &mut explainable_sums,
                    delta,
                    is_acknowledged && addition.node == node,
                );
            } else {
                unseen_addition.get_or_insert(addition);
            }
        }
        let sum = i128::from(sum.as_int()?);
        let write = unseen_addition?;
        if !correct_sums.contains(&sum) || explainable_sums.contains(&sum) {
            return None;
        }
        Some((format!("the correct sum {sum}"), write))
    }

    /// Returns a warning that describes the first leak, or `None` if nothing leaked.
    fn finding(&self, history: &History, nodes: &[String]) -> Option<Warning> {
        let leak = self.first_leak.as_ref()?;
        let read = history.get(leak.read)?;
        let write = history.get(leak.write.operation)?;
        let reader = &nodes[leak.node];
        let writer = &nodes[leak.write.node];
        Some(Warning {
            kind: WarningKind::SideChannel,
            node: None,
            count: self.leak_count,
            first: format!(
                "operation {} on {reader} at {} returned {}, but no chain of messages led to {reader} from the {} on \
                 {writer} at {} (operation {}). Unless {reader} guessed, the nodes share a file, a socket or \
                 memory. They may communicate only by messages",
                read.index,
                format_seconds(read.time),
                leak.value_description,
                write.f,
                format_seconds(write.time),
                write.index,
            ),
            subject: Box::new(Subject::of_operations([read, write])),
        })
    }
}

/// Adds `delta` to a range of possible sums. If `is_certain` is false, the addition may not have happened, so the new
/// range covers the sums both with and without `delta`.
fn add_delta(sums: &mut RangeInclusive<i128>, delta: i128, is_certain: bool) {
    let (low, high) = if is_certain {
        (delta, delta)
    } else {
        (delta.min(0), delta.max(0))
    };
    *sums = sums.start() + low..=sums.end() + high;
}
