//! Measures the memory used per *pending call*, which is an RPC that is waiting for its reply. Also compares a long
//! simulation with a short one, to show whether peak memory grows with the length of a run.

use std::fs;
use std::io;
use std::rc::Rc;
use std::str::FromStr;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use bench::Chatter;
use eddy::simulation::{Load, Simulation};
use eddy::workload;
use glomers::prelude::{Context, Deserialize, Node, Value};
use glomers::{Link, Seams};
use serde_json::json;
use tokio::runtime::Builder;
use tokio::sync::{mpsc, oneshot};

use crate::current_exe_command;
use crate::metrics::{Goal, Table};

/// The number of concurrent calls.
const PENDING_CALLS: u32 = 200_000;

/// The number of nodes in the simulations.
const NODES: u64 = 25;

/// The total number of messages per millisecond of virtual time. In each millisecond, every node sends one message to
/// every other node.
const MESSAGES_PER_MS: u64 = NODES * (NODES - 1);

/// The approximate number of client operations in a simulation. Long and short runs use the same number, so that their
/// histories have the same size.
const OPERATIONS: f64 = 200.0;

/// A memory metric. Each metric is measured in its own process, so that other benchmarks do not affect the result.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum IsolatedMetric {
    /// Bytes per pending call.
    PendingCalls,
    /// The peak memory of a simulation, in MiB. The simulation runs until the nodes have sent a given number of
    /// messages.
    SimulationPeak,
}

impl FromStr for IsolatedMetric {
    type Err = String;

    fn from_str(name: &str) -> Result<IsolatedMetric, String> {
        [IsolatedMetric::PendingCalls, IsolatedMetric::SimulationPeak]
            .into_iter()
            .find(|metric| metric.name() == name)
            .ok_or_else(|| format!("unknown metric {name}"))
    }
}

impl IsolatedMetric {
    fn name(self) -> &'static str {
        match self {
            IsolatedMetric::PendingCalls => "pending-calls",
            IsolatedMetric::SimulationPeak => "long-simulation",
        }
    }

    /// Measures the metric in this process. `message_count` is the number of messages to simulate, and matters only for
    /// `SimulationPeak`.
    pub(crate) fn measure(self, message_count: u64) -> Result<f64> {
        match self {
            IsolatedMetric::PendingCalls => bytes_per_pending_call(),
            IsolatedMetric::SimulationPeak => simulation_peak_mib(message_count),
        }
    }

    /// Measures the metric in a child process.
    fn measure_in_child(self, message_count: u64) -> Result<f64> {
        let mut command = current_exe_command()?;
        command.args([
            "--alone",
            self.name(),
            "--messages",
            &message_count.to_string(),
        ]);
        let output = command.output().context("restarting this program")?;
        let stderr = String::from_utf8_lossy(&output.stderr);
        ensure!(output.status.success(), "{}: {stderr}", self.name());
        let stdout = String::from_utf8(output.stdout)?;
        stdout
            .trim()
            .parse()
            .context("parsing the output of the child process")
    }
}

/// Measures memory use and adds the results to the table. `message_count` is the number of messages in the long
/// simulation. On systems other than Linux, this function only prints a note.
///
/// # Errors
///
/// Returns an error if a child process fails, or `/proc/self/status` cannot be read.
pub(crate) fn measure(table: &mut Table, message_count: u64) -> Result<()> {
    if !cfg!(target_os = "linux") {
        println!("memory: skipped, because it needs /proc on Linux");
        return Ok(());
    }
    let bytes = IsolatedMetric::PendingCalls.measure_in_child(message_count)?;
    let label = "memory per pending call, each in its own task";
    table.add_row(label, "bytes", &[bytes], Goal::None);
    let short_run_mib = IsolatedMetric::SimulationPeak.measure_in_child(message_count / 10)?;
    let long_run_mib = IsolatedMetric::SimulationPeak.measure_in_child(message_count)?;
    let label = format!("peak memory of a simulation of {message_count} messages");
    table.add_row(&label, "MiB", &[long_run_mib], Goal::None);
    let label = "  relative to one with a tenth of the messages";
    table.add_row(
        label,
        "×",
        &[long_run_mib / short_run_mib],
        Goal::AtMost(1.2),
    );
    Ok(())
}

