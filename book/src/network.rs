//! The two network models that a run can use.

use eddy_bench::steering::Schedule;
use serde::Deserialize;

/// How messages between servers are delivered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Network {
    /// As in the official tests: a node receives one message at a time, so a message that is still in flight delays
    /// those behind it, including requests of clients.
    Maelstrom,
    /// Each message arrives after its own latency, and a command can hold, drop or deliver it.
    Independent,
}

impl Network {
    /// Returns the schedule for a run on this network, or an error if a command requires the `Independent` model.
    pub fn adapt(self, commands: Schedule) -> Result<Schedule, String> {
        match self {
            Network::Maelstrom => commands
                .on_maelstrom_network()
                .map_err(|problem| format!("{problem}; set network to \"independent\"")),
            Network::Independent => Ok(commands),
        }
    }
}
