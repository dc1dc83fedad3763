//! Simulates a cluster of brokers, together with the network and the lin-kv service. Time advances in steps of one
//! millisecond.
//!
//! In a *join*, a node becomes an in-sync replica. The leader *announces* a join by setting the `joining` flag in its
//! batches. A batch is *overtaken* if the leader sends it before an announcement, but the announcement arrives first.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::AddAssign;
use std::time::Duration;

use rand::{Rng, RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use tokio::sync::oneshot;
use tokio::time::Instant;

use super::faults::FaultRates;
use crate::Settings;
use crate::hardened::broker::Broker;
use crate::hardened::disk::registration::Registration;
use crate::hardened::failover::leadership::{Incarnation, Leadership, Member, Proposal};
use crate::hardened::network::wire::{AppendEntries, Batch};
use crate::hardened::shard::journal::{Entry, Payload};

/// A call to lin-kv that performs a compare-and-set on a leadership record. The call may take effect after its caller
/// has been killed.
pub(super) struct LinKvCall {
    /// The calling node and its incarnation number, which increases with each restart.
    caller: Incarnation,
    pub proposal: Proposal,
    /// The time of the call's next event: first its execution, then the arrival of its reply.
    next_event_at: Instant,
    /// `None` until the call has been executed. After that, it is `Some(Some(record))` if the reply contains the
    /// resulting leadership record, or `Some(None)` if the reply is an error.
    reply: Option<Option<Leadership>>,
}

/// A message in flight between two brokers.
struct InFlightMessage {
    arrives_at: Instant,
    from: usize,
    to: usize,
    json: String,
}

/// Counts of events in a run. The tests use these counts to verify that the faults had an effect.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct EventCounts {
    pub kills: u64,
    /// The number of changes to leadership records.
    pub leadership_changes: u64,
    /// The number of record changes that added an in-sync replica.
    pub joins: u64,
    /// The number of overtaken batches. A batch counts only if its receiver already has uncommitted entries beyond the
    /// batch's end.
    pub overtaken_by_join: u64,
}

impl AddAssign for EventCounts {
    fn add_assign(&mut self, other: Self) {
        self.kills += other.kills;
        self.leadership_changes += other.leadership_changes;
        self.joins += other.joins;
        self.overtaken_by_join += other.overtaken_by_join;
    }
}

pub(super) struct SimulatedCluster {
    pub rng: ChaCha8Rng,
    pub now: Instant,
    pub rates: FaultRates,
    settings: Settings,
    /// The broker on each node, or `None` while the node is down.
    pub brokers: Vec<Option<Broker>>,
    /// The registration of each node's latest incarnation.
    registrations: Vec<Registration>,
    /// The changes that each node has stored, as JSON, or `None` if the node has lost its disk and is still down.
    pub disks: Vec<Option<Vec<String>>>,
    /// The restart time of each node. It matters only while the node is down.
    pub restart_at: Vec<Instant>,
    /// The nodes that have been killed at least once.
    pub crashed_nodes: BTreeSet<usize>,
    /// The planned kills, as `(time, node)` pairs.
    pub scheduled_kills: Vec<(Instant, usize)>,
    network: Vec<InFlightMessage>,
    /// The links that drop all messages, as `(sender, receiver)` pairs.
    pub cut_links: Vec<(usize, usize)>,
    /// How late each node's messages to its peers are.
    pub send_delays: Vec<Duration>,
    /// The bytes per second that each link carries, or `None` if there is no limit.
    pub bandwidth: Option<f64>,
    /// Whether all links from a node share its bandwidth.
    pub has_shared_uplinks: bool,
    /// When each link, as a `(sender, receiver)` pair, will have carried the batches that are queued on it.
    busy_until: BTreeMap<(usize, usize), Instant>,
    pub sent_bytes: usize,
    /// How many entries have been sent to each node, including those that were lost.
    pub entries_sent_to: Vec<usize>,
    pub largest_batch_bytes: usize,
    /// The current leadership record of each shard.
    pub lin_kv_records: Vec<Leadership>,
    pub lin_kv_calls: Vec<LinKvCall>,
    /// For each shard, all entries that any broker ever committed.
    pub committed_entries: Vec<Vec<Entry>>,
    /// Each journal's `(total length, committed length)` at the last invariant check, indexed by node and then by
    /// shard.
    pub checked_lengths: Vec<Vec<(usize, usize)>>,
    /// The clients' unanswered `send` requests, as `(key, message, channel that receives the offset)`.
    pub pending_sends: Vec<(String, u64, oneshot::Receiver<u64>)>,
    /// The client messages that were acknowledged, indexed by key and then by offset.
    pub acked_messages: BTreeMap<String, BTreeMap<u64, u64>>,
    /// Maps `(receiver, its incarnation, shard)` to the most recent join announcement that has arrived. An announcement
    /// is stored as `(version of the leadership record, journal position at the end of the batch)`.
    join_announcements: BTreeMap<(usize, u64, usize), (u64, usize)>,
    pub counts: EventCounts,
}