/// Returns the value of a field of `/proc/self/status`, such as `VmRSS`, in bytes.
pub(crate) fn proc_status_bytes(field: &str) -> Result<u64> {
    let status = fs::read_to_string("/proc/self/status")
        .context("reading /proc/self/status, which needs Linux")?;
    let kib: u64 = status
        .lines()
        .find_map(|line| line.strip_prefix(field))
        .and_then(|line| line.trim_matches([':', '\t', ' ']).split(' ').next())
        .context("missing field in /proc/self/status")?
        .trim()
        .parse()?;
    Ok(kib * 1024)
}

fn simulation_peak_mib(message_count: u64) -> Result<f64> {
    // A run ends after its last client operation, which can be somewhat before the time limit. Add 5% to the limit, so
    // that the nodes still have time to send all the messages.
    let duration = Duration::from_millis(message_count.div_ceil(MESSAGES_PER_MS)).mul_f64(1.05);
    let rate = OPERATIONS / duration.as_secs_f64();
    // Once per `interval`, a `Chatter` node sends messages to other nodes. `receivers` is the number of those nodes.
    let run = Simulation::new(1)
        .nodes(NODES as usize, |_: &Context| Chatter {
            interval: Duration::from_millis(1),
            receivers: NODES as usize - 1,
        })
        .run(Load::of(workload::Echo).rate(rate).time_limit(duration));
    if let Some(failure) = run.failure() {
        bail!("the simulation aborted: {failure:#}");
    }
    let sent = run.journal().servers.sent;
    ensure!(sent >= message_count, "only {sent} messages");
    Ok(proc_status_bytes("VmHWM")? as f64 / f64::from(1 << 20))
}

fn bytes_per_pending_call() -> Result<f64> {
    let runtime = Builder::new_current_thread()
        .enable_time()
        .build_local(Default::default())?;
    runtime.block_on(async {
        let (inbound_sender, inbound) = mpsc::unbounded_channel();
        let body = json!({"type": "init", "node_id": "n1", "node_ids": ["n1", "n2"]});
        let init = json!({"src": "c0", "dest": "n1", "body": body});
        inbound_sender.send(init.to_string().into_bytes())?;
        let link = Link {
            inbound,
            outbound: Box::new(io::sink()),
        };
        // `Seams` holds the node's clock, seed and logger. Discard the log.
        let seams = Seams {
            log: Rc::new(|_| {}),
            ..Seams::simulated(1)
        };
        let (result_sender, result_receiver) = oneshot::channel();
        let caller = Caller {
            result_sender: Some(result_sender).into(),
        };
        let node = tokio::task::spawn_local(glomers::serve(link, seams, |_| caller));
        let result = result_receiver.await.context("the node stopped early")?;
        node.abort();
        result
    })
}

/// A node whose calls never get a reply. It reports the memory per pending call through `result_sender`.
struct Caller {
    result_sender: std::cell::RefCell<Option<oneshot::Sender<Result<f64>>>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum Request {
    /// A placeholder, because this node receives no requests.
    Nothing,
}

impl Node for Caller {
    type Request = Request;
    type Reply = ();

    async fn handle(&self, Request::Nothing: Request, _: &Context) -> glomers::Result<()> {
        Ok(())
    }

    async fn background(&self, cx: &Context) {
        let rss_before = proc_status_bytes("VmRSS");
        for n in 0..PENDING_CALLS {
            let task_cx = cx.clone();
            cx.spawn(async move {
                let request = json!({"type": "question"});
                let hour = Duration::from_hours(1);
                let reply = task_cx.call_within::<Value>(hour, "n2", &request).await;
                task_cx.log(&format!("unexpected reply: {reply:?}"));
            });
            if n % 1000 == 0 {
                // Yield so that the node can write out the queued requests. Otherwise its output buffer would count
                // toward the memory per call.
                tokio::task::yield_now().await;
            }
        }
        tokio::time::sleep(Duration::from_millis(1)).await;
        let bytes_per_call =
            || Ok((proc_status_bytes("VmRSS")? - rss_before?) as f64 / f64::from(PENDING_CALLS));
        if let Some(result_sender) = self.result_sender.take() {
            // Ignore a send error, which only means that the measurement was aborted.
            let _ = result_sender.send(bytes_per_call());
        }
    }
}
