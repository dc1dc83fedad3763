use super::*;

const ORIGIN: Origin = Origin {
    node: 1,
    incarnation: 9,
};

fn logs_with_items(count: i64) -> Logs<i64> {
    let mut logs = Logs::new();
    for item in 0..count {
        logs.push(ORIGIN, item);
    }
    logs
}

fn items_upto(number: u64) -> Vector {
    let mut items = Vector::default();
    items.raise(ORIGIN, number);
    items
}

fn carried_count(delta: &Message<i64>) -> usize {
    delta.news.iter().map(|run| run.items.len()).sum()
}

#[test]
fn seen_version_advances_once_earlier_deltas_arrive() {
    let mut incoming = Incoming::default();
    incoming.record_delta((10, 20), Vector::default(), &logs_with_items(0));
    assert_eq!((incoming.seen(), incoming.has_gaps()), (0, true));
    incoming.record_delta((0, 12), Vector::default(), &logs_with_items(0));
    assert_eq!((incoming.seen(), incoming.has_gaps()), (20, false));
}

#[test]
fn seen_version_advances_once_listed_items_arrive() {
    let mut incoming = Incoming::default();
    incoming.record_delta((0, 5), items_upto(2), &logs_with_items(1));
    assert_eq!((incoming.seen(), incoming.has_gaps()), (0, true));
    incoming.close_gaps(&logs_with_items(2));
    assert_eq!((incoming.seen(), incoming.has_gaps()), (5, false));
}

#[test]
fn items_beyond_the_limit_are_listed_and_carried_next_time() {
    let (mut outgoing, logs) = (Outgoing::default(), logs_with_items(5));
    let first = outgoing.next_delta(&logs, 3);
    assert_eq!((carried_count(&first), first.head.have), (3, items_upto(5)));
    let second = outgoing.next_delta(&logs, 3);
    assert_eq!(
        (carried_count(&second), second.head.have),
        (2, Vector::default())
    );
}

#[test]
fn items_are_carried_again_only_after_a_rewind() {
    let (mut outgoing, logs) = (Outgoing::default(), logs_with_items(5));
    outgoing.next_delta(&logs, MAX_ITEMS);
    outgoing.record_report(2, &Vector::default(), &logs);
    assert_eq!(carried_count(&outgoing.next_delta(&logs, MAX_ITEMS)), 0);
    outgoing.rewind(2);
    assert_eq!(carried_count(&outgoing.next_delta(&logs, MAX_ITEMS)), 3);
}

#[test]
fn reported_items_are_neither_carried_nor_listed() {
    let (mut outgoing, logs) = (Outgoing::default(), logs_with_items(3));
    outgoing.record_report(0, &items_upto(3), &logs);
    let delta = outgoing.next_delta(&logs, MAX_ITEMS);
    assert!(delta.news.is_empty() && delta.head.have.is_empty());
    outgoing.record_report(3, &Vector::default(), &logs);
    assert!(
        outgoing.confirmed.later_items.is_empty(),
        "the seen version covers them now"
    );
}
