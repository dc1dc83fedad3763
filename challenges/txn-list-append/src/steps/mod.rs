//! The lesson develops its solution in steps. `keys` is step 1, `whole` is step 2, and `node` is the code that they
//! share.

pub mod keys;
pub mod node;
pub mod whole;

// `replicated` and `root` are old module paths, which are kept for backward compatibility.
#[doc(hidden)]
pub use crate::hardened as replicated;

#[doc(hidden)]
pub mod root {
    #[expect(deprecated, reason = "a released name")]
    pub use crate::OnRoot;
}
