//! The deprecated names of this crate's items.

use crate::{
    AnomalyExplanation, Conversation, EventBatch, Metric, NodeOutput, RunRequest, RunResponse,
    respond,
};

/// Deprecated name of [`RunRequest`].
#[deprecated(since = "0.2.0", note = "renamed to `RunRequest`")]
pub type Question = RunRequest;

/// Deprecated name of [`RunResponse`].
#[deprecated(since = "0.2.0", note = "renamed to `RunResponse`")]
pub type Answer = RunResponse;

/// Deprecated name of [`AnomalyExplanation`].
#[deprecated(since = "0.2.0", note = "renamed to `AnomalyExplanation`")]
pub type Story = AnomalyExplanation;

/// Deprecated name of [`Metric`].
#[deprecated(since = "0.2.0", note = "renamed to `Metric`")]
pub type Figure = Metric;

/// Deprecated name of [`EventBatch`].
#[deprecated(since = "0.2.0", note = "renamed to `EventBatch`")]
pub type Happening = EventBatch;

/// Deprecated name of [`NodeOutput`].
#[deprecated(since = "0.2.0", note = "renamed to `NodeOutput`")]
pub type Acted = NodeOutput;

/// Deprecated name of [`respond`].
///
/// # Errors
///
/// Returns the errors of [`respond`].
#[deprecated(since = "0.2.0", note = "renamed to `respond`")]
pub fn answer(request: &RunRequest) -> Result<RunResponse, String> {
    respond(request)
}

impl RunRequest {
    /// Deprecated name of [`Self::for_challenge`].
    #[deprecated(since = "0.2.0", note = "renamed to `for_challenge`")]
    pub fn about(challenge: &str) -> RunRequest {
        Self::for_challenge(challenge)
    }
}

impl Conversation {
    /// Deprecated name of [`Self::handle_line`].
    #[deprecated(since = "0.2.0", note = "renamed to `handle_line`")]
    pub fn turn(&mut self, line: &str) -> String {
        self.handle_line(line)
    }
}
