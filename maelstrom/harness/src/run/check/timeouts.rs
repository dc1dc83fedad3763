//! Finds the operations that timed out although no fault can be the reason. The checkers allow
//! for timeouts, so such a run may be valid, but its latencies and message counts mean little.

use std::fmt;
use std::time::Duration;

use super::silence::is_timeout;
use crate::history::{History, Kind, Process};
use crate::tools::text::counted;

/// The operations that timed out before the first fault of a run.
#[derive(Clone, Debug)]
#[doc(hidden)]
pub struct Timeouts {
    count: usize,
    operations: usize,
    has_later_faults: bool,
    /// The history index of the invocation that timed out first, once the cluster was serving.
    pub(crate) example: usize,
    /// The time at which the example timed out.
    pub(crate) at: Duration,
}

impl Timeouts {
    /// Returns the timeouts of a history. Those of operations that began before any had succeeded
    /// do not suffice, because a correct cluster may have to elect a leader first.
    pub fn find(history: &History) -> Option<Timeouts> {
        let first_fault = history
            .iter()
            .find(|entry| entry.process == Process::Nemesis);
        let first_success = history.clients().find(|entry| entry.kind == Kind::Ok)?;
        let timed_out: Vec<_> = history
            .clients()
            .take_while(|entry| first_fault.is_none_or(|fault| entry.index < fault.index))
            .filter(|entry| is_timeout(entry))
            .filter_map(|completion| Some((history.invocation(completion)?, completion)))
            .collect();
        let (example, completion) = timed_out
            .iter()
            .find(|(invocation, _)| invocation.index > first_success.index)?;
        Some(Timeouts {
            count: timed_out.len(),
            operations: history.pairs().count(),
            has_later_faults: first_fault.is_some(),
            example: example.index,
            at: completion.time,
        })
    }
}

impl fmt::Display for Timeouts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.has_later_faults {
            let operations = counted(self.count, "operation");
            write!(f, "{operations} timed out before the first fault")
        } else {
            let operations = counted(self.operations, "operation");
            let count = self.count;
            write!(f, "{count} of {operations} timed out without any fault")
        }
    }
}

#[cfg(test)]
mod tests {
    use eddy_checkers::notation::history;

    use super::*;

    const SUCCESS: &str = "0 invoke add 1\n0 ok add 1\n";
    const TIMEOUT: &str = "1 invoke add 2\n1 info add 2 :error :net-timeout\n";
    const FAULT: &str = "nemesis info start-partition :one\n";

    fn describe(parts: &[&str]) -> Option<String> {
        Timeouts::find(&history(&parts.concat())).map(|timeouts| timeouts.to_string())
    }

    #[test]
    fn timeout_counts_only_between_the_first_success_and_the_first_fault() {
        assert_eq!(
            describe(&[SUCCESS, TIMEOUT]).unwrap(),
            "1 of 2 operations timed out without any fault"
        );
        assert_eq!(
            describe(&[SUCCESS, TIMEOUT, FAULT]).unwrap(),
            "1 operation timed out before the first fault"
        );
        assert_eq!(describe(&[SUCCESS, FAULT, TIMEOUT]), None);
        assert_eq!(describe(&[TIMEOUT, SUCCESS]), None);
    }
}
