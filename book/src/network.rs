//! The two network models that a simulated run can use.

use eddy_harness::steering::Schedule;
use serde::Deserialize;

/// How messages between servers are delivered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Network {
    /// Maelstrom's network model, which the official Gossip Glomers tests use. Each node receives its messages one at a
    /// time, from a single queue. While the first message in that queue is still in flight, all later messages have to
    /// wait, including client requests.
    Maelstrom,
    /// Each message arrives after its own latency, independently of other messages. The run's *schedule* (a list of
    /// timed commands) can hold, drop or deliver individual messages.
    Independent,
}

impl Network {
    /// Configures `schedule` to use this network model. Fails if the model is `Maelstrom` and the schedule has a
    /// command that acts on messages in flight, because only `Independent` supports such commands.
    pub(crate) fn adapt_schedule(self, schedule: Schedule) -> Result<Schedule, String> {
        match self {
            Network::Maelstrom => schedule
                .on_maelstrom_network()
                .map_err(|problem| format!("{problem}; set network to \"independent\"")),
            Network::Independent => Ok(schedule),
        }
    }
}
