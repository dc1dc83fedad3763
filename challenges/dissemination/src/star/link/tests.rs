//! Tests both ends of one link. The tests pass the messages on by hand.

use super::*;
use crate::tests::ms;

const ORIGIN: Origin = Origin {
    node: 0,
    incarnation: 1,
};
const ACK_DELAY: Duration = ms(400);

struct End {
    link: Link,
    logs: Logs<i64>,
}

fn ends(now: Instant) -> [End; 2] {
    [(); 2].map(|()| End {
        link: Link::new(now),
        logs: Logs::new(),
    })
}

impl End {
    fn publish(&mut self, value: i64, now: Instant) -> Message<i64> {
        self.logs.push(ORIGIN, value);
        self.send(now)
    }

    fn send(&mut self, now: Instant) -> Message<i64> {
        self.link.send(Wants::Nothing, &self.logs, now)
    }

    fn receive(&mut self, message: Message<i64>, now: Instant) -> Receipt {
        let mut values = message.head.have.clone();
        for run in message.runs {
            values.raise(run.origin, run.upto);
            self.logs.merge_run(run, &mut Vec::new());
        }
        self.link.receive(&message.head, values, &self.logs, now)
    }

    fn next_action(&self) -> Option<(Instant, Action)> {
        self.link.next_action(&Policy {
            rtt: self.link.rtt(),
            own_ack: Some(AckDelay::fixed(ACK_DELAY)),
            peer_ack: AckDelay::fixed(ACK_DELAY),
            retries_suspect: true,
        })
    }
}

#[test]
fn one_delayed_ack_covers_all_messages_and_measures_the_round_trip() {
    let now = Instant::now();
    let [mut a, mut b] = ends(now);
    b.receive(a.publish(1, now + ms(10)), now + ms(110));
    b.receive(a.publish(2, now + ms(20)), now + ms(120));
    assert_eq!(b.next_action(), Some((now + ms(510), Action::Send)));
    let receipt = a.receive(b.send(now + ms(510)), now + ms(610));
    assert_eq!(receipt.rtt_sample, Some(ms(200)));
    assert_eq!([a.next_action(), b.next_action()], [None, None]);
    let repeated_echo = a.receive(b.send(now + ms(700)), now + ms(800));
    assert_eq!(repeated_echo.rtt_sample, None);
}

#[test]
fn gap_is_repaired_in_one_round_trip() {
    let now = Instant::now();
    let [mut a, mut b] = ends(now);
    let _lost = a.publish(1, now);
    b.receive(a.publish(2, now), now);
    assert_eq!(b.next_action(), Some((now, Action::Send)));
    a.receive(b.send(now), now);
    assert!(b.receive(a.send(now), now).answers_probe);
    assert_eq!(b.logs.value_count(), 2);
}

#[test]
fn overtaken_message_closes_the_gap_but_is_not_the_latest() {
    let now = Instant::now();
    let [mut a, mut b] = ends(now);
    let first = a.publish(1, now);
    assert!(b.receive(a.publish(2, now), now).is_latest);
    assert!(!b.receive(first, now).is_latest);
    b.link.close_gaps(&b.logs);
    assert_eq!(b.next_action(), Some((now + ACK_DELAY, Action::Send)));
}

#[test]
fn silent_peer_is_probed_twice_then_suspected_until_it_answers() {
    let mut now = Instant::now();
    let [mut a, mut b] = ends(now);
    let _lost = a.publish(1, now);
    let mut last_probe = None;
    for expected in [Action::Probe, Action::Probe, Action::Suspect, Action::Probe] {
        let (at, action) = a.next_action().expect("the value is not acknowledged");
        assert_eq!(action, expected);
        now = at;
        if action == Action::Probe {
            last_probe = Some(a.link.probe(&a.logs, now));
        } else {
            a.link.suspect(now);
        }
    }
    b.receive(last_probe.expect("there were probes"), now);
    assert!(a.link.is_suspected());
    a.receive(b.send(now), now);
    assert!(!a.link.is_suspected());
    b.receive(a.send(now), now);
    assert_eq!(b.logs.value_count(), 1);
}
