//! Link faults other than partitions: loss, duplication, delays and latency spikes.

use std::time::Duration;

use super::{Fault, FaultContext, FaultRecord, named_faults};
use crate::edn::Value;
use crate::net::{FaultId, LinkFault};

named_faults! { AllLinks:
    /// Loses messages between nodes.
    Loss,
    /// Delivers messages between nodes twice.
    Duplication,
    /// Delays some messages between nodes, so that later ones overtake them.
    Delays,
    /// Makes all links between nodes slower.
    LatencySpike,
}

impl Loss {
    /// Loses each message with this probability.
    pub fn of(probability: f64) -> Loss {
        Loss(AllLinks::new(LinkFault::Loss(probability)))
    }
}

impl Duplication {
    /// Duplicates each message with this probability. The duplicate arrives up to 50 ms later.
    pub fn of(probability: f64) -> Duplication {
        Duplication(AllLinks::new(LinkFault::Duplication(probability)))
    }
}

impl Delays {
    /// Delays each message with this probability, by up to `max`.
    pub fn of(probability: f64, max: Duration) -> Delays {
        Delays(AllLinks::new(LinkFault::Delay { probability, max }))
    }
}

impl LatencySpike {
    /// Multiplies latencies by `factor`.
    pub fn times(factor: u32) -> LatencySpike {
        LatencySpike(AllLinks::new(LinkFault::LatencyFactor(factor)))
    }
}

/// A fault that affects all links between nodes.
struct AllLinks {
    fault: LinkFault,
    /// The ID of the fault while it is active.
    id: Option<FaultId>,
}

impl AllLinks {
    /// Returns the `:f` of the history entries that start and stop the fault.
    fn functions(&self) -> [&'static str; 2] {
        match self.fault {
            LinkFault::Loss(_) => ["start-loss", "stop-loss"],
            LinkFault::Duplication(_) => ["start-duplication", "stop-duplication"],
            LinkFault::Delay { .. } => ["start-delays", "stop-delays"],
            LinkFault::LatencyFactor(_) => ["start-latency-spike", "stop-latency-spike"],
        }
    }

    fn new(fault: LinkFault) -> Self {
        AllLinks { fault, id: None }
    }
}

impl Fault for AllLinks {
    fn start(&mut self, cx: &mut FaultContext<'_>) -> FaultRecord {
        let id = cx.faults.borrow_mut().add(self.fault);
        if let Some(earlier) = self.id.replace(id) {
            cx.faults.borrow_mut().remove(earlier);
        }
        let parameter = match self.fault {
            LinkFault::Loss(share) | LinkFault::Duplication(share) => share.into(),
            LinkFault::Delay { probability, .. } => probability.into(),
            LinkFault::LatencyFactor(factor) => factor.into(),
        };
        record(self.functions()[0], parameter)
    }

    fn stop(&mut self, cx: &mut FaultContext<'_>) -> FaultRecord {
        if let Some(id) = self.id.take() {
            cx.faults.borrow_mut().remove(id);
        }
        record(self.functions()[1], Value::Nil)
    }

    fn name(&self) -> String {
        let percent = |share: f64| format!("{:.0} %", 100.0 * share);
        match self.fault {
            LinkFault::Loss(share) => format!("loss {}", percent(share)),
            LinkFault::Duplication(share) => format!("duplication {}", percent(share)),
            LinkFault::Delay { probability, max } => {
                format!("delays {} up to {max:?}", percent(probability))
            }
            LinkFault::LatencyFactor(factor) => format!("latency ×{factor}"),
        }
    }
}

fn record(f: &'static str, request: Value) -> FaultRecord {
    let result = Value::keyword("done");
    FaultRecord { f, request, result }
}
