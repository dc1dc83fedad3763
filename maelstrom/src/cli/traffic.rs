//! `eddy traffic`: where the messages of a stored run go.

use std::path::{Path, PathBuf};

use anyhow::{Result, bail};
use clap::Args;
use eddy_bench::text::{counted, shortened};
use eddy_bench::traffic::{
    Advice, NET_JOURNAL, Path as ValuePath, Spread, Traffic, Untraceable, advise, read_net_journal,
};
use serde_json::json;

use super::console::print;
use super::usage;
use crate::check::Verdict;
use crate::report::{
    MESSAGES_FILE, MessageTable, RunDirectory, RunEntry, RunRecord, RunState, read_table,
};
use crate::results::Metric;
use crate::spec::{Conditions, official_tests};
use crate::table::{aligned, wrapped};

/// The most types that get a line of their own.
const TYPES_MAX: usize = 12;

/// The greatest length of a type's name, in characters.
const TYPE_CHARS_MAX: usize = 40;

const INVALID: &str = "This run is invalid, so its traffic may differ from that of a correct program. Fix that first; \
                       the run's page explains the failure.";

const EXAMPLES: &str = "\
Example:
  eddy suite 3d --bin ./my-node --bench simulated
  eddy traffic";

#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct TrafficOptions {
    /// The directory of a run of Eddy or of Maelstrom
    #[arg(value_name = "DIR", default_value = "store/latest")]
    run: PathBuf,

    /// Print JSON
    #[arg(long)]
    json: bool,
}

pub(super) fn run(options: &TrafficOptions) -> Result<u8> {
    let directory = RunDirectory::open(&options.run);
    let Some(record) = directory.record()? else {
        return Err(usage(format_args!(
            "there is no run at {}: expected the directory of a run, such as store/latest; `eddy list` shows the runs",
            options.run.display()
        )));
    };
    let table = messages(&options.run, &record).map_err(usage)?;
    let operations = directory.history()?.pairs().count();
    let traffic = Traffic::of(&table, &record.workload, operations);
    let problem = problem(&directory);
    let advice =
        advise(&traffic, &record.workload, latency_limit_ms(&record)).filter(|_| problem.is_none());
    print(&if options.json {
        format!(
            "{:#}",
            json!({ "traffic": traffic, "advice": advice, "problem": problem })
        )
    } else {
        let is_invalid = RunEntry::read(&directory).verdict == Some(Verdict::Invalid);
        let conclusion = problem.map_or_else(
            || next_step(&record.workload, &traffic, advice.as_ref(), is_invalid),
            |text| wrapped(&text, ""),
        );
        report(&record, &traffic, conclusion)
    });
    Ok(0)
}

/// Returns what kept the nodes from running to the end of the test. The traffic says nothing about their design then.
fn problem(directory: &RunDirectory) -> Option<String> {
    if let RunState::BrokeOff(reason) = directory.state() {
        let first_line = reason.lines().next().unwrap_or_default();
        return Some(format!(
            "Fix this first, because it aborted the run: {first_line}"
        ));
    }
    // Eddy keeps reading a node after a bad line, but Maelstrom does not.
    let is_maelstrom = !directory.file(MESSAGES_FILE).is_file();
    let ignored = is_maelstrom
        .then(|| directory.warnings())?
        .into_iter()
        .next()?;
    Some(format!("Fix this first. {}", ignored.first))
}

/// Reads the messages of a run of Eddy or of Maelstrom.
fn messages(run: &Path, record: &RunRecord) -> Result<MessageTable> {
    let (log, journal) = (run.join(MESSAGES_FILE), run.join(NET_JOURNAL));
    if log.is_file() {
        read_table(&log)
    } else if journal.is_dir() {
        read_net_journal(&journal, !record.faults.is_empty())
    } else {
        bail!(
            "{} has no messages: expected Eddy's {MESSAGES_FILE} or Maelstrom's {NET_JOURNAL}",
            run.display()
        )
    }
}

/// Returns the strictest limit for the maximum latency among the challenges whose test a run is.
fn latency_limit_ms(record: &RunRecord) -> Option<f64> {
    let conditions = Conditions::of(record)?;
    official_tests()
        .iter()
        .filter(|test| test.conditions == conditions)
        .filter_map(|test| test.suite.limits.get(&Metric::Max).copied())
        .reduce(f64::min)
}

fn report(record: &RunRecord, traffic: &Traffic, conclusion: String) -> String {
    let mut parts = vec![wrapped(&record.description, "")];
    if traffic.messages == 0 {
        parts.push("The servers sent each other no messages.".to_owned());
    } else {
        parts.extend([aligned(&types(traffic)), aligned(&facts(traffic))]);
    }
    let slowest = traffic
        .values
        .as_ref()
        .and_then(|spread| spread.slowest.as_ref());
    parts.extend(slowest.map(path));
    parts.extend(caveats(traffic).iter().map(|caveat| wrapped(caveat, "")));
    parts.push(conclusion);
    let parts: Vec<&str> = parts.iter().map(|part| part.trim_end()).collect();
    parts.join("\n\n")
}

