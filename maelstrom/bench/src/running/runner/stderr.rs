//! Records the state reports and log lines that nodes write to stderr.

use std::collections::BTreeMap;

use glomers::state_change::LatestState;

use super::Run;
use crate::host::StderrLine;
use crate::limits::{Quota, RECORDED_LOG_LINE_CHARS};
use crate::text::cut_off;
use crate::trace::{Log, LogLine, NodeState, StateReport, StateUpdate};

/// The data collected from the stderr of all nodes.
pub(super) struct Stderr {
    /// The reported states. Empty unless the plan sets `keeps_states`.
    pub states: Vec<NodeState>,
    /// The number of states that were dropped because `state_quota` was used up.
    pub omitted_states: u64,
    state_quota: Quota,
    /// The latest state of each running node. A node may report only a delta, which is applied to this state.
    latest: BTreeMap<usize, LatestState>,
    /// The log lines. Empty unless the plan sets `keeps_log`.
    pub log: Log,
    log_quota: Quota,
    /// The lines that arrived before the history began, and that therefore have no timestamp yet. Each line is paired
    /// with the ID of the next message to be sent.
    early: Vec<(StderrLine, u64)>,
    early_quota: Quota,
}

impl Default for Stderr {
    fn default() -> Stderr {
        Stderr {
            states: Vec::new(),
            omitted_states: 0,
            state_quota: Quota::STATES,
            latest: BTreeMap::new(),
            log: Log::default(),
            log_quota: Quota::LOG,
            early: Vec::new(),
            early_quota: Quota::STATES,
        }
    }
}

impl Run<'_> {
    /// Fetches new stderr lines from the host, and records them. The lines are buffered as long as the start time of
    /// the history is unknown.
    pub(super) fn take_stderr(&mut self, is_origin_known: bool) {
        let next_message = self.net.next_id();
        let lines = self
            .host
            .take_stderr()
            .into_iter()
            .map(|line| (line, next_message));
        let Stderr {
            early, early_quota, ..
        } = &mut self.stderr;
        if !is_origin_known {
            return early.extend(lines.filter(|(line, _)| early_quota.admit(line.text.len())));
        }
        for (line, next_message) in std::mem::take(early).into_iter().chain(lines) {
            match StateUpdate::in_log_line(&line.text) {
                Some(update) => self.record_state(&line, update),
                None => self.record_log_line(&line, next_message),
            }
        }
    }

    /// Discards the state of a restarting node, so that changes from its new process are not applied to the old state.
    pub(super) fn forget_state(&mut self, node: usize) {
        self.take_stderr(self.is_under_way);
        self.stderr.latest.remove(&node);
    }

    fn record_state(&mut self, line: &StderrLine, update: StateUpdate) {
        let latest = self.stderr.latest.entry(line.node).or_default();
        let update = update.compact(latest);
        let state = latest.as_str().to_owned();
        self.audit
            .state(line.at.saturating_sub(self.origin), line.node, &state);
        // Charge the quota for the data that is actually stored. `Outcome` holds full states, but the file holds only
        // updates.
        let kept = if self.plan.keeps_states {
            &state
        } else {
            update.json()
        };
        if !self.stderr.state_quota.admit(kept.len()) {
            self.stderr.omitted_states += 1;
            return;
        }
        let state = NodeState {
            at_us: self.micros(line),
            node: self.plan.settings.nodes[line.node].clone(),
            state,
        };
        self.observer.state(&state);
        self.observer.state_report(StateReport {
            at_us: state.at_us,
            node: state.node.clone(),
            update,
        });
        if self.plan.keeps_states {
            self.stderr.states.push(state);
        }
    }

    fn record_log_line(&mut self, line: &StderrLine, next_message: u64) {
        let text = cut_off(&line.text, RECORDED_LOG_LINE_CHARS.get() as usize);
        if !self.stderr.log_quota.admit(text.len()) {
            self.stderr.log.is_truncated = true;
            return;
        }
        let line = LogLine {
            at_us: self.micros(line),
            next_message,
            node: self.plan.settings.nodes[line.node].clone(),
            text,
        };
        self.observer.log_line(&line);
        if self.plan.keeps_log {
            self.stderr.log.lines.push(line);
        }
    }

    /// Returns the time of a line in microseconds since the history began.
    fn micros(&self, line: &StderrLine) -> i64 {
        line.at.as_micros() as i64 - self.origin.as_micros() as i64
    }
}
