//! Tests the recovery check as it behaves in real time. The nodes are simulated, but their host claims otherwise.

use std::collections::BTreeMap;

use eddy_harness::ending::Ending;
use eddy_harness::host::{Event, Host, NodeFactory, SimulatedHost};
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, secs};
use eddy_harness::workload::TxnRwRegister;
use glomers::prelude::*;

struct SeemsRealTime(SimulatedHost);

impl Host for SeemsRealTime {
    fn is_real_time(&self) -> bool {
        true
    }

    fn now(&self) -> Duration {
        self.0.now()
    }

    fn start(&mut self, node: usize) -> anyhow::Result<()> {
        self.0.start(node)
    }

    fn deliver(&mut self, node: usize, line: Vec<u8>) {
        self.0.deliver(node, line);
    }

    fn wait(&mut self, until: Option<Duration>) -> anyhow::Result<Event> {
        self.0.wait(until)
    }

    fn kill(&mut self, node: usize) -> anyhow::Result<()> {
        self.0.kill(node)
    }

    fn pause(&mut self, node: usize) -> anyhow::Result<()> {
        self.0.pause(node)
    }

    fn resume(&mut self, node: usize) -> anyhow::Result<()> {
        self.0.resume(node)
    }
}

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    Txn {
        txn: Vec<(String, u64, Option<u64>)>,
    },
    Merge {
        values: Vec<(u64, u64)>,
    },
}

/// Registers that are replicated at an interval. The higher of two values wins.
struct Registers {
    interval: Duration,
    values: RefCell<BTreeMap<u64, u64>>,
}

impl Node for Registers {
    type Request = Request;
    type Reply = Value;

    async fn handle(&self, request: Request, _: &Context) -> Result<Value> {
        let mut own_values = self.values.borrow_mut();
        match request {
            Request::Txn { mut txn } => {
                for (_, key, value) in &mut txn {
                    own_values.extend(value.map(|value| (*key, value)));
                    *value = own_values.get(key).copied();
                }
                Ok(json!({ "type": "txn_ok", "txn": txn }))
            }
            Request::Merge { values } => {
                for (key, value) in values {
                    let own_value = own_values.entry(key).or_default();
                    *own_value = value.max(*own_value);
                }
                Ok(Value::Null)
            }
        }
    }

    async fn background(&self, cx: &Context) {
        loop {
            cx.sleep(self.interval).await;
            let values = Vec::from_iter(self.values.borrow().clone());
            let message = Request::Merge { values };
            for peer in cx.peers() {
                cx.send(peer, &message);
            }
        }
    }
}

fn run_with_interval(interval: Duration) -> Run {
    let factory = NodeFactory::new(move |_: &Context| Registers {
        interval,
        values: RefCell::default(),
    });
    let names = ["n0", "n1"].map(str::to_owned);
    let mut host = SeemsRealTime(SimulatedHost::new(factory, &names, Seed(1)).unwrap());
    let load = Load::of(TxnRwRegister).consistency_model("read-uncommitted");
    let run = Simulation::new(1).check_convergence().run_on_async_host(
        names.len(),
        &mut host,
        load.rate(30.0).time_limit(secs(10)),
    );
    // The host blocks on a runtime of its own, and is never pending.
    let mut cx = std::task::Context::from_waker(std::task::Waker::noop());
    match std::pin::pin!(run).poll(&mut cx) {
        std::task::Poll::Ready(run) => run,
        std::task::Poll::Pending => panic!("the host is pending"),
    }
}

#[test]
fn slow_replication_passes_and_missing_replication_fails() {
    for seconds in [15, 40] {
        run_with_interval(secs(seconds)).assert_passed();
    }
    assert_eq!(run_with_interval(secs(100_000)).ending(), Ending::Stuck);
}
