//! The nodes that `make bench` uses to generate load. They send many messages and do little else, so a benchmark
//! measures only the overhead of the node runtime or the test harness.

mod chatter;
mod flood;

pub use chatter::Chatter;
pub use flood::Flood;
