//! Adds the explanation of a run to its result.

use eddy_harness::analysis::ending::proofs;
use eddy_harness::analysis::explanation::{Evidence, Explanation};
use eddy_harness::run::warning::Warning;
use eddy_harness::tools::stacks::Stacks;

use super::RunResult;
use crate::check::{Results, Verdict};
use crate::history::History;

impl RunResult {
    /// Like [`from_results`](RunResult::from_results), with the exchange and the stacks that explain the run.
    pub(crate) fn with_evidence(
        results: &Results,
        history: &History,
        warnings: &[Warning],
        stacks: &Stacks,
    ) -> RunResult {
        let diagnosis = results.diagnosis();
        let stall = results.stall_diagnosis();
        let mut warnings = warnings.to_vec();
        let explains_warning =
            diagnosis.is_some_and(|diagnosis| add_cause_to_warning(&mut warnings, diagnosis));
        let cause_name = diagnosis.and_then(|diagnosis| diagnosis.cause_name);
        // A request that hung in a valid run is not a reason for the outcome, so no other line states its cause.
        let is_aside = results.verdict() == Verdict::Valid
            && stall.is_none()
            && !explains_warning
            && cause_name.is_some();
        let mut evidence = evidence_lines(results, stacks);
        evidence.extend(stacks.note());
        // A warning that proves a bug may say the same as a checker's remark, and matters more.
        if proofs(&warnings).next().is_none() {
            let remarks = results.remarks().into_iter();
            evidence.extend(remarks.map(|remark| format!("warning: {remark}")));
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

/// Appends the cause in `diagnosis` to the warning that it explains, so that the warning reads like
/// the diagnosis's headline. Returns `false` if there is no such warning or no cause.
fn add_cause_to_warning(warnings: &mut [Warning], diagnosis: &Explanation) -> bool {
    let warning = warnings
        .iter_mut()
        .find(|warning| warning.kind.name() == diagnosis.anomaly);
    let (Some(warning), Some(cause)) = (warning, &diagnosis.cause) else {
        return false;
    };
    warning.first += &format!(": {cause}");
    true
}

/// Returns the exchange, the outcome of any replays, and the facts. If there are stacks to show,
/// the remark that no cause was found is omitted.
pub(crate) fn evidence_lines(results: &Results, stacks: &Stacks) -> Vec<String> {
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
