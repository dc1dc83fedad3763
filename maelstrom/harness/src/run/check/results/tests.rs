//! Tests how the results of several checkers are combined and printed.

use super::*;
use crate::run::check::CheckerError;
use crate::run::workload::{Echo, GSet, LinKv, TxnListAppend};
use eddy_checkers::notation::{history, value};

const ECHO_HISTORY: &str = "0 invoke echo 1\n0 ok echo {:echo 1}";

fn check_history(text: &str, workload: impl Workload) -> Results {
    let settings = Settings::with_unknown_nodes(&workload);
    super::check(&history(text), &workload, &settings, None)
}

#[test]
fn results_include_every_checker() {
    let net = value("{:valid? true, :all {:msg-count 2}}");
    let settings = Settings::with_unknown_nodes(&Echo);
    let mut results = super::check(&history(ECHO_HISTORY), &Echo, &settings, Some(net.clone()));
    results.attach("timeline", value("{:valid? true}"));
    assert_eq!(results.attached("net"), Some(&net));
    assert_eq!(
        results.to_edn(),
        value(
            "{:valid? true, :workload {:valid? true, :errors ()}, :exceptions {:valid? true},
              :stats {:valid? true, :count 1, :ok-count 1, :fail-count 0, :info-count 0,
                      :by-f {:echo {:valid? true, :count 1, :ok-count 1, :fail-count 0,
                                    :info-count 0}}},
              :availability {:valid? true, :ok-fraction 1.0},
              :evidence {:valid? true, :problems []},
              :net {:valid? true, :all {:msg-count 2}}, :timeline {:valid? true}}"
        )
    );
    assert_eq!(results.to_json()["stats"]["by-f"]["echo"]["ok-count"], 1);
    assert_eq!(results.explanation(), None);
}

#[test]
fn run_without_a_write_is_not_blamed_on_the_nodes() {
    let failed_cas = "0 invoke cas [0 [1 2]]\n0 fail cas [0 [1 2]]";
    let reason = |text: &str| check_history(text, LinKv).main_reason().unwrap();
    assert!(reason(failed_cas).starts_with("the clients sent no write"));
    let after_write = format!("0 invoke write [0 3]\n0 ok write [0 3]\n{failed_cas}");
    assert!(reason(&after_write).starts_with("no cas succeeded"));
}

#[test]
fn overall_verdict_is_the_worst_of_all_checkers() {
    let unknown_results = check_history("0 invoke add 1\n0 ok add 1", GSet);
    assert_eq!(unknown_results.verdict(), Verdict::Unknown);
    // No operation succeeded, so the `stats` checker reports `Invalid`. That overrides the workload checker's
    // `Unknown`.
    let invalid_results = check_history("0 invoke add 1\n0 info add 1", GSet);
    assert_eq!(invalid_results.workload().verdict(), Verdict::Unknown);
    assert_eq!(invalid_results.verdict(), Verdict::Invalid);
    let text = invalid_results.explanation().unwrap();
    assert!(
        text.contains("\nworkload: no value became stable"),
        "{text}"
    );
    assert!(text.starts_with("stats: no add succeeded"), "{text}");

    let mut results = check_history(ECHO_HISTORY, Echo);
    assert_eq!(results.verdict(), Verdict::Valid);
    results.attach("perf", value("{:valid? :unknown}"));
    assert_eq!(results.verdict(), Verdict::Unknown);
}

#[test]
fn malformed_history_has_unknown_verdict() {
    let well_formed = "0 invoke add 1\n1 invoke add 2\n0 fail add 1\n1 fail add 2";
    assert_eq!(check_history(well_formed, GSet).verdict(), Verdict::Invalid);
    // Turn client 1 into client 0. Client 0 then has two operations pending at once, which is not allowed.
    let results = check_history(&well_formed.replace('1', "0"), GSet);
    assert_eq!(results.verdict(), Verdict::Unknown);
    assert_eq!(results.findings()[0].operations, [1]);
    let text = results.explanation().unwrap();
    assert!(
        text.starts_with("workload: the history is not well-formed: client 0"),
        "{text}"
    );
}

