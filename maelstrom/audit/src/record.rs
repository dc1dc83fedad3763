//! Reads the files of a stored run.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::read_to_string;
use std::path::Path;

use eddy_harness::simulation::Run;
use flate2::read::GzDecoder;
use serde_json::Value as Json;

use super::items;

/// A message. Times are in microseconds since the history began.
pub struct Message {
    pub id: u64,
    /// The endpoint that wrote the message.
    pub(crate) src: String,
    /// Whether the message names another sender.
    pub(crate) is_relayed: bool,
    pub(crate) dest: String,
    pub(crate) body: Json,
    pub sent: i64,
    pub received: Option<i64>,
    /// The numbers of the record's lines with the sending and with the first arrival.
    pub(crate) sent_line: usize,
    pub(crate) received_line: Option<usize>,
    /// The network may deliver a message twice.
    pub(crate) arrivals: usize,
    /// The history index of the invocation, if this is a client's request.
    pub(crate) operation: Option<u64>,
    reply: Option<u64>,
}

pub struct Record {
    pub results: Json,
    pub(crate) history: Vec<Json>,
    /// The nodes' log lines.
    pub(crate) log: String,
    /// The first line of the recovery check's file, or `null`.
    pub(crate) recovery: Json,
    /// The messages of all phases, by ID.
    pub messages: BTreeMap<u64, Message>,
}

impl Record {
    /// Stores a run, and reads its files.
    pub fn of(run: &Run) -> Record {
        let root = tempfile::tempdir().unwrap();
        Record::read(run.write_report(root.path()).unwrap().parent().unwrap())
    }

    pub fn read(directory: &Path) -> Record {
        let read = |name| fs::read_to_string(directory.join(name)).expect(name);
        let parse = |text: &str| text.parse::<Json>().unwrap();
        let recovery = File::open(directory.join("recovery.jsonl.gz"))
            .map_or(String::new(), |file| {
                read_to_string(GzDecoder::new(file)).unwrap()
            });
        let lines: Vec<Json> = read("messages.jsonl")
            .lines()
            .chain(recovery.lines().skip(1))
            .map(parse)
            .collect();
        Record {
            results: parse(&read("results.json")),
            history: read("history.jsonl").lines().map(parse).collect(),
            recovery: recovery.lines().next().map_or_default(parse),
            messages: messages(lines),
            log: fs::read_to_string(directory.join("logs.jsonl")).unwrap_or_default(),
        }
    }

    /// Returns the time at which the last phase ended.
    pub(crate) fn end(&self) -> i64 {
        let last_entry = || Some(self.history.last()?["time"].as_i64()? / 1000);
        self.recovery["ended-us"]
            .as_i64()
            .max(last_entry())
            .unwrap_or(0)
    }

    pub(crate) fn reply(&self, request: &Message) -> Option<&Message> {
        self.messages.get(&request.reply?)
    }

    /// Returns the history index of the invocation of the operation that an event cites.
    pub(crate) fn invocation(&self, event: &Json) -> Option<u64> {
        let entries = self.history.get(..=event["operation"].as_u64()? as usize)?;
        let process = &entries.last()?["process"];
        let index = entries
            .iter()
            .rposition(|entry| entry["process"] == *process && entry["type"] == "invoke");
        Some(index? as u64)
    }

    /// Returns whether an event cites a record that exists, and gives one of that record's times.
    pub(crate) fn has_event(&self, event: &Json) -> bool {
        let is_then = |micros: i64| {
            (micros.max(0) as f64 - event["time-ms"].as_f64().unwrap() * 1e3).abs() < 2.0
        };
        if let Some(id) = event["message"].as_u64() {
            return self.messages.get(&id).is_some_and(|message| {
                is_then(message.sent) || message.received.is_some_and(is_then)
            });
        }
        let index = event["operation"]
            .as_u64()
            .or(event["fault"].as_u64())
            .unwrap() as usize;
        let Some(entry) = self.history.get(index) else {
            let outage = items(&self.recovery["faults"]).get(index - self.history.len());
            return outage.is_some_and(|outage| is_then(outage["at-us"].as_i64().unwrap()));
        };
        // The previous entry of the process is the invocation.
        (entry["process"] == "nemesis") == event["fault"].is_u64()
            && self.history[..=index]
                .iter()
                .rev()
                .filter(|other| other["process"] == entry["process"])
                .take(2)
                .any(|other| is_then(other["time"].as_i64().unwrap() / 1000))
    }
}

fn messages(lines: Vec<Json>) -> BTreeMap<u64, Message> {
    let origin = lines
        .iter()
        .find_map(|line| line["origin"].as_i64())
        .unwrap_or(0);
    let mut messages: BTreeMap<u64, Message> = BTreeMap::new();
    let mut requests: BTreeMap<_, Vec<u64>> = BTreeMap::new();
    for (number, mut line) in lines.into_iter().filter(Json::is_array).enumerate() {
        let at = line[0].as_i64().unwrap() - origin;
        let id = line[1].as_u64().unwrap();
        if items(&line).len() == 2 {
            let message = messages.get_mut(&id).unwrap();
            message.received.get_or_insert(at);
            message.received_line.get_or_insert(number);
            message.arrivals += 1;
        } else if items(&line).len() >= 6 {
            let [name, dest] = [2, 3].map(|at| line[at].as_str().unwrap().to_owned());
            let body = line[5].take();
            let is_relayed = line[6].is_string();
            let src = line[6].as_str().unwrap_or(&name).to_owned();
            let answered = body["in_reply_to"]
                .as_u64()
                .and_then(|msg_id| requests.get(&(dest.clone(), msg_id)));
            for request in answered.into_iter().flatten() {
                messages.get_mut(request).unwrap().reply.get_or_insert(id);
            }
            if let Some(msg_id) = body["msg_id"].as_u64() {
                // One reply answers a request and its relayed copies.
                let copies = requests.entry((name, msg_id)).or_default();
                if !is_relayed {
                    copies.clear();
                }
                copies.push(id);
            }
            messages.insert(
                id,
                Message {
                    id,
                    src,
                    is_relayed,
                    dest,
                    body,
                    sent: at,
                    received: None,
                    sent_line: number,
                    received_line: None,
                    arrivals: 0,
                    operation: line[4].as_u64(),
                    reply: None,
                },
            );
        }
    }
    messages
}

impl Message {
    pub fn is(&self, kind: &str) -> bool {
        self.body["type"] == kind
    }

    pub(crate) fn is_from_client(&self) -> bool {
        self.src.starts_with('c')
    }

    pub(crate) fn is_to_service(&self) -> bool {
        self.dest.ends_with("-kv")
    }

    pub(crate) fn is_request(&self) -> bool {
        self.body["in_reply_to"].is_null()
    }

    pub fn goes(&self, src: &str, dest: &str) -> bool {
        self.src == src && self.dest == dest
    }

    /// Returns the body without its IDs.
    pub(crate) fn content(&self) -> Json {
        let mut fields = self.body.as_object().unwrap().clone();
        fields.retain(|name, _| name != "msg_id" && name != "in_reply_to");
        fields.into()
    }
}

/// Returns the key and the value of each write that a client requests.
pub(crate) fn writes(request: &Message) -> Vec<[&Json; 2]> {
    let body = &request.body;
    let steps = items(&body["txn"]).iter().filter(|step| step[0] != "r");
    ["value", "to", "msg", "element", "message"]
        .into_iter()
        .filter_map(|field| Some([&body["key"], body.get(field)?]))
        .chain(steps.map(|step| [&step[1], &step[2]]))
        .collect()
}
