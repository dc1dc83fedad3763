//! Records what nodes write to stderr. Each line is either a report of the node's state or an ordinary log line.

use std::collections::BTreeMap;

use glomers::state_change::LatestState;

use super::Run;
use crate::host::StderrLine;
use crate::limits::{Quota, RECORDED_LOG_LINE_CHARS};
use crate::text::cut_off;
use crate::trace::{Log, LogLine, NodeState, StateReport, StateUpdate};

/// The data collected from the stderr of all nodes.
pub(super) struct StderrRecorder {
    /// The reported states. This list is filled only if the run's configuration (`Run::plan`) sets `keeps_states`.
    pub states: Vec<NodeState>,
    /// The number of states that were dropped because `state_quota` was used up.
    pub omitted_states: u64,
    state_quota: Quota,
    /// The latest full state of each running node. If a node reports a delta instead of a full state, the delta is
    /// applied to this state.
    latest_states: BTreeMap<usize, LatestState>,
    /// The log lines. They are added only if the run's configuration sets `keeps_log`.
    pub log: Log,
    log_quota: Quota,
    /// The lines that arrived before the history began. They have no timestamp yet, because timestamps are relative to
    /// the start of the history. Each line is paired with the ID of the next network message, so that lines and
    /// messages can be ordered.
    early_lines: Vec<(StderrLine, u64)>,
    early_lines_quota: Quota,
}

impl Default for StderrRecorder {
    fn default() -> StderrRecorder {
        StderrRecorder {
            states: Vec::new(),
            omitted_states: 0,
            state_quota: Quota::STATES,
            latest_states: BTreeMap::new(),
            log: Log::default(),
            log_quota: Quota::LOG,
            early_lines: Vec::new(),
            early_lines_quota: Quota::STATES,
        }
    }
}

impl Run<'_> {
    /// Fetches new stderr lines from the host that runs the nodes, and records them. Timestamps are relative to the
    /// *origin*, the time at which the history starts. While the origin is still unknown, this method buffers the lines
    /// instead.
    pub(super) fn collect_stderr(&mut self, is_origin_known: bool) {
        let next_message_id = self.net.next_id();
        let lines = self
            .host
            .take_stderr()
            .into_iter()
            .map(|line| (line, next_message_id));
        let StderrRecorder {
            early_lines,
            early_lines_quota,
            ..
        } = &mut self.stderr;
        if !is_origin_known {
            return early_lines
                .extend(lines.filter(|(line, _)| early_lines_quota.try_charge(line.text.len())));
        }
        for (line, next_message_id) in std::mem::take(early_lines).into_iter().chain(lines) {
            match StateUpdate::parse_log_line(&line.text) {
                Some(update) => self.record_state(&line, update),
                None => self.record_log_line(&line, next_message_id),
            }
        }
    }

    /// Forgets the last reported state of a node that restarts. Otherwise deltas from the node's new process would be
    /// applied to the state of its old process.
    pub(super) fn clear_reported_state(&mut self, node: usize) {
        self.collect_stderr(self.is_setup_complete);
        self.stderr.latest_states.remove(&node);
    }

    fn record_state(&mut self, line: &StderrLine, update: StateUpdate) {
        let latest_state = self.stderr.latest_states.entry(line.node).or_default();
        // `compact` applies the update to `latest_state`, and returns the update in the form in which it is stored.
        let update = update.compact(latest_state);
        let state = latest_state.as_str().to_owned();
        self.audit
            .record_state(line.at.saturating_sub(self.origin), line.node, &state);
        // Charge the quota for the data that is actually stored. With `keeps_states`, the full state is stored in
        // memory. Otherwise only the update is stored: `self.observer` writes it to a file.
        let stored_text = if self.plan.keeps_states {
            &state
        } else {
            update.json()
        };
        if !self.stderr.state_quota.try_charge(stored_text.len()) {
            self.stderr.omitted_states += 1;
            return;
        }
        let state = NodeState {
            at_us: self.timestamp_us(line),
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

    fn record_log_line(&mut self, line: &StderrLine, next_message_id: u64) {
        let text = cut_off(&line.text, RECORDED_LOG_LINE_CHARS.get() as usize);
        if !self.stderr.log_quota.try_charge(text.len()) {
            self.stderr.log.is_truncated = true;
            return;
        }
        let line = LogLine {
            at_us: self.timestamp_us(line),
            next_message: next_message_id,
            node: self.plan.settings.nodes[line.node].clone(),
            text,
        };
        self.observer.log_line(&line);
        if self.plan.keeps_log {
            self.stderr.log.lines.push(line);
        }
    }

    /// Returns the time at which a line arrived, in microseconds since the history began.
    fn timestamp_us(&self, line: &StderrLine) -> i64 {
        line.at.as_micros() as i64 - self.origin.as_micros() as i64
    }
}
