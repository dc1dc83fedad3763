//! Tests each anomaly with a minimal history, and with a similar history that is valid.

use super::*;
use crate::check::{Analysis, Verdict};
use crate::workload::LeaderElection;
use eddy_judge::notation::history;

/// Checks a history of three nodes, in which thread i queries node i.
fn check(text: &str) -> LeaderElectionAnalysis {
    check_with(text, false)
}

fn check_with(text: &str, allow_split_brain: bool) -> LeaderElectionAnalysis {
    let nodes = ["n0", "n1", "n2"].map(str::to_owned).to_vec();
    let mut settings = Settings::new(&LeaderElection, nodes);
    settings.options.set("allow-split-brain", allow_split_brain);
    super::check(&history(text), &settings)
}

/// Returns a sequential history with one query per `NODE LEADER TERM` line.
fn queries(lines: &[&str]) -> String {
    lines.iter().map(|line| exchange(line, "")).collect()
}

fn exchange(line: &str, extra: &str) -> String {
    let [node, leader, term] = line.split(' ').collect::<Vec<_>>()[..] else {
        panic!("an exchange is NODE LEADER TERM, not {line}");
    };
    let process = &node[1..];
    format!(
        "{process} invoke leader \"{node}\" {extra}\n\
         {process} ok leader {{:node \"{node}\" :leader \"{leader}\" :term {term}}} {extra}\n"
    )
}

fn finals(lines: &[&str]) -> String {
    lines
        .iter()
        .map(|line| exchange(line, ":final? true"))
        .collect()
}

fn anomalies(analysis: &LeaderElectionAnalysis) -> Vec<String> {
    let findings = analysis.findings().into_iter();
    findings.map(|finding| finding.anomaly).collect()
}

#[test]
fn tenures_that_overlap_are_split_brain_and_tenures_that_follow_are_not() {
    let overlapping = queries(&["n0 n0 1", "n1 n1 2", "n0 n0 1", "n1 n1 2"]);
    let analysis = check(&overlapping);
    assert_eq!(anomalies(&analysis), ["split-brain"]);
    // n0 leads from entry 1 to 4 and n1 from entry 3 to 6. They overlap for 10 ms, from entry 3 to 4.
    assert_eq!(analysis.split_brain(), Duration::from_millis(10));
    assert_eq!(analysis.findings()[0].operations, [1, 5, 3, 7]);

    let following = queries(&["n0 n0 1", "n0 n0 1", "n1 n1 2", "n1 n1 2"]);
    let analysis = check(&following);
    assert_eq!(analysis.verdict(), Verdict::Valid, "{analysis:?}");
    assert_eq!(analysis.split_brain(), Duration::ZERO);
}

#[test]
fn possible_but_unproven_overlap_is_not_split_brain() {
    // The second claim of n0 was invoked before n1's first claim was completed.
    let text = "0 invoke leader \"n0\"\n\
                0 ok leader {:node \"n0\" :leader \"n0\" :term 1}\n\
                0 invoke leader \"n0\"\n\
                1 invoke leader \"n1\"\n\
                1 ok leader {:node \"n1\" :leader \"n1\" :term 2}\n\
                0 ok leader {:node \"n0\" :leader \"n0\" :term 1}";
    assert_eq!(check(text).verdict(), Verdict::Valid);
}

#[test]
fn allowed_split_brain_is_only_a_metric() {
    let overlapping = queries(&["n0 n0 1", "n1 n1 2", "n0 n0 1", "n1 n1 2"]);
    let analysis = check_with(&overlapping, true);
    assert_eq!(analysis.verdict(), Verdict::Valid);
    assert_eq!(analysis.figures()[0], Figure::new("split-brain-ms", 10.0));
}

#[test]
fn one_term_has_one_leader() {
    let two = queries(&["n0 n0 1", "n2 n1 1"]);
    assert_eq!(anomalies(&check(&two)), ["two-leaders-in-a-term"]);
    let one = queries(&["n0 n0 1", "n2 n1 2"]);
    assert_eq!(check(&one).verdict(), Verdict::Valid);
}

#[test]
fn term_of_a_node_never_decreases() {
    let decreasing = queries(&["n0 n1 2", "n0 n0 1"]);
    assert_eq!(anomalies(&check(&decreasing)), ["term-went-back"]);
    // Another node may still be behind.
    let behind = queries(&["n1 n1 2", "n0 n1 2", "n2 n0 1"]);
    assert_eq!(check(&behind).verdict(), Verdict::Valid);
}

#[test]
fn concurrent_answers_of_a_node_may_have_their_terms_in_any_order() {
    // Processes 0 and 3 both ask n0.
    let text = "0 invoke leader \"n0\"\n\
                3 invoke leader \"n0\"\n\
                0 ok leader {:node \"n0\" :leader \"n1\" :term 2}\n\
                3 ok leader {:node \"n0\" :leader \"n2\" :term 1}\n";
    let claim = queries(&["n1 n1 2"]);
    assert_eq!(check(&(text.to_owned() + &claim)).verdict(), Verdict::Valid);
}

