//! Measures echo throughput over pipes, for this runtime and others.

use std::io::{BufRead, BufReader, Read, Write};
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use serde::Deserialize;

use crate::metrics::{Table, Target, median, milliseconds, per_second};
use crate::program;

const INIT: &str = r#"{"id":0,"src":"c0","dest":"n1","body":{"type":"init","node_id":"n1","node_ids":["n1"],"msg_id":1}}"#;

/// The number of process starts per round.
const STARTS: usize = 20;

/// An echo node under measurement.
struct Contender {
    name: &'static str,
    path: &'static str,
    /// Whether replies must keep the order of requests.
    in_order: bool,
    rates: Vec<f64>,
}

/// Measures echo and adds its rows to the table.
///
/// # Errors
///
/// Returns an error if a node is missing or sends wrong replies.
pub fn measure(table: &mut Table, rounds: u32, requests: usize) -> Result<()> {
    let contender = |name, path, in_order| Contender {
        name,
        path,
        in_order,
        rates: Vec::new(),
    };
    let mut contenders = [
        contender("this runtime", "echo", true),
        contender("a bare loop over serde_json", "bare-echo", true),
        // This runtime handles every request in a separate task, so replies may be reordered.
        contender(
            "the crate maelstrom-node",
            "../peer/release/peer-echo",
            false,
        ),
    ];
    let input = requests_of_about_100_bytes(requests);
    let mut startup_times = Vec::new();
    for _ in 0..rounds {
        for contender in &mut contenders {
            let time = exchange(contender, &input, requests)
                .with_context(|| format!("echo by {}", contender.name))?;
            contender.rates.push(per_second(requests as u64, time));
        }
        for _ in 0..STARTS {
            startup_times.push(milliseconds(startup_time("echo")?));
        }
    }
    for contender in &contenders {
        let label = format!("echo through pipes: {}", contender.name);
        table.row(&label, "replies/s", &contender.rates, Target::None);
    }
    let [ours, bare, peer] = contenders.map(|contender| median(&contender.rates));
    table.row(
        "  this runtime, relative to the bare loop",
        "×",
        &[ours / bare],
        Target::AtLeast(0.6),
    );
    table.row(
        "  this runtime, relative to maelstrom-node",
        "×",
        &[ours / peer],
        Target::AtLeast(10.0),
    );
    table.row(
        "from process start to init_ok",
        "ms",
        &startup_times,
        Target::None,
    );
    Ok(())
}

fn requests_of_about_100_bytes(count: usize) -> Vec<u8> {
    let mut input = Vec::with_capacity(count * 104);
    // Starts at 1 because some runtimes treat a msg_id of 0 as missing.
    for id in 1..=count {
        writeln!(
            input,
            r#"{{"id":{id},"src":"c2","dest":"n1","body":{{"type":"echo","echo":"Please echo {id:07}","msg_id":{id}}}}}"#
        )
        .expect("writing to memory cannot fail");
    }
    input
}

fn spawn(path: &str) -> Result<Child> {
    let program = program(path)?;
    Command::new(&program)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .with_context(|| format!("starting {}", program.display()))
}

/// Returns the time from the first request to the last reply.
///
/// Replies are verified afterward, so that verification does not slow down the node under measurement.
fn exchange(contender: &Contender, input: &[u8], requests: usize) -> Result<Duration> {
    let mut child = spawn(contender.path)?;
    let mut stdin = child.stdin.take().context("stdin was piped")?;
    let mut stdout = BufReader::new(child.stdout.take().context("stdout was piped")?);
    writeln!(stdin, "{INIT}")?;
    let mut init_ok = String::new();
    stdout.read_line(&mut init_ok)?;
    ensure!(
        init_ok.contains("init_ok"),
        "unexpected reply to init: {init_ok}"
    );

    let mut output = Vec::with_capacity(input.len() + input.len() / 4);
    let begin = Instant::now();
    let written = thread::scope(|scope| {
        let writer = scope.spawn(move || stdin.write_all(input));
        read_lines(&mut stdout, &mut output, requests)?;
        writer.join().expect("writing does not panic")
    });
    let time = begin.elapsed();
    written?;
    ensure!(child.wait()?.success(), "the node exited with an error");
    verify(&output, requests, contender.in_order)?;
    Ok(time)
}

fn read_lines(pipe: &mut impl Read, output: &mut Vec<u8>, count: usize) -> std::io::Result<()> {
    let mut chunk = vec![0; 1 << 16];
    let mut lines = 0;
    while lines < count {
        let length = pipe.read(&mut chunk)?;
        if length == 0 {
            break;
        }
        let chunk = &chunk[..length];
        lines += chunk.iter().filter(|byte| **byte == b'\n').count();
        output.extend_from_slice(chunk);
    }
    Ok(())
}

/// Checks that every request has exactly one correct reply. If `in_order` is set, also checks the
/// order of the replies.
fn verify(output: &[u8], requests: usize, in_order: bool) -> Result<()> {
    #[derive(Deserialize)]
    struct Message<'a> {
        src: &'a str,
        dest: &'a str,
        #[serde(borrow)]
        body: Body<'a>,
    }
    #[derive(Deserialize)]
    struct Body<'a> {
        #[serde(rename = "type")]
        kind: &'a str,
        in_reply_to: usize,
        echo: &'a str,
    }
    let text = std::str::from_utf8(output)?;
    let mut answered = vec![false; requests + 1];
    answered[0] = true;
    for (position, line) in (1..).zip(text.lines()) {
        let Message { src, dest, body } =
            serde_json::from_str(line).with_context(|| format!("not a message: {line}"))?;
        let id = body.in_reply_to;
        let is_correct = (src, dest, body.kind) == ("n1", "c2", "echo_ok")
            && body.echo == format!("Please echo {id:07}");
        ensure!(is_correct, "wrong reply: {line}");
        ensure!(
            !in_order || position == id,
            "reply {id} is at position {position}"
        );
        match answered.get_mut(id) {
            Some(answered) if !*answered => *answered = true,
            _ => bail!("duplicate reply: {line}"),
        }
    }
    let unanswered = answered.iter().filter(|answered| !**answered).count();
    ensure!(unanswered == 0, "{unanswered} requests without a reply");
    Ok(())
}

/// Returns the time from the start of a process to its `init_ok`.
fn startup_time(path: &str) -> Result<Duration> {
    let begin = Instant::now();
    let mut child = spawn(path)?;
    let mut stdin = child.stdin.take().context("stdin was piped")?;
    let mut stdout = BufReader::new(child.stdout.take().context("stdout was piped")?);
    writeln!(stdin, "{INIT}")?;
    let mut init_ok = String::new();
    stdout.read_line(&mut init_ok)?;
    let time = begin.elapsed();
    ensure!(
        init_ok.contains("init_ok"),
        "unexpected reply to init: {init_ok}"
    );
    drop(stdin);
    child.wait()?;
    Ok(time)
}
