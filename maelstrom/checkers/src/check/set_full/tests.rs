//! Tests the set checker on small histories.
//!
//! Each line of a history has the form `PROCESS TYPE FUNCTION VALUE`. By default, line *n*
//! (counting from 0) happens at *n* × 10 ms. A line can override that with a `:time` in
//! nanoseconds.
//!
//! An element becomes *known* when its add is acknowledged or when a read first contains it. The
//! element is *stable* if the last read contains it, and *lost* if it was known but the last read
//! misses it. An element that is neither stable nor lost counts as *never read*.

use super::*;
use crate::check::tests::{history, value};
use crate::check::{Analysis, Verdict};

fn analyze(text: &str) -> SetAnalysis {
    check(&history(text), "add")
}

/// Returns the outcome for a history's only element, and the element's latency in milliseconds. The
/// latency is measured from the time when the element became known. For a stable element, the
/// latency ends at the last read that missed the element. For a lost element, it ends at the last
/// read that contained the element.
fn outcome_of(text: &str) -> (Outcome, Option<u128>) {
    let analysis = analyze(text);
    assert_eq!(analysis.attempt_count, 1);
    let to_millis = |latency: Option<Duration>| latency.map(|latency| latency.as_millis());
    // The argument `1.0` below is a quantile. It selects the maximum latency.
    if analysis.stable_count == 1 {
        (Outcome::Stable, to_millis(analysis.stable_latency(1.0)))
    } else if !analysis.lost.is_empty() {
        (Outcome::Lost, to_millis(analysis.lost_latency(1.0)))
    } else {
        (Outcome::NeverRead, None)
    }
}

const ACKED_ADD: &str = "0 invoke add 5
                     0 ok add 5\n";

#[test]
fn element_in_last_read_is_stable() {
    let read = "1 invoke read nil\n1 ok read [5]";
    assert_eq!(
        outcome_of(&format!("{ACKED_ADD}{read}")),
        (Outcome::Stable, Some(0))
    );
}

#[test]
fn element_missing_from_last_read_is_lost() {
    let read = "1 invoke read nil\n1 ok read []";
    assert_eq!(
        outcome_of(&format!("{ACKED_ADD}{read}")),
        (Outcome::Lost, Some(0))
    );
}

#[test]
fn element_missed_by_an_early_read_is_stable_with_nonzero_latency() {
    // The element is known at 10 ms, and the read that misses it begins at 20 ms.
    let text = format!(
        "{ACKED_ADD}1 invoke read nil
         1 ok read []
         1 invoke read nil
         1 ok read [5]"
    );
    assert_eq!(outcome_of(&text), (Outcome::Stable, Some(10)));
    let analysis = analyze(&text);
    assert_eq!(analysis.verdict(), Verdict::Valid);
    assert_eq!(analysis.explanation(), None);
    assert_eq!(
        analysis.to_edn(),
        value(
            "{:valid? true, :attempt-count 1, :stable-count 1, :lost-count 0, :lost (),
              :never-read-count 0, :never-read (), :stale-count 1, :stale (5),
              :duplicated-count 0, :duplicated {},
              :stable-latencies {0 10, 0.5 10, 0.95 10, 0.99 10, 1 10},
              :worst-stale ({:element 5, :outcome :stable, :stable-latency 10, :lost-latency nil,
                  :known #jepsen.history.Op{:index 1, :time 10000000, :type :ok, :process 0,
                                            :f :add, :value 5},
                  :last-absent #jepsen.history.Op{:index 2, :time 20000000, :type :invoke,
                                                  :process 1, :f :read, :value nil}})}"
        )
    );
}

#[test]
fn disappearing_element_is_lost() {
    let text = format!(
        "{ACKED_ADD}1 invoke read nil :time 30000000
         1 ok read [5]
         1 invoke read nil
         1 ok read []"
    );
    assert_eq!(outcome_of(&text), (Outcome::Lost, Some(20)));
    let explanation = analyze(&text).explanation().unwrap();
    assert_eq!(
        explanation,
        "process 1 did not read 1 value: 5\nlost elements: 1\n  value 5: acknowledged to process 0 at 0.010 s (operation 1), \
         read by process 1 at 0.030 s (operation 3), missing for process 1 at 0.050 s (operation 5)"
    );
}