#[test]
fn final_answers_must_agree() {
    let agree = finals(&["n0 n1 1", "n1 n1 1", "n2 n1 1"]);
    assert_eq!(check(&agree).verdict(), Verdict::Valid);
    let differ = finals(&["n0 n1 1", "n1 n1 1", "n2 n2 2"]);
    assert_eq!(anomalies(&check(&differ)), ["no-agreement"]);
    // The other nodes name n1, but n1 never claims to be the leader.
    let silent = finals(&["n0 n1 1", "n2 n1 1"])
        + "1 invoke leader \"n1\" :final? true\n\
           1 fail leader \"n1\" :final? true :error [:temporarily-unavailable \"none\"]\n";
    let analysis = check(&silent);
    assert_eq!(anomalies(&analysis), ["no-agreement"]);
    assert!(
        analysis
            .explanation()
            .unwrap()
            .contains("n1 reported no leader")
    );
}

#[test]
fn leader_named_by_others_must_name_itself() {
    let denied = finals(&["n0 n1 1", "n2 n1 1", "n1 n2 1"]);
    let found = check(&denied);
    assert!(
        anomalies(&found).contains(&"no-agreement".to_owned()),
        "{found:?}"
    );
}

#[test]
fn malformed_reply_is_reported_with_its_problem() {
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
fn history_without_answers_is_undecided() {
    let text = "0 invoke leader \"n0\"\n0 fail leader \"n0\" :error :net-timeout";
    assert_eq!(check(text).verdict(), Verdict::Unknown);
}

#[test]
fn history_in_which_no_node_claims_to_lead_is_undecided() {
    let without_claim = queries(&["n0 n1 1", "n2 n1 1"]);
    assert_eq!(check(&without_claim).verdict(), Verdict::Unknown);
    let claimed = without_claim + &queries(&["n1 n1 1"]);
    assert_eq!(check(&claimed).verdict(), Verdict::Valid);
}

#[test]
fn failover_is_measured_from_the_kill_of_the_leader_to_the_next_claim() {
    let kill = "nemesis info kill {\"n0\" :killed}\n";
    let text = queries(&["n0 n0 1"]) + kill + &queries(&["n2 n0 1", "n1 n1 2"]);
    assert_eq!(check(&text).failovers(), [Duration::from_millis(40)]);
    // Killing a follower is not a failover.
    let other = "nemesis info kill {\"n2\" :killed}\n";
    let text = queries(&["n0 n0 1"]) + other + &queries(&["n1 n0 1", "n1 n1 2"]);
    assert_eq!(check(&text).failovers(), []);
}

#[test]
fn leader_that_survives_a_fault_is_not_a_failover() {
    let pause = "nemesis info pause {\"n0\" :paused}\n";
    let resume = "nemesis info resume {\"n0\" :resumed}\n";
    let elected = queries(&["n1 n1 2"]);
    let survived = queries(&["n0 n0 1"]) + pause + resume + &queries(&["n0 n0 1"]) + &elected;
    assert_eq!(check(&survived).failovers(), []);
    let replaced = queries(&["n0 n0 1"]) + pause + resume + &elected;
    assert_eq!(check(&replaced).failovers().len(), 1);
}

#[test]
fn claim_in_the_final_phase_does_not_end_a_failover() {
    let kill = "nemesis info kill {\"n0\" :killed}\n";
    let text = queries(&["n0 n0 1"]) + kill + &finals(&["n0 n1 2", "n1 n1 2", "n2 n1 2"]);
    let analysis = check(&text);
    assert_eq!(analysis.verdict(), Verdict::Valid);
    assert_eq!(analysis.failovers(), []);
}

#[test]
fn failover_counts_once_from_the_first_of_several_faults() {
    let pause = "nemesis info pause {\"n0\" :paused}\n";
    let kill = "nemesis info kill {\"n0\" :killed}\n";
    let text = queries(&["n0 n0 1"]) + pause + kill + &queries(&["n1 n1 2"]);
    assert_eq!(check(&text).failovers(), [Duration::from_millis(30)]);
}

#[test]
fn leader_that_cannot_hear_a_majority_is_cut_off() {
    let cut =
        "nemesis info start-partition [:isolated {\"n0\" #{\"n1\" \"n2\"} \"n1\" #{\"n0\"}}]\n";
    let text = queries(&["n0 n0 1"]) + cut + &queries(&["n1 n1 2"]);
    assert_eq!(check(&text).failovers(), [Duration::from_millis(20)]);
}

#[test]
fn time_between_tenures_is_leaderless() {
    // Queries start at 0, 20, 40 and 60 ms. n0 leads from 10 to 20 ms, and n1 from 50 to 60 ms.
    let text = queries(&["n0 n0 1", "n0 n0 1", "n1 n1 2", "n1 n1 2"]);
    assert_eq!(check(&text).leaderless(), Duration::from_millis(40));
}
