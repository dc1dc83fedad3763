//! Converts between the clock of a host and the clock of its test, for `--timer-scale`.
//!
//! A node cannot tell whether its timers are half as long, or everything else takes twice as long.
//! The harness learns the time only from its host, so one conversion here keeps every phase, fault
//! and record in the test's own time.
//!
//! In real time, a run at the factor 0.25 takes four times as long. At the factor 4, requests arrive four times as
//! fast, and each millisecond of computation counts as four.

use std::task::Poll;
use std::time::Duration;

use anyhow::{Error, Result};
use eddy_harness::cluster::host::{
    BuildTool, CrashPoint, Event, Host, RecentOutput, StderrLine, TimerScale, TooManyMessages,
};
use eddy_harness::tools::stacks::{Dump, Exception};

/// A host whose nodes seem to have shorter or longer timers.
pub(super) struct ScaledHost<H> {
    /// The host that runs the nodes, in their own time.
    pub inner: H,
    pub scale: TimerScale,
}

impl<H> ScaledHost<H> {
    /// Applies a builder method to the inner host.
    pub(super) fn map(self, configure: impl FnOnce(H) -> H) -> ScaledHost<H> {
        ScaledHost {
            inner: configure(self.inner),
            scale: self.scale,
        }
    }

    fn convert_error(&self, mut error: Error) -> Error {
        if let Some(flood) = error.downcast_mut::<TooManyMessages>() {
            flood.at = self.scale.to_test_time(flood.at);
        }
        error
    }
}

#[deny(
    clippy::missing_trait_methods,
    reason = "a default method would hide that of the inner host"
)]
impl<H: Host> Host for ScaledHost<H> {
    fn now(&self) -> Duration {
        self.scale.to_test_time(self.inner.now())
    }

    fn wait(&mut self, until: Option<Duration>) -> Result<Event> {
        self.inner
            .wait(until.map(|time| self.scale.to_node_time(time)))
            .map_err(|error| self.convert_error(error))
    }

    fn poll_wait(&mut self, until: Option<Duration>) -> Poll<Result<Event>> {
        self.inner
            .poll_wait(until.map(|time| self.scale.to_node_time(time)))
            .map_err(|error| self.convert_error(error))
    }

    fn set_clock_offset(&mut self, node: usize, offset_ms: i64) {
        let node_offset_ms = (offset_ms as f64 / self.scale.factor()).round() as i64;
        self.inner.set_clock_offset(node, node_offset_ms);
    }

    fn take_stderr(&mut self) -> Vec<StderrLine> {
        let mut lines = self.inner.take_stderr();
        for line in &mut lines {
            line.at = self.scale.to_test_time(line.at);
        }
        lines
    }

    fn start(&mut self, node: usize) -> Result<()> {
        self.inner.start(node)
    }

    fn deliver(&mut self, node: usize, line: Vec<u8>) {
        self.inner.deliver(node, line);
    }

    fn kill(&mut self, node: usize) -> Result<()> {
        self.inner.kill(node)
    }

    fn pause(&mut self, node: usize) -> Result<()> {
        self.inner.pause(node)
    }

    fn resume(&mut self, node: usize) -> Result<()> {
        self.inner.resume(node)
    }

    fn has_changed_files(&self, node: usize) -> bool {
        self.inner.has_changed_files(node)
    }

    fn set_crash_point(&mut self, node: usize, point: Option<CrashPoint>) {
        self.inner.set_crash_point(node, point);
    }

    fn halted_before(&self, node: usize) -> Option<String> {
        self.inner.halted_before(node)
    }

    fn is_real_time(&self) -> bool {
        self.inner.is_real_time()
    }

    fn needs_start_times(&self) -> bool {
        self.inner.needs_start_times()
    }

    fn full_disk(&self) -> Option<String> {
        self.inner.full_disk()
    }

    fn is_own_limit(&self, error: &Error) -> bool {
        self.inner.is_own_limit(error)
    }

    fn build_tool(&self) -> Option<BuildTool> {
        self.inner.build_tool()
    }

    fn has_started_copy(&self) -> bool {
        self.inner.has_started_copy()
    }

    fn set_pace(&mut self, pace: f64) {
        self.inner.set_pace(pace);
    }

    fn continue_after_interrupt(&mut self) {
        self.inner.continue_after_interrupt();
    }

    fn recent_output(&self, node: usize) -> RecentOutput {
        self.inner.recent_output(node)
    }

    fn stack_traces(&self, node: usize) -> Option<(u64, String)> {
        self.inner.stack_traces(node)
    }

    fn latest_exception(&self, node: usize) -> Option<Exception> {
        self.inner.latest_exception(node)
    }

    fn unlogged_bytes(&self, node: usize) -> u64 {
        self.inner.unlogged_bytes(node)
    }

    fn suspend(&mut self) {
        self.inner.suspend();
    }

    fn dump_stacks(&mut self, nodes: &[usize]) -> Vec<(usize, Dump)> {
        self.inner.dump_stacks(nodes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn deadline_has_passed_once_the_inner_host_reaches_it() {
        for percent in [5, 33, 100, 170, 2000] {
            let scale = TimerScale::percent(percent);
            for nanos in [0, 1, 7, 999_999_999, 86_400_000_000_001] {
                let deadline = Duration::from_nanos(nanos);
                let reached = scale.to_test_time(scale.to_node_time(deadline));
                let tolerance = Duration::from_nanos(u64::from(percent - 1) / 100);
                assert!(
                    (deadline..=deadline + tolerance).contains(&reached),
                    "{scale}, {nanos}"
                );
            }
        }
    }
}
