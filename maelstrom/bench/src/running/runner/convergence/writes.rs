//! Waits until the cluster accepts new writes. In some workloads, a correct node may redirect a write: it refuses the
//! write because another node, such as the leader, is responsible.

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

/// The number of new Kafka keys for which each node commits an offset. With several keys, it is likely that the keys
/// belong to different nodes.
const COMMITS_PER_NODE: usize = 4;

/// The number of committed offsets to list per request. It is small enough to avoid a timeout even if the node calls a
/// service once per key.
const OFFSETS_PER_REQUEST: usize = 20;

/// The outcome of writing to the same new key on several nodes.
pub(super) struct WriteRound {
    pub served: Vec<usize>,
    pub failed: Vec<RequestResult>,
    /// The latency of the slowest write.
    duration: Duration,
}

impl ConvergenceCheck<'_, '_> {
    /// Keeps writing to `nodes` until each node has either accepted a write or redirected it to a node that accepts
    /// writes.
    pub(super) async fn await_accepted_writes(
        &mut self,
        nodes: &[usize],
        stall_timeout: Duration,
    ) -> Result<WaitOutcome> {
        let mut wait = self.begin_wait(stall_timeout);
        let mut served_nodes = BTreeSet::new();
        let mut first_redirect_timing: Option<SuccessTiming> = None;
        let mut is_first_round = true;
        loop {
            let at = self.run.now();
            // If redirects are allowed, also write to nodes that already accepted a write. A refusal counts as a
            // redirect only if another node accepts a write in the same round.
            let mut targets = nodes.to_vec();
            targets
                .retain(|node| self.data_kind.allows_redirects() || !served_nodes.contains(node));
            let mut round = self.write_on(&targets, &mut wait).await?;
            let now = self.run.now();
            for node in &round.served {
                if served_nodes.insert(*node) {
                    wait.record_progress(now);
                }
            }
            let timing = SuccessTiming {
                at,
                duration: round.duration,
                is_first_round,
            };
            self.all_nodes_accept_writes |= round.served.len() == self.nodes.len();
            round
                .failed
                .retain(|result| !served_nodes.contains(&result.node));
            if round.failed.is_empty() {
                return Ok(WaitOutcome::Succeeded(timing));
            }
            // Require two consecutive rounds with redirects. The writes are sequential, so if an election ends in the
            // middle of a round, the refusals before it only look like redirects.
            if !self.is_redirected(&round) {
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
            if wait.is_at_limit(now) {
                return Ok(WaitOutcome::Unfinished);
            }
            is_first_round = false;
            self.pause(&wait).await?;
        }
    }

    /// Returns whether the failures in a round may be redirects to the node that accepted the write. That is plausible
    /// if exactly one node accepted it. If several nodes did, it is plausible only if the program has never accepted
    /// writes on all nodes at once.
    fn is_redirected(&self, round: &WriteRound) -> bool {
        let is_plausible = match round.served.len() {
            0 => false,
            1 => true,
            _ => !self.all_nodes_accept_writes,
        };
        self.data_kind.allows_redirects()
            && is_plausible
            && round.failed.iter().all(RequestResult::may_be_redirect)
    }

    /// Writes a new value to the same new key on each of `nodes`. If nodes may redirect, the writes may conflict, so
    /// they are sent one at a time.
    pub(super) async fn write_on(
        &mut self,
        nodes: &[usize],
        wait: &mut Wait,
    ) -> Result<WriteRound> {
        let workload = self.run.plan.workload.clone();
        let key = self.ledger.new_key();
        let (mut requests, mut operations) = (Vec::new(), Vec::new());
        for &node in nodes {
            let (access, settings) = (self.ledger.new_write(key), &self.run.plan.settings);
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
            served: Vec::new(),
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
            self.ledger.record_operation(result.node, &operation);
            if kind == Kind::Ok && workload.shows_progress(&operation) {
                round.served.push(result.node);
            } else {
                round.failed.push(result);
            }
        }
        Ok(round)
    }

    /// Appends messages to new Kafka keys through each node, and returns the last offset of each key.
    pub(super) async fn send_to_new_keys(&mut self) -> Result<Vec<AckedWrite>> {
        let mut wait = self.begin_wait(self.stall_timeout);
        let mut offsets = Vec::new();
        for _ in 0..COMMITS_PER_NODE {
            let nodes = self.nodes.clone();
            let keys: Vec<u64> = nodes.iter().map(|_| self.ledger.new_key()).collect();
            let requests_for = |message: i64| {
                let send =
                    |key: &u64| json!({ "type": "send", "key": key.to_string(), "msg": message });
                nodes.iter().copied().zip(keys.iter().map(send)).collect()
            };
            // Send twice to get an offset above 0, because a node may also list 0 for an unknown key.
            self.send_requests(&mut wait, requests_for(1), false)
                .await?;
            let results = self
                .send_requests(&mut wait, requests_for(2), false)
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

    /// Commits each offset on the node that returned it. Returns queries that check whether the acknowledged commits
    /// are visible.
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
