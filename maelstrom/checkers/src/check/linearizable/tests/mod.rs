//! Tests of the linearizability checker. This module tests the output format and the handling of
//! large histories. The submodules test known anomalies, and compare the checker with an
//! independent implementation.
//!
//! An operation is *unanswered* if its client got no reply, so it may or may not have taken effect.

mod anomalies;
mod oracle;
mod simulated;
mod unique_writes;

use std::borrow::Cow;
use std::time::Duration;

use expect_test::expect;

use self::simulated::ClientConfig;
use super::check;
use crate::check::{Analysis, Verdict};
use crate::edn::{self, Value};
use crate::history::{History, Kind, Operation, Process};

/// Parses a history in which all operations use key 0. Each line is one entry, with a process, a
/// kind, a function and an optional argument, as in `0 invoke write 1`. The entries are one
/// millisecond apart.
fn history(entries: &str) -> History {
    let entries = entries
        .lines()
        .map(str::trim)
        .filter(|entry| !entry.is_empty());
    History::new(entries.enumerate().map(|(i, entry)| {
        let mut words = entry.splitn(4, ' ');
        let mut next_word = || words.next().unwrap_or("nil");
        let process = Process::Client(next_word().parse().expect("a process"));
        let kind = match next_word() {
            "invoke" => Kind::Invoke,
            "ok" => Kind::Ok,
            "fail" => Kind::Fail,
            "info" => Kind::Info,
            other => panic!("unknown kind {other}"),
        };
        let f = Cow::Owned(next_word().to_owned());
        let argument = edn::parse(next_word()).expect("an argument");
        Operation {
            index: i,
            time: Duration::from_millis(i as u64),
            kind,
            process,
            f,
            value: Value::Vector([Value::from(0), argument].into()),
            error: None,
            exception: None,
            extra: Vec::new(),
        }
    }))
}

#[test]
fn unsupported_operation_makes_verdict_unknown() {
    let analysis = check(&history(
        "0 invoke append 1
         0 ok append 1",
    ));
    assert_eq!(analysis.verdict(), Verdict::Unknown);
    expect!["key 0 is undecided: a register has no operation {:index 0, :time 0, :type :invoke, :process 0, :f :append, :value [0 1]}"].assert_eq(&analysis.explanation().unwrap_or_default());
}

#[test]
fn empty_history_is_linearizable() {
    let analysis = check(&History::default());
    expect!["{:failures [], :results {}, :valid? true}"].assert_eq(&analysis.to_edn().to_string());
}

