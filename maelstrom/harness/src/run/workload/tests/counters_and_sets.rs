//! Tests of the g-set, g-counter and pn-counter workloads.

use super::*;

#[test]
fn g_set_has_equal_add_and_read_rates_and_ends_with_final_reads() {
    let nodes = 2;
    let threads = 5;
    let rate = 1000.0;
    let seconds = 10;
    let history = run(&GSet, settings(nodes, threads, rate), seconds, reply_ok);
    let adds: Vec<_> = invocations(&history).filter(|op| op.f == "add").collect();
    let values = adds.iter().map(|op| op.value.clone());
    assert!(values.eq((0..adds.len()).map(Value::from)));
    let total = invocations(&history).count();
    // Each client thread ends with one final read. Leave those reads out when computing the fraction of adds.
    assert_fraction(adds.len(), total - threads, 0.5);

    let final_reads: Vec<_> = invocations(&history).skip(total - threads).collect();
    assert!(
        final_reads
            .iter()
            .all(|op| op.f == "read" && op.value.is_nil() && op.is_final())
    );
    let processes: std::collections::BTreeSet<_> =
        final_reads.iter().map(|op| op.process).collect();
    assert_eq!(processes.len(), threads);
    assert!(
        final_reads[0].time >= Duration::from_secs(20),
        "the final reads follow the 10 s main phase and a 10 s recovery period"
    );
}

#[test]
fn g_set_history_contains_the_results_of_reads() {
    let mut elements = Vec::new();
    let nodes = 1;
    let threads = 1;
    let rate = 100.0;
    let seconds = 2;
    let history = run(
        &GSet,
        settings(nodes, threads, rate),
        seconds,
        |_, request| {
            Some(match request["type"].as_str() {
                Some("add") => {
                    elements.push(request["element"].clone());
                    json!({ "type": "add_ok", "in_reply_to": 1 })
                }
                _ => json!({ "type": "read_ok", "value": elements.clone(), "in_reply_to": 1 }),
            })
        },
    );
    let add_count = count_by_function(&history)["add"];
    let final_read = history.iter().last().expect("a final read");
    assert_eq!(
        (final_read.kind, &final_read.value),
        (Kind::Ok, &Value::vector(0..add_count as u64))
    );
}

/// Runs a counter workload. Returns a map from each delta to the number of `add` operations with that delta. Also
/// returns the number of reads, not counting the final reads.
fn count_deltas_and_reads(counter: &dyn Workload) -> (BTreeMap<i64, usize>, usize) {
    let nodes = 1;
    let threads = 3;
    let rate = 1000.0;
    let seconds = 10;
    let history = run(counter, settings(nodes, threads, rate), seconds, reply_ok);
    let mut deltas = BTreeMap::new();
    for op in invocations(&history).filter(|op| op.f == "add") {
        *deltas
            .entry(op.value.as_int().expect("an integer"))
            .or_default() += 1;
    }
    let final_reads = invocations(&history).filter(|op| op.is_final());
    assert_eq!(final_reads.count(), threads, "one final read per thread");
    (deltas, count_by_function(&history)["read"] - threads)
}

#[test]
fn pn_counter_has_expected_deltas_and_read_ratio() {
    let (deltas, reads) = count_deltas_and_reads(&PnCounter);
    let adds = deltas.values().sum();
    assert_fraction(reads, reads + adds, 0.5);
    assert!(deltas.keys().copied().eq(-5..5));
    for &count in deltas.values() {
        assert_fraction(count, adds, 0.1);
    }
}

#[test]
fn g_counter_has_expected_deltas_and_read_ratio() {
    let (deltas, reads) = count_deltas_and_reads(&GCounter);
    let adds = deltas.values().sum();
    // The pn-counter workload generates one read per add. The g-counter workload drops the adds with a negative delta,
    // which are half of all adds. That leaves two reads per add.
    assert_fraction(reads, reads + adds, 2.0 / 3.0);
    assert!(deltas.keys().copied().eq(0..5));
    for &count in deltas.values() {
        assert_fraction(count, adds, 0.2);
    }
}
