//! Measures a node's memory use twice: after 1,000 orders, and after 1,000,000 orders. In both cases, 1,000 orders are
//! *active*, which means that the node has recently received a request for them. All other orders are *idle*, and the
//! node moves them from memory to an archive on disk.
//!
//! This program starts the release build of `orders` as a single-node cluster that writes to a real disk. To run it,
//! use `cargo build --release -p orders && cargo run --release -p orders --example idle`. An optional argument sets the
//! number of orders for the second measurement.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, BufRead, BufReader, BufWriter, Write, stdout};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::thread::sleep;
use std::time::Duration;

use serde_json::{Value, json};

/// The number of orders that this program keeps active. It does so by resending their requests.
const ACTIVE_ORDERS: u64 = 1000;

/// The maximum number of requests in flight.
const MAX_IN_FLIGHT: usize = 200;

/// The value of the node's `--idle` option. An order becomes idle after this many seconds without a request. Thousands
/// of new orders arrive per second, so a longer time would leave far more than 1,000 orders active.
const IDLE_SECS: &str = "0.2";

/// The wait before a measurement, in seconds. During the wait, this program sends requests only for the active orders.
/// The wait must be longer than `IDLE_SECS`, so that all other orders become idle.
const SETTLE_SECS: u64 = 10;

/// A node process, with its stdin and stdout.
struct Node {
    process: Child,
    input: BufWriter<ChildStdin>,
    output: BufReader<ChildStdout>,
    next_msg_id: u64,
}

impl Node {
    fn start(data_dir: &Path) -> io::Result<Self> {
        let example_path = std::env::current_exe()?;
        let release_dir = example_path.parent().and_then(Path::parent);
        let binary = release_dir
            .expect("examples are in target/release")
            .join("orders");
        let mut process = Command::new(binary)
            .arg("--data-dir")
            .arg(data_dir)
            .args(["--idle", IDLE_SECS])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()?;
        let input = process.stdin.take();
        let output = process.stdout.take();
        let mut node = Self {
            process,
            input: BufWriter::new(input.expect("a pipe")),
            output: BufReader::new(output.expect("a pipe")),
            next_msg_id: 0,
        };
        let init = json!({"type": "init", "node_id": "n0", "node_ids": ["n0"]});
        node.call_all([init])?;
        Ok(node)
    }

    /// Sends requests and waits for all replies, which are returned in the order of the requests.
    fn call_all(&mut self, requests: impl IntoIterator<Item = Value>) -> io::Result<Vec<Value>> {
        let first_msg_id = self.next_msg_id;
        for mut body in requests {
            body["msg_id"] = self.next_msg_id.into();
            self.next_msg_id += 1;
            let message = json!({"src": "c1", "dest": "n0", "body": body});
            writeln!(self.input, "{message}")?;
        }
        self.input.flush()?;
        let mut replies = BTreeMap::new();
        while (replies.len() as u64) < self.next_msg_id - first_msg_id {
            let mut line = String::new();
            if self.output.read_line(&mut line)? == 0 {
                return Err(io::Error::other("the node has exited"));
            }
            let mut message: Value = serde_json::from_str(&line)?;
            let body = message["body"].take();
            let msg_id = body["in_reply_to"].as_u64();
            replies.insert(msg_id.expect("replies name their request"), body);
        }
        Ok(replies.into_values().collect())
    }

    /// Places the orders with the given numbers. A request may time out on a busy machine, so each order is retried
    /// until it is accepted.
    fn place_orders(&mut self, orders: impl Iterator<Item = u64>) -> io::Result<()> {
        let orders = Vec::from_iter(orders);
        for batch in orders.chunks(MAX_IN_FLIGHT) {
            let mut pending = batch.to_vec();
            while !pending.is_empty() {
                let replies = self.call_all(pending.iter().map(|number| order_request(*number)))?;
                assert!(
                    replies.iter().all(|reply| reply["status"] != "rejected"),
                    "{replies:?}"
                );
                let results = pending.into_iter().zip(replies);
                let failed = results.filter(|(_, reply)| reply["status"] != "accepted");
                pending = failed.map(|(order, _)| order).collect();
            }
        }
        Ok(())
    }

