//! `eddy live NAME`: runs one of this project's solutions as an interactive cluster in virtual time.
//!
//! The solutions are not linked into Eddy. They are in a separate program, `glomers-book`, which is installed next to
//! `eddy`. That program reads simulation requests from stdin and writes responses to stdout, one per line.

use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use anyhow::{Context, Result, bail};
use serde::Deserialize;
use serde_json::{Value as Json, json};

use super::used_values::{added_requests, require_unused};
use crate::Workbench;
use crate::live::{PageData, serve_cluster_page};
use crate::spec::TestConfig;
use crate::suite::directory_of_eddy;
use crate::workload::AnyWorkload;

const PROGRAM: &str = "glomers-book";

/// The default network latency in milliseconds. It is long enough to make in-flight messages visible on a timeline that
/// spans several seconds.
const DEFAULT_LATENCY_MS: u64 = 50;

/// Serves a web page that simulates a challenge.
///
/// Each challenge has a lesson that develops a solution in steps. `options.node_args` holds the challenge's name and,
/// optionally, the step that the page shows first.
///
/// # Errors
///
/// Returns an error if there is no such challenge, or if `glomers-book` is not installed next to Eddy.
pub(super) fn run(options: &TestConfig, port: u16, workbench: &Workbench) -> Result<u8> {
    let requested_name = options.node_args.first().map_or("", String::as_str);
    let name = match requested_name {
        "raft" => "lin-kv",
        name => name,
    };
    let program = find_book_program()?;
    let challenge = find_challenge(&program, name)?;
    let step = options
        .node_args
        .get(1)
        .map(|name| main_step_name(&challenge, name));
    let latency = options.latency.filter(|latency| *latency > 0);
    // The page sends these simulation parameters with every request, and the user can change them.
    let parameters = json!({
        "challenge": name,
        "latency_ms": latency.unwrap_or(DEFAULT_LATENCY_MS),
        "step": step,
        "seed": options.seed,
        "nodes": options.node_count,
    });
    let workload = workbench
        .workloads
        .iter()
        .find(|workload| challenge["workload"] == workload.name());
    let page_data = PageData {
        title: format!("{requested_name}, simulated"),
        requests: workload.map_or_default(|workload| workload.requests()),
        steps: challenge["steps"].clone(),
    };
    let mut book_process = BookProcess::start(&program, workload.cloned())?;
    // Run once up front, so that an unknown step or an invalid option appears before the address.
    book_process.send_request(&parameters)?;
    serve_cluster_page(&page_data, parameters, port, |request| {
        book_process.send_request(request)
    })?;
    Ok(0)
}

/// Returns the entry for the challenge `name` in the catalog that `program` prints.
fn find_challenge(program: &Path, name: &str) -> Result<Json> {
    let output = Command::new(program)
        .arg("--catalog")
        .output()
        .with_context(|| format!("{}", program.display()))?;
    let catalog: Vec<Json> = serde_json::from_slice(&output.stdout).context("the catalog")?;
    if let Some(challenge) = catalog.iter().find(|challenge| challenge["name"] == name) {
        return Ok(challenge.clone());
    }
    let names: Vec<&str> = catalog
        .iter()
        .filter_map(|entry| entry["name"].as_str())
        .collect();
    bail!(
        "there is no challenge {name:?}: there are {}. To run your own program, use --bin",
        names.join(", ")
    )
}

/// Resolves the alias of a step, because the page's menu lists each step under its main name. Any
/// other name is returned as it is.
fn main_step_name(challenge: &Json, name: &str) -> Json {
    let name = json!(name);
    for step in challenge["steps"].as_array().into_iter().flatten() {
        if let Some(aliases) = step["aliases"].as_array()
            && aliases.contains(&name)
        {
            return step["name"].clone();
        }
    }
    name
}

/// Returns the path of `glomers-book`, which must be in the same directory as Eddy.
fn find_book_program() -> Result<PathBuf> {
    let directory = directory_of_eddy()?;
    let program = directory.join(PROGRAM);
    if !program.is_file() {
        bail!(
            "the challenges are in the program {PROGRAM}, which is not beside eddy in {}. If you installed eddy with \
             Cargo, run this in a clone of Glomers:\n  cargo install --locked --path book --bin {PROGRAM}\n\
             If you run target/release/eddy, build it instead:\n  cargo build --release -p eddy -p {PROGRAM}\n\
             To run your own program, use --bin.",
            directory.display()
        );
    }
    Ok(program)
}

/// The part of a response of `glomers-book` that says whether the run could be computed.
#[derive(Deserialize)]
struct BookResponse {
    error: Option<String>,
}

/// A running `glomers-book` process.
struct BookProcess {
    child: Child,
    requests: ChildStdin,
    responses: BufReader<ChildStdout>,
    workload: Option<AnyWorkload>,
    /// The commands of the previous request.
    previous_commands: String,
    previous_response: String,
}

impl BookProcess {
    fn start(program: &Path, workload: Option<AnyWorkload>) -> Result<BookProcess> {
        let mut child = Command::new(program)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .with_context(|| format!("{}", program.display()))?;
        Ok(BookProcess {
            requests: child.stdin.take().expect("stdin is piped"),
            responses: BufReader::new(child.stdout.take().expect("stdout is piped")),
            child,
            workload,
            previous_commands: String::new(),
            previous_response: String::new(),
        })
    }

    /// Returns the run that `request` describes, as JSON.
    fn send_request(&mut self, request: &Json) -> Result<String> {
        let commands = request["commands"].as_str().unwrap_or_default();
        if let Some(workload) = &self.workload {
            let added = added_requests(commands, &self.previous_commands);
            require_unused(workload, &added, &self.previous_response)?;
        }
        writeln!(self.requests, "{request}").context("the simulation has ended")?;
        let mut response = String::new();
        let length = self.responses.read_line(&mut response)?;
        anyhow::ensure!(length > 0, "the simulation has ended");
        if let Some(error) = serde_json::from_str::<BookResponse>(&response)?.error {
            bail!("{error}");
        }
        self.previous_commands = commands.to_owned();
        self.previous_response.clone_from(&response);
        Ok(response)
    }
}

impl Drop for BookProcess {
    fn drop(&mut self) {
        // The process may already have exited.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
