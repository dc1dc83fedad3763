//! Types and parsers for the values of command-line options.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use crate::workload::Settings;
use eddy_harness::tools::limits::{CLIENTS, Limit, MILLISECONDS, NODES, SECONDS_OR_RUNS};

/// The number of client threads, in total or per node. On the command line, the suffix `n` means "per node", as in
/// `2n`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Concurrency {
    pub count: usize,
    pub per_node: bool,
}

impl Concurrency {
    /// Returns a concurrency of `count` client threads in total.
    pub(crate) fn total(count: usize) -> Concurrency {
        Concurrency {
            count,
            per_node: false,
        }
    }
}

impl fmt::Display for Concurrency {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.count, if self.per_node { "n" } else { "" })
    }
}

/// The value of `--nemesis`, a comma-separated list of fault names. The alias hides the `Vec` from clap, which would
/// otherwise expect the option to be repeated once per name.
pub(crate) type FaultNames = Vec<String>;

/// The value of `--nemesis` that stands for an empty list.
const NO_FAULTS: &str = "none";

pub(super) fn parse_faults(text: &str) -> Result<FaultNames, String> {
    let names: Vec<&str> = text
        .split(',')
        .map(str::trim)
        .filter(|name| !name.is_empty())
        .collect();
    if names == [NO_FAULTS] {
        return Ok(Vec::new());
    }
    if names.contains(&NO_FAULTS) {
        return Err(format!(
            "must be either {NO_FAULTS} or a list of faults, not both"
        ));
    }
    Ok(names.into_iter().map(str::to_owned).collect())
}

/// Formats the value of `--nemesis`.
pub(super) fn format_faults(names: &[String]) -> String {
    if names.is_empty() {
        NO_FAULTS.to_owned()
    } else {
        names.join(",")
    }
}

/// Parses a value and validates it with `is_valid`. `expected` describes the valid values, for use in the error
/// message.
fn parse_validated<T: FromStr>(
    text: &str,
    is_valid: impl FnOnce(&T) -> bool,
    expected: &str,
) -> Result<T, String> {
    let value = text.parse().ok().filter(is_valid);
    value.ok_or_else(|| format!("must be {expected}"))
}

fn parse_positive_up_to(limit: Limit, text: &str) -> Result<u64, String> {
    let is_valid = |n: &u64| (1..=limit.get()).contains(n);
    parse_validated(text, is_valid, &format!("a positive integer up to {limit}"))
}

/// Parses a positive integer that counts either seconds or runs. Both counts have the same upper limit,
/// `SECONDS_OR_RUNS`.
pub(super) fn parse_positive(text: &str) -> Result<u64, String> {
    parse_positive_up_to(SECONDS_OR_RUNS, text)
}

/// Parses `--jobs` as Cargo does: a negative number leaves that many cores free.
pub(crate) fn parse_jobs(text: &str) -> Result<u64, String> {
    let Some(free_cores) = text.strip_prefix('-') else {
        return parse_positive(text);
    };
    let cores = std::thread::available_parallelism().map_or(1, usize::from) as u64;
    Ok(cores.saturating_sub(parse_positive(free_cores)?).max(1))
}

/// Parses a number of nodes.
pub(super) fn parse_node_count(text: &str) -> Result<u64, String> {
    parse_positive_up_to(NODES, text)
}

/// Checks that the number of client threads does not exceed the limit `CLIENTS`. The parser for `--concurrency` cannot
/// check this, because the total also depends on the node count and the workload.
pub(super) fn check_client_count(settings: &Settings) -> Result<(), String> {
    let clients = settings.concurrency;
    let nodes = settings.nodes.len();
    if CLIENTS.is_exceeded_by(clients) {
        return Err(format!(
            "{clients} client threads for {nodes} nodes exceed the limit of {CLIENTS}: give a lower --concurrency"
        ));
    }
    Ok(())
}

pub(super) fn parse_rate(text: &str) -> Result<f64, String> {
    let is_valid = |rate: &f64| rate.is_finite() && *rate >= 0.0;
    parse_validated(
        text,
        is_valid,
        "a number of operations per second, 0 or more",
    )
}

pub(super) fn parse_milliseconds(text: &str) -> Result<u64, String> {
    let expected = format!("a whole number of milliseconds from 0 to {MILLISECONDS}");
    parse_validated(text, |&ms| ms <= MILLISECONDS.get(), &expected)
}

pub(super) fn parse_seed(text: &str) -> Result<u64, String> {
    let expected = format!("a whole number from 0 to {}", u64::MAX);
    parse_validated(text, |_| true, &expected)
}

pub(crate) fn parse_interval(text: &str) -> Result<Duration, String> {
    let number = |text: &str| text.parse::<f64>().ok();
    let (numerator, denominator) = text.split_once('/').unwrap_or((text, "1"));
    let seconds = number(numerator).zip(number(denominator));
    let interval = seconds
        .and_then(|(n, d)| Duration::try_from_secs_f64(n / d).ok())
        .filter(|interval| !interval.is_zero())
        .ok_or("must be a positive number of seconds, such as 5, 0.5 or 1/2")?;
    // Cap the interval at about a century, so that sums of intervals cannot overflow.
    Ok(interval.min(Duration::from_secs(u32::MAX.into())))
}

pub(super) fn parse_concurrency(text: &str) -> Result<Concurrency, String> {
    let (digits, per_node) = match text.strip_suffix('n') {
        Some(digits) => (digits, true),
        None => (text, false),
    };
    let add_suffix_hint = |expected| format!("{expected}, optionally followed by n: 10, or 2n");
    let count = parse_positive_up_to(CLIENTS, digits).map_err(add_suffix_hint)? as usize;
    Ok(Concurrency { count, per_node })
}

/// Parses the value of `--label`, a name for the run. The name must be a single line.
pub(super) fn parse_label(text: &str) -> Result<String, String> {
    let text = text.trim();
    if text.is_empty() || text.contains(char::is_control) {
        return Err("must be one line of text".to_owned());
    }
    Ok(text.to_owned())
}

/// Rejects arguments that begin with a typographic dash. Such an argument is usually an option that was copied from a
/// web page. Without this check, Eddy would treat it as an argument for the node program.
pub(super) fn reject_typographic_dashes(arguments: &[String]) -> Result<(), String> {
    const DASHES: [(char, &str); 4] = [
        ('\u{2013}', "an en dash"),
        ('\u{2014}', "an em dash"),
        ('\u{2212}', "a minus sign"),
        ('\u{2010}', "a typographic hyphen"),
    ];
    for argument in arguments {
        for (dash, name) in DASHES {
            if argument.starts_with(dash) {
                return Err(format!(
                    "{argument:?} begins with {name}: options begin with two hyphens (--)"
                ));
            }
        }
    }
    Ok(())
}
