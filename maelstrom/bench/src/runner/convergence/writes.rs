//! The part of the convergence check that waits until the cluster accepts new writes. The convergence check tests
//! whether a cluster recovers after a run.
//!
//! In some workloads, a correct node may refuse a write because another node, such as the leader, is responsible for
//! it. This module calls such a refusal a *redirect*. A *round* consists of one write to each node.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use serde_json::{Value as Json, json};

use super::ConvergenceCheck;
use super::query::{AckedWrite, Query, ReadKind, ValuesQuery};
use super::wait::{Failure, RequestResult, SuccessTiming, Wait, WaitOutcome};
use crate::history::{Kind, Operation, Process};
use crate::runner::history_entry;
use crate::workload::Step;

/// In the Kafka workload, the check asks each node to commit an offset for this many new keys. If the cluster shards
/// its keys, using several keys makes it likely that the commits reach different shards.
const COMMITS_PER_NODE: usize = 4;

/// The maximum number of keys in one `list_committed_offsets` request. The number is small, so that the request does
/// not time out even if the node calls a key-value service once per key.
const OFFSETS_PER_REQUEST: usize = 20;

/// The outcome of one round of writes.
pub(super) struct WriteRound {
    /// The nodes that accepted the write.
    pub accepting_nodes: Vec<usize>,
    pub failed: Vec<RequestResult>,
    /// The latency of the slowest write.
    duration: Duration,
}

impl ConvergenceCheck<'_, '_> {
    /// Keeps writing to `nodes` until every node has either accepted or redirected a write. The wait fails if there is
    /// no progress for `stall_timeout`.
    pub(super) async fn await_accepted_writes(
        &mut self,
        nodes: &[usize],
        stall_timeout: Duration,
    ) -> Result<WaitOutcome> {
        let mut wait = self.begin_wait(stall_timeout);
        let mut accepting_nodes = BTreeSet::new();
        let mut first_redirect_timing: Option<SuccessTiming> = None;
        let mut is_first_round = true;
        loop {
            let at = self.run.now();
            // A node that has already accepted a write can normally be skipped. But if redirects are allowed, write to
            // all nodes, because a refusal counts as a redirect only if another node accepts a write in the same round.
            let mut targets = nodes.to_vec();
            targets.retain(|node| {
                self.data_kind.allows_redirects() || !accepting_nodes.contains(node)
            });
            let mut round = self.write_to_new_key(&targets, &mut wait).await?;
            let now = self.run.now();
            for node in &round.accepting_nodes {
                if accepting_nodes.insert(*node) {
                    wait.record_progress(now);
                }
            }
            let timing = SuccessTiming {
                round_started_at: at,
                duration: round.duration,
                is_first_round,
            };
            self.all_nodes_accept_writes |= round.accepting_nodes.len() == self.nodes.len();
            round
                .failed
                .retain(|result| !accepting_nodes.contains(&result.node));
            if round.failed.is_empty() {
                return Ok(WaitOutcome::Succeeded(timing));
            }
            // Trust redirects only if they occur in two consecutive rounds. The writes of a round are sent one at a
            // time, so an election may end in the middle of a round. Nodes that refused because there was no leader yet
            // would then seem to have redirected.
            if !self.may_be_redirects(&round) {
                first_redirect_timing = None;
            } else if let Some(first) = first_redirect_timing.replace(timing) {
                return Ok(WaitOutcome::Succeeded(first));
            }
            if let Some(stall_time) = wait
                .stalled_for(now)
                .filter(|_| first_redirect_timing.is_none())
            {
                let failure = Failure::RequestsFailed("write", round.failed);
                return Ok(WaitOutcome::Failed(stall_time, failure));
            }
            if wait.has_reached_time_limit(now) {
                return Ok(WaitOutcome::Unfinished);
            }
            is_first_round = false;
            self.pause_between_rounds(&wait).await?;
        }
    }

    /// Returns whether all failures in a round may be redirects. This depends on how many nodes accepted the write:
    ///
    /// - If no node accepted it, there is no node to redirect to.
    /// - If exactly one node accepted it, that node may be the leader.
    /// - If several nodes accepted it, the answer depends on the cluster's past behavior. If there was ever a time when
    ///   all nodes accepted writes (`all_nodes_accept_writes`), the failures do not count as redirects.
    fn may_be_redirects(&self, round: &WriteRound) -> bool {
        let is_plausible = match round.accepting_nodes.len() {
            0 => false,
            1 => true,
            _ => !self.all_nodes_accept_writes,
        };
        self.data_kind.allows_redirects()
            && is_plausible
            && round.failed.iter().all(RequestResult::may_be_redirect)
    }

