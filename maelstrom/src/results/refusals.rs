//! Counts the requests that nodes refused. A checker accepts a refusal, so a run can be valid although it served few
//! requests.

use eddy_harness::tools::text::counted;

use crate::check::stats::NEVER_OK;
use crate::edn::Value;
use crate::history::{History, Operation};

/// The names and codes of the error replies that are not refusals. After the first two, the request may have taken
/// effect. The others are the results of a request that was served.
const OTHER_ERRORS: [(&str, i64); 5] = [
    ("timeout", 0),
    ("crash", 13),
    ("key-does-not-exist", 20),
    ("key-already-exists", 21),
    ("precondition-failed", 22),
];

/// The clients of counters and of g-set record an error reply as the text of an exception. Its code follows one of these
/// prefixes, the first in Eddy's histories and the second in Maelstrom's.
const CODE_PREFIXES: [&str; 2] = [
    "indeterminate: error ",
    "indeterminate: throw+: {:type :rpc-error, :code ",
];

/// How many of a run's requests were refused.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Refusals {
    pub refused: usize,
    pub requests: usize,
}

impl Refusals {
    pub(crate) fn count(history: &History) -> Refusals {
        let mut refusals = Refusals::default();
        for (invocation, completion) in history.pairs() {
            // Kafka's `crash`, for example, is an operation without a request.
            if NEVER_OK.contains(&&*invocation.f) {
                continue;
            }
            refusals.requests += 1;
            if completion.is_some_and(is_refusal) {
                refusals.refused += 1;
            }
        }
        refusals
    }

    pub(crate) fn are_majority(self) -> bool {
        2 * self.refused > self.requests
    }

    /// Returns the totals of `runs`, as in `440 refused requests out of 450`, if most requests of any run were refused.
    pub(crate) fn describe(runs: &[Refusals]) -> Option<String> {
        if !runs.iter().any(|run| run.are_majority()) {
            return None;
        }
        let refused = counted(runs.iter().map(|run| run.refused).sum(), "refused request");
        let requests: usize = runs.iter().map(|run| run.requests).sum();
        Some(format!("{refused} out of {requests}"))
    }
}

fn is_refusal(completion: &Operation) -> bool {
    match completion.error.as_deref() {
        Some(Value::Str(text)) => code_in_exception(text)
            .is_some_and(|code| OTHER_ERRORS.iter().all(|(_, other)| code != *other)),
        // An error reply is recorded as `[name text]`, and a client's own timeout as a keyword alone.
        error => error
            .and_then(|error| error.as_seq()?.first()?.as_keyword())
            .is_some_and(|name| OTHER_ERRORS.iter().all(|(other, _)| name != *other)),
    }
}

fn code_in_exception(text: &str) -> Option<i64> {
    let rest = CODE_PREFIXES
        .iter()
        .find_map(|prefix| text.strip_prefix(prefix))?;
    rest.split([':', ',']).next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use eddy_checkers::notation::history;

    #[test]
    fn only_error_replies_that_deny_service_are_refusals() {
        for (error, refused) in [
            ("[:temporarily-unavailable nil]", 1),
            ("[:txn-conflict nil]", 1),
            ("[:unknown nil]", 1),
            (r#""indeterminate: error 11: no quorum""#, 1),
            (
                r#""indeterminate: throw+: {:type :rpc-error, :code 11, :name :x}""#,
                1,
            ),
            (r#""indeterminate: error 20: no key""#, 0),
            (r#""indeterminate: Client read timeout""#, 0),
            ("[:precondition-failed nil]", 0),
            ("[:key-does-not-exist nil]", 0),
            ("[:crash nil]", 0),
            (":net-timeout", 0),
        ] {
            let text =
                format!("0 invoke read nil\n0 fail read nil :error {error}\n0 invoke crash nil");
            let expected = Refusals {
                refused,
                requests: 1,
            };
            assert_eq!(Refusals::count(&history(&text)), expected, "{error}");
        }
    }

    #[test]
    fn totals_are_described_only_if_one_run_was_mostly_refused() {
        let describe = |counts: [usize; 2]| {
            Refusals::describe(&counts.map(|refused| Refusals {
                refused,
                requests: 10,
            }))
        };
        assert_eq!(describe([5, 5]), None);
        assert_eq!(describe([6, 1]).unwrap(), "7 refused requests out of 20");
    }
}
