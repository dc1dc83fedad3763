//! The causes that Eddy can name, and a cause together with its evidence.

use std::time::Duration;

use super::Explanation;
use super::Support;
use super::draft::Draft;
use crate::analysis::ending::MISSING_VALUE_ANOMALIES;
use crate::cluster::net::{Fate, Intervention};
use crate::cluster::trace::{FaultInterval, MessageRow};
use crate::run::warning::Warning;

/// The anomalies of a cluster that makes no progress.
const STALL_ANOMALIES: [&str; 2] = [FAILED_REQUESTS, MISSING_VALUES];

pub(super) const FAILED_REQUESTS: &str = "failed-requests";
pub(super) const MISSING_VALUES: &str = "missing-values";

macro_rules! causes {
    ($($variant:ident = $name:literal,)*) => {
        /// A kind of cause. If several explain an anomaly, Eddy reports the first, so the more specific ones come first.
        /// `maelstrom/docs/explanations.md` describes each.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub(super) enum Cause {
            $($variant,)*
        }

        impl Cause {
            /// Returns the name that appears in `results.json`.
            pub(crate) fn name(self) -> &'static str {
                match self {
                    $(Cause::$variant => $name,)*
                }
            }
        }
    };
}

causes! {
    PollsSkipRequestedOffset = "polls-skip-requested-offset",
    PollOutOfOrder = "poll-out-of-order",
    PrematureError = "premature-error",
    LostUpdate = "lost-update",
    IgnoredRefusal = "ignored-refusal",
    OverwroteAfterRestart = "overwrote-after-restart",
    Overwritten = "overwritten",
    StaleServiceRead = "stale-service-read",
    HoldersCrashed = "holders-crashed",
    CountedTwice = "counted-twice",
    AdditionsDropped = "additions-dropped",
    OwnAdditionsOnly = "own-additions-only",
    SplitBrain = "split-brain",
    CrossedUpdates = "crossed-updates",
    IsolatedAnswer = "isolated-answer",
    Killed = "killed",
    MissedUpdate = "missed-update",
    NeverResent = "never-resent",
    NotForwarded = "not-forwarded",
    ArrivedLate = "arrived-late",
    NeverSent = "never-sent",
    PollFromWrongOffset = "poll-from-wrong-offset",
    NoMessages = "no-messages",
    LocalAnswer = "local-answer",
    ClockIds = "clock-ids",
    RoundedIds = "rounded-ids",
    SameIdSequence = "same-id-sequence",
    SomeHoldersCrashed = "some-holders-crashed",
    UnansweredRequest = "unanswered-request",
    SilentNode = "silent-node",
    RepeatsWithoutProgress = "repeats-without-progress",
    SilentLink = "silent-link",
}

impl Cause {
    /// These causes say that values did not spread, but not why.
    pub(super) const OF_UNSENT_VALUES: [Cause; 3] = [
        Cause::NotForwarded,
        Cause::NeverSent,
        Cause::OwnAdditionsOnly,
    ];

    /// These causes say that a node stopped working.
    pub(super) const OF_STOPPED_NODE: [Cause; 2] = [Cause::UnansweredRequest, Cause::SilentNode];
}

/// A selection of events, and the cause to which they attribute an anomaly, if any.
pub(super) struct Attribution<'a> {
    pub draft: Draft<'a>,
    pub cause: Option<Cause>,
    /// The second half of the headline.
    pub clause: Option<String>,
    /// A first half of the headline that is more specific than the failure's own.
    pub claim: Option<String>,
    /// The change with which a replay avoids the fault or the dropped message that the cause blames.
    pub intervention: Option<Intervention>,
    pub evidence: Option<Support>,
    /// Whether the cause leaves a part of the anomaly unexplained, which `clause` then says.
    pub is_partial: bool,
}

impl<'a> Draft<'a> {
    /// Concludes that the events show `cause`, which `clause` states.
    pub(super) fn blame(self, cause: Cause, clause: impl Into<String>) -> Attribution<'a> {
        Attribution {
            cause: Some(cause),
            clause: Some(clause.into()),
            evidence: Some(Support::Records),
            ..self.without_cause()
        }
    }

    /// Concludes that a value could not get from one node to another, if no server sent another any message.
    pub(super) fn blame_absent_messages(&self) -> Option<Attribution<'a>> {
        let table = self.records.table;
        let is_silent =
            !table.rows.is_empty() && !table.rows.iter().any(|row| table.is_between_servers(row));
        is_silent.then(|| {
            self.clone()
                .blame(Cause::NoMessages, "the nodes sent each other no messages")
        })
    }

    pub(super) fn without_cause(self) -> Attribution<'a> {
        Attribution {
            draft: self,
            cause: None,
            clause: None,
            claim: None,
            intervention: None,
            evidence: None,
            is_partial: false,
        }
    }
}

impl Attribution<'_> {
    pub(super) fn with_claim(mut self, claim: String) -> Self {
        self.claim = Some(claim);
        self
    }

    /// Adds a remark on how much of the anomaly the cause accounts for.
    pub(super) fn with_extent(mut self, remark: &str, is_whole: bool) -> Self {
        self.clause = self.clause.map(|clause| format!("{clause}; {remark}"));
        self.is_partial = !is_whole;
        self
    }

    /// Makes the cause depend on a fault.
    pub(super) fn due_to_fault(mut self, fault: &FaultInterval) -> Self {
        let until = match &*fault.name {
            // These are injected at one instant. A longer range would also remove faults that began meanwhile.
            "kill" | "pause" => fault.from,
            _ if fault.repair.is_some() => fault.to,
            _ => Duration::MAX,
        };
        self.intervention = Some(Intervention::SuspendFaults(fault.from, until));
        self
    }

    /// Makes the cause depend on the loss of a message, if that message was dropped.
    pub(super) fn due_to_drop(mut self, message: &MessageRow) -> Self {
        if matches!(message.fate, Some(Fate::Partitioned | Fate::Lost)) {
            self.intervention = Some(Intervention::Deliver(message.id));
        } else if let Some(kill) = self.draft.records.fault_that_dropped(message) {
            return self.due_to_fault(kill);
        }
        self
    }

    /// Builds the explanation of a warning, whose text is the claim.
    pub(super) fn explain_warning(mut self, warning: &Warning) -> Explanation {
        self.draft.subject.include(&warning.subject);
        self.explain(warning.kind.name(), &warning.first)
    }

    /// Builds the explanation of the failure that is called `anomaly`, and that `claim` states.
    pub(super) fn explain(mut self, anomaly: &str, claim: &str) -> Explanation {
        if self.draft.records.budget.is_spent() {
            self.evidence = Some(Support::SearchTooLong);
            if self.cause.take().is_some() {
                self.clause = None;
            }
        }
        if MISSING_VALUE_ANOMALIES.contains(&anomaly) || STALL_ANOMALIES.contains(&anomaly) {
            self.draft.start_at_first_failure();
        }
        if self.cause.is_none() {
            self.draft
                .add_faults_on_its_nodes(anomaly != FAILED_REQUESTS);
        }
        let claim = self.claim.as_deref().unwrap_or(claim);
        let mut diagnosis = self.draft.finish(anomaly, claim, self.clause);
        diagnosis.cause_name = self.cause.map(Cause::name);
        diagnosis.is_partial = self.is_partial;
        diagnosis.evidence = self.evidence;
        diagnosis
    }
}