    /// Performs one round: picks a new key, and asks each of `nodes` to write a new value to that key. In workloads
    /// that allow redirects, concurrent writes can conflict, so the writes are sent one at a time.
    pub(super) async fn write_to_new_key(
        &mut self,
        nodes: &[usize],
        wait: &mut Wait,
    ) -> Result<WriteRound> {
        let workload = self.run.plan.workload.clone();
        let key = self.ledger.reserve_key();
        let (mut requests, mut operations) = (Vec::new(), Vec::new());
        for &node in nodes {
            let (access, settings) = (self.ledger.new_write(key), &self.run.plan.settings);
            // A *probe* is a list of the workload's operations that perform this write.
            let probe = workload.probe(access, &settings.nodes[node], settings);
            let invocation = probe
                .into_iter()
                .next()
                .context("the workload has no write")?;
            let mut client = workload.client(settings);
            let Step::Call(request) = client.invoke(&invocation) else {
                bail!("the workload's write is not a request");
            };
            requests.push((node, request));
            operations.push((client, invocation));
        }
        let results = self
            .send_requests(wait, requests, self.data_kind.allows_redirects())
            .await?;
        let mut round = WriteRound {
            accepting_nodes: Vec::new(),
            failed: Vec::new(),
            duration: results
                .iter()
                .map(|result| result.duration)
                .max()
                .unwrap_or_default(),
        };
        for (result, (mut client, invocation)) in results.into_iter().zip(operations) {
            let reply = result.reply.as_ref().filter(|_| !result.is_error());
            let (kind, value) = match reply.map(|reply| client.reply(&invocation, reply)) {
                None => (Kind::Info, invocation.value),
                Some(Ok(Step::Ok(value))) => (Kind::Ok, value),
                Some(_) => bail!("a node sent a malformed reply"),
            };
            let operation = Operation {
                value,
                ..history_entry(Process::Nemesis, kind, invocation.f)
            };
            // Record the write, so that the convergence check can read it back later.
            self.ledger.record_operation(result.node, &operation);
            if kind == Kind::Ok && workload.shows_progress(&operation) {
                round.accepting_nodes.push(result.node);
            } else {
                round.failed.push(result);
            }
        }
        Ok(round)
    }

    /// Asks each node to append messages to several new Kafka keys. Returns one `AckedWrite` per key, in which `value`
    /// is the offset of the key's last message.
    pub(super) async fn send_to_new_keys(&mut self) -> Result<Vec<AckedWrite>> {
        let mut wait = self.begin_wait(self.stall_timeout);
        let mut offsets = Vec::new();
        for _ in 0..COMMITS_PER_NODE {
            let nodes = self.nodes.clone();
            let keys: Vec<u64> = nodes.iter().map(|_| self.ledger.reserve_key()).collect();
            let requests_with_message = |message: i64| {
                let send =
                    |key: &u64| json!({ "type": "send", "key": key.to_string(), "msg": message });
                nodes.iter().copied().zip(keys.iter().map(send)).collect()
            };
            // Send two messages, so that the last offset is above 0. A committed offset of 0 would prove nothing,
            // because a node may also report 0 for a key that has no commit.
            self.send_requests(&mut wait, requests_with_message(1), false)
                .await?;
            let results = self
                .send_requests(&mut wait, requests_with_message(2), false)
                .await?;
            offsets.extend(results.iter().zip(&keys).filter_map(|(result, key)| {
                Some(AckedWrite {
                    key: *key as i64,
                    value: result.reply.as_ref()?["offset"].as_i64()?,
                    writer: result.node,
                })
            }));
        }
        Ok(offsets)
    }

    /// Commits the offsets from `send_to_new_keys`. Each commit goes to the node that returned the offset. Returns
    /// queries that check whether the successful commits are visible.
    pub(super) async fn commit_offsets(
        &mut self,
        offsets: Vec<AckedWrite>,
    ) -> Result<Vec<Box<dyn Query>>> {
        let request = |offset: &AckedWrite| -> (usize, Json) {
            let offsets = json!({ offset.key.to_string(): offset.value });
            (
                offset.writer,
                json!({ "type": "commit_offsets", "offsets": offsets }),
            )
        };
        let mut wait = self.begin_wait(self.stall_timeout);
        let requests = offsets.iter().map(request).collect();
        let results = self.send_requests(&mut wait, requests, false).await?;
        let committed: Vec<AckedWrite> = offsets
            .into_iter()
            .zip(results)
            .filter(|(_, result)| result.reply.is_some() && !result.is_error())
            .map(|(offset, _)| offset)
            .collect();
        Ok(committed
            .chunks(OFFSETS_PER_REQUEST)
            .map(|acked_writes| {
                Box::new(ValuesQuery::new(ReadKind::Offsets, acked_writes.to_vec()))
                    as Box<dyn Query>
            })
            .collect())
    }
}