fn next_step(
    workload: &str,
    traffic: &Traffic,
    advice: Option<&Advice>,
    is_invalid: bool,
) -> String {
    let invalid = is_invalid.then(|| wrapped(INVALID, "").trim_end().to_owned());
    let advice = advice.map(
        |Advice {
             finding,
             remedy,
             step,
         }| {
            let text = wrapped(&format!("{finding} {remedy}"), "");
            format!("{text}\nNext step: \"{step}\" in challenges/{workload}/README.md")
        },
    );
    let parts: Vec<String> = invalid.into_iter().chain(advice).collect();
    if !parts.is_empty() {
        parts.join("\n\n")
    } else if traffic.dropped > 0 {
        "Faults distort the costs of this run. For advice, run the test without faults.".to_owned()
    } else {
        "Eddy has no advice for this run: no avoidable cost stands out.".to_owned()
    }
}

fn percent(part: usize, whole: usize) -> String {
    format!("{:.1}%", 100.0 * part as f64 / whole.max(1) as f64)
}

fn types(traffic: &Traffic) -> Vec<Vec<String>> {
    let line = |name: &str, messages: usize, bytes: usize| {
        vec![
            shortened(name, TYPE_CHARS_MAX),
            format!("{messages:>8}"),
            format!("{:>6}", percent(messages, traffic.messages)),
            format!("{:>7.2}", traffic.per_op(messages)),
            format!("{bytes:>10}"),
            format!("{:>6}", percent(bytes, traffic.bytes)),
        ]
    };
    let header = [
        "type",
        "messages",
        " share",
        "msgs/op",
        "     bytes",
        " share",
    ];
    let mut lines = vec![header.map(str::to_owned).to_vec()];
    let (frequent, rare) = traffic.types.split_at(traffic.types.len().min(TYPES_MAX));
    lines.extend(
        frequent
            .iter()
            .map(|kind| line(&kind.name, kind.messages, kind.bytes)),
    );
    if !rare.is_empty() {
        let messages = rare.iter().map(|kind| kind.messages).sum();
        let bytes = rare.iter().map(|kind| kind.bytes).sum();
        lines.push(line(&counted(rare.len(), "other type"), messages, bytes));
    }
    lines.push(line("total", traffic.messages, traffic.bytes));
    lines
}

fn facts(traffic: &Traffic) -> Vec<Vec<String>> {
    let share = |count: usize| format!("{} of the messages", percent(count, traffic.messages));
    let mut retries = share(traffic.retries);
    if traffic.needless_retries > 0 {
        let needless = percent(traffic.needless_retries, traffic.retries);
        retries += &format!("; {needless} of these although nothing was lost");
    }
    let mut facts = vec![("replies", share(traffic.replies)), ("retries", retries)];
    if traffic.dropped > 0 {
        facts.push(("dropped by the network", share(traffic.dropped)));
    }
    facts.extend(traffic.busiest.as_ref().map(|busiest| {
        let factor = busiest.messages as f64 / busiest.mean;
        let (node, share) = (&busiest.node, share(busiest.messages));
        (
            "busiest node",
            format!("{node} sends or receives {share}, {factor:.1} times the average"),
        )
    }));
    facts.extend(traffic.values.iter().flat_map(value_facts));
    facts
        .into_iter()
        .map(|(name, value)| vec![name.to_owned(), value])
        .collect()
}

fn value_facts(spread: &Spread) -> Vec<(&'static str, String)> {
    let share = |count: usize| percent(count, spread.deliveries);
    let mut known = format!(
        "{} of the values that arrived",
        share(spread.duplicates + spread.resent)
    );
    if spread.resent > 0 {
        known += &format!("; {} from the same sender again", share(spread.resent));
    }
    let per_message = format!(
        "{:.1} in the {} messages that delivered any",
        spread.per_message(),
        spread.carriers
    );
    let mut facts = vec![
        ("values per message", per_message),
        ("already known", known),
        (
            "links with values",
            format!(
                "{}; a spanning tree has {}",
                spread.links, spread.tree_links
            ),
        ),
    ];
    if spread.incomplete > 0 {
        let count = format!(
            "{} of {} values never reached every node",
            spread.incomplete, spread.values
        );
        facts.push(("incomplete", count));
    }
    facts
}

fn path(path: &ValuePath) -> String {
    let (network_ms, waiting_ms) = (path.network_ms(), path.waiting_ms());
    let heading = format!(
        "The slowest value, {}, took {:.0} ms: {network_ms:.0} ms in the network and {waiting_ms:.0} ms waiting at nodes.",
        path.value,
        network_ms + waiting_ms
    );
    let mut lines = vec![
        ["  hop", "waiting ms", "network ms"]
            .map(str::to_owned)
            .to_vec(),
    ];
    lines.extend(path.hops.iter().map(|hop| {
        vec![
            format!("  {} → {}", hop.from, hop.to),
            format!("{:>10.0}", hop.waiting_ms),
            format!("{:>10.0}", hop.network_ms),
        ]
    }));
    format!("{heading}\n{}", aligned(&lines))
}

/// Returns what could not be measured.
fn caveats(traffic: &Traffic) -> Vec<String> {
    let truncated = (traffic.truncated > 0).then(|| {
        let count = counted(traffic.truncated, "message");
        format!("Only the beginning of {count} was read, so the bytes are a lower bound.")
    });
    let untraceable = traffic.untraceable.map(|reason| {
        let reason = match reason {
            Untraceable::LongMessages => "some messages are too long",
            Untraceable::NotInMessages => {
                "no field of the messages holds the values that reads show as plain integers"
            }
        };
        format!("Values were not followed, because {reason}.")
    });
    truncated.into_iter().chain(untraceable).collect()
}