impl SimulatedCluster {
    pub(super) fn new(seed: u64, node_count: usize, replicas: usize, rates: FaultRates) -> Self {
        let now = Instant::now();
        let settings = Settings {
            replicas: Some(replicas),
            ..Settings::default()
        };
        let start_broker = |node| {
            let mut broker = Broker::new(node, node_count, settings);
            broker.start(Registration::with_new_disk(1), now);
            Some(broker)
        };
        let initial_record = |shard| Leadership::initial(shard, node_count, replicas);
        Self {
            rng: ChaCha8Rng::seed_from_u64(seed),
            now,
            rates,
            settings,
            brokers: (0..node_count).map(start_broker).collect(),
            registrations: vec![Registration::with_new_disk(1); node_count],
            disks: vec![Some(Vec::new()); node_count],
            restart_at: vec![now; node_count],
            crashed_nodes: BTreeSet::new(),
            scheduled_kills: Vec::new(),
            network: Vec::new(),
            cut_links: Vec::new(),
            send_delays: vec![Duration::ZERO; node_count],
            bandwidth: None,
            has_shared_uplinks: false,
            busy_until: BTreeMap::new(),
            sent_bytes: 0,
            entries_sent_to: vec![0; node_count],
            largest_batch_bytes: 0,
            lin_kv_records: (0..node_count).map(initial_record).collect(),
            lin_kv_calls: Vec::new(),
            committed_entries: vec![Vec::new(); node_count],
            checked_lengths: vec![vec![(0, 0); node_count]; node_count],
            pending_sends: Vec::new(),
            acked_messages: BTreeMap::new(),
            join_announcements: BTreeMap::new(),
            counts: EventCounts::default(),
        }
    }

    /// Advances time by one millisecond. In this step, each node receives a request from a client with
    /// probability `send_probability`.
    pub(super) fn step(&mut self, send_probability: f64) {
        self.now += Duration::from_millis(1);
        self.inject_faults();
        for node in 0..self.brokers.len() {
            if self.brokers[node].is_none() && self.restart_at[node] <= self.now {
                self.restart(node);
            }
            if self.rng.random_bool(send_probability) {
                self.submit_random_request(node);
            }
            if let Some(broker) = &mut self.brokers[node]
                && broker.wake_at() <= self.now
            {
                broker.handle_timers(self.now);
            }
            self.flush_output(node);
        }
        self.deliver_messages();
        self.serve_lin_kv();
        self.check_invariants();
    }

    fn restart(&mut self, node: usize) {
        let last = self.registrations[node];
        self.registrations[node] = match self.disks[node] {
            Some(_) => last.restarted(),
            None => Registration::with_new_disk(last.incarnation + 1),
        };
        let mut broker = Broker::new(node, self.brokers.len(), self.settings);
        for json in self.disks[node].get_or_insert_default() {
            broker.replay(serde_json::from_str(json).expect("a change can be deserialized"));
        }
        broker.start(self.registrations[node], self.now);
        self.brokers[node] = Some(broker);
    }

    fn submit_random_request(&mut self, node: usize) {
        if let Some(broker) = &mut self.brokers[node] {
            let key = self.rng.random_range(0..8).to_string();
            let msg = self.rng.next_u64() >> 12;
            if self.rng.random_bool(0.2) {
                broker.submit(key.into(), Payload::Consumed(msg), self.now);
                return;
            }
            let payload = Payload::Msg(msg.into());
            let (_, offset_receiver) = broker.submit(key.as_str().into(), payload, self.now);
            self.pending_sends.push((key, msg, offset_receiver));
        }
    }

    /// Stores a broker's changes, and hands its outgoing batches to the network. Also starts a lin-kv call for each record
    /// change that the broker proposes.
    fn flush_output(&mut self, node: usize) {
        let Some(broker) = &mut self.brokers[node] else {
            return;
        };
        let disk = self.disks[node]
            .as_mut()
            .expect("a running node has a disk");
        disk.extend(
            broker
                .take_changes()
                .map(|change| serde_json::to_string(&change).expect("a change can be serialized")),
        );
        let due_batches = broker.take_due_batches(self.now);
        let proposals: Vec<_> = std::iter::from_fn(|| broker.proposals.pop_front()).collect();
        for (to, batch) in due_batches {
            let json = serde_json::to_string(&batch).expect("a batch can be serialized");
            self.largest_batch_bytes = self.largest_batch_bytes.max(json.len());
            for (_, append) in &batch.appended {
                self.entries_sent_to[to] += append.entries.len();
            }
            self.sent_bytes += json.len();
            let delay = self.send_delays[node] + self.transmit(node, to, json.len());
            for arrives_at in self.arrival_times() {
                self.network.push(InFlightMessage {
                    arrives_at: arrives_at + delay,
                    from: node,
                    to,
                    json: json.clone(),
                });
            }
        }
        for proposal in proposals {
            let delay = self.rng.random_range(0..=2 * self.rates.max_delay_ms);
            self.lin_kv_calls.push(LinKvCall {
                caller: self.incarnation(node),
                proposal,
                next_event_at: self.now + Duration::from_millis(delay),
                reply: None,
            });
        }
    }

