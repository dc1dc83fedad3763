//! Link faults other than partitions: loss, duplication, delays and latency spikes.

use std::time::Duration;

use super::{Fault, FaultContext, FaultRecord, newtype_faults};
use crate::cluster::net::{FaultId, LinkFault};
use crate::edn::Value;

// Declare each of these faults as a newtype around `AllLinksFault`.
newtype_faults! { AllLinksFault:
    /// Drops some of the messages that nodes send to each other.
    Loss,
    /// Duplicates some of the messages that nodes send to each other.
    Duplication,
    /// Delays some of the messages that nodes send to each other, so that later messages overtake them.
    Delays,
    /// Makes all links between nodes slower.
    LatencySpike,
}

impl Loss {
    /// Creates a fault that drops each message with the given probability.
    pub fn of(probability: f64) -> Loss {
        Loss(AllLinksFault::new(LinkFault::Loss(probability)))
    }
}

impl Duplication {
    /// Creates a fault that duplicates each message with the given probability. The duplicate arrives up to 50 ms after
    /// the original.
    pub fn of(probability: f64) -> Duplication {
        Duplication(AllLinksFault::new(LinkFault::Duplication(probability)))
    }
}

impl Delays {
    /// Creates a fault that delays each message with the given probability. The delay is at most `max`.
    pub fn of(probability: f64, max: Duration) -> Delays {
        Delays(AllLinksFault::new(LinkFault::Delay { probability, max }))
    }
}

impl LatencySpike {
    /// Creates a fault that multiplies all latencies by `factor`.
    pub fn times(factor: u32) -> LatencySpike {
        LatencySpike(AllLinksFault::new(LinkFault::LatencyFactor(factor)))
    }
}

/// A fault that affects all links between nodes.
struct AllLinksFault {
    fault: LinkFault,
    /// The ID under which the fault is registered with the network, or `None` if the fault is inactive.
    id: Option<FaultId>,
}

impl AllLinksFault {
    /// Returns the names (Jepsen's `:f`) of the two history operations that start and stop the fault.
    fn operation_names(&self) -> [&'static str; 2] {
        match self.fault {
            LinkFault::Loss(_) => ["start-loss", "stop-loss"],
            LinkFault::Duplication(_) => ["start-duplication", "stop-duplication"],
            LinkFault::Delay { .. } => ["start-delays", "stop-delays"],
            LinkFault::LatencyFactor(_) => ["start-latency-spike", "stop-latency-spike"],
        }
    }

    fn new(fault: LinkFault) -> Self {
        AllLinksFault { fault, id: None }
    }
}

impl Fault for AllLinksFault {
    fn start(&mut self, cx: &mut FaultContext<'_>) -> FaultRecord {
        let id = cx.faults.borrow_mut().add(self.fault);
        if let Some(previous_id) = self.id.replace(id) {
            cx.faults.borrow_mut().remove(previous_id);
        }
        let parameter = match self.fault {
            LinkFault::Loss(probability) | LinkFault::Duplication(probability) => {
                probability.into()
            }
            LinkFault::Delay { probability, .. } => probability.into(),
            LinkFault::LatencyFactor(factor) => factor.into(),
        };
        let [start_name, _] = self.operation_names();
        fault_record(start_name, parameter)
    }

    fn stop(&mut self, cx: &mut FaultContext<'_>) -> FaultRecord {
        if let Some(id) = self.id.take() {
            cx.faults.borrow_mut().remove(id);
        }
        let [_, stop_name] = self.operation_names();
        fault_record(stop_name, Value::Nil)
    }

    fn name(&self) -> String {
        let percent = |probability: f64| format!("{:.0} %", 100.0 * probability);
        match self.fault {
            LinkFault::Loss(probability) => format!("loss {}", percent(probability)),
            LinkFault::Duplication(probability) => format!("duplication {}", percent(probability)),
            LinkFault::Delay { probability, max } => {
                format!("delays {} up to {max:?}", percent(probability))
            }
            LinkFault::LatencyFactor(factor) => format!("latency ×{factor}"),
        }
    }
}

fn fault_record(f: &'static str, request: Value) -> FaultRecord {
    let result = Value::keyword("done");
    FaultRecord { f, request, result }
}
