//! The steps of the lesson, one file each.

pub mod keys;
pub mod node;
pub mod whole;

#[doc(hidden)]
pub use crate::hardened as replicated;

#[doc(hidden)]
pub mod root {
    #[expect(deprecated, reason = "a released name")]
    pub use crate::OnRoot;
}
