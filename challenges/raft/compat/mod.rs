//! Names from earlier releases. Nothing else in this crate uses them.

use std::time::Duration;

use glomers::NodeId;

use crate::{
    Admission, AdmissionState, Command, DiskWriteFuture, Entry, Envelope, Index, Log,
    NODE_REPLACEMENT_HINT, Note, Packet, Participant, Raft, ShownState, Term, Wal,
};

/// Deprecated name of [`NODE_REPLACEMENT_HINT`].
#[deprecated(since = "0.2.0", note = "renamed to `NODE_REPLACEMENT_HINT`")]
pub const REPLACEMENT: &str = NODE_REPLACEMENT_HINT;

/// Deprecated name of [`DiskWriteFuture`].
#[deprecated(since = "0.2.0", note = "renamed to `DiskWriteFuture`")]
pub type Written<'a> = DiskWriteFuture<'a>;

/// Deprecated name of [`AdmissionState`].
#[deprecated(since = "0.2.0", note = "renamed to `AdmissionState`")]
pub type Standing = AdmissionState;

impl<S: Participant> Admission<S> {
    /// Deprecated name of [`Self::state`].
    #[deprecated(since = "0.2.0", note = "renamed to `state`")]
    pub fn standing(&self) -> &AdmissionState {
        self.state()
    }

    /// Deprecated name of [`Self::blocked_reason`].
    #[deprecated(since = "0.2.0", note = "renamed to `blocked_reason`")]
    pub fn obstacle(&self) -> Option<&'static str> {
        self.blocked_reason()
    }

    /// Deprecated name of [`Self::take_log_message`].
    #[deprecated(since = "0.2.0", note = "renamed to `take_log_message`")]
    pub fn take_remark(&mut self) -> Option<String> {
        self.take_log_message()
    }
}

impl Wal {
    /// A deprecated alias for [`Self::should_compact`].
    #[deprecated(since = "0.2.0", note = "renamed to `should_compact`")]
    pub fn is_long(&self) -> bool {
        self.should_compact()
    }

    /// Deprecated name of [`Self::admission_state`].
    #[deprecated(since = "0.2.0", note = "renamed to `admission_state`")]
    pub fn standing(&self, group: u32) -> Option<&AdmissionState> {
        self.admission_state(group)
    }

    /// Deprecated name of [`Self::store_admission_state`].
    #[deprecated(since = "0.2.0", note = "renamed to `store_admission_state`")]
    pub fn store_standing(&mut self, group: u32, admission_state: &AdmissionState) {
        self.store_admission_state(group, admission_state);
    }
}

impl<C: Command> Raft<C> {
    /// Deprecated name of [`Self::take_messages_during_write`].
    #[deprecated(since = "0.2.0", note = "renamed to `take_messages_during_write`")]
    pub fn prompt_messages(&mut self, now: Duration) -> Vec<(NodeId, Packet<C>)> {
        self.take_messages_during_write(now)
    }

    /// Deprecated name of [`Self::heartbeat_deadline_during_write`].
    #[deprecated(since = "0.2.0", note = "renamed to `heartbeat_deadline_during_write`")]
    pub fn prompt_deadline(&self) -> Option<Duration> {
        self.heartbeat_deadline_during_write()
    }

    /// Deprecated name of [`Self::time_since_last_reply`].
    #[deprecated(since = "0.2.0", note = "renamed to `time_since_last_reply`")]
    pub fn silence_of(&self, id: &NodeId) -> Option<Duration> {
        self.time_since_last_reply(id)
    }

    /// Deprecated name of [`Self::display_state`].
    #[deprecated(since = "0.2.0", note = "renamed to `display_state`")]
    pub fn shown(&self, label_of: impl Fn(&C) -> String) -> ShownState {
        self.display_state(label_of)
    }
}

impl<C: Clone> Log<C> {
    /// Deprecated name of [`Self::entries_from`].
    #[deprecated(since = "0.2.0", note = "renamed to `entries_from`")]
    pub fn from(&self, index: Index, max_bytes: usize) -> Vec<Entry<C>>
    where
        C: Command,
    {
        self.entries_from(index, max_bytes)
    }

    /// Deprecated name of [`Self::last_index_of_term`].
    #[deprecated(since = "0.2.0", note = "renamed to `last_index_of_term`")]
    pub fn last_of_term(&self, term: Term) -> Option<Index> {
        self.last_index_of_term(term)
    }
}

impl<C> Envelope<C> {
    /// Deprecated name of [`Self::into_packet_and_note`].
    #[deprecated(since = "0.2.0", note = "renamed to `into_packet_and_note`")]
    pub fn open(self) -> (Packet<C>, Option<Note>) {
        self.into_packet_and_note()
    }
}
