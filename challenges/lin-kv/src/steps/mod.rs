//! [`watched`] runs the one-file solution for the lesson's pictures.
//!
//! The other modules are kept only for backward compatibility. The lesson and `--strategy` use the programs in
//! `src/programs/`.

#![allow(deprecated, reason = "the old steps use each other")]

#[doc(hidden)]
#[deprecated(note = "use `Strategy`")]
#[path = "step1_copies.rs"]
pub mod copies;
#[doc(hidden)]
#[deprecated(note = "use `Strategy`")]
pub mod node;
#[doc(hidden)]
#[deprecated(note = "use `Strategy`")]
#[path = "step2_primary.rs"]
pub mod primary;
#[doc(hidden)]
#[deprecated(note = "use `Strategy`")]
#[path = "step3_successor.rs"]
pub mod successor;
pub mod watched;

// These two re-exports keep old module paths working.
#[doc(hidden)]
#[deprecated(since = "0.2.0")]
pub use crate::hardened as replicated;

#[doc(hidden)]
#[deprecated(since = "0.2.0")]
pub use crate::compat::small_raft;
