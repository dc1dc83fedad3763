//! The options of a test that affect how its runs end, apart from the verdict.

use serde::{Deserialize, Serialize};

/// The rules by which a run passes or fails.
#[derive(Clone, Copy, Debug, Default, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct PassRules {
    /// Whether the run looks only for bugs, as those of a swarm do. Its faults may leave correct nodes with few answered
    /// requests, and values have no deadline.
    pub looks_only_for_bugs: bool,
    /// Whether the user treats warnings as errors.
    pub denies_warnings: bool,
}
