use super::*;
use crate::tests::ms;
use crate::timing::to_ms;

/// Returns the timetable of a hub that is 100 ms away, and whose round has just arrived.
fn timetable(interval_ms: u64, now: Instant) -> Timetable {
    Timetable {
        received_at: now,
        next_round_in: ms(interval_ms),
        interval: ms(interval_ms),
        rtt: ms(200),
    }
}

/// Returns when values that are published at these times are sent, in milliseconds since the last round arrived.
fn send_times<const N: usize>(interval_ms: u64, published_ms: [u64; N]) -> [u64; N] {
    let now = Instant::now();
    published_ms.map(|at| to_ms(timetable(interval_ms, now).send_at(now + ms(at)) - now))
}

#[test]
fn value_is_held_until_one_round_trip_plus_the_margin_before_the_next_round_arrives() {
    assert_eq!(send_times(400, [0, 100]), [100, 100]);
    assert_eq!(send_times(1400, [0, 1050]), [1050, 1050]);
}

#[test]
fn late_value_is_held_until_the_announcement_expires() {
    assert_eq!(send_times(1400, [1051, 1600]), [1550, 1600]);
}

#[test]
fn held_values_move_with_the_timetable() {
    let now = Instant::now();
    let mut uplink = Uplink::default();
    uplink.set_timetable(Some(timetable(400, now)), now);
    uplink.hold(now + ms(300));
    uplink.set_timetable(Some(timetable(400, now + ms(400))), now + ms(400));
    assert_eq!(uplink.send_at(), Some(now + ms(500)));
    uplink.release();
    assert_eq!(uplink.send_at(), None);
}

#[test]
fn later_timetable_holds_a_value_for_at_most_one_interval() {
    let now = Instant::now();
    let mut uplink = Uplink::default();
    uplink.set_timetable(Some(timetable(400, now)), now);
    uplink.hold(now + ms(101));
    for arrival in [now + ms(400), now + ms(450)] {
        uplink.set_timetable(Some(timetable(400, arrival)), arrival);
    }
    assert_eq!(uplink.send_at(), Some(now + ms(501)));
}
