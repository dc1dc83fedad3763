//! Adds an explanation to the results of a run.

use super::{Explanation, Replay};
use crate::check::Results;
use crate::history::History;
use crate::trace::{MessageTable, StateLog};

impl Results {
    /// Derives an explanation of the failure from the run's records. An interrupted run gets an explanation only if its
    /// history proves an anomaly.
    #[doc(hidden)]
    pub fn explain(&mut self, history: &History, messages: Option<&MessageTable>) {
        let explain = || Explanation::of(self, history, messages);
        self.diagnosis = self.uses_workload_findings().then(explain).flatten();
        let clients = messages
            .map(|messages| messages.ends_of_processes(history))
            .into_iter()
            .flat_map(|[clients, _]| clients)
            .map(|(process, name)| (process, name.to_owned()));
        self.set_client_names(clients.collect());
    }

    /// Explains a deterministic run, and tests the cause by replaying the run. Does nothing if the run was interrupted.
    /// A later call to [`explain`](Results::explain) does not overwrite this explanation.
    #[doc(hidden)]
    pub fn explain_by_replay(
        &mut self,
        history: &History,
        messages: &MessageTable,
        replay: Replay<'_>,
    ) {
        if !self.is_interrupted() {
            self.diagnosis = Explanation::from_replays(self, history, messages, replay);
            self.is_explanation_tested = true;
        }
    }

    /// Adds the nodes' reported states to the explanation's picture. `states` must be sorted by time.
    #[doc(hidden)]
    pub fn show_states(&mut self, states: &StateLog) {
        self.diagnosis = self
            .diagnosis
            .take()
            .map(|explanation| explanation.with_state_log(states));
    }
}
