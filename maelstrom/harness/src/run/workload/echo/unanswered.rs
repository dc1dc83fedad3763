//! Detects requests that got no echo. The checker ignores an operation with an unknown outcome, so it accepts a node that
//! drops some of its requests.

use crate::history::{Kind, Operation};
use crate::run::check::silence::is_timeout;
use crate::run::observer::{Event, Observer};
use crate::run::warning::{Subject, Warning, WarningKind, short_excerpt};
use crate::run::workload::{Audit, CompletedRun};

#[derive(Default)]
pub(super) struct UnansweredEchoes {
    /// Whether a user or a schedule has intervened, for example by holding a message back.
    has_seen_command: bool,
}

impl Observer for UnansweredEchoes {
    fn observe(&mut self, event: Event<'_>) {
        self.has_seen_command |= matches!(event, Event::Command { .. });
    }
}

impl Audit for UnansweredEchoes {
    fn violations(&self, run: &CompletedRun<'_>) -> Vec<Warning> {
        // A run without any success is already invalid.
        let has_success = run.history.clients().any(|op| op.kind == Kind::Ok);
        if self.has_seen_command || !run.faults.is_empty() || !has_success {
            return Vec::new();
        }
        run.history
            .clients()
            .filter(|op| op.kind == Kind::Info)
            .filter_map(|completion| {
                let problem = describe_failure(completion)?;
                let first = format!(
                    "{} {problem}, although there was no fault",
                    run.cite(completion)
                );
                let subject = Subject::of_operations([completion]);
                Some(Warning::of_cluster(WarningKind::UnansweredEcho, 1, first).about(subject))
            })
            .collect()
    }
}

/// Describes why an operation has an unknown outcome, or returns `None` if it records no reason.
fn describe_failure(completion: &Operation) -> Option<String> {
    if is_timeout(completion) {
        return Some("timed out".to_owned());
    }
    let exception_message = completion
        .exception
        .as_ref()
        .and_then(|exception| exception.get("via")?.as_seq()?.first()?.get("message"));
    let error = exception_message.or(completion.error.as_deref())?;
    Some(format!("failed with {}", short_excerpt(&error.to_prose())))
}
