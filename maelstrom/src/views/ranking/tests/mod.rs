mod documents;

use std::time::Duration;

use eddy_harness::run::warning::{Warning, WarningKind};
use eddy_inspect::drawing::Layout;
use expect_test::expect;

use super::*;
use crate::comparison::Lead;
use crate::results::{Latency, Mark, Reference, ranked_suites};

/// Ranks the user's `result` among the shipped results of its seeds.
fn rank_result(challenge: &str, name: &str, result: SuiteResult) -> Ranking {
    let suites = ranked_suites(challenge).unwrap();
    let ours = Reference::for_suite(&suites[0])
        .into_iter()
        .map(|step| Entry::shipped(step, step.to_result(&suites[0]).on_seeds(&result.seeds())));
    let mut entries = Vec::from_iter(ours);
    entries.insert(0, Entry::yours(name.to_owned(), result));
    let course = Course {
        published: suites.iter().flat_map(Published::for_suite).collect(),
        suites,
        conditions: "some nodes".to_owned(),
        is_modified: false,
    };
    Ranking::new(course, entries, false)
}

/// Ranks a program whose run has `metrics`.
fn rank(challenge: &str, name: &str, metrics: &[(&str, f64)]) -> Ranking {
    let mut result = SuiteResult::example(challenge, &[metrics]);
    result.settings = shipped(challenge, "hardened").settings;
    result.runs[0].counts.operations = 20_000;
    rank_result(challenge, name, result)
}

fn shipped(challenge: &str, name: &str) -> SuiteResult {
    let suite = Suite::named(challenge).unwrap().remove(0);
    Reference::named(&suite, name).unwrap().to_result(&suite)
}

/// Returns the metrics of a broadcast node, of whose replies at least half take `reply` ms.
fn broadcast(messages: f64, [median, max]: [f64; 2], reply: f64) -> Vec<(&'static str, f64)> {
    vec![
        ("msgs_per_op", messages),
        ("median", median),
        ("max", max),
        ("reply-median-ms", 0.2),
        ("reply-p95-ms", reply),
        ("reply-max-ms", reply),
        ("ok", 1.0),
    ]
}

fn standing(ranking: &Ranking) -> &Standing {
    &ranking.standings[0]
}

fn rival_messages(ranking: &Ranking) -> f64 {
    let rival = standing(ranking).rival.as_ref().unwrap();
    rival.value(&Metric::MsgsPerOp, Statistic::Worst).unwrap()
}

fn labels(ranking: &Ranking) -> Vec<String> {
    ranking
        .shown_entries()
        .map(|entry| entry.label.clone())
        .collect()
}

#[test]
fn costlier_program_is_behind_our_curve_at_its_own_latency() {
    let ranking = rank("3d", "node", &broadcast(24.0, [330.0, 650.0], 100.0));
    let Standing {
        lead,
        sentence,
        remarks,
        ..
    } = standing(&ranking);
    assert_eq!(*lead, Some(Lead::Behind));
    let [faster, slower] = ["hardened", "hardened, 900 ms"]
        .map(|name| shipped("3d", name).runs[0].metrics().unwrap().values[&Metric::MsgsPerOp]);
    assert!(
        (slower..faster).contains(&rival_messages(&ranking)),
        "{sentence}"
    );
    assert!(
        sentence.starts_with("Glomers' \"hardened\" is ahead of node: it sends 96 % fewer")
            && sentence.ends_with("at no higher stable latency."),
        "{sentence}"
    );
    let expected = [
        "That is an estimate between the rows of 600 and 900 ms.",
        "Glomers' \"hardened\" survives partitions and a crash of all nodes, which node was not shown to.",
    ];
    assert_eq!(remarks, &expected);
    let text = console::to_text(&[ranking]);
    assert!(text.contains("README.md#the-hardened-solution"), "{text}");
}

