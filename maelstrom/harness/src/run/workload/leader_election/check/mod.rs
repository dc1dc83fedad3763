//! The leader-election checker.
//!
//! The checker sees only the nodes' replies, and reports only what those replies prove. A *claim* is a reply in which a
//! node reports itself as the leader, and a *tenure* is one node's leadership in one term.
//!
//! A tenure's claims prove that the node was the leader during a certain interval. The interval starts when a client
//! receives the tenure's first claim. It ends when a client sends the last query that the node answers with a claim. If
//! the intervals of two different nodes overlap, the run has a split brain.

mod failover;
mod findings;
mod tenures;

#[cfg(test)]
mod tests;

use std::time::Duration;

use crate::chart::{Chart, Span};
use crate::edn::Value;
use crate::history::{History, Kind, Operation};
use crate::run::check::findings::Findings;
use crate::run::check::{Figure, Flaw};
use crate::run::workload::Settings;
use crate::run::workload::findings::{
    AnomalyCatalog, Report, impl_analysis_from_report, optional_metric,
};

pub use tenures::Tenure;

const CATALOG: AnomalyCatalog = AnomalyCatalog::for_workload("leader-election");

/// A reply to a `leader` query.
#[derive(Clone, Debug)]
struct Reply<'a> {
    node: &'a str,
    leader: &'a str,
    term: &'a Value,
    invocation: &'a Operation,
    completion: &'a Operation,
}

impl Reply<'_> {
    /// Returns whether the node names itself as the leader.
    fn is_claim(&self) -> bool {
        self.node == self.leader
    }
}

/// The result of the leader-election checker.
#[derive(Clone, Debug)]
pub struct LeaderElectionAnalysis {
    report: Report,
    tenures: Vec<Tenure>,
    split_brain_time: Duration,
    leaderless_time: Duration,
    failovers: Vec<Duration>,
}

/// Checks a history of the leader-election workload.
pub(super) fn check(history: &History, settings: &Settings) -> LeaderElectionAnalysis {
    let replies: Vec<Reply<'_>> = history.pairs().filter_map(parse_reply).collect();
    let tenures = tenures::from_replies(&replies);
    let split_brain_time = tenures::time_with_two_leaders(&tenures);
    let allows_split_brain: bool = settings.options.get("allow-split-brain");
    let mut findings = Findings::default();
    findings.add_malformed_replies(history);
    findings::report_two_leaders_in_one_term(&mut findings, &replies);
    if !allows_split_brain {
        findings::report_split_brain(&mut findings, &tenures, history);
    }
    findings::report_decreasing_terms(&mut findings, &replies);
    findings::report_final_disagreement(&mut findings, history, &replies);
    // If no node was ever the leader, the absence of split brain proves nothing.
    let untested_reason = "no node ever reported itself as the leader, so nothing was tested";
    let untested_reason = tenures.is_empty().then(|| untested_reason.to_owned());
    let mut analysis = LeaderElectionAnalysis {
        report: Report::new(&findings, untested_reason, vec![chart(&tenures)]),
        split_brain_time,
        leaderless_time: tenures::time_without_leader(&tenures, history),
        failovers: failover::failover_times(history, &replies, settings),
        tenures,
    };
    for contradiction in &mut analysis.report.contradictions {
        if ["two-leaders-in-a-term", "split-brain"].contains(&&*contradiction.anomaly) {
            contradiction.flaw = Flaw::TwoLeaders;
        }
    }
    analysis.report.metrics = vec![
        Figure::new("split-brain-ms", as_millis_f64(split_brain_time)),
        Figure::new("leaderless-ms", as_millis_f64(analysis.leaderless())),
        Figure::new("tenures", analysis.tenures().len() as f64),
        Figure::new("failovers", analysis.failovers().len() as f64),
        optional_metric("failover-median-ms", analysis.failover_quantile_ms(0.5)),
        optional_metric("failover-max-ms", analysis.failover_quantile_ms(1.0)),
    ];
    analysis
}

fn parse_reply<'a>(
    (invocation, completion): (&'a Operation, Option<&'a Operation>),
) -> Option<Reply<'a>> {
    let completion = completion.filter(|completion| completion.kind == Kind::Ok)?;
    let field = |name| completion.value.get(name);
    Some(Reply {
        node: field("node")?.as_str()?,
        leader: field("leader")?.as_str()?,
        term: field("term")?,
        invocation,
        completion,
    })
}

// The anomaly `no-agreement` requires a complete run, because an interrupted run can show it even with correct nodes.
impl_analysis_from_report!(LeaderElectionAnalysis, requires_complete_run: "no-agreement");

impl LeaderElectionAnalysis {
    /// Returns the tenures in the order of their first claims.
    pub fn tenures(&self) -> &[Tenure] {
        &self.tenures
    }

    /// Returns the total time during which two nodes were provably leaders at once.
    pub fn split_brain(&self) -> Duration {
        self.split_brain_time
    }

    /// Returns the total time without a proven leader. The measurement covers the run's main phase, from its first
    /// query to its last.
    pub fn leaderless(&self) -> Duration {
        self.leaderless_time
    }

    /// Returns the duration of each failover, in ascending order. A failover starts when a leader is killed, paused or
    /// cut off from a majority. It ends when a node claims leadership and thereby starts a new tenure.
    pub fn failovers(&self) -> &[Duration] {
        &self.failovers
    }

    fn failover_quantile_ms(&self, quantile: f64) -> Option<f64> {
        let failovers = self.failovers();
        let last_index = failovers.len().checked_sub(1)?;
        let rank = (failovers.len() as f64 * quantile) as usize;
        Some(as_millis_f64(failovers[rank.min(last_index)]))
    }
}

fn as_millis_f64(duration: Duration) -> f64 {
    duration.as_secs_f64() * 1000.0
}

/// Returns a chart of the tenures over time, in which overlapping tenures are marked as errors.
fn chart(tenures: &[Tenure]) -> Chart {
    let overlaps_another = |tenure: &Tenure| {
        tenures
            .iter()
            .any(|other| tenures::overlap(tenure, other).is_some())
    };
    let spans = tenures.iter().map(|tenure| Span {
        row: tenure.leader.clone(),
        label: format!("term {}", tenure.term),
        from: tenure.from,
        // `to` can precede `from`, for example if the tenure has only one claim.
        to: tenure.to.max(tenure.from),
        wrong: overlaps_another(tenure),
    });
    Chart::Spans {
        title: "Tenures".to_owned(),
        spans: spans.collect(),
    }
}
