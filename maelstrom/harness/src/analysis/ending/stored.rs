//! Stores in `results.json` what a run's ending was decided from, so that the stored run ends in the same way.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};

use super::decision::is_valid_in_eddy;
use super::{Observations, Statement};
use crate::edn::Value;
use crate::run::check::{AbortCause, PassRules, Verdict};
use crate::run::warning::{RecoveryObservation, Warning};

const KEY: &str = "observations";

/// The observations that the other keys of `results.json` lack. Runs of release 0.2.11 and of Maelstrom have none.
#[derive(Default, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
struct Stored {
    failures: BTreeSet<String>,
    headline: Option<String>,
    acceptable_service: bool,
    remarks: Vec<String>,
    rules: PassRules,
    /// [`RunDirectory::abort`](crate::run::store::RunDirectory::abort) reads this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    abort: Option<AbortCause>,
}

impl Observations {
    /// Adds the run's conclusion and these observations to the content of `results.json`.
    pub(in crate::analysis) fn add_to_json(self, warnings: &[Warning], json: &mut Json) {
        json["result"] = self.ending(warnings).conclusion().name().into();
        json[KEY] = json!(Stored {
            failures: self.failures,
            headline: self.statement.map(|statement| statement.headline),
            acceptable_service: self.has_acceptable_service,
            remarks: self.remarks,
            rules: self.rules,
            abort: self.abort,
        });
    }

    /// Reads the rules of a stored run from the content of its `results.json`.
    pub(in crate::analysis) fn stored_rules(json: &Json) -> PassRules {
        Stored::deserialize(&json[KEY]).unwrap_or_default().rules
    }

    /// Reads the observations of a stored run from the content of its `results.edn` and `results.json`. Either may be
    /// nil. `statement` is the run's explanation, whose headline is replaced if the run has stored one.
    pub fn read(edn: &Value, json: &Json, mut statement: Option<Statement>) -> Observations {
        let stored = Stored::deserialize(&json[KEY]).unwrap_or_default();
        if let (Some(statement), Some(headline)) = (&mut statement, stored.headline) {
            statement.headline = headline;
        }
        Observations {
            verdict: Verdict::of_results(edn),
            failures: stored.failures,
            statement,
            recovery: RecoveryObservation::deserialize(&json["recovery-check"]).unwrap_or_default(),
            is_valid_in_eddy: is_valid_in_eddy(edn),
            // Without the failures, only the verdict tells whether an interrupted run has proved an anomaly.
            is_interrupted: edn.get("interrupted") == Some(&Value::Bool(true))
                && Verdict::of_results(edn) != Verdict::Invalid,
            has_acceptable_service: stored.acceptable_service,
            remarks: stored.remarks,
            rules: stored.rules,
            ..Observations::default()
        }
    }
}
