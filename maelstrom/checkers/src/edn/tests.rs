use super::*;

#[test]
fn values_round_trip_through_text() {
    for text in [
        "nil",
        "[1 -2 3.5 1.0E10 170141183460469231731687303715884105727N]",
        "#{-1701411834604692317316873037158841057280N 340282366920938463463374607431768211456N}",
        r#"{:a "b\n\"c\"", "k" (sym :kw), 1 #{2 3}}"#,
        "#jepsen.history.Op{:index 0, :value [:isolated {\"n1\" #{\"n2\"}}]}",
    ] {
        let value = parse(text).unwrap();
        assert_eq!(parse(&value.to_string()).unwrap(), value, "{text}");
        assert_eq!(
            parse(&format!("{value:#}")).unwrap(),
            value,
            "{text}, indented"
        );
    }
}

#[test]
fn equivalent_literals_parse_to_equal_values() {
    for (left, right) in [
        ("(1 2)", "[1 2]"),
        ("{[1] 2}", "{(1) 2}"),
        (r"\u0041", r"\A"),
        ("0.10M", "0.1M"),
        ("0x3e6f", "15983"),
        (
            r#"#inst "2026-12-23""#,
            r#"#inst "2026-12-23T01:00:00.000+01:00""#,
        ),
    ] {
        let left = parse(left).expect(left);
        let right = parse(right).expect(right);
        assert_eq!(left, right);
        assert_eq!(left.cmp(&right), Ordering::Equal);
    }
    // These literals look similar, but are not equivalent.
    for (left, right) in [
        ("0.1M", "0.1000000000000000055M"),
        ("1", "1.0"),
        ("#{1}", "[1]"),
    ] {
        assert_ne!(parse(left).expect(left), parse(right).expect(right));
    }
    // Printing preserves the `M` suffix, which marks an exact decimal. A list equals a vector with the same elements,
    // but still prints as a list.
    assert_eq!(parse("[0.1M (1)]").unwrap().to_string(), "[0.1M (1)]");
}

#[test]
fn integers_floats_and_strings_are_different_values() {
    let values = parse("#{1 1.0 \"1\"}").unwrap();
    assert!(matches!(values, Value::Set(items) if items.len() == 3));
}

#[test]
fn integers_of_any_size_are_ordered_by_value() {
    let big = format!("1{}", "0".repeat(40));
    let bigger = format!("2{}", "0".repeat(40));
    let texts = [
        format!("-{bigger}"),
        format!("-{big}"),
        i128::MIN.to_string(),
        "-18446744073709551617".to_owned(),
        "-1".to_owned(),
        "7".to_owned(),
        u64::MAX.to_string(),
        "18446744073709551616".to_owned(),
        i128::MAX.to_string(),
        big,
        bigger,
    ];
    let values: Vec<Value> = texts.iter().map(|text| parse(text).unwrap()).collect();
    assert!(values.is_sorted());
    let printed = values.iter().map(|value| value.to_string());
    assert!(
        printed
            .zip(&texts)
            .all(|(value, text)| value.trim_end_matches('N') == text)
    );
    assert!(values.iter().all(Value::is_integer));
    assert_eq!(Value::integer("00012"), Some(Value::from(12)));
    assert_eq!(Value::integer("1.5"), None);
}

#[test]
fn integers_and_floats_sort_numerically() {
    let quantiles = parse("{1 :max, 0.99 :c, 0 :min, 0.5 :b}").unwrap();
    assert_eq!(quantiles.to_string(), "{0 :min, 0.5 :b, 0.99 :c, 1 :max}");
    let big = format!("1{}", "0".repeat(40));
    let texts = ["-2.5", "-2", "0", "0.0", "1", "1.0", "1.5", &big, "2E41"];
    let values: Vec<Value> = texts.iter().map(|text| parse(text).unwrap()).collect();
    assert!(values.is_sorted_by(|a, b| a < b), "{values:?}");
}

/// `InOrder` is a map that prints its entries in the given order, whereas a `Value::Map` sorts them.
#[test]
fn in_order_map_keeps_its_order_and_round_trips() {
    let entries = || {
        vec![
            ("workload", parse("{:b 1}").unwrap()),
            ("valid?", true.into()),
        ]
    };
    let text = format!("{:#}", InOrder(entries()));
    assert_eq!(text, "{:workload {:b 1},\n :valid? true}");
    assert_eq!(parse(&text).unwrap(), Value::map(entries()));
    let text = InOrder(entries()).to_string();
    assert_eq!(text, "{:workload {:b 1}, :valid? true}");
}

#[test]
fn last_entry_wins_for_duplicate_keys() {
    let mut map =
        Map::from([(2, 1), (1, 2), (2, 3)].map(|(k, v)| (Value::from(k), Value::from(v))));
    assert_eq!(Value::Map(map.clone()), parse("{1 2, 2 3}").unwrap());
    map.insert(1.into(), 4.into());
    map.remove(&2.into());
    assert_eq!(Value::Map(map), parse("{1 4}").unwrap());
}

/// In EDN, `#_` discards the value that follows it.
#[test]
fn discarded_values_may_appear_anywhere() {
    let expected = parse("[1 {:a 2}]").unwrap();
    for text in [
        "[1 #_2 {:a 2}]",
        "[1 {:a 2} #_ #_3 4]",
        "#_0 [1 {:a 2 #_b}] #_5",
    ] {
        assert_eq!(parse(text).as_ref(), Ok(&expected), "{text}");
    }
}

#[test]
fn single_precision_floats_print_with_single_precision() {
    assert_eq!(Value::single(0.944_105_7).to_string(), "0.9441057");
}

#[test]
fn malformed_text_is_rejected() {
    for text in ["", "[1 2", "{:a}", "\"abc", "1x", ")", "[1] 2"] {
        parse(text).expect_err(text);
    }
    parse(&"[".repeat(100_000)).expect_err("nesting is bounded");
}
