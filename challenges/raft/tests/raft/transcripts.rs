//! Data-driven tests. Each file in `transcripts/` is a scenario, meant to be read alongside the Raft paper. A scenario
//! is a sequence of *directives*, such as `timeout` or `propose`. Each directive is followed by its expected
//! *transcript*, which lists the records that the servers write to disk and the messages that they send.
//!
//! `REWRITE=1 cargo test -p raft transcripts` regenerates the transcripts from the current behavior. Review
//! the diff before committing it.

use std::fmt::Write;
use std::time::Duration;

use crate::cluster::{Cluster, InFlightMessage, Invariants, Op, describe_packet, describe_record};
use datadriven::{TestCase, walk};
use raft::{Appended, Config, Entry, Record, Rpc};

/// The state of a running scenario. In its methods, `i` is the index of a server.
struct Scenario {
    cluster: Cluster,
    invariants: Invariants,
    /// The links that have been cut, as `(receiver, sender)` pairs. All messages on these links are dropped.
    blocked_links: Vec<(usize, usize)>,
    /// The transcript of the current directive.
    transcript: String,
}

impl Scenario {
    fn new(size: usize, initial_voter_count: usize, message_bytes_max: usize) -> Self {
        let config = Config {
            message_bytes_max,
            ..Config::default()
        };
        Self {
            cluster: Cluster::new(size, initial_voter_count, config, 0),
            invariants: Invariants::default(),
            blocked_links: Vec::new(),
            transcript: String::new(),
        }
    }

    fn transcribe_line(&mut self, text: &str) {
        writeln!(self.transcript, "{text}").expect("writing to a string cannot fail");
    }

    /// Processes a server's output and adds it to the transcript. The output includes disk records, messages and
    /// committed entries.
    fn process_output(&mut self, i: usize) {
        let name = self.cluster.names[i].clone();
        let first_new_message = self.cluster.network.len();
        let output = self.cluster.process_output(i);
        for record in &output.records {
            self.transcribe_line(&format!("{name} {}", describe_record(record)));
        }
        if let Some(snapshot) = &output.snapshot {
            self.transcribe_line(&format!("{name} restores {}", snapshot.data));
        }
        if let Some(entry) = output.committed.last() {
            self.transcribe_line(&format!("{name} commits {}:{}", entry.index, entry.term));
        }
        for (id, index) in &output.reads {
            self.transcribe_line(&format!("{name} serves read {id} from {index} on"));
        }
        if self.cluster.servers[i].raft.is_some() && self.cluster.raft(i).is_leader() {
            let term = self.cluster.raft(i).current_term();
            if self.invariants.is_new_term(term) {
                self.transcribe_line(&format!("{name} leads term {term}"));
            }
        }
        let sent_messages = self.cluster.network[first_new_message..].to_vec();
        for message in &sent_messages {
            self.transcribe_message(message);
        }
        self.invariants.check(&self.cluster, i, &output);
    }

    fn transcribe_message(&mut self, message: &InFlightMessage) {
        let from = &self.cluster.names[message.from];
        let to = &self.cluster.names[message.to];
        let text = format!("  {from} → {to}: {}", describe_packet(&message.packet));
        self.transcribe_line(&text);
    }

    /// Returns whether a message cannot be delivered, because its link is cut or its receiver is down.
    fn is_undeliverable(&self, message: &InFlightMessage) -> bool {
        self.blocked_links.contains(&(message.to, message.from))
            || self.cluster.servers[message.to].raft.is_none()
    }

    /// Delivers messages in order until there are none left. Messages on cut links are lost.
    fn deliver_until_idle(&mut self) {
        for _ in 0..10_000 {
            if self.cluster.network.is_empty() {
                return;
            }
            let message = self.cluster.network.remove(0);
            if self.is_undeliverable(&message) {
                continue;
            }
            let to = message.to;
            self.cluster.deliver(message);
            self.process_output_unless_writing(to);
        }
        panic!("the cluster does not settle");
    }

    /// Delivers or drops the messages in transit. If the directive has a `to` or `from` argument, only messages with
    /// that receiver or sender are affected. With a `keep` argument, a copy of each affected message stays in transit.
    fn deliver_or_drop(&mut self, args: &[(String, Vec<String>)], should_deliver: bool) {
        let server_argument = |key: &str| {
            args.iter()
                .find(|(name, _)| name == key)
                .map(|(_, names)| self.cluster.index_of(&names[0]))
        };
        let to = server_argument("to");
        let from = server_argument("from");
        let network = std::mem::take(&mut self.cluster.network);
        let is_selected = |message: &InFlightMessage| {
            to.is_none_or(|to| to == message.to) && from.is_none_or(|from| from == message.from)
        };
        let (selected, others): (Vec<_>, Vec<_>) = network.into_iter().partition(is_selected);
        self.cluster.network = others;
        if args.iter().any(|(name, _)| name == "keep") {
            self.cluster.network.extend(selected.iter().cloned());
        }
        for message in selected {
            if should_deliver && !self.is_undeliverable(&message) {
                let to = message.to;
                self.cluster.deliver(message);
                self.process_output_unless_writing(to);
            }
        }
    }

