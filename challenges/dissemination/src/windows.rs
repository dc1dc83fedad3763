//! The settings that trade messages against latency.

use std::time::Duration;

/// The batching windows, which limit how long values may be delayed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Windows {
    /// The interval between a hub's rounds. A round costs one message per node. A value that its node sends at once
    /// reaches all nodes within this interval plus two network hops. The crate's `README.md` has the bounds for held
    /// values, and for clusters of more than 64 nodes.
    pub round: Duration,
    /// If set, a node collects its new values for this long, and then sends them directly to all other nodes. In this
    /// mode, a value arrives in one hop but costs one message per node, and rounds serve only to repair losses. If
    /// `None`, all values travel through the hub.
    pub direct: Option<Duration>,
    /// Whether a node sends each value to the hub at once, in a message of its own. Otherwise it holds its values until
    /// just before the hub's next round, so that they share a message.
    pub eager: bool,
}

impl Windows {
    /// Returns windows with the given interval between rounds. Nodes hold their values, and all values travel through
    /// the hub.
    pub const fn every(round: Duration) -> Self {
        Self {
            round,
            direct: None,
            eager: false,
        }
    }

    /// Returns the preset that needs the fewest messages. It is designed for a latency limit of 2 s, at 100 ms per hop.
    /// With rounds every 1.3 s and two hops, a held value takes at most 1.65 s under load.
    pub const fn frugal() -> Self {
        Self::every(Duration::from_millis(1300))
    }

    /// Returns a preset that needs few messages and delivers values within 600 ms, at 100 ms per hop. With rounds every
    /// 350 ms and two hops, the maximum latency is 550 ms.
    pub const fn balanced() -> Self {
        Self {
            // Only in a longer round does a leaf get enough values that holding them back saves many messages.
            eager: true,
            ..Self::every(Duration::from_millis(350))
        }
    }

    /// Returns a preset that delivers values within one network hop plus 8 ms. Nodes send their values directly, and
    /// rounds serve only to repair losses.
    pub const fn swift() -> Self {
        Self {
            round: Duration::from_secs(2),
            direct: Some(Duration::from_millis(8)),
            eager: false,
        }
    }
}
