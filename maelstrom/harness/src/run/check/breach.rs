//! The data type for a run whose nodes broke the protocol. Module `crate::analysis::breach` derives it from the warnings.

use std::fmt;

use crate::run::warning::{Subject, Warning, WarningKind};

/// The most serious way in which the nodes of a run broke the protocol. It is also the error of a run that aborts
/// for that reason. On Maelstrom, a node that is ignored or has stopped answering counts too.
#[derive(Clone, Debug)]
#[non_exhaustive]
#[doc(hidden)]
pub struct Breach {
    /// The kind of warning that reported it.
    pub kind: WarningKind,
    /// Whole sentences that quote the output and say what was expected.
    pub headline: String,
    /// Whether the run's other findings may all follow from it. The run then gets no other explanation and no stacks.
    pub explains_run: bool,
    /// What the headline is about.
    pub(crate) subject: Subject,
}

impl Breach {
    /// The breaches that affect only a client's request. The others can also lose a message between nodes.
    pub(crate) const OF_REPLIES: [WarningKind; 3] = [
        WarningKind::UnusableReplies,
        WarningKind::MalformedReply,
        WarningKind::NoReply,
    ];

    /// The warnings that an unusable reply or a lost line can cause in an otherwise correct cluster.
    pub(crate) const CONSEQUENCES: [WarningKind; 11] = [
        WarningKind::Deadlock,
        WarningKind::DuplicateReply,
        WarningKind::EndlessRetry,
        WarningKind::LateValues,
        WarningKind::RefusedRequests,
        WarningKind::SilentNode,
        WarningKind::SlowRecovery,
        WarningKind::Stuck,
        WarningKind::UnansweredEcho,
        WarningKind::UnansweredRequest,
        WarningKind::UnlistedOffsets,
    ];

    /// Creates a breach that explains its run. `text` quotes the output, and has no final period.
    pub(crate) fn new(kind: WarningKind, text: &str) -> Breach {
        Breach {
            kind,
            headline: format!("Protocol error: {text}."),
            explains_run: true,
            subject: Subject::default(),
        }
    }

    /// Makes the breach be about the node and the subject of the warning that it quotes.
    pub(crate) fn quoting(mut self, warning: &Warning) -> Breach {
        self.subject = Subject::of_nodes(&warning.node);
        self.subject.include(&warning.subject);
        self
    }

    /// Creates a breach from a warning that needs no introduction, such as one about a node that stopped answering.
    pub(crate) fn of_warning(warning: &Warning) -> Breach {
        Breach {
            kind: warning.kind,
            headline: format!("{}.", warning.first),
            explains_run: true,
            subject: Subject::default(),
        }
        .quoting(warning)
    }

    /// Creates the error for a missing `init_ok` that may be the fault of the node's build tool.
    pub(crate) fn by_build_tool(headline: String) -> Breach {
        Breach {
            kind: WarningKind::BuildToolOutput,
            headline,
            explains_run: true,
            subject: Subject::default(),
        }
    }

    /// Returns the headline, followed by the run's `other_problem` unless that follows from the breach.
    pub fn introduce(&self, other_problem: &str) -> String {
        if self.explains_run {
            return self.headline.clone();
        }
        let transition = if Breach::OF_REPLIES.contains(&self.kind) {
            "There is a second problem."
        } else {
            "That may or may not be the cause of the next problem."
        };
        format!("{} {transition} {other_problem}", self.headline)
    }

    /// Returns whether `warning` merely follows from the breach.
    pub fn causes(&self, warning: &Warning) -> bool {
        self.explains_run && Breach::CONSEQUENCES.contains(&warning.kind)
    }

    /// Returns whether `warning` adds nothing to the headline.
    pub fn covers(&self, warning: &Warning) -> bool {
        let is_counted_by_headline = self.kind == WarningKind::UnusableReplies
            && matches!(
                warning.kind,
                WarningKind::MalformedReply | WarningKind::NoReply
            );
        warning.kind == self.kind || is_counted_by_headline || self.causes(warning)
    }
}

impl fmt::Display for Breach {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.headline)
    }
}

impl std::error::Error for Breach {}