    /// Processes a server's output after a delivery or a clock tick. If the server is still writing to its disk, this
    /// function only sends the messages that need not wait for that write.
    fn process_output_unless_writing(&mut self, i: usize) {
        if self.cluster.servers[i].pending_output.is_none() {
            return self.process_output(i);
        }
        let first_new_message = self.cluster.network.len();
        self.cluster.send_during_write(i);
        let sent_messages = self.cluster.network[first_new_message..].to_vec();
        for message in &sent_messages {
            self.transcribe_message(message);
        }
    }

    /// Restarts a server with a new log. `terms` lists the term of each log entry.
    fn restart_with_log(&mut self, i: usize, current_term: u64, terms: &[u64]) {
        let voted_for = None;
        let mut disk = vec![Record::Term {
            current_term,
            voted_for,
        }];
        disk.extend((1..).zip(terms).map(|(index, &term)| {
            let command = Some(Op(format!("x{index}")));
            Record::Entry(Entry {
                index,
                term,
                command,
                voters: None,
            })
        }));
        self.cluster.servers[i].disk = disk;
        self.cluster.start(i);
    }

    fn propose(&mut self, i: usize, commands: Vec<String>) {
        for command in commands {
            let op = Op(command);
            if let Err(e) = self.cluster.raft(i).propose(op.clone()) {
                let name = self.cluster.names[i].clone();
                self.transcribe_line(&format!("{name} returns {e:?}"));
                self.cluster.raft(i).forward(vec![op]);
            }
        }
    }

    fn transcribe_state(&mut self, i: usize) {
        let name = self.cluster.names[i].clone();
        let state = self.cluster.servers[i].state.join(" ");
        let Some(raft) = &self.cluster.servers[i].raft else {
            return self.transcribe_line(&format!("{name} is down"));
        };
        let log = &raft.persistent().log;
        let terms: Vec<String> = log.entries().iter().map(|e| e.term.to_string()).collect();
        let snapshot_label = match log.last_included_index() {
            0 => String::new(),
            index => format!("[snapshot up to {index}] "),
        };
        let text = format!(
            "{raft:?}; log {snapshot_label}{}; state {state}",
            terms.join(" ")
        );
        self.transcribe_line(&text);
    }

    /// Delivers all messages that are addressed to server `to`. The server begins the resulting disk write, but does
    /// not finish it.
    fn deliver_with_slow_write(&mut self, to: usize) {
        for message in std::mem::take(&mut self.cluster.network) {
            if message.to == to {
                self.cluster.deliver(message);
                self.cluster.begin_write(to);
            } else {
                self.cluster.network.push(message);
            }
        }
    }

    fn wait(&mut self, i: usize, duration: Duration) {
        if self.cluster.servers[i].pending_output.is_some() {
            // The real event loop does not call `tick` during a disk write, so only advance the time.
            self.cluster.servers[i].now += duration;
        } else {
            self.cluster.advance_clock(i, duration);
        }
        self.process_output_unless_writing(i);
    }

    fn read(&mut self, i: usize, ids: Vec<String>) {
        for id in ids {
            let id = id.parse().expect("a number");
            self.invariants.record_read(id);
            if let Err(e) = self.cluster.raft(i).read(id) {
                let name = self.cluster.names[i].clone();
                self.transcribe_line(&format!("{name} returns {e:?}"));
            }
        }
        self.process_output(i);
    }

    /// Runs the directive `add-learner`, `add-voter` or `remove-voter` on server `i`. The servers to add or remove are
    /// named in `values`.
    fn change_voters(&mut self, i: usize, directive: &str, values: &[String]) {
        for value in values {
            let id = value.as_str().into();
            let raft = self.cluster.raft(i);
            let outcome = match directive {
                "add-learner" => raft.add_learner(&id),
                "add-voter" => raft.add_voter(&id).map(drop),
                _ => raft.remove_voter(&id).map(drop),
            };
            if let Err(e) = outcome {
                let name = self.cluster.names[i].clone();
                self.transcribe_line(&format!("{name} returns {e:?}"));
            }
        }
        self.process_output(i);
    }

