//! The nodes that `make bench` uses to generate load. They send many messages and do little else, so the
//! measurements reflect the cost of the runtime or the harness.

mod chatter;
mod flood;

pub use chatter::Chatter;
pub use flood::Flood;
