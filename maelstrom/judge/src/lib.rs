//! Checkers that turn a history of concurrent operations into a verdict.
//!
//! A [`history`] records the requests and responses of clients. The checkers in [`check`] decide whether a correct
//! system could have produced those responses. If not, they report the operations that prove the violation. The
//! checkers need neither a network nor a clock, so a history can come from Maelstrom, from Jepsen, or from your own
//! test.
//!
//! # In a test
//!
//! Specify the object under test with a step function, which returns the states that can follow an operation. Then
//! record the clients' operations:
//!
//! ```
//! use eddy_judge::check::object::{Model, Recorder};
//!
//! struct Counter;
//!
//! impl Model for Counter {
//!     type State = i64;
//!     type Op = (i64, Option<i64>); // the delta, and the returned sum if there was a response
//!
//!     fn initial(&self) -> i64 { 0 }
//!
//!     fn step(&self, sum: &i64, (delta, response): &Self::Op) -> Vec<i64> {
//!         let next = sum + delta;
//!         if response.is_none_or(|response| response == next) { vec![next] } else { vec![] }
//!     }
//! }
//!
//! let history = Recorder::new();
//! history.invoke(0, 2);      // process 0 adds 2
//! history.invoke(1, 3);      // process 1 adds 3 at the same time
//! history.complete(1, 5);
//! history.complete(0, 2);
//! history.check(&Counter).assert_valid();
//! ```
//!
//! [`check::object`] has examples of a queue shared by threads and of a store in a simulator.
//!
//! # Files
//!
//! [`history::read_file`] reads the EDN or JSON histories of Jepsen and other tools. [`check::models`] checks a history
//! against a named model, such as `register`, `queue` or `list-append`, as `eddy check` does. Each checker is also
//! available as a function that returns its detailed results.
//!
//! Values are represented as [`edn`], the format of Maelstrom's files.

pub mod chart;
pub mod check;
pub mod edn;
mod external;
pub mod history;
#[doc(hidden)]
pub mod notation;
