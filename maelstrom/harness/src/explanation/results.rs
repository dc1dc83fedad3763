//! Explains why a run failed, and stores the `Explanation` in the `diagnosis` field of the run's results.

use super::{Explanation, Replay};
use crate::check::Results;
use crate::history::History;
use crate::trace::{MessageTable, StateLog};
use crate::workload::Decoder;

impl Results {
    /// Derives an explanation of the failure from the history and the messages. An interrupted run gets an explanation
    /// only if its history proves an anomaly.
    ///
    /// Also records the client name (such as `c3`) of each process in the history.
    #[doc(hidden)]
    pub fn explain(
        &mut self,
        workload: Decoder<'_>,
        history: &History,
        messages: Option<&MessageTable>,
    ) {
        // `uses_workload_findings` is false if the run was interrupted and the checker proved no anomaly.
        let explain = || Explanation::of(workload, self, history, messages);
        self.diagnosis = self.uses_workload_findings().then(explain).flatten();
        self.is_stall_diagnosis = false;
        let clients = messages
            .map(|messages| messages.endpoints_by_process(history))
            .into_iter()
            .flat_map(|[client_by_process, _node_by_process]| client_by_process)
            .map(|(process, name)| (process, name.to_owned()));
        self.set_client_names(clients.collect());
    }

    /// Derives an explanation for a deterministic run, and replays the run to test each suspected cause of the failure.
    /// Does nothing if the run was interrupted.
    ///
    /// A later call to [`explain`](Results::explain) keeps this explanation, because `Explanation::of` reuses an
    /// explanation that was tested by replay.
    #[doc(hidden)]
    pub fn explain_by_replay(
        &mut self,
        workload: Decoder<'_>,
        history: &History,
        messages: &MessageTable,
        replay: Replay<'_>,
    ) {
        if !self.is_interrupted() {
            self.diagnosis = Explanation::from_replays(workload, self, history, messages, replay);
            self.is_explanation_tested = true;
        }
    }

    /// Annotates the explanation's diagram with the states that the nodes reported. `states` must be sorted by time.
    #[doc(hidden)]
    pub fn show_states(&mut self, states: &StateLog) {
        self.diagnosis = self
            .diagnosis
            .take()
            .map(|explanation| explanation.with_state_log(states));
    }
}