#[test]
fn explanation_mentions_valid_workload_when_stats_checker_alone_fails() {
    let results = check_history("0 invoke cas [0 [1 2]]\n0 fail cas [0 [1 2]]", LinKv);
    assert_eq!(results.verdict(), Verdict::Invalid);
    let text = results.explanation().unwrap();
    assert!(
        text.ends_with("workload: valid; its checker found no anomaly"),
        "{text}"
    );
    assert!(text.contains("no cas succeeded"), "{text}");
}

#[test]
fn pretty_printed_results_are_indented() {
    let text = format!("{:#}", check_history(ECHO_HISTORY, Echo));
    assert!(
        text.ends_with(",\n :workload {:valid? true, :errors ()},\n :valid? true}"),
        "{text}"
    );
    assert_eq!(
        crate::edn::parse(&text),
        crate::edn::parse(&text.replace('\n', ""))
    );
}

#[test]
fn only_a_fatal_checker_error_overrides_an_invalid_verdict() {
    let mut results = check_history("0 invoke txn []\n0 fail txn []", TxnListAppend);
    // No operation succeeded, so the `stats` checker reports `Invalid`. Only a fatal error overrides that verdict.
    results.workload = Rc::new(CheckerError::new("odd"));
    assert_eq!(results.verdict(), Verdict::Invalid);
    results.workload = Rc::new(CheckerError::fatal("odd"));
    assert_eq!(results.verdict(), Verdict::Unknown);
    let workload = results.to_edn().get("workload").cloned();
    assert_eq!(workload, Some(value("{:valid? :unknown, :error \"odd\"}")));
}

#[test]
fn interrupted_run_is_invalid_only_with_a_proven_anomaly() {
    let check_interrupted = |text: &str, workload: &dyn Workload| {
        let settings = Settings::with_unknown_nodes(workload);
        let mut results = super::check(&history(text), workload, &settings, None);
        results.interrupt(Duration::from_millis(1_500));
        results
    };
    // Client 1 reads an empty set after the add has succeeded, but that proves nothing. The added value may still have
    // been in flight when the run was interrupted, and a later read might have returned it.
    let text = "0 invoke add 1\n0 ok add 1\n1 invoke read nil\n1 ok read []\n0 invoke read nil\n0 info \
                read nil";
    let missing_value_results = check_interrupted(text, &GSet);
    assert_eq!(missing_value_results.workload().verdict(), Verdict::Invalid);
    assert_eq!(missing_value_results.verdict(), Verdict::Unknown);
    let text = missing_value_results.explanation().unwrap();
    assert!(text.starts_with("interrupted after 1.5 s: "), "{text}");
    assert_eq!(text.lines().count(), 1, "the explanation has only one line");
    assert!(
        missing_value_results.failures().is_empty() && missing_value_results.findings().is_empty()
    );
    let edn = missing_value_results.to_edn();
    let unknown = Verdict::Unknown.to_edn();
    assert_eq!(edn.get("workload").unwrap().get("valid?"), Some(&unknown));
    assert_eq!(edn.get("interrupted"), Some(&true.into()));

    let wrong_echo_results = check_interrupted("0 invoke echo 1\n0 ok echo {:echo 2}", &Echo);
    assert_eq!(wrong_echo_results.verdict(), Verdict::Invalid);
    let text = wrong_echo_results.explanation().unwrap();
    assert!(text.starts_with("workload: echoes"), "{text}");
    assert!(text.ends_with("\ninterrupted after 1.5 s"), "{text}");
    assert_eq!(
        check_interrupted(ECHO_HISTORY, &Echo).verdict(),
        Verdict::Unknown
    );
}
