//! Requests after the end of a run, which show whether the replicas converge.
//!
//! The history cannot show that. The txn-rw-register workload retires a key within about a second and has no final
//! reads. The final phase of kafka commits every offset on every node.
//!
//! The outcome is complete before these requests begin. They are in no history, metric or record, and can only add a
//! warning.

mod store;

use std::sync::mpsc::channel;
use std::time::Duration;

use anyhow::Result;
use serde_json::{Value as Json, json};

use super::audit::Finding;
use super::calls::Purpose;
use super::phases::RECOVERY;
use super::warnings::Warnings;
use super::{NoopObserver, Outcome, Run};
use crate::history::History;
use crate::steering::Response;
use crate::trace::fault_intervals;
use store::{Key, Store, Write};

/// The time between two rounds of reads. A real-time run of a correct node ends up to this much later.
const INTERVAL: Duration = Duration::from_millis(500);

/// The number of keys in one request. A node that makes one call to a service per key must not time out.
const KEYS_PER_REQUEST: usize = 20;

/// The most keys that are compared. The official tests write about 2,000.
const KEYS_MAX: usize = 4_000;

/// The number of new kafka keys that are committed on each node. Several keys probably have different owners.
const NEW_KEYS_PER_NODE: usize = 4;

/// The name of the first such key, as a number. The workload's own keys count up from 0.
const FIRST_NEW_KEY: usize = 1_000_000;

impl Run<'_> {
    /// Heals all faults, and reads written keys on every node until the nodes agree. Warns if they never do.
    pub(super) async fn check_convergence(&mut self, outcome: &mut Outcome) {
        let is_known_bug = outcome.warnings.iter().any(|it| it.kind.proves_bug());
        // No challenge requires these writes to survive a kill.
        if is_known_bug || outcome.kills > 0 || self.plan.settings.nodes.len() < 2 {
            return;
        }
        let store = match self.plan.workload.name() {
            "kafka" => Store::Offsets,
            "txn-rw-register" => Store::Registers,
            _ => return,
        };
        self.observer
            .milestone("Waiting for the replicas to converge...");
        self.observer = Box::leak(Box::new(NoopObserver));
        // An interruption or a crash leaves the question open.
        if let Ok(finding) = self.await_agreement(store, &outcome.history).await {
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
        history: &History,
    ) -> Result<Option<Finding>> {
        self.heal()?;
        let written = match store {
            Store::Registers => store::registers(history, &self.plan.settings),
            Store::Offsets => self.commit_new_keys().await?,
        };
        let mut keys: Vec<&Key> = written
            .iter()
            .step_by(written.len().div_ceil(KEYS_MAX).max(1))
            .collect();
        // With exponential backoff, the next retry can be as far away as the fault was long.
        let faults = fault_intervals(history);
        let longest_fault = faults
            .iter()
            .map(|fault| fault.to.saturating_sub(fault.from))
            .max();
        let patience = RECOVERY + longest_fault.unwrap_or_default();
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

    /// Sends messages to new keys through each node, and commits them there. Returns the keys for which that succeeded.
    async fn commit_new_keys(&mut self) -> Result<Vec<Key>> {
        let node_count = self.plan.settings.nodes.len();
        let mut keys = Vec::new();
        for round in 0..NEW_KEYS_PER_NODE {
            let name = |node: usize| (FIRST_NEW_KEY + round * node_count + node).to_string();
            let send = |node: usize, message: i64| {
                Some(json!({ "type": "send", "key": name(node), "msg": message }))
            };
            // The second offset is above 0, which a node may also list for a key that it does not know.
            self.ask_each(|node| send(node, 1)).await?;
            let sent = self.ask_each(|node| send(node, 2)).await?;
            let offset = |node: usize| sent[node]["offset"].as_i64();
            let commit = |node: usize| {
                Some(json!({ "type": "commit_offsets", "offsets": { name(node): offset(node)? } }))
            };
            for (node, reply) in self.ask_each(commit).await?.iter().enumerate() {
                if let Some(value) = offset(node).filter(|_| reply["type"] == "commit_offsets_ok") {
                    let write = Write {
                        node,
                        value,
                        is_acknowledged: true,
                    };
                    keys.push(Key {
                        name: name(node).into(),
                        writes: vec![write],
                    });
                }
            }
        }
        Ok(keys)
    }

    /// Returns the values of these keys on each node; `None` if a node fails to return them.
    async fn read_on_every_node(
        &mut self,
        store: Store,
        keys: &[&Key],
    ) -> Result<Option<Vec<Vec<Json>>>> {
        let replies = self.ask_each(|_| Some(store.request(keys))).await?;
        Ok(replies
            .iter()
            .map(|reply| store.values(keys, reply))
            .collect())
    }

    /// Sends each node its request, if it has one, and returns each node's reply; `null` if there is none.
    async fn ask_each(&mut self, request: impl Fn(usize) -> Option<Json>) -> Result<Vec<Json>> {
        let mut responses = Vec::new();
        for node in 0..self.plan.settings.nodes.len() {
            let (sender, response) = channel();
            if let Some(request) = request(node) {
                self.call_once(node, request, Purpose::Question(Some(sender)));
            }
            responses.push(response);
        }
        self.await_calls().await?;
        let replies = responses.iter().map(|response| match response.try_recv() {
            Ok(Response::Reply(body)) => body,
            _ => Json::Null,
        });
        Ok(replies.collect())
    }
}
