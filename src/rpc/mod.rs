//! Requests that this node sends.
//!
//! [`call`] sends a request once and waits for its reply. [`retry`] runs an operation again after a
//! transient error, and [`attempts`] lets a late reply complete such a call. [`deliver`] combines
//! them into at-least-once delivery in the background.

mod attempts;
mod call;
mod deliver;
mod retry;

pub use call::Call;
pub(crate) use call::Calls;
pub use retry::Backoff;
