//! Saves stops in Go programs. Nothing here is needed to run them correctly.
//!
//! Go's runtime treats a blocking read as a lost thread: its monitor thread notices the read, and
//! wakes another thread to run the goroutines. That takes eight stops for each message.
//! `shortcuts` halves the number for any Go program. `poller` avoids the blocking read in most
//! programs, and `monitor` then leaves the monitor thread asleep, so that one stop remains.

pub mod monitor;
pub mod poller;
pub mod shortcuts;
mod symbols;
