//! Tests the leader-election checker. Each anomaly is tested with a minimal invalid history and a similar valid
//! history.
//!
//! A *query* asks a node for the current leader and term. A *claim* is a reply in which a node names itself as the
//! leader. A *tenure* is one node's leadership in one term. For the checker, a tenure starts when its first claim
//! completes, and ends when its last claim is invoked. A *failover* starts when a fault affects the leader, and ends
//! with the first claim of a new tenure.
//!
//! The entries of each history are numbered from 0, and are 10 ms apart.

use super::*;
use crate::run::check::{Analysis, Verdict};
use crate::run::workload::LeaderElection;
use eddy_checkers::notation::history;

/// Checks a history from a cluster of three nodes.
fn check(text: &str) -> LeaderElectionAnalysis {
    check_with(text, false)
}

fn check_with(text: &str, allow_split_brain: bool) -> LeaderElectionAnalysis {
    let nodes = ["n0", "n1", "n2"].map(str::to_owned).to_vec();
    let mut settings = Settings::new(&LeaderElection, nodes);
    settings.options.set("allow-split-brain", allow_split_brain);
    super::check(&history(text), &settings)
}

/// Returns the text of a history in which the given queries run one after another. Each query is written as
/// `NODE LEADER TERM`. For example, `n2 n0 1` means that n2 names n0 as the leader of term 1.
fn queries(lines: &[&str]) -> String {
    lines.iter().map(|line| query_entries(line, "")).collect()
}

/// Returns the invocation and the completion of one query. Process 0 queries n0, process 1 queries n1, and so on.
fn query_entries(line: &str, extra_fields: &str) -> String {
    let [node, leader, term] = line.split(' ').collect::<Vec<_>>()[..] else {
        panic!("a query is NODE LEADER TERM, not {line}");
    };
    let process = &node[1..];
    format!(
        "{process} invoke leader \"{node}\" {extra_fields}\n\
         {process} ok leader {{:node \"{node}\" :leader \"{leader}\" :term {term}}} {extra_fields}\n"
    )
}

/// Like `queries`, but marks the queries as final. Final queries run at the end of a test, after all faults are healed.
fn final_queries(lines: &[&str]) -> String {
    lines
        .iter()
        .map(|line| query_entries(line, ":final? true"))
        .collect()
}

fn anomalies(analysis: &LeaderElectionAnalysis) -> Vec<String> {
    analysis
        .findings()
        .into_iter()
        .map(|finding| finding.anomaly)
        .collect()
}

#[test]
fn only_overlapping_tenures_are_split_brain() {
    let overlapping = queries(&["n0 n0 1", "n1 n1 2", "n0 n0 1", "n1 n1 2"]);
    let analysis = check(&overlapping);
    assert_eq!(anomalies(&analysis), ["split-brain"]);
    // n0 leads from history entry 1 to entry 4, and n1 from entry 3 to entry 6. The overlap, from entry 3 to entry 4,
    // is 10 ms.
    assert_eq!(analysis.split_brain(), Duration::from_millis(10));
    // The finding cites the completions of n0's two queries, and then those of n1's two queries.
    assert_eq!(analysis.findings()[0].operations, [1, 5, 3, 7]);

    let consecutive = queries(&["n0 n0 1", "n0 n0 1", "n1 n1 2", "n1 n1 2"]);
    let analysis = check(&consecutive);
    assert_eq!(analysis.verdict(), Verdict::Valid, "{analysis:?}");
    assert_eq!(analysis.split_brain(), Duration::ZERO);
}

#[test]
fn possible_but_unproven_overlap_is_not_split_brain() {
    // n0's second query overlaps n1's query. n0 may therefore have answered before n1 became the leader.
    let text = "0 invoke leader \"n0\"\n\
                0 ok leader {:node \"n0\" :leader \"n0\" :term 1}\n\
                0 invoke leader \"n0\"\n\
                1 invoke leader \"n1\"\n\
                1 ok leader {:node \"n1\" :leader \"n1\" :term 2}\n\
                0 ok leader {:node \"n0\" :leader \"n0\" :term 1}";
    assert_eq!(check(text).verdict(), Verdict::Valid);
}

