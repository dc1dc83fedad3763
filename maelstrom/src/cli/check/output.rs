//! Formats the results of `eddy check` as text and as JSON.

use std::path::{Path, PathBuf};

use eddy_bench::text::counted;
use eddy_judge::check::Verdict;
use eddy_judge::check::models::NamedModel;
use serde_json::{Value as Json, json};

use super::worker::Judged;

/// Formats the outcome for one file. The first line has the file name and verdict, and the explanation follows.
pub(super) fn text(file: &Path, model: &NamedModel, judged: &Judged) -> String {
    let verdict = judged.verdict.map_or("not judged", Verdict::name);
    let mut text = format!("{}: {verdict}", file.display());
    if judged.operations > 0 {
        text += &format!(
            " ({}, {})",
            model.name,
            counted(judged.operations, "operation")
        );
    }
    let explanation = judged.explanation.as_deref().unwrap_or_default();
    for line in explanation.trim_end().lines() {
        text += &format!("\n  {line}");
    }
    for remark in &judged.remarks {
        text += &format!("\n  note: {remark}");
    }
    text
}

pub(super) fn to_json(model: &NamedModel, outcomes: &[(&PathBuf, Judged)]) -> Json {
    let histories = outcomes.iter().map(|(file, judged)| {
        json!({
            "file": file.display().to_string(),
            "model": model.name,
            "verdict": judged.verdict.map(Verdict::name),
            "operations": judged.operations,
            "explanation": judged.explanation,
            "notes": judged.remarks,
            "findings": judged.findings,
            "results": judged.results,
        })
    });
    let verdicts = outcomes.iter().filter_map(|(_, judged)| judged.verdict);
    json!({
        "verdict": verdicts.max().unwrap_or(Verdict::Unknown).name(),
        "histories": histories.collect::<Vec<Json>>(),
    })
}
