//! Kept only for backward compatibility. The lesson and `--strategy` use the programs in `src/programs/`.

pub mod once;
pub mod retry;

pub use crate::node;

#[doc(hidden)]
#[deprecated(since = "0.2.0")]
pub use crate::hardened as rounds;

#[doc(hidden)]
#[deprecated(since = "0.2.0")]
pub use crate::compat::whole;
