//! The two network models that a run can use.

use eddy_bench::steering::Schedule;
use serde::Deserialize;

/// How messages between servers are delivered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Network {
    /// Maelstrom's model, which the official tests use. A node receives one message at a time, so an in-flight message
    /// delays all later messages to that node, including client requests.
    Maelstrom,
    /// Each message arrives after its own latency, and a command in the run's schedule (its list of timed commands) can
    /// hold, drop or deliver a single message.
    Independent,
}

impl Network {
    /// Returns the schedule for a run on this network. Fails if this is the `Maelstrom` model and a command requires
    /// the `Independent` model.
    pub fn adapt_schedule(self, schedule: Schedule) -> Result<Schedule, String> {
        match self {
            Network::Maelstrom => schedule
                .on_maelstrom_network()
                .map_err(|problem| format!("{problem}; set network to \"independent\"")),
            Network::Independent => Ok(schedule),
        }
    }
}