#[test]
fn allowed_split_brain_is_valid_but_still_measured() {
    let overlapping = queries(&["n0 n0 1", "n1 n1 2", "n0 n0 1", "n1 n1 2"]);
    let analysis = check_with(&overlapping, true);
    assert_eq!(analysis.verdict(), Verdict::Valid);
    assert_eq!(analysis.figures()[0], Figure::new("split-brain-ms", 10.0));
}

#[test]
fn term_must_have_only_one_leader() {
    let same_term = queries(&["n0 n0 1", "n2 n1 1"]);
    assert_eq!(anomalies(&check(&same_term)), ["two-leaders-in-a-term"]);
    let different_terms = queries(&["n0 n0 1", "n2 n1 2"]);
    assert_eq!(check(&different_terms).verdict(), Verdict::Valid);
}

#[test]
fn term_reported_by_one_node_must_not_decrease() {
    let decreasing = queries(&["n0 n1 2", "n0 n0 1"]);
    assert_eq!(anomalies(&check(&decreasing)), ["term-went-back"]);
    // Terms are compared per node, so n2 may report term 1 after other nodes have reported term 2.
    let lagging_node = queries(&["n1 n1 2", "n0 n1 2", "n2 n0 1"]);
    assert_eq!(check(&lagging_node).verdict(), Verdict::Valid);
}

#[test]
fn concurrent_replies_may_report_terms_in_any_order() {
    // Processes 0 and 3 query n0 concurrently.
    let text = "0 invoke leader \"n0\"\n\
                3 invoke leader \"n0\"\n\
                0 ok leader {:node \"n0\" :leader \"n1\" :term 2}\n\
                3 ok leader {:node \"n0\" :leader \"n2\" :term 1}\n";
    // Add a claim. The verdict is unknown if no node ever claims to be the leader.
    let claim = queries(&["n1 n1 2"]);
    assert_eq!(check(&(text.to_owned() + &claim)).verdict(), Verdict::Valid);
}

#[test]
fn final_replies_must_agree() {
    let agreeing_replies = final_queries(&["n0 n1 1", "n1 n1 1", "n2 n1 1"]);
    assert_eq!(check(&agreeing_replies).verdict(), Verdict::Valid);
    let disagreeing_replies = final_queries(&["n0 n1 1", "n1 n1 1", "n2 n2 2"]);
    assert_eq!(anomalies(&check(&disagreeing_replies)), ["no-agreement"]);
    // n0 and n2 name n1 as the leader, but the query to n1 fails.
    let unavailable_leader = final_queries(&["n0 n1 1", "n2 n1 1"])
        + "1 invoke leader \"n1\" :final? true\n\
           1 fail leader \"n1\" :final? true :error [:temporarily-unavailable \"none\"]\n";
    let analysis = check(&unavailable_leader);
    assert_eq!(anomalies(&analysis), ["no-agreement"]);
    assert!(
        analysis
            .explanation()
            .unwrap()
            .contains("n1 reported no leader")
    );
}

#[test]
fn leader_must_report_itself_as_leader() {
    let leader_disagrees = final_queries(&["n0 n1 1", "n2 n1 1", "n1 n2 1"]);
    let analysis = check(&leader_disagrees);
    assert!(
        anomalies(&analysis).contains(&"no-agreement".to_owned()),
        "{analysis:?}"
    );
}

#[test]
fn finding_for_a_malformed_reply_includes_the_error() {
    let text = "0 invoke leader \"n0\"\n\
                0 info leader \"n0\" :error \"indeterminate: field term is missing in {}\" \
                :exception {:via [{:type clojure.lang.ExceptionInfo}]}";
    let analysis = check(text);
    assert_eq!(anomalies(&analysis), ["malformed-reply"]);
    assert!(
        analysis
            .explanation()
            .unwrap()
            .contains("field term is missing")
    );
}

