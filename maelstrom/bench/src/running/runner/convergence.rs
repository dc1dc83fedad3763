//! Reads after the end of a run, which show whether the replicas converge.
//!
//! The outcome is complete before they begin. They are in no history, metric or record, and can only add a warning.

use std::sync::mpsc::channel;
use std::time::Duration;

use anyhow::Result;
use serde_json::Value as Json;

use super::audit::{Finding, Key, Store};
use super::calls::Purpose;
use super::phases::RECOVERY;
use super::warnings::Warnings;
use super::{NoopObserver, Outcome, Run};
use crate::steering::Response;
use crate::trace::fault_intervals;

/// The time between two rounds of reads. A real-time run of a correct node ends up to this much later.
const INTERVAL: Duration = Duration::from_millis(500);

/// The number of keys in one request. A node that makes one call to a service per key must not time out.
const KEYS_PER_REQUEST: usize = 20;

/// The most keys that are compared. The official tests write about 2,000.
const KEYS_MAX: usize = 4_000;

impl Run<'_> {
    /// Heals all faults, and reads the written keys on every node until the nodes agree. Warns if they never do.
    pub(super) async fn check_convergence(&mut self, outcome: &mut Outcome) {
        let is_known_bug = outcome.warnings.iter().any(|it| it.kind.proves_bug());
        // No challenge requires these writes to survive a kill.
        if is_known_bug || outcome.kills > 0 || self.plan.settings.nodes.len() < 2 {
            return;
        }
        let (workload, settings) = (self.plan.workload.name(), &self.plan.settings);
        let Some((store, keys)) = self.audit.written(workload, &outcome.history, settings) else {
            return;
        };
        // With exponential backoff, the next retry can be as far away as the fault was long.
        let faults = fault_intervals(&outcome.history);
        let longest_fault = faults
            .iter()
            .map(|fault| fault.to.saturating_sub(fault.from))
            .max();
        let patience = RECOVERY + longest_fault.unwrap_or_default();
        self.observer
            .milestone("Waiting for the replicas to converge...");
        self.observer = Box::leak(Box::new(NoopObserver));
        let sample = keys.iter().step_by(keys.len().div_ceil(KEYS_MAX).max(1));
        // An interruption or a crash leaves the question open.
        if let Ok(finding) = self
            .await_agreement(store, sample.collect(), patience)
            .await
        {
            let mut warnings = Warnings::default();
            warnings.add_findings(finding);
            outcome
                .warnings
                .extend(warnings.into_list(&self.plan.settings.nodes));
        }
    }

    async fn await_agreement(
        &mut self,
        store: Store,
        mut keys: Vec<&Key>,
        patience: Duration,
    ) -> Result<Option<Finding>> {
        self.heal()?;
        let deadline = self.now() + patience;
        loop {
            let is_last_round = self.now() >= deadline;
            let mut disputed = Vec::new();
            for batch in keys.chunks(KEYS_PER_REQUEST) {
                // A node that does not answer proves nothing.
                let Some(values) = self.read_on_every_node(store, batch).await? else {
                    return Ok(None);
                };
                for (position, &key) in batch.iter().enumerate() {
                    let values: Vec<&Json> =
                        values.iter().map(|of_node| &of_node[position]).collect();
                    let text = store.disagreement(key, &values, &self.plan.settings.nodes);
                    disputed.extend(text.map(|text| (key, text)));
                }
            }
            match disputed.first() {
                None => return Ok(None),
                Some((_, first)) if is_last_round => {
                    return Ok(Some(store.finding(
                        disputed.len(),
                        first,
                        patience.as_secs(),
                    )));
                }
                Some(_) => keys = disputed.into_iter().map(|(key, _)| key).collect(),
            }
            self.idle_until(self.now() + INTERVAL).await?;
        }
    }

    /// Returns the values of these keys on each node; `None` if a node fails to return them.
    async fn read_on_every_node(
        &mut self,
        store: Store,
        keys: &[&Key],
    ) -> Result<Option<Vec<Vec<Json>>>> {
        let mut responses = Vec::new();
        for node in 0..self.plan.settings.nodes.len() {
            let (sender, response) = channel();
            self.call_once(node, store.request(keys), Purpose::Question(Some(sender)));
            responses.push(response);
        }
        self.await_calls().await?;
        let values = responses.iter().map(|response| match response.try_recv() {
            Ok(Response::Reply(body)) => store.values(keys, &body),
            _ => None,
        });
        Ok(values.collect())
    }
}
