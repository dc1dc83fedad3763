//! One replica of a shard. Every replica executes commands in the same order as the shard's primary.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::hardened::shop::{Command, Output, Shard, ShardId};

/// The maximum number of buffered out-of-order commands. When the buffer is full, the replica assumes that the
/// missing commands were lost.
const MAX_OUT_OF_ORDER: usize = 20;

/// The version of a shard's state. An *epoch* is a period during which one node is continuously the primary. A version
/// consists of the epoch's random ID and the number of commands executed in that epoch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Version {
    epoch: u64,
    commands: u64,
}

/// A replica of a shard.
pub(super) struct Replica {
    shard: Shard,
    version: Version,
    /// Whether this replica currently acts as the primary. The flag is cleared when the replica accepts a command or a
    /// state from another primary.
    is_primary: bool,
    /// Commands that arrived before their predecessors, keyed by their number within the epoch.
    out_of_order: BTreeMap<u64, Command>,
}

impl Replica {
    pub(super) fn new(id: ShardId) -> Self {
        Self {
            shard: Shard::new(id),
            version: Version::default(),
            is_primary: false,
            out_of_order: BTreeMap::new(),
        }
    }

    pub(super) fn shard(&self) -> &Shard {
        &self.shard
    }

    pub(super) fn version(&self) -> Version {
        self.version
    }

    /// Makes this replica the primary, and starts a new epoch with the ID `epoch`. Does nothing if this replica is
    /// already the primary.
    pub(super) fn become_primary(&mut self, epoch: u64) {
        if !self.is_primary {
            self.is_primary = true;
            self.out_of_order.clear();
            self.version = Version { epoch, commands: 0 };
        }
    }

    /// Executes a command as primary.
    pub(super) fn execute(&mut self, command: &Command) -> Output {
        self.version.commands += 1;
        self.shard.apply(command)
    }

    /// Executes a command from the primary, or buffers it if earlier commands are missing. Returns false if this
    /// replica needs a copy of the primary's state. That happens if the command is from a different epoch, or if the
    /// buffer is full.
    pub(super) fn apply_from_primary(&mut self, version: Version, command: Command) -> bool {
        self.is_primary = false;
        if self.version.epoch != version.epoch {
            return false;
        }
        if version.commands > self.version.commands {
            self.out_of_order.insert(version.commands, command);
        }
        self.execute_buffered_commands();
        self.out_of_order.len() < MAX_OUT_OF_ORDER
    }

    /// Replaces the local state with the primary's `state` and `version`. Does nothing if `state` is stale.
    /// `version_at_request` is the version that this replica had when it requested the state.
    pub(super) fn install_state(
        &mut self,
        version_at_request: Version,
        version: Version,
        state: Shard,
    ) {
        let is_same_epoch = self.version.epoch == version.epoch;
        let is_stale = if is_same_epoch {
            self.version.commands >= version.commands
        } else {
            // Epoch IDs are random, so they do not show which epoch is newer. The received state counts as stale if
            // this replica has entered a new epoch (as primary or backup) since the request. Installing the state would
            // then lose the commands of the new epoch.
            self.version.epoch != version_at_request.epoch
        };
        if is_stale {
            return;
        }
        self.is_primary = false;
        if !is_same_epoch {
            self.out_of_order.clear();
        }
        self.out_of_order = self.out_of_order.split_off(&(version.commands + 1));
        self.version = version;
        self.shard = state;
        self.execute_buffered_commands();
    }

    fn execute_buffered_commands(&mut self) {
        while let Some(command) = self.out_of_order.remove(&(self.version.commands + 1)) {
            self.execute(&command);
        }
    }
}
