//! Adds the explanation of a run to its result.

use eddy_harness::ending::proofs;
use eddy_harness::explanation::{Evidence, Explanation};
use eddy_harness::stacks::Stacks;
use eddy_harness::warning::Warning;

use super::RunResult;
use crate::check::{Results, Verdict};
use crate::history::History;
use crate::table::wrap_text;

impl RunResult {
    /// Like [`from_results`](RunResult::from_results), with the exchange and the stacks that explain the run.
    pub fn with_evidence(
        results: &Results,
        history: &History,
        warnings: &[Warning],
        stacks: &Stacks,
    ) -> RunResult {
        let diagnosis = results.diagnosis();
        let stall = results.stall_diagnosis();
        // If the diagnosis explains a warning, its headline is that warning's text with the cause.
        let mut warnings = warnings.to_vec();
        let explained_warning = diagnosis.and_then(|diagnosis| {
            let position = warnings
                .iter()
                .position(|warning| warning.kind.name() == diagnosis.anomaly)?;
            Some((position, diagnosis.cause.as_ref()?))
        });
        if let Some((position, cause)) = explained_warning {
            warnings[position].first += &format!(": {cause}");
        }
        let cause_name = diagnosis.and_then(|diagnosis| diagnosis.cause_name);
        // A request that hung in a valid run is not a reason for the outcome, so no other line states its cause.
        let is_aside = results.verdict() == Verdict::Valid
            && stall.is_none()
            && explained_warning.is_none()
            && cause_name.is_some();
        let mut evidence = evidence_lines(results, stacks);
        evidence.extend(stacks.note());
        // A warning that proves a bug may say the same as a checker's remark, and matters more.
        if proofs(&warnings).next().is_none() {
            let remarks = results.remarks().into_iter();
            evidence.extend(remarks.map(|remark| wrap_text(&format!("warning: {remark}"), "")));
        }
        RunResult {
            stall_headline: stall.map(Explanation::headline),
            cause_name,
            has_lock_wait: stacks.has_lock_wait(),
            covered_warnings: results.covered_warnings(stacks),
            aside: if is_aside {
                diagnosis.map(Explanation::headline)
            } else {
                None
            },
            evidence,
            exchange_filter: results.exchange().filter(),
            stacks: results.stack_lines(stacks),
            ..RunResult::from_results(results, history, warnings)
        }
    }
}

/// Returns the exchange, what replays showed, and the facts. Below stacks, it does not add that no cause was found.
pub fn evidence_lines(results: &Results, stacks: &Stacks) -> Vec<String> {
    let mut lines = results.event_lines();
    if let Some(diagnosis) = results.diagnosis()
        && (diagnosis.evidence != Some(Evidence::NoCause) || stacks.lines().is_empty())
    {
        lines.extend(diagnosis.replay_summary());
    }
    lines.extend_from_slice(results.facts());
    if let Some(timeouts) = results.timeouts_beside_failure() {
        lines.push(format!("{timeouts}."));
    }
    lines
}
