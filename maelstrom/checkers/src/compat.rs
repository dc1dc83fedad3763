//! Public items that exist only for backward compatibility. Nothing else in this crate uses them.

use crate::check::log::ErrorType;
use crate::edn::Value;

impl ErrorType {
    /// Deprecated name of [`Self::may_be_transient`].
    #[deprecated(since = "0.2.0", note = "renamed to `may_be_transient`")]
    pub fn may_pass(self) -> bool {
        self.may_be_transient()
    }
}

impl Value {
    /// Deprecated name of [`Self::to_prose`].
    #[deprecated(since = "0.2.0", note = "renamed to `to_prose`")]
    pub fn words(&self) -> String {
        self.to_prose()
    }
}

/// The deprecated names that `check::references` and `check::findings` re-export.
pub mod references {
    use crate::check::references::cite_without_process;
    use crate::history::Operation;

    /// Deprecated name of [`cite_without_process`].
    #[deprecated(since = "0.2.0", note = "renamed to `cite_without_process`")]
    pub fn place(operation: &Operation) -> String {
        cite_without_process(operation)
    }
}