/// Checks a history with one add and two final reads. The first read misses the element. The
/// arguments are inserted into the history. They determine how the add and the second read
/// complete.
fn check_final_reads(add_completion: &str, second_read_completion: &str) -> SetAnalysis {
    analyze(&format!(
        "0 invoke add 5
         {add_completion}
         1 invoke read nil :final? true
         2 invoke read nil :final? true
         1 ok read [] :final? true
         2 {second_read_completion} :final? true"
    ))
}

#[test]
fn acked_element_missing_from_any_final_read_is_lost() {
    let analysis = check_final_reads("0 ok add 5", "ok read [5]");
    assert_eq!(analysis.lost, [5.into()]);
    assert_eq!(analysis.verdict(), Verdict::Invalid);
    let text = analysis.explanation().unwrap();
    assert!(
        text.starts_with("process 1 did not read 1 value: 5"),
        "{text}"
    );
    assert_eq!(analysis.findings()[0].operations, [1, 5, 4]);
}

#[test]
fn final_read_may_miss_unacked_element() {
    let analysis = check_final_reads("0 info add 5", "ok read [5]");
    assert_eq!(analysis.verdict(), Verdict::Valid);
}

#[test]
fn indeterminate_final_read_is_ignored() {
    let text = "0 invoke add 5
                0 ok add 5
                1 invoke read nil :final? true
                2 invoke read nil :final? true
                1 info read nil :final? true
                2 ok read [5] :final? true";
    assert_eq!(outcome_of(text), (Outcome::Stable, Some(0)));
}

#[test]
fn reads_are_ordered_by_invocation_time() {
    // The read of process 1 begins before the read of process 2, and ends after it.
    let check_overlapping_reads = |result_1: &str, result_2: &str| {
        outcome_of(&format!(
            "{ACKED_ADD}1 invoke read nil
             2 invoke read nil
             2 ok read {result_2}
             1 ok read {result_1}"
        ))
    };
    assert_eq!(check_overlapping_reads("[]", "[5]").0, Outcome::Stable);
    assert_eq!(check_overlapping_reads("[5]", "[]").0, Outcome::Lost);
}

#[test]
fn read_that_overlaps_the_add_may_miss_the_element() {
    let text = "1 invoke read nil
                0 invoke add 5
                0 ok add 5
                1 ok read []";
    assert_eq!(outcome_of(text), (Outcome::NeverRead, None));
    // A read that begins after the acknowledgement must not miss the element.
    let text = "0 invoke add 5
                0 ok add 5
                1 invoke read nil
                1 ok read []";
    assert_eq!(outcome_of(text).0, Outcome::Lost);
}

#[test]
fn read_is_ignored_if_it_completes_before_the_add() {
    let text = "1 invoke read nil
                1 ok read []
                0 invoke add 5
                0 ok add 5
                2 invoke read nil
                2 ok read [5]";
    assert_eq!(outcome_of(text), (Outcome::Stable, Some(0)));
}

#[test]
fn reading_unacked_element_makes_it_known() {
    for completion in ["info add 5", "fail add 5"] {
        let text = format!(
            "0 invoke add 5
             0 {completion}
             1 invoke read nil
             1 ok read [5]
             1 invoke read nil
             1 ok read []"
        );
        assert_eq!(outcome_of(&text).0, Outcome::Lost, "{completion}");
        assert!(
            analyze(&text)
                .explanation()
                .unwrap()
                .contains("first read by process 1")
        );
    }
    let never_known = "0 invoke add 5
                   0 info add 5
                   1 invoke read nil
                   1 ok read []";
    assert_eq!(outcome_of(never_known).0, Outcome::NeverRead);
}

#[test]
fn verdict_is_unknown_without_stable_elements() {
    for text in [
        "",
        ACKED_ADD,
        "0 invoke add 5\n1 invoke read nil",
        "1 invoke read nil\n1 ok read [5]",
        "0 invoke add 5\n0 info add 5\n1 invoke read nil\n1 info read nil",
    ] {
        let analysis = analyze(text);
        assert_eq!(analysis.verdict(), Verdict::Unknown, "{text}");
        assert!(
            analysis
                .explanation()
                .unwrap()
                .contains("no value became stable")
        );
        assert_eq!(analysis.stable_latency(0.5), None);
    }
}

