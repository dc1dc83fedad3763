//! Kept only for backward compatibility. The lesson and `--strategy` use the programs in `src/programs/`.

#![allow(deprecated, reason = "the old steps use each other")]

#[doc(hidden)]
#[deprecated(note = "use `Strategy`")]
pub mod copies;
#[doc(hidden)]
#[deprecated(note = "use `Strategy`")]
pub mod node;
#[doc(hidden)]
#[deprecated(note = "use `Strategy`")]
pub mod primary;
#[doc(hidden)]
#[deprecated(note = "use `Strategy`")]
pub mod successor;

/// The one-file solution, wrapped for the diagrams.
pub mod watched {
    pub use crate::watched::Watched;
}

#[doc(hidden)]
#[deprecated(since = "0.2.0")]
pub use crate::hardened as replicated;

#[doc(hidden)]
#[deprecated(since = "0.2.0")]
pub use crate::compat::small_raft;
