//! Tests of `History`. Most tests write their history in a notation with one entry per line:
//! `PROCESS KIND FUNCTION VALUE [:field value …]`.

use super::*;
use crate::check::tests::{history, operation};

#[test]
fn completions_are_paired_by_process() {
    let history = history(
        "0 invoke read nil
         1 invoke read nil
         nemesis info start-partition nil
         1 ok read [1]
         0 info read nil
         2 invoke read nil",
    );
    let completions: Vec<_> = history
        .pairs()
        .map(|(invocation, completion)| (invocation.index, completion.map(|op| op.index)))
        .collect();
    assert_eq!(completions, [(0, Some(4)), (1, Some(3)), (5, None)]);
    let completion = history.get(3).unwrap();
    assert_eq!(history.invocation(completion).unwrap().index, 1);
}

#[test]
fn completion_without_an_invocation_is_unpaired() {
    let history = history(
        "0 ok read [1]
         0 invoke read nil
         0 ok read [1]
         0 ok read [1]",
    );
    let invocations: Vec<_> = history
        .iter()
        .map(|op| history.invocation(op).map(|op| op.index))
        .collect();
    assert_eq!(invocations, [None, None, Some(1), None]);
}

#[test]
fn each_process_must_alternate_invocations_and_completions() {
    // Each case is a history and the index of its first malformed entry, if any.
    for (text, malformed_index) in [
        (
            "0 invoke read nil\n1 invoke read nil\n0 ok read 1\n1 ok read 1",
            None,
        ),
        (
            "nemesis info kill nil\nnemesis info kill :all\n0 invoke read nil",
            None,
        ),
        (
            "0 invoke read nil\n0 info read nil\n0 invoke read nil",
            None,
        ),
        ("0 invoke read nil\n0 invoke read nil\n0 ok read 1", Some(1)),
        ("0 ok read 1\n1 ok read 1", Some(0)),
        (
            "0 invoke read nil\n0 fail read nil\n0 fail read nil",
            Some(2),
        ),
        ("0 invoke read nil\n0 ok write nil", Some(1)),
    ] {
        let result = history(text).well_formed();
        assert_eq!(
            result.err().map(|error| error.operation),
            malformed_index,
            "{text}"
        );
    }
}

#[test]
fn indices_from_file_are_preserved() {
    let line = |index, kind| format!("{{:index {index} :process 0 :type {kind} :f :read}}\n");
    let sparse =
        read_edn(&(line(512, ":invoke") + &line(530, ":ok") + &line(531, ":invoke"))).unwrap();
    let indices: Vec<_> = sparse.iter().map(|op| op.index).collect();
    assert_eq!(indices, [512, 530, 531]);
    let invocation = sparse.get(512).expect("an entry with this index");
    assert_eq!(sparse.completion(invocation).map(|op| op.index), Some(530));
    assert_eq!((sparse.get(0), sparse.get(513)), (None, None));

    // Indices must increase. Here the index drops from 7 to 0, so the 0 is replaced with 8.
    let renumbered = read_edn(&(line(7, ":invoke") + &line(0, ":ok"))).unwrap();
    let indices: Vec<_> = renumbered.iter().map(|op| op.index).collect();
    assert_eq!(indices, [7, 8], "indices ascend");
}

#[test]
fn history_round_trips_through_edn_and_json() {
    let history = history(
        r#"0 invoke txn [[:r 1 nil]] :final? true
           0 info txn nil :error [:timeout "late"] :exception {:via [{:type a.B}]}
           nemesis info start-partition [:isolated {"n1" #{"n2"}}]
           1 invoke broadcast {"deep" [1.5 "x" 170141183460469231731687303715884105727]}"#,
    );
    let edn = history.to_lines(Operation::edn_line);
    assert_eq!(read_edn(&edn).unwrap(), history);
    let json = history.to_lines(Operation::json_line);
    assert_eq!(read_bytes(json.clone().into_bytes()).unwrap(), history);
}

/// Some entries have no exact JSON representation. For such an entry, the compact JSON format adds the field `edn`,
/// which holds the entry's exact form.
#[test]
fn compact_json_includes_edn_only_when_needed() {
    let json_safe_entries = "0 invoke read nil\n0 ok read [1 2]\n1 invoke cas [0 [1 -2]]\n1 fail cas [0 [1 -2]]\n\
                 1 invoke read [0 nil]\n1 ok read [0 nil]\n2 invoke add 3\n2 info add 3\n";
    // Eight of these nine entries need the field `edn`. Only the invocation of `generate` does not.
    let lossy_entries = r#"0 invoke txn [[:r 1 nil]]
        0 ok txn [[:r 1 [2]]]
        0 invoke read nil :final? true
        0 fail read nil :error [:timeout "late"]
        nemesis info stop-partition nil
        1 invoke generate nil
        1 ok generate 170141183460469231731687303715884105727
        1 invoke echo "nil"
        1 ok echo {"a" #{1}}
    "#;
    let lossy_entries = format!("{}\n", lossy_entries.trim());
    for (text, edn_field_count) in [
        (json_safe_entries.to_owned(), 0),
        (format!("{json_safe_entries}{lossy_entries}"), 8),
        (format!("{lossy_entries}{json_safe_entries}"), 8),
    ] {
        let history = history(&text);
        let json = history.to_lines(|operation| {
            let mut line = String::new();
            operation.write_compact_json(&mut line);
            line
        });
        assert_eq!(json.matches(r#""edn":"#).count(), edn_field_count, "{json}");
        assert_eq!(read_bytes(json.clone().into_bytes()).unwrap(), history);
    }
}

/// `:via` lists a chain of nested exceptions, starting with the outermost one.
#[test]
fn exception_class_is_the_outermost_class() {
    let op = operation("0 info read nil :exception {:via [{:type a.B} {:type c.D}]}");
    assert_eq!(op.exception_class().as_deref(), Some("a.B"));
    let op = operation("0 info read nil :exception \"odd\"");
    assert_eq!(op.exception_class().as_deref(), Some("unknown"));
    assert_eq!(operation("0 info read nil").exception_class(), None);
}

#[test]
fn read_file_loads_a_history_or_names_the_missing_file() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("history.txt");
    let expected = history("0 invoke read nil\n0 ok read [1 2]");
    std::fs::write(&path, expected.to_lines(Operation::json_line)).unwrap();
    assert_eq!(read_file(&path).unwrap(), expected);
    let error = read_file(&directory.path().join("missing.edn")).unwrap_err();
    assert!(format!("{error:#}").contains("missing.edn"));
}

#[test]
fn long_history_deduplicates_values() {
    let values = |n: usize| ["[[:append 1 2] [:r \"k\" [1 2]]]", "[[:r \"k\" nil]]"][n % 2];
    let entry = |n| operation(&format!("0 ok txn {}", values(n)));
    // Deduplication starts after 1,000 entries.
    let history = History::new((0..1100).map(entry));
    let tail: Vec<_> = history.iter().rev().take(4).map(|op| &op.value).collect();
    let items_pointer = |value: &Value| value.as_seq().map(<[_]>::as_ptr);
    assert_eq!(items_pointer(tail[0]), items_pointer(tail[2]));
    assert_ne!(items_pointer(tail[0]), items_pointer(tail[1]));
    let key = |value: &Value| value.as_seq().unwrap().last().unwrap().as_seq().unwrap()[1].clone();
    let key_pointer = |value: &Value| key(value).as_str().map(str::as_ptr);
    assert_eq!(
        key_pointer(tail[0]),
        key_pointer(tail[1]),
        "nested values are shared too"
    );
    assert_eq!(history, History::new((0..1100).map(entry)));
}
