//! The pages on which readers write a node of their own: the task, an editor, the official tests, and the steps of the
//! lesson as hints.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use anyhow::{Context, Result, bail};
use maud::{Markup, html};
use serde::{Deserialize, Serialize};

/// The challenges with their protocols, in the order of Gossip Glomers.
pub const TASKS: [(&str, &str); 6] = [
    ("echo", "maelstrom/bench/src/workload/echo/protocol.md"),
    (
        "unique-ids",
        "maelstrom/bench/src/workload/unique_ids/protocol.md",
    ),
    (
        "broadcast",
        "maelstrom/bench/src/workload/broadcast/protocol.md",
    ),
    (
        "g-counter",
        "maelstrom/bench/src/workload/counter/g_counter.md",
    ),
    ("kafka", "maelstrom/bench/src/workload/kafka/protocol.md"),
    (
        "txn-rw-register",
        "maelstrom/bench/src/workload/txn/rw_register.md",
    ),
];

/// What a node in JavaScript can do.
pub const API: &str = "book/own/api.md";

/// What stands in the editor at first.
pub const START: &str = "\
// Each node runs this program.
// What `handle` returns is the reply to the request.
async function handle(request, cx) {
  switch (request.type) {
  }
}
";

/// An official test, as the page runs it.
#[derive(Debug, PartialEq, Serialize)]
pub struct Test {
    /// The number of the challenge, such as `3d`.
    name: String,
    /// The cluster and its load, as a question has them.
    question: BTreeMap<&'static str, serde_json::Value>,
    /// What Fly.io's challenge asks for, by the names of `suites.toml`.
    targets: BTreeMap<String, f64>,
}

#[derive(Deserialize)]
struct Suites {
    suite: Vec<Suite>,
}

#[derive(Deserialize)]
struct Suite {
    challenge: Option<String>,
    options: String,
    #[serde(default)]
    fly: BTreeMap<String, f64>,
}

/// Returns the official tests of a workload.
pub fn tests(repository: &Path, workload: &str) -> Result<Vec<Test>> {
    let text = fs::read_to_string(repository.join("maelstrom/suites.toml"))?;
    let suites: Suites = toml::from_str(&text).context("suites.toml")?;
    let begins = format!("-w {workload} ");
    let of_workload = suites
        .suite
        .into_iter()
        .filter(|suite| suite.options.starts_with(&begins));
    let tests = of_workload.filter_map(|suite| {
        let name = suite.challenge?;
        let question = question(&suite.options).with_context(|| format!("challenge {name}"));
        Some(question.map(|question| Test {
            name,
            question,
            targets: suite.fly,
        }))
    });
    tests.collect()
}

/// Returns the fields of a question that say the same as options of `eddy test`.
fn question(options: &str) -> Result<BTreeMap<&'static str, serde_json::Value>> {
    let words: Vec<&str> = options.split_whitespace().collect();
    // The defaults of `eddy test`, which are those of Maelstrom.
    let mut question = BTreeMap::from([("latency_ms", 0.into()), ("rate", 5.into())]);
    let (mut own, mut clients) = (BTreeMap::new(), None);
    for pair in words.chunks(2) {
        let &[name, value] = pair else {
            bail!("the option {} has no value", pair[0]);
        };
        let number = || value.parse::<u64>().with_context(|| pair.join(" "));
        match name {
            "-w" => None,
            "--node-count" => question.insert("nodes", number()?.into()),
            "--time-limit" => question.insert("seconds", number()?.into()),
            "--rate" => question.insert("rate", number()?.into()),
            "--latency" => question.insert("latency_ms", number()?.into()),
            "--availability" => question.insert("availability", value.into()),
            "--nemesis" => question.insert("faults", value.split(',').collect()),
            "--concurrency" => {
                clients = Some(value);
                None
            }
            _ => own.insert(name.trim_start_matches('-'), value).and(None),
        };
    }
    if let Some(clients) = clients {
        let nodes = question.get("nodes").and_then(serde_json::Value::as_u64);
        let count = match clients.strip_suffix('n') {
            Some(each) => each.parse::<u64>()? * nodes.unwrap_or(1),
            None => clients.parse()?,
        };
        question.insert("concurrency", count.into());
    }
    if !own.is_empty() {
        question.insert("options", serde_json::to_value(own)?);
    }
    Ok(question)
}

/// Returns what a challenge asks for, and what its checker demands: the parts of its protocol that are not about the
/// command line.
pub fn task(repository: &Path, protocol: &str) -> Result<[String; 2]> {
    let text =
        fs::read_to_string(repository.join(protocol)).with_context(|| protocol.to_owned())?;
    let mut sections = text.split("\n## ");
    let task = sections.next().unwrap_or_default().to_owned();
    let demands = sections.find_map(|section| section.strip_prefix("What the checker demands\n"));
    let demands = demands.with_context(|| format!("{protocol} does not say what is demanded"))?;
    Ok([task, demands.to_owned()])
}

/// Returns the steps of a lesson as hints: the name of each, and its text up to the code.
pub fn hints(lesson: &str) -> Vec<(String, String)> {
    let sections = lesson.split("\n## ").skip(1);
    let steps = sections.filter_map(|section| {
        let (heading, text) = section.split_once('\n')?;
        let (number, name) = heading.split_once(". ")?;
        number.parse::<u32>().ok()?;
        let text = text.split("\n```").next().unwrap_or_default();
        // The code that would follow is in Rust.
        let text = match text.trim().strip_suffix(':') {
            Some(announcement) => format!("{announcement}."),
            None => text.trim().to_owned(),
        };
        Some((name.trim().to_owned(), text))
    });
    steps.collect()
}

/// Returns the content of a page beside the running cluster.
pub fn content([task, demands]: [Markup; 2], api: &Markup, hints: &[(&String, Markup)]) -> Markup {
    html! {
        details.task open { summary { "The task" } (task) }
        div #editor {
            div #numbers aria-hidden="true" {}
            textarea #source spellcheck="false" autocapitalize="off" autocomplete="off" wrap="off" aria-label="The program of the nodes" {}
        }
        div #tools role="group" aria-label="The program" {
            button #run title="Ctrl+Enter" { "Run" }
            button #seeds title="Runs the same test from 20 seeds" { "20 seeds" }
            button #smaller hidden { "Find the smallest failure" }
            button #download title="As a program for Node.js, which runs on Eddy and on Maelstrom" { "Download" }
            button #reset { "Start again" }
        }
        section #notes hidden { h2 { "What the nodes logged" } ol {} }
        details { summary { "What a node can do" } (api) }
        details { summary { "What the checker demands" } (demands) }
        @if !hints.is_empty() {
            section #hints {
                @for (step, text) in hints { div.hint hidden { h3 { (step) } (text) } }
                button #hint { "A hint" }
            }
        }
    }
}

#[cfg(test)]
mod tests;
