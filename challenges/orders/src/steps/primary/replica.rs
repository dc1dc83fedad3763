//! One replica of a shard, which executes commands in its primary's order.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::hardened::shop::{Command, Output, Shard, ShardId};

/// The limit on buffered out-of-order commands. At this limit, the replica assumes that the missing commands were lost.
const MAX_EARLY: usize = 20;

/// The version of a shard's state: a random epoch that identifies one uninterrupted tenure of a primary, and the
/// number of commands executed in that epoch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Version {
    epoch: u64,
    commands: u64,
}

/// A replica of a shard.
pub(super) struct Replica {
    shard: Shard,
    version: Version,
    /// True if this node was the primary for the last command.
    is_primary: bool,
    /// Commands that arrived before their predecessors.
    early: BTreeMap<u64, Command>,
}

impl Replica {
    pub(super) fn new(id: ShardId) -> Self {
        Self {
            shard: Shard::new(id),
            version: Version::default(),
            is_primary: false,
            early: BTreeMap::new(),
        }
    }

    pub(super) fn shard(&self) -> &Shard {
        &self.shard
    }

    pub(super) fn version(&self) -> Version {
        self.version
    }

    /// Makes this replica the primary. If it was not the primary already, starts a new epoch with the given ID.
    pub(super) fn lead(&mut self, epoch: u64) {
        if !self.is_primary {
            self.is_primary = true;
            self.early.clear();
            self.version = Version { epoch, commands: 0 };
        }
    }

    /// Executes a command as primary.
    pub(super) fn execute(&mut self, command: &Command) -> Output {
        self.version.commands += 1;
        self.shard.apply(command)
    }

    /// Executes a command from the primary once its predecessors have been executed. Returns false if this replica
    /// is in another epoch or has missed commands.
    pub(super) fn follow(&mut self, version: Version, command: Command) -> bool {
        self.is_primary = false;
        if self.version.epoch != version.epoch {
            return false;
        }
        if version.commands > self.version.commands {
            self.early.insert(version.commands, command);
        }
        self.catch_up();
        self.early.len() < MAX_EARLY
    }

    /// Replaces the state with the primary's `state`, unless that is stale. `asked_at` is the version that this
    /// replica had when it requested the state.
    pub(super) fn replace(&mut self, asked_at: Version, version: Version, state: Shard) {
        let is_same_epoch = self.version.epoch == version.epoch;
        let is_stale = if is_same_epoch {
            self.version.commands >= version.commands
        } else {
            // Epochs are random, so they cannot be compared. But if this replica has entered a new epoch since its
            // request, as primary or as backup, the received state lacks the sales of that epoch.
            self.version.epoch != asked_at.epoch
        };
        if is_stale {
            return;
        }
        self.is_primary = false;
        if !is_same_epoch {
            self.early.clear();
        }
        self.early = self.early.split_off(&(version.commands + 1));
        self.version = version;
        self.shard = state;
        self.catch_up();
    }

    fn catch_up(&mut self) {
        while let Some(command) = self.early.remove(&(self.version.commands + 1)) {
            self.execute(&command);
        }
    }
}
