//! The lesson in `README.md` develops its solution in steps. Module `keys` is step 1, and module `whole` is step 2.
//! Module `node` contains their shared code.

// The files are named so that they sort in the order of the lesson.
#[path = "step1_keys.rs"]
pub mod keys;
pub mod node;
#[path = "step2_whole.rs"]
pub mod whole;

// `replicated` and `root` are old module paths, which are kept for backward compatibility.
#[doc(hidden)]
#[deprecated(since = "0.2.0")]
pub use crate::hardened as replicated;

#[doc(hidden)]
#[deprecated(since = "0.2.0")]
pub use crate::compat::root;
