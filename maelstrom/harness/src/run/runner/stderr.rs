//! Records what nodes write to stderr. Each line is either a report of the node's state or an ordinary log line.

use std::collections::BTreeMap;
use std::time::Duration;

use glomers::state_change::LatestState;

use crate::cluster::host::StderrLine;
use crate::cluster::trace::{Log, LogLine, NodeState, StateReport, StateUpdate};
use crate::run::observer::{Event, Observers};
use crate::tools::limits::{Quota, RECORDED_LOG_LINE_CHARS};
use crate::tools::text::{cut_off, is_message_echo};

/// The data collected from the stderr of all nodes.
pub(crate) struct StderrRecorder {
    node_names: Vec<String>,
    keeps_states: bool,
    /// The reported states, if `keeps_states` is set.
    pub states: Vec<NodeState>,
    /// The number of states that were dropped because `state_quota` was used up.
    pub omitted_states: u64,
    state_quota: Quota,
    /// The latest full state of each running node. If a node reports a delta instead of a full state, the delta is
    /// applied to this state.
    latest_states: BTreeMap<usize, LatestState>,
    keeps_log: bool,
    /// The log lines, if `keeps_log` is set.
    pub log: Log,
    /// Whether to leave out the lines that only repeat a message. They would triple the size of a long wait's record.
    pub omits_echoes: bool,
    log_quota: Quota,
    /// The lines that have not been recorded yet. Each is paired with the ID of the next network message, so that lines
    /// and messages can be ordered.
    pending_lines: Vec<(StderrLine, u64)>,
    /// Limits `pending_lines` until they are recorded for the first time.
    setup_quota: Option<Quota>,
}

impl StderrRecorder {
    pub(super) fn new(
        node_names: &[String],
        keeps_states: bool,
        keeps_log: bool,
    ) -> StderrRecorder {
        StderrRecorder {
            node_names: node_names.to_vec(),
            keeps_states,
            states: Vec::new(),
            omitted_states: 0,
            state_quota: Quota::STATES,
            latest_states: BTreeMap::new(),
            keeps_log,
            log: Log::default(),
            omits_echoes: false,
            log_quota: Quota::LOG,
            pending_lines: Vec::new(),
            setup_quota: Some(Quota::STATES),
        }
    }

    /// Keeps lines for [`Self::record`]. They were written before the message `next_message_id` was sent.
    pub(super) fn add(&mut self, lines: Vec<StderrLine>, next_message_id: u64) {
        for line in lines {
            let quota = self.setup_quota.as_mut();
            if quota.is_none_or(|quota| quota.try_charge(line.text.len())) {
                self.pending_lines.push((line, next_message_id));
            }
        }
    }

    /// Records the lines that were added. `origin` is the time on the host's clock when the history began.
    pub(crate) fn record(&mut self, origin: Duration, observers: &Observers<'_>) {
        self.setup_quota = None;
        let mut lines = std::mem::take(&mut self.pending_lines);
        for (line, next_message_id) in lines.drain(..) {
            let at_us = line.at.as_micros() as i64 - origin.as_micros() as i64;
            match StateUpdate::parse_log_line(&line.text) {
                Some(update) => self.record_state(line.node, at_us, update, observers),
                None => self.record_log_line(line, at_us, next_message_id, observers),
            }
        }
        self.pending_lines = lines;
    }

    /// Forgets the last reported state of a node that restarts. Otherwise deltas from the node's new process would be
    /// applied to the state of its old process.
    pub(super) fn forget_state(&mut self, node: usize) {
        self.latest_states.remove(&node);
    }

    fn record_state(
        &mut self,
        node: usize,
        at_us: i64,
        update: StateUpdate,
        observers: &Observers<'_>,
    ) {
        let latest_state = self.latest_states.entry(node).or_default();
        // `compact` applies the update to `latest_state`, and returns the update in the form in which it is stored.
        let update = update.compact(latest_state);
        let state = latest_state.as_str();
        let at = Duration::from_micros(at_us.try_into().unwrap_or(0));
        observers.notify(Event::StateReported { at, node, state });
        // Charge the quota for the data that is actually stored. With `keeps_states`, the full state is stored in
        // memory. Otherwise only the update is stored, by an observer that writes it to a file.
        let stored_text = if self.keeps_states {
            state
        } else {
            update.json()
        };
        if !self.state_quota.try_charge(stored_text.len()) {
            self.omitted_states += 1;
            return;
        }
        let state = NodeState {
            at_us,
            node: self.node_names[node].clone(),
            state: state.to_owned(),
        };
        let report = StateReport {
            at_us,
            node: state.node.clone(),
            update,
        };
        observers.notify(Event::StateRecorded {
            state: &state,
            report: &report,
        });
        if self.keeps_states {
            self.states.push(state);
        }
    }

    fn record_log_line(
        &mut self,
        line: StderrLine,
        at_us: i64,
        next_message_id: u64,
        observers: &Observers<'_>,
    ) {
        if self.omits_echoes && is_message_echo(&line.text) {
            return;
        }
        let max_chars = RECORDED_LOG_LINE_CHARS.get() as usize;
        let text = if line.text.len() <= max_chars {
            line.text
        } else {
            cut_off(&line.text, max_chars)
        };
        if !self.log_quota.try_charge(text.len()) {
            self.log.is_truncated = true;
            return;
        }
        let line = LogLine {
            at_us,
            next_message: next_message_id,
            node: self.node_names[line.node].clone(),
            text,
        };
        observers.notify(Event::Logged(&line));
        if self.keeps_log {
            self.log.lines.push(line);
        }
    }
}
