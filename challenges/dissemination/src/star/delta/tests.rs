use super::*;

const ORIGIN: Origin = Origin {
    node: 1,
    incarnation: 9,
};

fn logs_with_values(count: i64) -> Logs<i64> {
    let mut logs = Logs::new();
    for value in 0..count {
        logs.push(ORIGIN, value);
    }
    logs
}

fn values_upto(number: u64) -> Vector {
    let mut values = Vector::default();
    values.raise(ORIGIN, number);
    values
}

fn carried_count(delta: &Message<i64>) -> usize {
    delta.runs.iter().map(|run| run.values.len()).sum()
}

#[test]
fn received_version_advances_once_earlier_deltas_arrive() {
    let mut incoming = Incoming::default();
    incoming.record_delta((10, 20), Vector::default(), &logs_with_values(0));
    assert_eq!((incoming.received(), incoming.has_gaps()), (0, true));
    incoming.record_delta((0, 12), Vector::default(), &logs_with_values(0));
    assert_eq!((incoming.received(), incoming.has_gaps()), (20, false));
}

#[test]
fn received_version_advances_once_listed_values_arrive() {
    let mut incoming = Incoming::default();
    incoming.record_delta((0, 5), values_upto(2), &logs_with_values(1));
    assert_eq!((incoming.received(), incoming.has_gaps()), (0, true));
    incoming.close_gaps(&logs_with_values(2));
    assert_eq!((incoming.received(), incoming.has_gaps()), (5, false));
}

#[test]
fn values_beyond_the_limit_are_listed_and_carried_next_time() {
    let mut outgoing = Outgoing::default();
    let logs = logs_with_values(5);
    let first = outgoing.next_delta(&logs, 3);
    assert_eq!(
        (carried_count(&first), first.head.have),
        (3, values_upto(5))
    );
    let second = outgoing.next_delta(&logs, 3);
    assert_eq!(
        (carried_count(&second), second.head.have),
        (2, Vector::default())
    );
}

#[test]
fn values_are_carried_again_only_after_a_rewind() {
    let mut outgoing = Outgoing::default();
    let logs = logs_with_values(5);
    outgoing.next_delta(&logs, MAX_VALUES);
    outgoing.record_report(2, &Vector::default(), &logs);
    assert_eq!(carried_count(&outgoing.next_delta(&logs, MAX_VALUES)), 0);
    outgoing.rewind(2);
    assert_eq!(carried_count(&outgoing.next_delta(&logs, MAX_VALUES)), 3);
}

#[test]
fn reported_values_are_neither_carried_nor_listed() {
    let mut outgoing = Outgoing::default();
    let logs = logs_with_values(3);
    outgoing.record_report(0, &values_upto(3), &logs);
    let delta = outgoing.next_delta(&logs, MAX_VALUES);
    assert!(delta.runs.is_empty() && delta.head.have.is_empty());
    outgoing.record_report(3, &Vector::default(), &logs);
    assert!(
        outgoing.acked.later_values.is_empty(),
        "the received version covers them now"
    );
}