#[test]
fn nil_read_is_treated_as_empty() {
    let text = format!("{ACKED_ADD}1 invoke read nil\n1 ok read nil");
    assert_eq!(outcome_of(&text).0, Outcome::Lost);
}

#[test]
fn elements_may_have_mixed_types() {
    let text = r#"0 invoke add 1
                  0 invoke add 1.0
                  0 invoke add "1"
                  0 invoke add [1 {"a" nil}]
                  0 invoke add -1
                  0 invoke add 9000000000000000000000
                  0 invoke add nil
                  1 invoke read nil
                  1 ok read [[1 {"a" nil}] "1" -1 9000000000000000000000 nil 1.0 "other"]"#;
    let analysis = analyze(text);
    assert_eq!((analysis.attempt_count, analysis.stable_count), (7, 6));
    assert_eq!(analysis.never_read, [1.into()]);
}

#[test]
fn duplicates_in_a_read_are_reported_but_verdict_is_valid() {
    let text = format!(
        "{ACKED_ADD}1 invoke read nil
         1 ok read [5 7 5 7 5]
         2 invoke read nil
         2 ok read [5 5]"
    );
    let analysis = analyze(&text);
    assert_eq!(analysis.verdict(), Verdict::Valid);
    assert_eq!(analysis.repeated, [(5.into(), 3)]);
    assert!(analysis.remarks()[0].starts_with("a read had 3 copies of the value 5."));
    let without_duplicates = analyze(&format!("{ACKED_ADD}1 invoke read nil\n1 ok read [5]"));
    assert!(without_duplicates.remarks().is_empty());
}

#[test]
fn latencies_round_down_to_whole_milliseconds() {
    // The element becomes known at 10 ms. The first read misses the element, and the latency ends
    // 1 ns after that read begins. If the read begins at 11,999,999 ns, the latency is therefore
    // exactly 2 ms. If it begins before 10 ms, the latency is zero.
    for (time, latency) in [(11_999_999, 2), (11_999_998, 1), (9_000_000, 0)] {
        let text = format!(
            "{ACKED_ADD}1 invoke read nil :time {time}
             1 ok read []
             2 invoke read nil
             2 ok read [5]"
        );
        assert_eq!(outcome_of(&text), (Outcome::Stable, Some(latency)));
    }
}

#[test]
fn name_of_add_operation_is_configurable() {
    let text = "0 invoke broadcast 5
                0 ok broadcast 5
                1 invoke read nil
                1 ok read []
                1 invoke read nil
                1 ok read [5]";
    let analysis = check(&history(text), "broadcast");
    // In the results, the operation's name is always `add`, even if the history uses another name.
    assert_eq!(analysis.worst_stale[0].known.f, "add");
    assert_eq!(check(&history(text), "add").attempt_count, 0);
}

#[test]
fn long_history_with_large_reads_is_checked() {
    // The history has 4,000 adds. After each add, a read returns all earlier elements, but not the
    // new one. No read ever returns the last element, so that element is lost.
    let elements: Vec<_> = (0..4000i64).map(crate::edn::Value::from).collect();
    let mut history = History::default();
    let template = crate::check::tests::operation("0 invoke read nil");
    let entry = |kind, f: &'static str, value| {
        let mut op = template.clone();
        op.kind = kind;
        op.f = f.into();
        op.value = value;
        op
    };
    for n in 0..4000usize {
        history.push(entry(Kind::Invoke, "add", n.into()));
        history.push(entry(Kind::Ok, "add", n.into()));
        history.push(entry(Kind::Invoke, "read", Value::Nil));
        history.push(entry(Kind::Ok, "read", Value::Vector(elements[..n].into())));
    }
    let analysis = check(&history, "add");
    assert_eq!((analysis.stable_count, analysis.lost.len()), (3999, 1));
}

#[test]
fn finding_for_lost_element_lists_the_relevant_operations() {
    let analysis = check(
        &history(
            "0 invoke add 7
             0 ok add 7
             1 invoke read nil
             1 ok read [7]
             1 invoke read nil
             1 ok read []",
        ),
        "add",
    );
    let findings = analysis.findings();
    assert_eq!(findings[0].anomaly, "lost");
    assert_eq!(findings[0].operations, [1, 3, 5]);
}