#[test]
fn verdict_is_unknown_without_replies() {
    let text = "0 invoke leader \"n0\"\n0 fail leader \"n0\" :error :net-timeout";
    assert_eq!(check(text).verdict(), Verdict::Unknown);
}

#[test]
fn verdict_is_unknown_without_a_claim() {
    let without_claim = queries(&["n0 n1 1", "n2 n1 1"]);
    assert_eq!(check(&without_claim).verdict(), Verdict::Unknown);
    let with_claim = without_claim + &queries(&["n1 n1 1"]);
    assert_eq!(check(&with_claim).verdict(), Verdict::Valid);
}

#[test]
fn failover_lasts_from_leader_kill_to_new_leader() {
    let kill = "nemesis info kill {\"n0\" :killed}\n";
    let text = queries(&["n0 n0 1"]) + kill + &queries(&["n2 n0 1", "n1 n1 2"]);
    // The kill is at 20 ms, and n1's claim completes at 60 ms.
    assert_eq!(check(&text).failovers(), [Duration::from_millis(40)]);
    // Killing a follower does not start a failover.
    let kill_follower = "nemesis info kill {\"n2\" :killed}\n";
    let text = queries(&["n0 n0 1"]) + kill_follower + &queries(&["n1 n0 1", "n1 n1 2"]);
    assert_eq!(check(&text).failovers(), []);
}

#[test]
fn no_failover_if_leader_survives_fault() {
    let pause = "nemesis info pause {\"n0\" :paused}\n";
    let resume = "nemesis info resume {\"n0\" :resumed}\n";
    let new_leader_claim = queries(&["n1 n1 2"]);
    let leader_survives =
        queries(&["n0 n0 1"]) + pause + resume + &queries(&["n0 n0 1"]) + &new_leader_claim;
    assert_eq!(check(&leader_survives).failovers(), []);
    let leader_replaced = queries(&["n0 n0 1"]) + pause + resume + &new_leader_claim;
    assert_eq!(check(&leader_replaced).failovers().len(), 1);
}

#[test]
fn failover_ignores_final_phase_replies() {
    let kill = "nemesis info kill {\"n0\" :killed}\n";
    let text = queries(&["n0 n0 1"]) + kill + &final_queries(&["n0 n1 2", "n1 n1 2", "n2 n1 2"]);
    let analysis = check(&text);
    assert_eq!(analysis.verdict(), Verdict::Valid);
    assert_eq!(analysis.failovers(), []);
}

#[test]
fn failover_starts_at_the_earliest_fault() {
    let pause = "nemesis info pause {\"n0\" :paused}\n";
    let kill = "nemesis info kill {\"n0\" :killed}\n";
    let text = queries(&["n0 n0 1"]) + pause + kill + &queries(&["n1 n1 2"]);
    // The pause is at 20 ms, and n1's claim completes at 50 ms.
    assert_eq!(check(&text).failovers(), [Duration::from_millis(30)]);
}

#[test]
fn isolating_the_leader_starts_a_failover() {
    let partition =
        "nemesis info start-partition [:isolated {\"n0\" #{\"n1\" \"n2\"} \"n1\" #{\"n0\"}}]\n";
    let text = queries(&["n0 n0 1"]) + partition + &queries(&["n1 n1 2"]);
    // The partition starts at 20 ms, and n1's claim completes at 40 ms.
    assert_eq!(check(&text).failovers(), [Duration::from_millis(20)]);
}

#[test]
fn gap_between_tenures_counts_as_leaderless() {
    // The queries start at 0, 20, 40 and 60 ms. n0 leads from 10 to 20 ms, and n1 from 50 to 60 ms. That leaves 10 ms
    // without a leader before n0's tenure, and 30 ms between the two tenures.
    let text = queries(&["n0 n0 1", "n0 n0 1", "n1 n1 2", "n1 n1 2"]);
    assert_eq!(check(&text).leaderless(), Duration::from_millis(40));
}
