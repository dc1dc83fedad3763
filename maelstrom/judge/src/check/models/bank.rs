//! The bank model: clients move money between accounts, and every read must show the same total.

use std::collections::BTreeSet;

use super::Settings;
use super::check_result::CheckResult;
use super::objects::Object;
use super::operations::Attempt;
use eddy_checkers::check::Analysis;
use eddy_checkers::edn::{Float, Value};

/// The fixed-point scale of amounts. Amounts are stored as integer billionths, so that fractions add up exactly.
const SCALE: i128 = 1_000_000_000;

/// A space-separated list of common field names for an account's ID.
const ID_FIELDS: &str = "id account name key";
/// A space-separated list of common field names for an account's balance.
const BALANCE_FIELDS: &str = "balance amount value total";

/// The balances that one read returned.
struct Balances<'h> {
    /// The read operation.
    attempt: &'h Attempt,
    accounts: BTreeSet<Value>,
    /// The sum of the balances, in billionths.
    total: i128,
    /// The maximum rounding error of the total, in billionths. Each floating-point balance may be
    /// off by one billionth.
    max_rounding_error: i128,
    /// The first account with a negative balance.
    overdrawn_account: Option<Value>,
}

/// Checks a history of `transfer` and `read` operations. A read returns the balances of all accounts.
///
/// All reads must show the same accounts and the same total. A balance may be negative only if
/// overdrafts are allowed. If `settings` does not specify the total, the first read determines the
/// expected total.
pub(super) fn check(object: &Object<'_>, settings: &Settings) -> Box<dyn Analysis + Send> {
    let attempts = object.attempts();
    let mut reads = Vec::new();
    for read in attempts.iter().filter(|attempt| attempt.f == "read") {
        let Some(result) = &read.result else {
            continue;
        };
        let Some(balances) = parse_balances(read, result) else {
            let text = read.describe();
            return Box::new(CheckResult::unknown(format!(
                "a read must map accounts to balances, or list them: {text}"
            )));
        };
        reads.push(balances);
    }
    let Some(first_read) = reads.first() else {
        return Box::new(CheckResult::unknown(
            "no read shows any balances, so nothing was tested",
        ));
    };
    let expected_total = settings
        .total
        .map_or(first_read.total, |total| total * SCALE);
    for read in &reads {
        let tolerance = read.max_rounding_error + first_read.max_rounding_error;
        let (anomaly, summary) = if (read.total - expected_total).abs() > tolerance {
            let actual = format_amount(read.total);
            let expected = format_amount(expected_total);
            let summary = format!("the balances add up to {actual} instead of {expected}");
            ("wrong-total", summary)
        } else if !settings.overdrafts
            && let Some(account) = &read.overdrawn_account
        {
            let summary =
                format!("account {account} is overdrawn; to allow that, use --overdrafts");
            ("negative-balance", summary)
        } else if read.accounts != first_read.accounts {
            let summary = "two reads show different accounts".to_owned();
            ("other-accounts", summary)
        } else {
            continue;
        };
        // The proof lists the reads that show the anomaly, each with the history index of its completion.
        let mut proof = vec![(read.attempt, read.attempt.completion_index)];
        if settings.total.is_none() && anomaly != "negative-balance" {
            proof.push((first_read.attempt, first_read.attempt.completion_index));
        }
        return Box::new(CheckResult::with_proof(anomaly, &summary, &proof));
    }
    Box::new(CheckResult::default())
}

/// Parses the result of a read. The result can be a map from account to balance, a list of
/// balances, or a list of accounts with their balances. Returns `None` for anything else.
fn parse_balances<'h>(read: &'h Attempt, result: &Value) -> Option<Balances<'h>> {
    let accounts = parse_accounts(result)?;
    let mut balances = Balances {
        attempt: read,
        accounts: BTreeSet::new(),
        total: 0,
        max_rounding_error: 0,
        overdrawn_account: None,
    };
    for (account, balance) in accounts {
        balances.max_rounding_error += i128::from(matches!(balance, Value::Float(_)));
        let balance = to_billionths(balance)?;
        balances.total += balance;
        if balance < 0 {
            balances.overdrawn_account.get_or_insert(account.clone());
        }
        balances.accounts.insert(account);
    }
    Some(balances)
}

/// Returns the ID and the balance of each account in the result of a read.
fn parse_accounts(result: &Value) -> Option<Vec<(Value, &Value)>> {
    // The balances may be nested in a field named `balances` or `accounts`.
    let accounts = match result.field_values("balances accounts").next() {
        Some(nested) if nested.as_number().is_none() => nested,
        _ => result,
    };
    if let Some(balances) = accounts.as_map() {
        return Some(
            balances
                .iter()
                .map(|(id, balance)| (id.clone(), balance))
                .collect(),
        );
    }
    accounts
        .as_seq()?
        .iter()
        .enumerate()
        .map(|(index, account)| parse_account(index, account))
        .collect()
}

/// Parses one element of a list of accounts, and returns the account's ID and balance. If the
/// element has no ID, its `index` in the list serves as the ID.
fn parse_account(index: usize, account: &Value) -> Option<(Value, &Value)> {
    if let Some([account, balance]) = account.as_seq() {
        return Some((account.clone(), balance));
    }
    if account.as_map().is_none() {
        return Some((index.into(), account));
    }
    let id = account.field_values(ID_FIELDS).next().cloned();
    Some((
        id.unwrap_or(index.into()),
        account.field_values(BALANCE_FIELDS).next()?,
    ))
}

/// Converts an amount to billionths. The amount can be an integer, a float (rounded to nine places) or
/// an exact decimal.
fn to_billionths(amount: &Value) -> Option<i128> {
    let text = match amount {
        Value::Int(amount) => return amount.get().checked_mul(SCALE),
        Value::Float(Float(x)) if x.is_finite() => format!("{x:.9}"),
        // In EDN, an exact decimal has the suffix `M`, as in `1.50M`.
        Value::Symbol(text) | Value::Str(text) => text.trim_end_matches('M').trim().to_owned(),
        _ => return None,
    };
    let (sign, digits) = match text.strip_prefix('-') {
        Some(digits) => (-1, digits),
        None => (1, &*text),
    };
    let (integer_part, fraction) = digits.split_once('.').unwrap_or((digits, ""));
    let is_number = |part: &str| part.bytes().all(|byte| byte.is_ascii_digit());
    if integer_part.is_empty()
        || !is_number(integer_part)
        || !is_number(fraction)
        || fraction.len() > 9
    {
        return None;
    }
    let fraction: i128 = format!("{fraction:0<9}").parse().ok()?;
    let integer_part: i128 = integer_part.parse().ok()?;
    Some(sign * (integer_part.checked_mul(SCALE)? + fraction))
}

/// Formats an amount in billionths as a decimal number.
fn format_amount(billionths: i128) -> String {
    let integer_part = billionths.abs() / SCALE;
    let fraction = billionths.abs() % SCALE;
    let text = format!(
        "{}{integer_part}.{fraction:09}",
        if billionths < 0 { "-" } else { "" }
    );
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}
