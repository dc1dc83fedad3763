use super::*;
use crate::tests::ms;

/// Returns a round trip on a link that usually takes 200 ms.
fn sample(rtt_ms: u64) -> Sample {
    Sample {
        rtt: ms(rtt_ms),
        deviation: ms(rtt_ms - 200),
    }
}

/// Returns a hub that has finished its warm-up, and has just sent a round.
fn warm_hub(now: Instant) -> Rounds {
    let mut rounds = Rounds::new(ms(400), now);
    for _ in 0..WarmUp::STEADY_SAMPLES {
        rounds.record_rtt(sample(200));
    }
    rounds.next_at = now;
    rounds.depart(now);
    rounds
}

#[test]
fn unsteady_hub_sends_unannounced_rounds_at_half_the_interval_at_first() {
    let mut rounds = Rounds::new(ms(400), Instant::now());
    let mut gaps = Vec::new();
    for _ in 0..8 {
        let at = rounds.due_at();
        rounds.depart(at);
        gaps.push((to_ms(rounds.due_at() - at), rounds.schedule(at).is_some()));
    }
    assert_eq!(gaps[..6], [(200, false); 6]);
    assert_eq!(gaps[6..], [(400, true); 2]);
}

#[test]
fn late_value_gets_an_extra_round_that_does_not_shift_the_schedule() {
    let now = Instant::now();
    let mut rounds = warm_hub(now);
    rounds.hurry(Some(ms(100)), now + ms(10));
    assert_eq!(rounds.due_at(), now + ms(110));
    rounds.depart(now + ms(110));
    assert_eq!(rounds.due_at(), now + ms(400));
}

#[test]
fn punctual_value_gets_no_extra_round() {
    let now = Instant::now();
    let mut rounds = warm_hub(now);
    rounds.hurry(Some(ms(8)), now + ms(392));
    assert_eq!(rounds.due_at(), now + ms(400));
}

#[test]
fn one_late_round_trip_raises_the_jitter_for_many_rounds() {
    let now = Instant::now();
    let mut rounds = warm_hub(now);
    rounds.record_rtt(sample(264));
    rounds.record_rtt(sample(200));
    assert_eq!(
        rounds.schedule(now),
        Some(Schedule {
            next: 400,
            jitter: 64
        })
    );
    for _ in 0..10 {
        rounds.depart(rounds.due_at());
    }
    assert_eq!(to_ms(rounds.jitter), 32);
}
