//! Kept only for backward compatibility. The lesson and `--strategy` use the programs in `src/programs/`.

pub mod clock;
pub mod count;
pub mod node;
pub mod timestamp;

#[doc(hidden)]
#[deprecated(since = "0.2.0")]
pub use crate::hardened as incarnation;

#[doc(hidden)]
#[deprecated(since = "0.2.0")]
pub use crate::compat::node_count;