    /// Queues a batch on its link, and returns how long the link takes until it has carried the batch.
    fn transmit(&mut self, from: usize, to: usize, bytes: usize) -> Duration {
        let Some(bandwidth) = self.bandwidth else {
            return Duration::ZERO;
        };
        let link = (from, if self.has_shared_uplinks { from } else { to });
        let busy_until = self.busy_until.entry(link).or_insert(self.now);
        *busy_until = self.now.max(*busy_until) + Duration::from_secs_f64(bytes as f64 / bandwidth);
        *busy_until - self.now
    }

    fn deliver_messages(&mut self) {
        let now = self.now;
        let arrived_messages: Vec<_> = self
            .network
            .extract_if(.., |message| message.arrives_at <= now)
            .collect();
        for InFlightMessage { from, to, json, .. } in arrived_messages {
            if self.brokers[to].is_none() || self.cut_links.contains(&(from, to)) {
                continue;
            }
            let batch: Batch = serde_json::from_str(&json).expect("a batch can be deserialized");
            for (shard, append) in &batch.appended {
                self.count_overtaken_batch(to, *shard, append);
            }
            if let Some(broker) = &mut self.brokers[to] {
                broker.receive(from, batch, now);
            }
            self.flush_output(to);
        }
    }

    /// If the batch announces a join, records the announcement. Otherwise, increments `overtaken_by_join` if the batch
    /// was overtaken and the receiver has uncommitted entries beyond the batch's end. `append` is the part of the batch
    /// that concerns `shard`.
    fn count_overtaken_batch(&mut self, to: usize, shard: usize, append: &AppendEntries) {
        let incarnation = self.registrations[to].incarnation;
        let end = append.end_position();
        let announcement = self
            .join_announcements
            .entry((to, incarnation, shard))
            .or_default();
        if append.joining {
            *announcement = (*announcement).max((append.version, end));
            return;
        }
        let (version, announced_end) = *announcement;
        let journal = self.brokers[to]
            .as_ref()
            .map(|broker| &broker.shards[shard].journal);
        let has_uncommitted_entries = journal.is_some_and(|journal| {
            journal.len() > end && journal.high_water_mark() < journal.len()
        });
        if version == append.version && announced_end > end && has_uncommitted_entries {
            self.counts.overtaken_by_join += 1;
        }
    }

    /// Executes the lin-kv calls that are due, and delivers the replies that are due.
    fn serve_lin_kv(&mut self) {
        let now = self.now;
        let due_calls: Vec<_> = self
            .lin_kv_calls
            .extract_if(.., |call| call.next_event_at <= now)
            .collect();
        for mut call in due_calls {
            let Some(reply) = call.reply.take() else {
                let leadership = self.compare_and_set(&call.proposal);
                let is_error = self.rng.random_bool(self.rates.lin_kv_errors);
                call.reply = Some((!is_error).then_some(leadership));
                let delay = self.rng.random_range(0..=self.rates.max_delay_ms);
                call.next_event_at = now + Duration::from_millis(delay);
                self.lin_kv_calls.push(call);
                continue;
            };
            let node = call.caller.node;
            let is_same_incarnation = self.incarnation(node) == call.caller;
            if let (Some(broker), true) = (&mut self.brokers[node], is_same_incarnation) {
                match reply {
                    Some(leadership) => broker.on_proposal_decided(&call.proposal, leadership, now),
                    None => broker.on_proposal_failed(&call.proposal, now),
                }
                self.flush_output(node);
            }
        }
    }

    fn incarnation(&self, node: usize) -> Incarnation {
        let number = self.registrations[node].incarnation;
        Incarnation { node, number }
    }

    pub(super) fn member(&self, node: usize) -> Member {
        let since = self.registrations[node].member_since;
        Member { node, since }
    }

    /// Applies a proposal if the stored record still equals `proposal.from`. Returns the resulting record.
    fn compare_and_set(&mut self, proposal: &Proposal) -> Leadership {
        let Proposal { shard, from, to } = proposal;
        if self.lin_kv_records[*shard] == *from {
            self.lin_kv_records[*shard] = to.clone();
            self.counts.leadership_changes += 1;
            if to.in_sync.iter().any(|member| !from.is_in_sync(*member)) {
                self.counts.joins += 1;
                self.maybe_schedule_leader_kill(from);
            }
        }
        self.lin_kv_records[*shard].clone()
    }
}
