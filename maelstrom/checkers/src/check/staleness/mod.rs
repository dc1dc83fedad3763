//! Measures the *connected latency* of counters, logs and registers: the time from a write's acknowledgement until
//! the last read that provably misses it. [`set_full`](super::set_full) measures the same for sets.
//!
//! Each kind of data ranks the writes of a key, so that a read which misses one write also misses those of a higher
//! rank. The last miss of a write is then one binary search per reader, and the time is O(n log n).
//!
//! The result is a lower bound, because a write may stay invisible for longer than any read shows.

mod counter;
mod log;
mod registers;

use std::time::Duration;

use foldhash::HashMap;

use super::connectivity::{Cluster, Connectivity};
use super::set_full::{NodeOf, quantiles_to_edn, whole_millis};
use crate::edn::Value;
use crate::history::{History, Kind, Operation, quantile};

/// The key in a results map that counts the writes which were never seen.
pub const NEVER_SEEN_COUNT: &str = "never-seen-count";

/// What the nodes store, which decides when a read misses a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Data {
    /// A counter that only grows.
    Counter,
    /// One log per key, which Maelstrom's kafka client polls.
    Logs,
    /// One value per key, accessed in transactions.
    Registers,
}

/// How long the writes of a run stayed invisible.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Staleness {
    /// No read could have missed a write, or the history does not say which nodes were connected.
    #[default]
    Unknown,
    /// This many writes were still invisible at the end, so their latency is not a number.
    NeverSeen(usize),
    /// The connected latencies, in ascending order, of the writes that some read could have missed.
    Latencies(Vec<Duration>),
}

impl Staleness {
    /// Returns the `q`-quantile (0 to 1) of the latencies, if they are known.
    pub fn latency(&self, q: f64) -> Option<Duration> {
        match self {
            Staleness::Latencies(sorted) => quantile(sorted, q),
            Staleness::Unknown | Staleness::NeverSeen(_) => None,
        }
    }

    /// Returns the entry for the workload's results map.
    pub fn entry(&self) -> Option<(&'static str, Value)> {
        match self {
            Staleness::Unknown => None,
            Staleness::NeverSeen(count) => Some((NEVER_SEEN_COUNT, (*count).into())),
            Staleness::Latencies(sorted) => Some(("connected-latencies", quantiles_to_edn(sorted))),
        }
    }
}

/// An acknowledged write.
struct Write<'h> {
    key: &'h Value,
    rank: i128,
    completion: &'h Operation,
}

/// A read that provably misses the writes of its key from `first_missed_rank` on, if they were acknowledged before it
/// began.
#[derive(Clone, Copy)]
struct Miss<'h> {
    first_missed_rank: i128,
    read: Span<'h>,
}

/// The two entries of a successful operation.
#[derive(Clone, Copy)]
struct Span<'h> {
    invocation: &'h Operation,
    completion: &'h Operation,
}

/// The reads of one key.
#[derive(Default)]
struct Reads<'h> {
    /// The history index at which the last read began.
    last_start: usize,
    misses: Vec<Miss<'h>>,
}

/// The writes and reads of a history.
#[derive(Default)]
struct Accesses<'h> {
    writes: Vec<Write<'h>>,
    reads: HashMap<&'h Value, Reads<'h>>,
}

impl<'h> Accesses<'h> {
    /// Records a read of `key`. It has no `first_missed_rank` if it proves no miss.
    fn add_read(&mut self, key: &'h Value, read: Span<'h>, first_missed_rank: Option<i128>) {
        let reads = self.reads.entry(key).or_default();
        reads.last_start = reads.last_start.max(read.invocation.index);
        reads
            .misses
            .extend(first_missed_rank.map(|first_missed_rank| Miss {
                first_missed_rank,
                read,
            }));
    }
}

/// Returns the successful operations, in the order of their completions.
fn successes(history: &History) -> impl Iterator<Item = Span<'_>> {
    history
        .clients()
        .filter(|entry| entry.kind == Kind::Ok)
        .filter_map(|completion| {
            Some(Span {
                invocation: history.invocation(completion)?,
                completion,
            })
        })
}

/// Returns the micro-operations of a transaction, a send or a poll.
fn micro_ops(operation: &Operation) -> impl Iterator<Item = &[Value]> {
    let micro_ops = operation.value.as_seq().unwrap_or_default();
    micro_ops.iter().filter_map(Value::as_seq)
}

