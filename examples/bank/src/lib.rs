//! The classic bank: transfers between accounts, whose total never changes.
//!
//! [`Bank`] is a workload for Eddy, which defines the clients' operations and the invariant. [`Teller`] is a node that
//! stores the accounts. [`CarelessTeller`] performs a transfer in two steps, so clients can observe half of it.

mod node;
mod workload;

pub use node::{CarelessTeller, Teller};
pub use workload::{Bank, BankAnalysis};