#[test]
fn cheaper_program_is_told_that_it_is_ahead_and_by_how_much() {
    let ranking = rank("3d", "node", &broadcast(0.5, [130.0, 250.0], 0.4));
    let Standing {
        lead,
        sentence,
        better,
        ..
    } = standing(&ranking);
    assert_eq!((*lead, better), (Some(Lead::Ahead), &None));
    expect![[r#"node is ahead of Glomers' "hardened": it sends 68 % fewer messages (0.50 against about 1.59 msgs/op) at no higher stable latency."#]].assert_eq(sentence);
}

#[test]
fn small_lead_in_one_run_is_not_called_sure() {
    let ranking = rank("3d", "node", &broadcast(1.3, [130.0, 250.0], 0.4));
    expect![[r#"node seems to be ahead of Glomers' "hardened": it sends 18 % fewer messages (1.30 against about 1.59 msgs/op) at no higher stable latency, but these runs are too few to be sure."#]].assert_eq(&standing(&ranking).sentence);
}

#[test]
fn mark_of_either_neighbor_qualifies_an_estimate() {
    let ranking = rank("3d", "node", &broadcast(24.0, [330.0, 650.0], 100.0));
    for name in &standing(&ranking).sources {
        let mut entries = ranking.entries.clone();
        let marked = entries
            .iter_mut()
            .find(|entry| entry.name == *name)
            .unwrap();
        marked.sample.marks.push(Mark::LowRate {
            reached: 70.0,
            requested: 100.0,
        });
        let expected = format!(
            ". For Glomers' \"{}\", the clients reached only 70 of 100 ops/s.",
            marked.label
        );
        let sentence = Standing::of(&entries[0], &Vec::from_iter(&entries[1..]))
            .unwrap()
            .sentence;
        assert!(sentence.ends_with(&expected), "{sentence}");
    }
}

#[test]
fn curve_has_no_cheap_point_between_one_hop_and_two() {
    let [one_hop, two_hops] = ["hardened, 110 ms", "hardened, 330 ms"]
        .map(|name| shipped("3d", name).runs[0].metrics().unwrap().values[&Metric::MsgsPerOp]);
    let messages = 0.8 * one_hop;
    assert!(messages > 3.0 * two_hops);
    let ranking = rank("3d", "node", &broadcast(messages, [90.0, 170.0], 100.0));
    assert_eq!(standing(&ranking).lead, Some(Lead::Ahead));
    assert_eq!(rival_messages(&ranking), one_hop);
}

#[test]
fn fresher_reads_do_not_make_up_for_later_replies() {
    let ranking = rank_result("5c", "node", shipped("5c", "simple"));
    let [yours, hardened] = ["node", "hardened"].map(|name| {
        let entry = ranking.entries.iter().find(|entry| entry.name == name);
        entry.unwrap()
    });
    let beside_hardened = Standing::of(yours, &[hardened]).unwrap();
    assert_eq!(beside_hardened.lead, Some(Lead::TradeOff));
    let sentence = beside_hardened.sentence;
    assert!(
        sentence.contains("node has a lower 95th percentile reply latency")
            && sentence.contains(". For Glomers' \"hardened\", the clients reached only "),
        "{sentence}"
    );
}

#[test]
fn only_a_run_in_which_all_nodes_crashed_shows_that_a_program_survives_that() {
    let mut result = shipped("4", "hardened");
    result.settings.as_mut().unwrap().nodes = ["n0", "n1", "n2"].map(str::to_owned).into();
    result.faults = vec!["kill-all".to_owned()];
    let reference = Reference::named(&result.suite, "hardened").unwrap();
    for (nodes, expected) in [(0, None), (2, None), (3, Some("crashes"))] {
        result.runs[0].counts.largest_crash = nodes;
        let faults = Entry::ours(reference, result.clone()).survived_faults();
        assert_eq!(faults.first().map(|fault| fault.name()), expected);
    }
}

#[test]
fn each_of_our_solutions_is_level_with_itself() {
    for challenge in ["3d", "5c", "6c", "g-set"] {
        let suite = Suite::named(challenge).unwrap().remove(0);
        for reference in Reference::for_suite(&suite) {
            if reference.is_featured && reference.is_hardened_solution() {
                let ranking = rank_result(challenge, "node", reference.to_result(&suite));
                let Standing { lead, sentence, .. } = standing(&ranking);
                assert_eq!(*lead, Some(Lead::Level), "{}: {sentence}", reference.name);
            }
        }
    }
}

#[test]
fn program_beyond_the_end_of_our_curve_has_a_trade_off() {
    let ranking = rank("3d", "node", &broadcast(0.1, [4000.0, 8000.0], 0.4));
    let Standing { lead, sentence, .. } = standing(&ranking);
    assert_eq!(*lead, Some(Lead::TradeOff));
    assert!(
        sentence.contains("has a lower maximum stable latency"),
        "{sentence}"
    );
}

#[test]
fn late_replies_do_not_put_a_program_ahead() {
    let ranking = rank("3d", "node", &broadcast(3.0, [0.0, 0.0], 458.0));
    let Standing { lead, sentence, .. } = standing(&ranking);
    assert_eq!(*lead, Some(Lead::Behind));
    assert!(
        sentence.contains("node may owe its fresher reads only to its late replies"),
        "{sentence}"
    );
    assert!(
        ranking
            .to_svg(Layout::Wide)
            .contains("maximum reply latency (ms)")
    );
    assert!(console::to_text(&[ranking]).contains(" 458 "));
}

#[test]
fn single_slow_reply_changes_no_standing() {
    let fresh = [
        ("msgs_per_op", 2.0),
        ("median", 0.2),
        ("p95", 0.4),
        ("connected-median-ms", 0.0),
        ("connected-max-ms", 1.0),
    ];
    for (challenge, metrics) in [
        ("6c", &fresh[..]),
        ("5c", &fresh),
        ("3d", &broadcast(0.5, [130.0, 250.0], 0.4)),
    ] {
        let [prompt, delayed] = [0.5, 3000.0].map(|ms| {
            let metrics = [metrics, &[("reply-max-ms", ms)]].concat();
            standing(&rank(challenge, "node", &metrics))
                .sentence
                .clone()
        });
        assert_eq!(prompt, delayed);
    }
}

#[test]
fn refused_requests_show_in_the_table_and_the_sentence() {
    let mut metrics = broadcast(0.2, [200.0, 400.0], 0.4);
    assert!(!console::to_text(&[rank("3d", "node", &metrics)]).contains("ok-fraction"));
    metrics.push(("ok", 0.55));
    let ranking = rank("3d", "node", &metrics);
    assert_eq!(standing(&ranking).lead, Some(Lead::TradeOff));
    assert!(standing(&ranking).sentence.contains("1 against 0.55)"));
    assert!(console::to_text(&[ranking]).contains("ok-fraction"));
}

#[test]
fn requests_that_hang_show_in_the_sentence() {
    let sentence_with = |failure_ms| {
        let mut result = SuiteResult::example("3d", &[&broadcast(0.2, [0.0, 0.0], 100.0)]);
        result.runs[0].counts.slowest_failure = Duration::from_millis(failure_ms);
        standing(&rank_result("3d", "node", result))
            .sentence
            .clone()
    };
    assert!(sentence_with(5000).ends_with("failed, after up to 5000 ms."));
    assert!(!sentence_with(100).contains("failed"));
}

#[test]
fn program_with_uncounted_messages_is_marked_and_ranks_last() {
    let mut result = SuiteResult::example("5c", &[&[("msgs_per_op", 0.0), ("median", 0.3)]]);
    result.runs[0].counts.operations = 1000;
    result.runs[0].warnings.push(Warning {
        kind: WarningKind::RelayedMessage,
        node: None,
        count: 500,
        first: String::new(),
        subject: Box::default(),
    });
    let ranking = rank_result("5c", "node", result);
    assert!(matches!(ranking.rows()[0], Row::Measured(entry) if entry.is_yours()));
    assert_eq!(standing(&ranking).lead, None);
    assert!(
        standing(&ranking)
            .sentence
            .contains("leaves out 0.50 messages per operation")
    );
    assert!(console::to_text(&[ranking]).contains("→ node† "));
}

#[test]
fn our_rows_are_marked_like_any_other() {
    let ranking = rank("3d", "node", &broadcast(50.0, [450.0, 800.0], 100.0));
    let wrong = ranking
        .entries
        .iter()
        .filter(|entry| !entry.result.is_correct());
    assert_eq!(Vec::from_iter(wrong.map(|entry| &entry.name)), ["flood"]);
    let text = console::to_text(&[rank_result("5c", "node", shipped("5c", "simple"))]);
    assert!(text.contains("  hardened† "), "{text}");
}

#[test]
fn only_the_step_that_is_the_answer_has_a_row() {
    let metrics = [
        ("msgs_per_op", 8.0),
        ("median", 1.4),
        ("max", 2.6),
        ("connected-median-ms", 0.0),
        ("connected-max-ms", 0.0),
    ];
    let mut ranking = rank("4", "node", &metrics);
    let step = standing(&ranking).better.clone().unwrap();
    assert_eq!(
        labels(&ranking),
        ["node", &step, "simple", "hardened", "hardened, local"]
    );
    assert!(ranking.key()[0].starts_with(&format!("{step}: ")));
    ranking.shows_steps = true;
    assert_eq!(labels(&ranking).len(), ranking.entries.len());
}

#[test]
fn each_published_result_with_two_hops_has_a_row_with_half_its_messages() {
    let ranking = rank_result("3d", "node", shipped("3d", "flood"));
    let metrics = [
        Metric::MsgsPerOp,
        Latency::Stable.median(),
        Latency::Stable.maximum(),
    ];
    let two_hops = Vec::from_iter(
        ranking
            .course
            .published
            .iter()
            .filter(|result| result.hops == Some(2)),
    );
    assert_eq!(two_hops.len(), 5);
    for result in two_hops {
        let [messages, median, max] = metrics
            .each_ref()
            .map(|metric| result.values[metric].number());
        let is_better = |entry: &Entry| {
            let bounds = metrics.iter().zip([messages / 2.0, median, max]);
            entry.is_featured()
                && bounds
                    .clone()
                    .all(|(metric, bound)| entry.worst(metric).unwrap() <= bound)
        };
        assert!(ranking.shown_entries().any(is_better), "{}", result.name());
    }
}

#[test]
fn short_polls_show_as_lag() {
    let metrics = [
        ("msgs_per_op", 2.0),
        ("median", 0.3),
        ("max", 1.2),
        ("connected-median-ms", 0.0),
        ("connected-max-ms", 60.0),
        ("lag", 9876.0),
    ];
    let ranking = rank("5c", "node", &metrics);
    assert_eq!(standing(&ranking).lead, Some(Lead::Behind));
    assert!(console::to_text(&[ranking]).contains(" 9876 "));
}
