//! The checkers, which turn a finished history into a verdict.
//!
//! Each checker is a function from a [`History`](crate::history::History) to its own type of [`Analysis`].

pub mod models;

pub use eddy_checkers::check::*;
