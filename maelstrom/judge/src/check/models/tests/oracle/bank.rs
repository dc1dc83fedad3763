//! A test oracle for the bank model. It generates random histories, and computes their verdicts by
//! brute force. In a valid history, every read shows the same number of accounts and the same total
//! balance.

use rand::seq::IndexedRandom;
use rand_chacha::ChaCha8Rng;

use super::{Case, format_keyed_fields, random_spans, to_edn};
use crate::check::models::Options;
use eddy_checkers::check::Verdict;
use eddy_checkers::history::Kind;

/// The account balances that a read may return. The last three entries are anomalous: `[-1, 11]`
/// has a negative balance, `[5, 6]` has a different total, and `[5, 5, 0]` has an extra account.
const BALANCES: [&[i64]; 7] = [
    &[5, 5],
    &[4, 6],
    &[0, 10],
    &[7, 3],
    &[-1, 11],
    &[5, 6],
    &[5, 5, 0],
];

/// Generates a history of alternating transfers and reads, and computes its expected verdict. All
/// operations use the same arbitrary key, 20, so there is only one bank.
pub(super) fn case(_: &str, options: &Options<'_>, rng: &mut ChaCha8Rng) -> Case {
    // Generate up to 6 operations. A span holds an operation's start time, end time and outcome.
    let spans = random_spans(rng, 6);
    let balances: Vec<&[i64]> = spans
        .iter()
        .map(|_| *BALANCES.choose(rng).unwrap())
        .collect();
    let is_successful_read = |index: &usize| index % 2 == 1 && spans[*index].outcome == Kind::Ok;
    let reads: Vec<usize> = (0..spans.len()).filter(is_successful_read).collect();
    let sum = |read: usize| i128::from(balances[read].iter().sum::<i64>());
    let is_valid = reads.iter().all(|&read| {
        sum(read) == options.total.unwrap_or(sum(reads[0]))
            && balances[read].len() == balances[reads[0]].len()
            && (options.overdrafts || balances[read].iter().all(|balance| *balance >= 0))
    });
    Case {
        text: to_edn(&spans, |operation, kind| match (operation % 2, kind) {
            (0, _) => format_keyed_fields(options, 20, "transfer", "{:from 0 :to 1 :amount 1}"),
            (_, Kind::Ok) => {
                format_keyed_fields(options, 20, "read", &format!("{:?}", balances[operation]))
            }
            _ => format_keyed_fields(options, 20, "read", "nil"),
        }),
        verdict: Verdict::from_valid(is_valid),
        may_be_unknown: reads.is_empty(),
    }
}
