//! Waits until the cluster accepts new writes.
//!
//! In some workloads, a correct node may refuse a write because another node, such as the leader, is responsible for
//! it. This module calls such a refusal a *redirect*. A *round* consists of one write to each node.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Result, bail};
use serde_json::Value as Json;

use super::RecoveryCheck;
use super::early_end::EarlyEnd;
use super::wait::{Dispatch, RequestResult, Stalled, SuccessTiming, Wait};
use crate::cluster::generator::Invocation;
use crate::history::{Kind, Operation, Process};
use crate::run::check::evidence::RECOVERY_PERIOD;
use crate::run::workload::read_back::{DependentWrites, Query, Requests};
use crate::run::workload::{Client, Step};

/// The outcome of one round of writes.
pub(super) struct WriteRound {
    /// The `type` of the requests, such as `broadcast`.
    pub request_type: String,
    /// The nodes that accepted the write.
    pub accepting_nodes: Vec<usize>,
    pub failed: Vec<RequestResult>,
    /// The latency of the slowest write.
    duration: Duration,
}

impl RecoveryCheck<'_, '_> {
    /// Keeps writing to `nodes` until every node has either accepted or redirected a write. The wait fails if there is
    /// no progress for `stall_timeout`, or if a node has not accepted a single write within the total time limit.
    pub(super) async fn await_accepted_writes(
        &mut self,
        nodes: &[usize],
        stall_timeout: Duration,
    ) -> Result<Result<SuccessTiming, Stalled>> {
        let mut wait = self.begin_wait(stall_timeout);
        let mut accepting_nodes = BTreeSet::new();
        let mut first_redirect_timing: Option<SuccessTiming> = None;
        let mut is_first_round = true;
        loop {
            let at = self.runner.now();
            // A node that has already accepted a write can normally be skipped. But if redirects are allowed, write to
            // all nodes, because a refusal counts as a redirect only if another node accepts a write in the same round.
            let mut targets = nodes.to_vec();
            targets.retain(|node| self.model.allows_redirects() || !accepting_nodes.contains(node));
            let mut round = self.write_to_new_key(&targets, &mut wait).await?;
            let now = self.runner.now();
            for node in &round.accepting_nodes {
                if accepting_nodes.insert(*node) {
                    wait.record_progress(now);
                }
            }
            let timing = SuccessTiming {
                round_started_at: at,
                duration: round.duration,
                is_first_round: is_first_round || wait.was_only_impatient(now - at),
            };
            self.all_nodes_accept_writes |= round.accepting_nodes.len() == self.nodes.len();
            round
                .failed
                .retain(|result| !accepting_nodes.contains(&result.node));
            if round.failed.is_empty() {
                return Ok(Ok(timing));
            }
            // Trust redirects only if they occur in two consecutive rounds. The writes of a round are sent one at a
            // time, so an election may end in the middle of a round. Nodes that refused because there was no leader yet
            // would then seem to have redirected.
            if !self.may_be_redirects(&round) {
                first_redirect_timing = None;
            } else if let Some(first) = first_redirect_timing.replace(timing) {
                return Ok(Ok(first));
            }
            if let Some(stall_time) = wait.stalled_for(now).or(wait.exhausted_after(now))
                && first_redirect_timing.is_none()
            {
                let failure = wait.failure(&round.failed, now - stall_time);
                return Ok(Err(Stalled {
                    stall_time,
                    failure,
                }));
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
    ///   all nodes accepted writes (`all_nodes_accept_writes`), the failures do not count as redirects. Neither does
    ///   that of a restarted node which has accepted writes before.
    fn may_be_redirects(&self, round: &WriteRound) -> bool {
        let has_stopped_serving = |result: &RequestResult| {
            self.runner.nodes.has_restarted(result.node)
                && self.ledger.has_accepted_write(result.node)
        };
        let is_plausible = match round.accepting_nodes.len() {
            0 => false,
            1 => true,
            _ => !self.all_nodes_accept_writes && !round.failed.iter().any(has_stopped_serving),
        };
        self.model.allows_redirects()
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
        let workload = self.plan.workload.clone();
        let key = self.ledger.reserve_key();
        let mut requests = Vec::new();
        let mut operations = Vec::new();
        for &node in nodes {
            let access = self.ledger.new_write(key);
            let settings = &self.plan.settings;
            // A *probe* is a list of the workload's operations that perform this write.
            let probe = workload.probe(access, &settings.nodes[node], settings);
            let invocation = probe
                .into_iter()
                .next()
                .ok_or_else(|| EarlyEnd::unsupported("the workload's `probe` returns no write"))?;
            let mut client = workload.client(settings);
            let Step::Call(request) = client.invoke(&invocation) else {
                bail!(EarlyEnd::unsupported(
                    "the workload's write is not a request"
                ));
            };
            requests.push((node, request));
            operations.push((client, invocation));
        }
        let dispatch = Dispatch::sequential_if(self.model.allows_redirects());
        let results = self.send_requests(wait, requests, dispatch).await?;
        let mut round = WriteRound {
            request_type: results
                .first()
                .map_or_default(|result| result.request_type.clone()),
            accepting_nodes: Vec::new(),
            failed: Vec::new(),
            duration: results
                .iter()
                .map(|result| result.duration)
                .max()
                .unwrap_or_default(),
        };
        for (result, (mut client, invocation)) in results.into_iter().zip(operations) {
            let operation = self.complete_write(&mut *client, &invocation, &result)?;
            self.record_writes(result.node, &operation);
            let is_accepted = operation.kind == Kind::Ok && workload.shows_progress(&operation);
            wait.record_attempt(&result, is_accepted);
            if is_accepted {
                round.accepting_nodes.push(result.node);
            } else {
                round.failed.push(result);
            }
        }
        Ok(round)
    }

    /// Returns the completion of a write. Its outcome is unknown unless `client` accepts the reply.
    fn complete_write(
        &self,
        client: &mut dyn Client,
        invocation: &Invocation,
        result: &RequestResult,
    ) -> Result<Operation> {
        if let Some(reply) = &result.reply
            && !result.is_error()
        {
            if let Ok(Step::Ok(value)) = client.reply(invocation, reply) {
                return Ok(Operation {
                    value,
                    ..invocation.to_entry(Process::Nemesis, Kind::Ok)
                });
            }
            self.stop_unless_history_is_valid("a node sent a malformed reply")?;
        }
        Ok(Operation {
            value: invocation.value.clone(),
            ..invocation.to_entry(Process::Nemesis, Kind::Info)
        })
    }

    /// Sends the requests that prepare the workload's dependent writes, if it has any.
    pub(super) async fn prepare_dependent_writes(
        &mut self,
    ) -> Result<Option<Box<dyn DependentWrites>>> {
        let new_key = &mut || self.ledger.reserve_key();
        let Some(mut writes) = self.plan.workload.dependent_writes(&self.nodes, new_key) else {
            return Ok(None);
        };
        let mut wait = self.begin_wait(RECOVERY_PERIOD);
        let mut requests = writes.prepare(&[]);
        while !requests.is_empty() && wait.stalled_for(self.runner.now()).is_none() {
            let replies = self.successful_replies(&mut wait, requests.clone()).await?;
            let next_requests = writes.prepare(&replies);
            if next_requests == requests {
                self.pause_between_rounds(&wait).await?;
            } else {
                wait.record_progress(self.runner.now());
            }
            requests = next_requests;
        }
        Ok(Some(writes))
    }

    /// Makes the prepared writes, and returns the queries that read them back.
    pub(super) async fn make_dependent_writes(
        &mut self,
        writes: Option<Box<dyn DependentWrites>>,
    ) -> Result<Vec<Box<dyn Query>>> {
        let Some(writes) = writes else {
            return Ok(Vec::new());
        };
        let mut wait = self.begin_wait(self.stall_timeout);
        let replies = self.successful_replies(&mut wait, writes.writes()).await?;
        Ok(writes.queries(&replies))
    }

    /// Sends the requests concurrently. Returns their replies, with `None` for each error and timeout.
    async fn successful_replies(
        &mut self,
        wait: &mut Wait,
        requests: Requests,
    ) -> Result<Vec<Option<Json>>> {
        let results = self
            .send_requests(wait, requests, Dispatch::Concurrent)
            .await?;
        Ok(results
            .into_iter()
            .map(|result| {
                if result.is_error() {
                    None
                } else {
                    result.reply
                }
            })
            .collect())
    }
}
