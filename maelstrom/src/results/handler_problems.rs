//! Summarizes the signs of a handler that refuses most requests, or now and then hangs, panics or sends a broken reply.
//!
//! A challenge tolerates failed requests, so these signs alone never fail a program. They are rarely intended, so the
//! first line of a result mentions them.

use eddy_harness::run::warning::{Warning, WarningKind};
use eddy_harness::tools::text::list;

use super::Refusals;

const KINDS: [WarningKind; 5] = [
    WarningKind::MalformedReply,
    WarningKind::NoReply,
    WarningKind::UnansweredRequest,
    WarningKind::CrashedRequest,
    WarningKind::StackTrace,
];

/// Returns whether a warning suggests a handler that hangs, panics or sends a broken reply.
pub(crate) fn is_handler_problem(warning: &Warning) -> bool {
    KINDS.contains(&warning.kind)
}

/// Counts the handler problems of one or more runs, as in `8 unanswered requests and 2 stack traces on stderr`. Returns
/// `None` if there are none.
pub(crate) fn format_handler_problems<'a>(
    warnings: impl IntoIterator<Item = &'a Warning> + Clone,
    refusals: &[Refusals],
) -> Option<String> {
    let format_total = |kind: WarningKind| {
        let total: u64 = warnings
            .clone()
            .into_iter()
            .filter(|warning| warning.kind == kind)
            .map(|warning| warning.count)
            .sum();
        (total > 0).then(|| kind.counted(total))
    };
    let totals = KINDS.into_iter().filter_map(format_total);
    let text = list(totals.chain(Refusals::describe(refusals)));
    (!text.is_empty()).then_some(text)
}
