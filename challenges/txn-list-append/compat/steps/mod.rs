//! Kept only for backward compatibility. The lesson and `--strategy` use the programs in `src/programs/`.

pub mod keys;
pub mod node;
pub mod whole;

#[doc(hidden)]
#[deprecated(since = "0.2.0")]
pub use crate::hardened as replicated;

#[doc(hidden)]
#[deprecated(since = "0.2.0")]
pub use crate::compat::root;
