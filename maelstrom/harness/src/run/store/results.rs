//! Writes the files that say how a run has ended.

use anyhow::Result;
use serde_json::{Value as Json, json};

use super::{FAILURE_FILE, RunDirectory, RunRecord};
use crate::edn::InOrder;
use crate::run::check::{Results, Verdict};

impl RunDirectory {
    /// Records the reason why a run aborted.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be written.
    pub fn write_failure(&self, reason: &str) -> Result<()> {
        // The directory may have held the report of another run.
        let _ = std::fs::remove_file(self.file("results.edn"));
        self.write(FAILURE_FILE, &format!("{reason}\n"))
    }

    /// Writes `results.edn` in Maelstrom's format.
    pub(crate) fn write_results_edn(&self, results: &Results) -> Result<()> {
        self.write("results.edn", &format!("{results:#}\n"))
    }

    pub(crate) fn write_results_json(&self, json: &Json) -> Result<()> {
        self.write("results.json", &format!("{json:#}\n"))
    }

    /// Writes `results.edn` and `results.json` for a run that was not checked, and returns the content of
    /// `results.json`. The files give the verdict `unknown`, with `reason` as the explanation. They also record
    /// `is_interrupted`, which the checker needs if the history is checked later.
    ///
    /// # Errors
    ///
    /// Returns an error if a file cannot be written.
    pub fn write_unchecked(
        &self,
        record: &RunRecord,
        is_interrupted: bool,
        reason: &str,
    ) -> Result<Json> {
        let unknown = Verdict::Unknown;
        let edn = InOrder(vec![
            ("error", reason.into()),
            ("interrupted", is_interrupted.into()),
            ("valid?", unknown.to_edn()),
        ]);
        let json = json!({
            "valid?": unknown.name(),
            "verdict": unknown.name(),
            "result": "inconclusive",
            "interrupted": is_interrupted,
            "explanation": { "text": reason, "findings": [] },
            "seed": record.seed,
            "options": record,
            "command": record.command,
            "figures": {},
            "latencies": null,
            "warnings": [],
            "page": null,
        });
        self.write("results.edn", &format!("{edn:#}\n"))?;
        self.write_results_json(&json)?;
        Ok(json)
    }
}
