//! Waits until the cluster accepts new writes.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use serde_json::{Value as Json, json};

use super::Check;
use super::query::{AckedWrite, Query, Shape, Values};
use super::wait::{Done, Exchange, Failure, Wait, WaitOutcome};
use crate::history::{Kind, Operation, Process};
use crate::runner::entry;
use crate::workload::Step;

/// The number of new Kafka keys for which each node commits an offset. With several keys, it is likely that they have
/// different owners.
const COMMITS_PER_NODE: usize = 4;

/// The number of committed offsets to list per request. It is small enough to avoid a timeout even if the node calls a
/// service once per key.
const OFFSETS_PER_REQUEST: usize = 20;

/// The outcome of writing to the same new key on several nodes.
pub(super) struct Round {
    pub served: Vec<usize>,
    pub failed: Vec<Exchange>,
    /// The latency of the slowest write.
    duration: Duration,
}

impl Check<'_, '_> {
    /// Keeps writing to `nodes` until each node has either accepted a write or redirected it to a node that accepts
    /// writes.
    pub(super) async fn await_service(
        &mut self,
        nodes: &[usize],
        patience: Duration,
    ) -> Result<WaitOutcome> {
        let mut wait = self.begin_wait(patience);
        let mut served_nodes = BTreeSet::new();
        let mut first_redirected: Option<Done> = None;
        let mut is_first_round = true;
        loop {
            let at = self.run.now();
            // If redirects are allowed, also write to nodes that already accepted a write. A refusal counts as a
            // redirect only if another node accepts a write in the same round.
            let mut targets = nodes.to_vec();
            targets.retain(|node| self.store.allows_redirects() || !served_nodes.contains(node));
            let mut round = self.write_on(&targets, &mut wait).await?;
            let now = self.run.now();
            for node in &round.served {
                if served_nodes.insert(*node) {
                    wait.note_progress(now);
                }
            }
            let done = Done {
                at,
                duration: round.duration,
                is_first_round,
            };
            self.serves_everywhere |= round.served.len() == self.nodes.len();
            round.failed.retain(|it| !served_nodes.contains(&it.node));
            if round.failed.is_empty() {
                return Ok(WaitOutcome::Done(done));
            }
            // Require two consecutive rounds with redirects. The writes are sequential, so an election may have ended
            // in the middle of a round.
            if !self.is_redirected(&round) {
                first_redirected = None;
            } else if let Some(first) = first_redirected.replace(done) {
                return Ok(WaitOutcome::Done(first));
            }
            if let Some(stalled) = wait.stalled_for(now).filter(|_| first_redirected.is_none()) {
                let failure = Failure::Unserved("write", round.failed);
                return Ok(WaitOutcome::Failed(stalled, failure));
            }
            if wait.is_at_limit(now) {
                return Ok(WaitOutcome::Unfinished);
            }
            is_first_round = false;
            self.pause(&wait).await?;
        }
    }

    /// Returns whether the failures in a round may be redirects to the node that accepted the write. The failing nodes
    /// count as stuck instead if the program normally accepts writes on every node and several nodes accepted this
    /// write.
    fn is_redirected(&self, round: &Round) -> bool {
        let is_plausible = match round.served.len() {
            0 => false,
            1 => true,
            _ => !self.serves_everywhere,
        };
        self.store.allows_redirects()
            && is_plausible
            && round.failed.iter().all(Exchange::may_redirect)
    }

    /// Writes a new value to the same new key on each of `nodes`. If nodes may redirect, the writes may conflict, so
    /// they are sent one at a time.
    pub(super) async fn write_on(&mut self, nodes: &[usize], wait: &mut Wait) -> Result<Round> {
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
        let exchanges = self
            .ask(wait, requests, self.store.allows_redirects())
            .await?;
        let mut round = Round {
            served: Vec::new(),
            failed: Vec::new(),
            duration: exchanges
                .iter()
                .map(|it| it.duration)
                .max()
                .unwrap_or_default(),
        };
        for (exchange, (mut client, invocation)) in exchanges.into_iter().zip(operations) {
            let reply = exchange.reply.as_ref().filter(|_| !exchange.is_error());
            let (kind, value) = match reply.map(|reply| client.reply(&invocation, reply)) {
                None => (Kind::Info, invocation.value),
                Some(Ok(Step::Ok(value))) => (Kind::Ok, value),
                Some(_) => bail!("a node sent a malformed reply"),
            };
            let operation = Operation {
                value,
                ..entry(Process::Nemesis, kind, invocation.f)
            };
            self.ledger.note(exchange.node, &operation);
            if kind == Kind::Ok && workload.shows_progress(&operation) {
                round.served.push(exchange.node);
            } else {
                round.failed.push(exchange);
            }
        }
        Ok(round)
    }

    /// Appends messages to new Kafka keys through each node, and returns the last offset of each key.
    pub(super) async fn send_to_new_keys(&mut self) -> Result<Vec<AckedWrite>> {
        let mut wait = self.begin_wait(self.patience);
        let mut offsets = Vec::new();
        for _ in 0..COMMITS_PER_NODE {
            let nodes = self.nodes.clone();
            let keys: Vec<u64> = nodes.iter().map(|_| self.ledger.new_key()).collect();
            let sends = |message: i64| {
                let send =
                    |key: &u64| json!({ "type": "send", "key": key.to_string(), "msg": message });
                nodes.iter().copied().zip(keys.iter().map(send)).collect()
            };
            // Send twice to get an offset above 0, because a node may also list 0 for an unknown key.
            self.ask(&mut wait, sends(1), false).await?;
            let exchanges = self.ask(&mut wait, sends(2), false).await?;
            offsets.extend(exchanges.iter().zip(&keys).filter_map(|(exchange, key)| {
                Some(AckedWrite {
                    key: *key as i64,
                    value: exchange.reply.as_ref()?["offset"].as_i64()?,
                    writer: exchange.node,
                })
            }));
        }
        Ok(offsets)
    }

    /// Commits each offset on the node that returned it. Returns queries that check whether the acknowledged commits
    /// are visible.
    pub(super) async fn commit(&mut self, offsets: Vec<AckedWrite>) -> Result<Vec<Box<dyn Query>>> {
        let request = |offset: &AckedWrite| -> (usize, Json) {
            let offsets = json!({ offset.key.to_string(): offset.value });
            (
                offset.writer,
                json!({ "type": "commit_offsets", "offsets": offsets }),
            )
        };
        let mut wait = self.begin_wait(self.patience);
        let requests = offsets.iter().map(request).collect();
        let exchanges = self.ask(&mut wait, requests, false).await?;
        let committed: Vec<AckedWrite> = offsets
            .into_iter()
            .zip(exchanges)
            .filter(|(_, exchange)| exchange.reply.is_some() && !exchange.is_error())
            .map(|(offset, _)| offset)
            .collect();
        Ok(committed
            .chunks(OFFSETS_PER_REQUEST)
            .map(|acked_writes| {
                Box::new(Values::new(Shape::Offsets, acked_writes.to_vec())) as Box<dyn Query>
            })
            .collect())
    }
}
