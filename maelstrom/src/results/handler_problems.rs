//! Summarizes the warnings that suggest a handler that now and then hangs, panics or sends a broken reply.
//!
//! A challenge tolerates some failed requests, so these warnings alone never fail a program. They are rarely intended,
//! so the first line of a result mentions them.

use eddy_harness::text::list;
use eddy_harness::warning::{Warning, WarningKind};

const KINDS: [WarningKind; 5] = [
    WarningKind::MalformedReply,
    WarningKind::NoReply,
    WarningKind::UnansweredRequest,
    WarningKind::CrashedRequest,
    WarningKind::StackTrace,
];

/// Returns whether a warning suggests such a handler.
pub fn is_handler_problem(warning: &Warning) -> bool {
    KINDS.contains(&warning.kind)
}

/// Counts the handler problems among `warnings`, as in `8 unanswered requests and 2 stack traces on stderr`. Returns
/// `None` if there are none.
pub fn format_handler_problems<'a>(
    warnings: impl IntoIterator<Item = &'a Warning> + Clone,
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
    let text = list(KINDS.into_iter().filter_map(format_total));
    (!text.is_empty()).then_some(text)
}
