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

/// The number of new kafka keys that are committed on each node. With several keys, some probably have different
/// owners.
const COMMITS_PER_NODE: usize = 4;

/// The number of committed offsets in one request. It is small enough that a node that calls a service once per key
/// does not time out.
const OFFSETS_PER_REQUEST: usize = 20;

/// The outcome of writing to the same new key on several nodes.
pub(super) struct Round {
    pub served: Vec<usize>,
    pub failed: Vec<Exchange>,
    /// The time that the slowest write took.
    duration: Duration,
}

impl Check<'_, '_> {
    /// Writes to these nodes until each one has either accepted a write or redirected it to a node that does.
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
            // A redirect can be recognized only if the serving node is asked again.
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
            // Require two rounds of redirects in a row, because an election may have ended while the nodes were being
            // asked in turn.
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

    /// Returns whether the failures may be redirects to the node that served the write. If the program normally serves
    /// on every node and several nodes served this key, the failing nodes count as stuck instead.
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

    /// Writes a new value on each of these nodes. Writes to one key may conflict, so they are sent one at a time if
    /// nodes may redirect.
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

    /// Sends messages to new kafka keys through each node, and returns the last offset of each key.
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

    /// Commits each offset on its node, and returns the queries that look for the acknowledged commits.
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
