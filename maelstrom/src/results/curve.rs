//! The results of our programs with shorter and longer timers. `make frontier` generates them.

use serde::{Deserialize, Serialize};

use super::Reference;

/// The results of one of our programs at one factor of `--timer-scale`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ScaledReference {
    /// The factor.
    pub factor: f64,
    /// The program and its runs.
    #[serde(flatten)]
    pub reference: Reference,
}

impl ScaledReference {
    /// Returns the results that ship with Eddy, by program and then by ascending factor.
    pub fn all() -> Vec<ScaledReference> {
        serde_json::from_str(include_str!("../../curves.json"))
            .expect("curves.json is generated from this type")
    }
}
