//! Fixtures that simulate a run and write its report files. The simulated nodes send *hostile text*: special characters
//! and markup that would break an HTML or SVG report if the report did not escape them.

use std::cell::Cell;
use std::fs;
use std::sync::Arc;

use eddy::check::Results;
use eddy::history::History;
use eddy::internal::{self, Outcome, PendingRun, Plan};
use eddy::nemesis::{Fault, Kill, Partition};
use eddy::net::Latency;
use eddy::seed::Seed;
use eddy::simulation::{Load, Run, Simulation, ms, secs};
use eddy::workload::{self, Settings, Workload};
use eddy_harness::run::store::RunRecord;
use glomers::prelude::*;
use roxmltree::Document;
use serde_json::json;

const HOSTILE_TEXT: &str = "</text></title><script>alert(1)</script>\" ' & \u{1} \u{ffff} ]]> 🦀";

/// A broadcast node that gossips hostile text and rejects every third read.
#[derive(Default)]
struct HostileNode {
    read_count: Cell<u64>,
}

impl Node for HostileNode {
    type Request = Value;
    type Reply = Value;

    async fn handle(&self, request: Value, cx: &Context) -> Result<Value> {
        match request["type"].as_str().unwrap_or_default() {
            "broadcast" => {
                let gossip = json!({ "type": "gossip", HOSTILE_TEXT: HOSTILE_TEXT });
                for peer in cx.peers() {
                    cx.send(peer, &gossip);
                }
                Ok(json!({ "type": "broadcast_ok" }))
            }
            "read" => {
                self.read_count.update(|count| count + 1);
                match self.read_count.get() % 3 {
                    0 => Err(Error::new(ErrorCode::TemporarilyUnavailable, HOSTILE_TEXT)),
                    _ => Ok(json!({ "type": "read_ok", "messages": [HOSTILE_TEXT] })),
                }
            }
            "topology" => Ok(json!({ "type": "topology_ok" })),
            _ => Ok(json!({ "type": "gossip_ok" })),
        }
    }
}

pub(super) fn simulate_hostile_gossip(rate: f64) -> Run {
    let load = Load::of(workload::Broadcast).rate(rate).time_limit(secs(5));
    Simulation::new(7)
        .nodes(3, |_: &Context| HostileNode::default())
        .latency(Latency::constant(ms(5)))
        .nemesis(Partition::one().every(secs(1)))
        .nemesis(Kill::one().between(secs(1), secs(2)))
        .record_all_messages()
        .run(load)
}

/// Checks the outcome of a run whose replay command is hostile.
pub(super) fn check(workload: impl Workload + 'static, outcome: Outcome) -> Run {
    let settings = Settings::with_unknown_nodes(&workload);
    let record = RunRecord {
        command: Some(HOSTILE_TEXT.to_owned()),
        ..RunRecord::default()
    };
    let plan = Plan::new(Arc::new(workload), settings, Seed(0));
    PendingRun::new(&plan, String::new())
        .with_record(record)
        .check(outcome)
}

/// A temporary directory with the report files of a run.
pub(super) struct Reports {
    directory: tempfile::TempDir,
    pub results: Results,
    /// The problems that occurred while the report files were written.
    pub warnings: Vec<String>,
}

impl Reports {
    pub(super) fn from_run(run: &Run) -> Reports {
        Reports::of(run.clone())
    }

    /// Checks `history` and writes its report files.
    pub(super) fn write(history: &History, workload: impl Workload + 'static) -> Reports {
        Reports::of(check(
            workload,
            Outcome::of_history(history.clone(), Vec::new()),
        ))
    }

    pub(super) fn of(mut run: Run) -> Reports {
        let directory = tempfile::tempdir().unwrap();
        run.set_description(HOSTILE_TEXT.to_owned());
        run.explain(None);
        let warnings = internal::write_pages(directory.path(), &mut run, &[]);
        let results = run.results().clone();
        Reports {
            directory,
            results,
            warnings,
        }
    }

    pub(super) fn read(&self, name: &str) -> String {
        let path = self.directory.path().join(name);
        fs::read_to_string(path).unwrap_or_else(|error| panic!("{name}: {error}"))
    }

    pub(super) fn directory(&self) -> &std::path::Path {
        self.directory.path()
    }

    /// Returns the JSON data that is embedded in the HTML file called `name`.
    pub(super) fn embedded_json(&self, name: &str) -> serde_json::Value {
        let text = decode_embedded_data(&self.read(name), "data");
        serde_json::from_str(&text).unwrap_or_else(|error| panic!("{name}: {error}"))
    }

    pub(super) fn file_size(&self, name: &str) -> u64 {
        fs::metadata(self.directory.path().join(name))
            .unwrap()
            .len()
    }
}

/// Counts the elements with the given tag name and CSS class.
pub(super) fn count_elements(svg: &Document<'_>, tag_name: &str, class: &str) -> usize {
    svg.descendants()
        .filter(|node| node.has_tag_name(tag_name))
        .filter(|node| {
            let classes = node.attribute("class").unwrap_or_default();
            classes.split(' ').any(|candidate| candidate == class)
        })
        .count()
}

pub(super) fn parse_svg(svg: &str) -> Document<'_> {
    Document::parse(svg).unwrap_or_else(|error| panic!("{error}:\n{svg:.2000}"))
}

/// Finds the `<script>` element with the given ID in `page`, and returns its decoded text. The element holds gzipped
/// data in Base64.
pub(super) fn decode_embedded_data(page: &str, id: &str) -> String {
    let opening_tag = format!("<script id=\"{id}\" type=\"application/octet-stream\">");
    let (_, rest) = page
        .split_once(&opening_tag)
        .expect("the page has such data");
    let (encoded, _) = rest.split_once("</script>").expect("the element ends");
    let mut bytes = Vec::new();
    for digits in encoded.as_bytes().chunks(4) {
        let base64_value = |digit: u8| match digit {
            b'A'..=b'Z' => digit - b'A',
            b'a'..=b'z' => digit - b'a' + 26,
            b'0'..=b'9' => digit - b'0' + 52,
            b'+' => 62,
            _ => 63,
        };
        let bits = digits.iter().fold(0u32, |bits, &digit| {
            bits << 6 | u32::from(base64_value(digit))
        });
        let byte_count = 3 - digits.iter().filter(|&&digit| digit == b'=').count();
        bytes.extend_from_slice(&bits.to_be_bytes()[1..=byte_count]);
    }
    let mut text = String::new();
    let mut decoder = flate2::read::GzDecoder::new(&bytes[..]);
    std::io::Read::read_to_string(&mut decoder, &mut text).expect("the data is gzip");
    text
}