/// Measures how long the writes in a well-formed history stayed invisible.
pub fn measure(
    history: &History,
    data: Data,
    node_of: &NodeOf<'_>,
    connectivity: &Connectivity,
) -> Staleness {
    let Some(cluster) = Cluster::new(history, connectivity, node_of) else {
        return Staleness::Unknown;
    };
    let latencies = |accesses| latencies(accesses, data, &cluster);
    let (mut latencies, never_seen_count) = match data {
        Data::Counter => {
            let accesses = counter::accesses(history);
            let never_seen_count = counter::count_never_seen(&accesses);
            (latencies(accesses), never_seen_count)
        }
        Data::Logs => {
            let (accesses, never_seen_count) = log::accesses_and_never_seen_count(history);
            (latencies(accesses), never_seen_count)
        }
        Data::Registers => {
            let latencies = latencies(registers::accesses(history));
            let never_seen_count = registers::count_never_seen(history, &cluster, &latencies);
            (latencies, never_seen_count)
        }
    };
    if never_seen_count > 0 {
        return Staleness::NeverSeen(never_seen_count);
    }
    if latencies.is_empty() {
        return Staleness::Unknown;
    }
    latencies.sort_unstable();
    Staleness::Latencies(latencies)
}

/// Returns the connected latency of each write whose key was read after its acknowledgement.
fn latencies(accesses: Accesses<'_>, data: Data, cluster: &Cluster<'_>) -> Vec<Duration> {
    let timelines: HashMap<&Value, (usize, Vec<Timeline<'_>>)> = accesses
        .reads
        .into_iter()
        .map(|(key, reads)| {
            let timelines = Timeline::per_reader(reads.misses, cluster);
            (key, (reads.last_start, timelines))
        })
        .collect();
    let connectivity = cluster.connectivity();
    let mut clocks = HashMap::default();
    let mut latency = |write: &Write<'_>, timeline: &Timeline<'_>| {
        let read = timeline
            .last_miss(write.rank)
            .filter(|read| read.invocation.index > write.completion.index)?;
        let Some(reader) = timeline.reader else {
            return Some(read.invocation.time.saturating_sub(write.completion.time));
        };
        // A counter's read does not show which add it lacks, so that add may be of any node.
        let origin = cluster
            .node_of(write.completion)
            .filter(|_| data != Data::Counter);
        let clock = clocks
            .entry((origin, reader))
            .or_insert_with(|| match origin {
                Some(origin) => connectivity.clock(vec![origin, reader]),
                None => connectivity.clock((0..connectivity.nodes().len()).collect()),
            });
        Some(clock.until_miss(
            write.completion.time,
            reader,
            read.invocation,
            read.completion,
        ))
    };
    accesses
        .writes
        .iter()
        .filter_map(|write| {
            let (last_start, timelines) = timelines.get(write.key)?;
            let longest = timelines
                .iter()
                .filter_map(|timeline| latency(write, timeline))
                .max();
            (*last_start > write.completion.index)
                .then(|| whole_millis(longest.unwrap_or_default()))
        })
        .collect()
}

/// The misses of one key at one reader.
struct Timeline<'h> {
    /// Without faults all clocks agree, so all nodes count as the one reader `None`.
    reader: Option<usize>,
    /// The misses that can be the last one of a write. Both their ranks and their starts ascend.
    misses: Vec<Miss<'h>>,
}

impl<'h> Timeline<'h> {
    fn per_reader(misses: Vec<Miss<'h>>, cluster: &Cluster<'_>) -> Vec<Timeline<'h>> {
        let mut misses: Vec<(Option<usize>, Miss<'h>)> = misses
            .into_iter()
            .map(|miss| (cluster.separate_reader(miss.read.invocation), miss))
            .collect();
        misses.sort_unstable_by_key(|(reader, miss)| (*reader, miss.first_missed_rank));
        misses
            .chunk_by(|(a, _), (b, _)| a == b)
            .map(|group| {
                let mut misses: Vec<Miss<'h>> = group.iter().map(|(_, miss)| *miss).collect();
                misses.dedup_by(|next, kept| {
                    next.read.invocation.index <= kept.read.invocation.index
                });
                Timeline {
                    reader: group[0].0,
                    misses,
                }
            })
            .collect()
    }

    /// Returns the last read that lacks a write of this rank.
    fn last_miss(&self, rank: i128) -> Option<Span<'h>> {
        let count = self
            .misses
            .partition_point(|miss| miss.first_missed_rank <= rank);
        Some(self.misses[..count].last()?.read)
    }
}
