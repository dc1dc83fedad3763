//! Limits the memory used by the *backlog*: the messages that are queued in the network. A message stays queued until
//! its latency has elapsed. It stays longer if its receiver is an idle client or a node that is down.

use anyhow::{Result, bail};

use super::message::size_in_memory;
use super::{InFlight, Net};
use crate::tools::limits::BACKLOG_BYTES;

/// The backlog is measured each time this many bytes have been sent. A measurement visits every queued message, so the
/// interval is large: an eighth of `BACKLOG_BYTES`.
const MEASUREMENT_INTERVAL_BYTES: usize = BACKLOG_BYTES.get() as usize / 8;

impl Net {
    /// Returns an error if the queued messages exceed [`BACKLOG_BYTES`]. The backlog is measured only once per
    /// `MEASUREMENT_INTERVAL_BYTES` of traffic, so most calls return immediately.
    pub(crate) fn check_backlog(&mut self) -> Result<()> {
        if self.unmeasured_bytes < MEASUREMENT_INTERVAL_BYTES {
            return Ok(());
        }
        self.unmeasured_bytes = 0;
        let inboxes = self.endpoints.iter().flat_map(|endpoint| &endpoint.inbox);
        let inbox_bytes: usize = inboxes
            .map(|envelope| size_in_memory(&envelope.message.body))
            .sum();
        let in_flight_bytes = self.in_flight.as_ref().map_or(0, InFlight::bytes);
        if BACKLOG_BYTES.is_exceeded_by(inbox_bytes + in_flight_bytes) {
            bail!(
                "More than the limit of {BACKLOG_BYTES} of messages is waiting in the network: does a node \
                 send messages in a loop?"
            );
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::cluster::net::Body;
    use crate::cluster::net::{Latency, Recording, Role};
    use crate::tools::seed::Seed;

    #[test]
    fn backlog_above_the_limit_is_an_error() {
        let latency = Latency::constant(Duration::from_secs(1));
        let new_net = || Net::new(latency, Seed(1), Recording::First(0));
        // An ordinary network queues messages in the receivers' inboxes, but a reordering network queues them in
        // `InFlight`. Test both networks.
        for mut net in [new_net(), new_net().reordering(InFlight::default())] {
            let [a, b] = ["n0", "n1"].map(|name| net.register(name, Role::Node));
            let body: Body = "x".repeat(1 << 20).into();
            let sends_until_error = (1..400).find(|_| {
                net.send_for(None, Duration::ZERO, a, b, body.clone());
                net.check_backlog().is_err()
            });
            // The limit is 256 MiB. Each message takes 1 MiB plus overhead, so the 256th message exceeds the limit. The
            // backlog is measured every 32 messages, so the error can come up to 32 messages later.
            assert!(
                matches!(sends_until_error, Some(256..=288)),
                "{sends_until_error:?}"
            );
        }
    }
}
