use super::*;
use crate::tests::ms;
use crate::timing::to_ms;

/// Returns the timetable of a hub that is 100 ms away, and whose round has just arrived.
fn timetable(interval_ms: u64, jitter: u64, now: Instant) -> Timetable {
    Timetable {
        schedule: Schedule {
            next: interval_ms,
            jitter,
        },
        received_at: now,
        interval: ms(interval_ms),
        rtt: ms(200),
    }
}

/// Returns when values that are published at these times are sent, in milliseconds since the last round arrived.
fn send_times<const N: usize>(interval_ms: u64, jitter: u64, published_ms: [u64; N]) -> [u64; N] {
    let now = Instant::now();
    published_ms.map(|at| to_ms(timetable(interval_ms, jitter, now).send_at(now + ms(at)) - now))
}

#[test]
fn value_is_held_until_one_round_trip_plus_the_margin_before_the_next_round_arrives() {
    assert_eq!(send_times(400, 0, [0, 192]), [192, 192]);
    assert_eq!(send_times(400, 30, [0]), [132]);
}

#[test]
fn late_value_is_sent_at_once_if_it_might_still_catch_the_round() {
    assert_eq!(send_times(400, 0, [193, 199]), [193, 199]);
    assert_eq!(send_times(400, 30, [133, 229]), [133, 229]);
}

#[test]
fn value_that_misses_the_round_is_held_until_the_hub_must_be_idle() {
    assert_eq!(send_times(400, 0, [200, 500]), [408, 500]);
}

#[test]
fn late_value_waits_if_rounds_are_short() {
    assert_eq!(send_times(50, 0, [42, 43]), [42, 58]);
}

#[test]
fn high_jitter_disables_holding() {
    assert_eq!(send_times(400, 200, [0, 150, 300]), [0, 150, 300]);
}

#[test]
fn held_values_move_with_the_timetable_and_report_their_wait() {
    let now = Instant::now();
    let mut uplink = Uplink::default();
    uplink.set_timetable(Some(timetable(400, 0, now)), now);
    uplink.hold(now + ms(300));
    uplink.set_timetable(Some(timetable(400, 0, now + ms(400))), now + ms(400));
    assert_eq!(uplink.send_at(), Some(now + ms(592)));
    assert_eq!(uplink.release(now + ms(592)), ms(292));
    assert_eq!(uplink.send_at(), None);
}

#[test]
fn later_timetable_holds_a_value_for_at_most_one_interval() {
    let now = Instant::now();
    let mut uplink = Uplink::default();
    uplink.set_timetable(Some(timetable(400, 0, now)), now);
    uplink.hold(now + ms(200));
    for arrival in [now + ms(400), now + ms(550)] {
        uplink.set_timetable(Some(timetable(400, 0, arrival)), arrival);
    }
    assert_eq!(uplink.send_at(), Some(now + ms(600)));
}
