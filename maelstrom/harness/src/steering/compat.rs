//! Public names that exist only for backward compatibility.

use super::{InteractiveSteering, IssuedCommand};

/// Deprecated name of [`IssuedCommand`].
#[deprecated(since = "0.2.0", note = "renamed to `IssuedCommand`")]
pub type Given = IssuedCommand;

/// Deprecated name of [`InteractiveSteering`].
#[deprecated(since = "0.2.0", note = "renamed to `InteractiveSteering`")]
pub type Person = InteractiveSteering;
