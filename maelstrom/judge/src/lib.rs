//! The checkers: from a history of concurrent operations to a verdict.
//!
//! A [`history`] holds what clients asked and what they were answered. The [`check`]ers decide whether a
//! correct system could have answered so, and name the operations that prove it if not. They know neither
//! network nor clock, so any history will do: from Maelstrom, from Jepsen, from a test of your own.
//!
//! # In a test
//!
//! Describe the object that you test by one function, and record what its clients do:
//!
//! ```
//! use eddy_judge::check::object::{Model, Recorder};
//!
//! struct Counter;
//!
//! impl Model for Counter {
//!     type State = i64;
//!     type Op = (i64, Option<i64>); // what to add, and the sum that came back
//!
//!     fn initial(&self) -> i64 { 0 }
//!
//!     fn step(&self, sum: &i64, (delta, answer): &Self::Op) -> Vec<i64> {
//!         let next = sum + delta;
//!         if answer.is_none_or(|answer| answer == next) { vec![next] } else { vec![] }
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
//! [`check::object`] has a queue under threads, and a store in a simulator.
//!
//! # Files
//!
//! [`history::read_file`] reads histories of Jepsen and others, in EDN or JSON. [`check::models`] checks them by
//! the name of a model, such as `register`, `queue` or `list-append`, as `eddy check` does. Each checker is also a
//! function of its own, which returns what it found in detail.
//!
//! Values are [`edn`], because Maelstrom's files are.

pub mod chart;
pub mod check;
pub mod edn;
mod external;
pub mod history;
#[doc(hidden)]
pub mod notation;
