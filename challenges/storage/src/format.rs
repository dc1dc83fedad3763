//! What differs between the logs of two programs.

/// The name and the conventions of a program's log.
#[derive(Clone, Copy, Debug)]
pub struct Format {
    /// The name of the files, without their extensions `.log` and `.synced`.
    pub name: &'static str,
    /// The first bytes of every frame.
    pub magic: [u8; 4],
    /// What the log holds, such as "votes or entries", for the error about a damaged log.
    pub contents: &'static str,
    /// The advice at the end of that error.
    pub replacement_hint: &'static str,
    /// Whether the node has work to do during a sync, which then runs on another thread. A node that holds back all
    /// its messages until the sync has ended would only pay for the switch between the threads.
    pub works_during_sync: bool,
}

impl Format {
    /// Returns the format of a [`RecordLog`](crate::RecordLog) whose files are called `name`.
    pub const fn of_records(name: &'static str) -> Self {
        Self {
            name,
            magic: *b"RECS",
            contents: "acknowledged writes",
            replacement_hint: "To replace this node, move its directory away and restart it. It then recovers the \
                writes that the other nodes have",
            works_during_sync: false,
        }
    }

    /// Returns the text of the error for a log that has lost data. `damage` names the file and the evidence.
    pub(crate) fn refusal(&self, damage: &str) -> String {
        format!(
            "{damage}: refusing to start, since {} may be missing. {}",
            self.contents, self.replacement_hint
        )
    }
}