    fn compact(&mut self, i: usize) {
        self.cluster.compact(i);
        let name = self.cluster.names[i].clone();
        let snapshot_index = self.cluster.raft(i).persistent().log.last_included_index();
        self.transcribe_line(&format!(
            "{name} replaces its log up to {snapshot_index} by a snapshot"
        ));
        self.process_output(i);
    }

    fn isolate(&mut self, i: usize) {
        let others = (0..self.cluster.names.len()).filter(|other| *other != i);
        self.cut_links(i, others.collect());
    }

    /// Cuts the links between server `i` and each of `others`, in both directions.
    fn cut_links(&mut self, i: usize, others: Vec<usize>) {
        for other in others {
            self.blocked_links.extend([(i, other), (other, i)]);
        }
    }

    /// Runs a directive and returns its transcript. Some directives apply to the whole cluster. All others run once on
    /// each server that is named in their arguments.
    fn run(&mut self, case: &mut TestCase) -> String {
        self.transcript.clear();
        let mut args: Vec<(String, Vec<String>)> = case.args.drain().collect();
        args.sort();
        match case.directive.as_str() {
            "settle" => self.deliver_until_idle(),
            "deliver" => self.deliver_or_drop(&args, true),
            "lose" => self.deliver_or_drop(&args, false),
            "deliver-slowly" => {
                let to = args
                    .first()
                    .map(|(_, names)| self.cluster.index_of(&names[0]));
                self.deliver_with_slow_write(to.expect("the receiver is given"));
            }
            "heal" => self.blocked_links.clear(),
            "show" => {
                for i in 0..self.cluster.names.len() {
                    self.transcribe_state(i);
                }
            }
            directive => {
                for (name, values) in args {
                    let i = self.cluster.index_of(&name);
                    self.run_on_server(i, directive, values);
                }
            }
        }
        if self.transcript.is_empty() {
            self.transcribe_line("ok");
        }
        self.transcript.clone()
    }

    fn run_on_server(&mut self, i: usize, directive: &str, values: Vec<String>) {
        let numbers = || values.iter().map(|value| value.parse().expect("a number"));
        match directive {
            "log" => {
                let mut terms: Vec<u64> = numbers().collect();
                let current_term = terms.pop().expect("the current term comes last");
                self.restart_with_log(i, current_term, &terms);
            }
            "timeout" => {
                self.cluster.advance_to_deadline(i);
                self.process_output(i);
            }
            "wait" => {
                let ms = numbers().next().expect("milliseconds are given");
                self.wait(i, Duration::from_millis(ms));
            }
            "propose" => {
                self.propose(i, values);
                self.process_output(i);
            }
            "propose-slowly" => {
                self.propose(i, values);
                self.cluster.begin_write(i);
            }
            "finish-write" => self.process_output(i),
            "read" => self.read(i, values),
            // `false` means that an unfinished write is lost.
            "crash" => self.cluster.crash(i, false),
            "start" => {
                self.cluster.start(i);
                self.process_output(i);
            }
            "compact" => self.compact(i),
            "add-learner" | "add-voter" | "remove-voter" => {
                self.change_voters(i, directive, &values);
            }
            "isolate" => self.isolate(i),
            "cut" => {
                let others: Vec<usize> = values
                    .iter()
                    .map(|name| self.cluster.index_of(name))
                    .collect();
                self.cut_links(i, others);
            }
            other => panic!("there is no directive {other}"),
        }
    }
}

#[test]
fn transcripts_match_behavior() {
    walk("tests/transcripts", |file| {
        let mut scenario = None;
        file.run(|case| -> String {
            if case.directive == "cluster" {
                let mut take_number = |name: &str, default: usize| {
                    let value = case.args.remove(name);
                    value.map_or(default, |value| value[0].parse().expect("a number"))
                };
                let size = take_number("servers", 3);
                let message_bytes_max = take_number("message_bytes", 65_536);
                let initial_voter_count = take_number("voters", size);
                scenario = Some(Scenario::new(size, initial_voter_count, message_bytes_max));
                return "ok\n".to_owned();
            }
            let scenario = scenario.as_mut().expect("a scenario begins with a cluster");
            scenario.run(case)
        });
    });
}

#[test]
fn packet_round_trips_through_json() {
    let outcome = Appended::Conflict {
        prev_log_index: 5,
        term: Some(4),
        index: 3,
    };
    let packet = raft::Packet {
        term: 6,
        rpc: Rpc::<Op>::AppendEntriesReply { outcome, round: 0 },
    };
    let json = serde_json::to_string(&packet).expect("messages can be serialized");
    let decoded: raft::Packet<Op> =
        serde_json::from_str(&json).expect("messages can be deserialized");
    assert_eq!(decoded, packet);
}
