//! Kept only for backward compatibility. The lesson and `--strategy` use the programs in `src/programs/`.

#[path = "step3_clock.rs"]
pub mod clock;
#[path = "step1_count.rs"]
pub mod count;
pub mod node;
#[path = "step4_timestamp.rs"]
pub mod timestamp;

// The two re-exports below keep old import paths working.
#[doc(hidden)]
#[deprecated(since = "0.2.0")]
pub use crate::hardened as incarnation;

#[doc(hidden)]
#[deprecated(since = "0.2.0")]
pub use crate::compat::node_count;