#[test]
fn results_match_maelstrom_format() {
    let entries = "0 invoke write 1
         0 ok write 1
         0 invoke read
         0 ok read 2";
    expect![[r#"
        {:failures [0],
         :results {0 {:linearizable {:configs ({:last-op {:f :write,
                                                          :index 1,
                                                          :process 0,
                                                          :time 1000000,
                                                          :type :ok,
                                                          :value 1},
                                                :model #knossos.model.CASRegister{:value 1},
                                                :pending [{:f :read,
                                                           :index 2,
                                                           :process 0,
                                                           :time 2000000,
                                                           :type :invoke,
                                                           :value nil}]}),
                                     :final-paths ([{:model #knossos.model.CASRegister{:value 1},
                                                     :op {:f :write,
                                                          :index 1,
                                                          :process 0,
                                                          :time 1000000,
                                                          :type :ok,
                                                          :value 1}}
                                                    {:model #knossos.model.Inconsistent{:msg "can't read 2 when the register is 1"},
                                                     :op {:f :read,
                                                          :index 3,
                                                          :process 0,
                                                          :time 3000000,
                                                          :type :ok,
                                                          :value 2}}]),
                                     :last-op {:f :write,
                                               :index 1,
                                               :process 0,
                                               :time 1000000,
                                               :type :ok,
                                               :value 1},
                                     :op {:f :read,
                                          :index 3,
                                          :process 0,
                                          :time 3000000,
                                          :type :ok,
                                          :value 2},
                                     :previous-ok {:f :write,
                                                   :index 1,
                                                   :process 0,
                                                   :time 1000000,
                                                   :type :ok,
                                                   :value 1},
                                     :valid? false},
                      :timeline {:valid? true},
                      :valid? false}},
         :valid? false}"#]].assert_eq(&format!("{:#}", check(&history(entries)).to_edn()));
}

#[test]
fn keys_are_checked_independently() {
    let client_config = ClientConfig {
        operations: 60,
        unanswered_fraction: 0.0,
        ..ClientConfig::default()
    };
    // The history of key 0 is valid. In the history of key 1, one read returns a random value in
    // `0..1000`.
    let invalid = simulated::corrupt_one_read(&simulated::history(client_config, 1, 1), 1000, 1);
    let histories = [
        simulated::history(client_config, 0, 0),
        invalid.expect("the history has reads"),
    ];
    let mut merged: Vec<Operation> = Vec::new();
    for (key, history) in (0..).zip(&histories) {
        merged.extend(history.iter().cloned().map(|mut op| {
            // Give the two histories distinct process IDs.
            if let Process::Client(id) = &mut op.process {
                *id = 2 * *id + key;
            }
            op
        }));
    }
    merged.sort_by_key(|op| op.time);
    let analysis = check(&History::new(merged));
    let verdicts: Vec<_> = analysis
        .keys()
        .map(|(key, verdict)| (key.to_string(), verdict))
        .collect();
    let expected = [("0", Verdict::Valid), ("1", Verdict::Invalid)];
    assert_eq!(
        verdicts,
        expected.map(|(key, verdict)| (key.to_owned(), verdict))
    );
    assert_eq!(analysis.verdict(), Verdict::Invalid);
}

/// The default search budget is enough for a long history on a single key, even with hundreds of
/// unanswered operations.
#[test]
fn long_single_key_history_stays_within_budget() {
    for (processes, values, unanswered_fraction) in [(20, 5, 0.03), (10, 5, 0.1), (10, 1000, 0.03)]
    {
        let client_config = ClientConfig {
            processes,
            operations: 2_000,
            values,
            unanswered_fraction,
            ..ClientConfig::default()
        };
        let valid = simulated::history(client_config, 0, 0);
        assert_eq!(check(&valid).verdict(), Verdict::Valid, "{client_config:?}");
        // Change the result of one read to a random value below `i64::MAX`. Almost certainly, no
        // operation wrote that value.
        let invalid =
            simulated::corrupt_one_read(&valid, i64::MAX, 0).expect("the history has reads");
        assert_eq!(
            check(&invalid).verdict(),
            Verdict::Invalid,
            "{client_config:?}"
        );
    }
}

/// Returns a history that starts with one unanswered write for each value in `writes`, all
/// concurrent. A single process then reads each value in `reads`, in order.
fn unanswered_writes_then_reads(writes: &[u32], reads: &[u32]) -> History {
    let invocations = (0..)
        .zip(writes)
        .map(|(process, value)| format!("{process} invoke write {value}"));
    let read = |value: &u32| format!("1000 invoke read\n1000 ok read {value}");
    let entries: Vec<String> = invocations.chain(reads.iter().map(read)).collect();
    history(&entries.join("\n"))
}

/// Unanswered writes may take effect in any order, but each at most once. An overwritten value can
/// therefore reappear only if it was written twice.
#[test]
fn unanswered_writes_take_effect_at_most_once() {
    // A permutation of `0..300`.
    let values: Vec<u32> = (0..300).map(|i| i * 77 % 300).collect();
    let mut reads = values.clone();
    reads.reverse();
    let verdict = |writes: &[u32], reads: &[u32]| {
        check(&unanswered_writes_then_reads(writes, reads)).verdict()
    };
    assert_eq!(verdict(&values, &reads), Verdict::Valid);
    let reads_with_repeat = [&reads[..], &reads[150..151]].concat();
    assert_eq!(verdict(&values, &reads_with_repeat), Verdict::Invalid);
    let writes_with_repeat = [&values[..], &reads[150..151]].concat();
    assert_eq!(
        verdict(&writes_with_repeat, &reads_with_repeat),
        Verdict::Valid
    );
}

/// This history has too many unanswered operations for the checker's exact searches. The verdict
/// comes from a cheaper, relaxed search that considers one register value at a time. If *n*
/// unanswered operations set that value, the relaxed search lets them take effect at most *n* times
/// in total. It lets all other unanswered operations repeat freely.
#[test]
fn value_cannot_reappear_more_often_than_unanswered_cas_calls_set_it() {
    const VALUES: u32 = 20;
    let pairs = (0..VALUES)
        .flat_map(|from| (0..VALUES).map(move |to| (from, to)))
        .filter(|(from, to)| from != to);
    let cas_invocations = pairs
        .zip(0..)
        .map(|((from, to), process)| format!("{process} invoke cas [{from} {to}]"));
    // The reads show that the register changes to 0 on 20 occasions, but only 19 `cas` operations
    // set it to 0.
    let read_values = (0..VALUES).flat_map(|i| [0, 1 + i % 3, 4 + i % 7]);
    let reads = read_values.map(|value| format!("1000 invoke read\n1000 ok read {value}"));
    let initial_write = ["1000 invoke write 19\n1000 ok write 19".to_owned()].into_iter();
    let entries: Vec<String> = initial_write.chain(cas_invocations).chain(reads).collect();
    let analysis = check(&history(&entries.join("\n")));
    assert_eq!(analysis.verdict(), Verdict::Invalid);
}

#[test]
fn explanation_mentions_the_exhausted_search_budget() {
    let analysis = super::check_with_budget(
        &unanswered_writes_then_reads(&[1, 2, 2, 3], &[3, 1, 2]),
        1,
        &Default::default(),
    );
    assert_eq!(analysis.verdict(), Verdict::Unknown);
    let text = analysis.explanation().unwrap_or_default();
    assert!(
        text.ends_with("stopped at its bound of 1 configurations"),
        "{text}"
    );
}
