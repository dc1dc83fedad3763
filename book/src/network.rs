//! The two network models that a simulated run can use.

use eddy_bench::steering::Schedule;
use serde::Deserialize;

/// How messages between servers are delivered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Network {
    /// Maelstrom's model, which the official tests use. Each node receives its messages one at a time, from a single
    /// queue. A message that is still in flight therefore delays all later messages to the same node, including client
    /// requests.
    Maelstrom,
    /// Each message arrives after its own latency, independently of other messages. The run's *schedule* (a list of
    /// timed commands) can hold, drop or deliver individual messages.
    Independent,
}

impl Network {
    /// Configures `schedule` to use this network model. Fails if `self` is `Maelstrom` but one of the schedule's
    /// commands requires `Independent`.
    pub fn adapt_schedule(self, schedule: Schedule) -> Result<Schedule, String> {
        match self {
            Network::Maelstrom => schedule
                .on_maelstrom_network()
                .map_err(|problem| format!("{problem}; set network to \"independent\"")),
            Network::Independent => Ok(schedule),
        }
    }
}