    /// Returns the field `name` from `/proc/<pid>/status`, in MiB.
    fn memory_mib(&self, name: &str) -> io::Result<f64> {
        let status = fs::read_to_string(format!("/proc/{}/status", self.process.id()))?;
        let line = status.lines().find_map(|line| line.strip_prefix(name));
        let kilobytes = line.and_then(|line| line.split_whitespace().nth(1)?.parse::<f64>().ok());
        Ok(kilobytes.expect("Linux reports it") / 1024.0)
    }
}

/// Returns the request that places order `number`. There are ten products, and each order asks for one, two or three of
/// them (one unit each).
fn order_request(number: u64) -> Value {
    let products = (0..=number % 3).map(|i| format!("p{}", (number + 3 * i) % 10));
    let lines = products.map(|product| json!([product, 1]));
    json!({"type": "order", "order": format!("o{number}"), "lines": Vec::from_iter(lines)})
}

fn directory_size(dir: &Path) -> io::Result<u64> {
    let mut bytes = 0;
    for entry in fs::read_dir(dir)? {
        bytes += entry?.metadata()?.len();
    }
    Ok(bytes)
}

/// Places `count` orders, waits until only `ACTIVE_ORDERS` of them are active, and prints the measurements as a table
/// row. Returns the resident memory in MiB.
fn measure(count: u64, data_dir: &Path) -> io::Result<f64> {
    let mut node = Node::start(data_dir)?;
    let restock = |product: u64| {
        json!({
            "type": "restock",
            "restock": format!("r{product}"),
            "product": format!("p{product}"),
            "quantity": 1_000_000_000,
        })
    };
    node.call_all((0..10).map(restock))?;
    node.place_orders(0..count)?;
    let active_orders = count - ACTIVE_ORDERS..count;
    for _ in 0..SETTLE_SECS {
        node.place_orders(active_orders.clone())?;
        sleep(Duration::from_secs(1));
    }
    let resident_mib = node.memory_mib("VmRSS")?;
    // Retry a sample of the orders. The node must restore the idle orders from its archive, and must not sell their
    // products a second time.
    let sample_stride = (count / ACTIVE_ORDERS) as usize;
    node.place_orders((0..count).step_by(sample_stride))?;
    let requests =
        (0..10).map(|product| json!({"type": "statistics", "product": format!("p{product}")}));
    let statistics = node.call_all(requests)?;
    let sold: u64 = statistics
        .iter()
        .filter_map(|reply| reply["sold"].as_u64())
        .sum();
    assert_eq!(sold, (0..count).map(|number| 1 + number % 3).sum::<u64>());
    writeln!(
        stdout(),
        "| {count} | {resident_mib:.1} | {:.1} | {:.1} |",
        node.memory_mib("VmHWM")?,
        directory_size(&data_dir.join("n0"))? as f64 / 1024.0 / 1024.0
    )?;
    drop(node.input);
    node.process.wait()?;
    Ok(resident_mib)
}

fn main() -> io::Result<()> {
    let argument = std::env::args().nth(1);
    let order_count = argument.map_or(1_000_000, |text| text.parse().expect("a number of orders"));
    writeln!(
        stdout(),
        "| orders made | MiB of memory | most | MiB on disk |\n|---|---|---|---|"
    )?;
    let temp_dir = std::env::temp_dir().join(format!("orders-idle-{}", std::process::id()));
    let measure_in_own_dir = |count: u64| {
        let data_dir: PathBuf = temp_dir.join(count.to_string());
        fs::create_dir_all(&data_dir)?;
        measure(count, &data_dir)
    };
    let outcome = measure_in_own_dir(ACTIVE_ORDERS)
        .and_then(|baseline_mib| Ok((baseline_mib, measure_in_own_dir(order_count)?)));
    fs::remove_dir_all(&temp_dir)?;
    let (baseline_mib, final_mib) = outcome?;
    writeln!(
        stdout(),
        "\n{:.2} times the memory",
        final_mib / baseline_mib
    )
}
