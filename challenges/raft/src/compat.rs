//! Deprecated aliases for the types and methods that deal with the loss of a node's disk.

use crate::{Admission, AdmissionState, Participant, Wal};

/// Deprecated name of [`AdmissionState`].
#[deprecated(since = "0.2.0", note = "renamed to `AdmissionState`")]
pub type Standing = AdmissionState;

impl<S: Participant> Admission<S> {
    /// Deprecated name of [`Self::state`].
    #[deprecated(since = "0.2.0", note = "renamed to `state`")]
    pub fn standing(&self) -> &AdmissionState {
        self.state()
    }

    /// Deprecated name of [`Self::take_log_message`].
    #[deprecated(since = "0.2.0", note = "renamed to `take_log_message`")]
    pub fn take_remark(&mut self) -> Option<String> {
        self.take_log_message()
    }
}

impl Wal {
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
