//! Waits until every node returns the acknowledged writes.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result, ensure};

use super::query::{Gap, Query};
use super::wait::{Done, Exchange, Failure, Wait, WaitOutcome};
use super::{Check, NothingToAdd};

/// A query, and each node's progress toward answering it completely.
struct QueryState {
    query: Box<dyn Query>,
    /// The lowest deficit seen so far for each node. The deficit measures how much is missing from a node's replies.
    lowest_deficit: BTreeMap<usize, u64>,
    /// The last request to each node, if that request failed.
    failed: BTreeMap<usize, Exchange>,
}

impl QueryState {
    fn is_complete_on(&self, node: usize) -> bool {
        self.query.deficit(node) == Some(0)
    }

    /// Returns the nodes that still have to be queried because their answer is incomplete. If redirects are allowed, a
    /// node that refuses the query is skipped once another node has answered completely.
    fn pending(&self, nodes: &[usize], allows_redirects: bool) -> Vec<usize> {
        let is_served = nodes.iter().any(|node| self.query.deficit(*node).is_some());
        let redirects = |node: usize| {
            allows_redirects
                && is_served
                && self.failed.get(&node).is_some_and(Exchange::may_redirect)
        };
        let is_complete = nodes.iter().any(|node| self.is_complete_on(*node));
        nodes
            .iter()
            .copied()
            // Keep querying a node that refused until some node has answered completely, because the refusing node may
            // have become the leader.
            .filter(|node| !(is_complete && redirects(*node)))
            .filter(|node| !self.is_complete_on(*node))
            .collect()
    }

    /// Records a completed request, and returns whether the node made progress.
    fn observe(&mut self, exchange: Exchange) -> Result<bool> {
        let node = exchange.node;
        let reply = exchange.reply.as_ref();
        if !reply.is_some_and(|reply| self.query.observe(node, reply)) {
            ensure!(
                reply.is_none() || exchange.is_error(),
                "a node sent a malformed reply"
            );
            self.failed.insert(node, exchange);
            return Ok(false);
        }
        self.failed.remove(&node);
        let deficit = self
            .query
            .deficit(node)
            .context("an answer has a deficit")?;
        let is_progress = self
            .lowest_deficit
            .get(&node)
            .is_none_or(|lowest| deficit < *lowest);
        if is_progress {
            self.lowest_deficit.insert(node, deficit);
        }
        Ok(is_progress)
    }
}

impl Check<'_, '_> {
    /// Repeats the queries until every node has answered them completely. Sends no writes.
    pub(super) async fn await_values(
        &mut self,
        queries: Vec<Box<dyn Query>>,
    ) -> Result<WaitOutcome> {
        let mut states: Vec<QueryState> = queries
            .into_iter()
            .map(|query| QueryState {
                query,
                lowest_deficit: BTreeMap::new(),
                failed: BTreeMap::new(),
            })
            .collect();
        let mut wait = self.begin_wait(self.patience);
        let mut is_first_round = true;
        loop {
            let mut done = Done {
                at: self.run.now(),
                duration: Duration::ZERO,
                is_first_round,
            };
            for state in &mut states {
                let duration = self.read(state, &mut wait).await?;
                done.duration = done.duration.max(duration);
                let now = self.run.now();
                if wait.stalled_for(now).is_some() || wait.is_at_limit(now) {
                    break;
                }
            }
            states.retain(|state| !self.pending(state).is_empty());
            let now = self.run.now();
            if states.is_empty() {
                return Ok(WaitOutcome::Done(done));
            }
            if let Some(stalled) = wait.stalled_for(now) {
                return Ok(WaitOutcome::Failed(stalled, self.failure_of(states)?));
            }
            if wait.is_at_limit(now) {
                return Ok(WaitOutcome::Unfinished);
            }
            is_first_round = false;
            self.pause(&wait).await?;
        }
    }

    fn pending(&self, state: &QueryState) -> Vec<usize> {
        state.pending(&self.nodes, self.store.allows_redirects())
    }

    /// Sends a query to the pending nodes, and returns the latency of the slowest request.
    async fn read(&mut self, state: &mut QueryState, wait: &mut Wait) -> Result<Duration> {
        let pending = self.pending(state).into_iter();
        let requests = pending
            .map(|node| (node, state.query.request(node)))
            .collect();
        let is_sequential = self.store.has_conflicting_reads();
        let exchanges = self.ask(wait, requests, is_sequential).await?;
        let duration = exchanges.iter().map(|exchange| exchange.duration).max();
        for exchange in exchanges {
            if state.observe(exchange)? {
                wait.note_progress(self.run.now());
            }
        }
        Ok(duration.unwrap_or_default())
    }

    /// Explains why the remaining queries never completed. Unresponsive nodes take precedence over missing values,
    /// because an unresponsive node may hold the values that the other nodes lack.
    fn failure_of(&self, mut states: Vec<QueryState>) -> Result<Failure> {
        let mut gaps: Vec<Gap> = Vec::new();
        for state in &mut states {
            let pending = self.pending(state);
            let lagging_node = pending.iter().find(|node| {
                !state.failed.contains_key(node) && state.query.deficit(**node).is_some()
            });
            let is_explained = self.store.allows_redirects() && lagging_node.is_some();
            let unserved: Vec<Exchange> = pending
                .iter()
                .filter_map(|node| state.failed.remove(node))
                .filter(|exchange| !(is_explained && exchange.may_redirect()))
                .collect();
            if !unserved.is_empty() {
                return Ok(Failure::Unserved("read", unserved));
            }
            gaps.extend(lagging_node.and_then(|node| state.query.gap(*node, self.names())));
        }
        let count = gaps.iter().map(|gap| gap.count).sum();
        let first = gaps.into_iter().next();
        let first = first.ok_or(NothingToAdd("the nodes agree on a wrong value"))?;
        Ok(Failure::Behind(Gap { count, ..first }))
    }
}
