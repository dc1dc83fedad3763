//! Messages that a node sends on its own: repeated until they are acknowledged, refused without a type.

use serde_json::json;

use crate::rig::{Rig, ScriptedNode, in_virtual_time, ms};

#[test]
fn delivered_message_is_repeated_until_it_is_acknowledged() {
    in_virtual_time(async || {
        let mut rig = Rig::started(|_| ScriptedNode).await;
        rig.take_log();
        rig.send("c1", json!({"type": "deliver", "dest": "n2"}));
        assert_eq!(rig.output().await, [r#"n2 {"type":"news","msg_id":1}"#]);
        // The call ends after a second, and the next one follows a pause of at most 50 ms.
        assert_eq!(
            rig.output_after(ms(1050)).await,
            [r#"n2 {"type":"news","msg_id":2}"#]
        );
        rig.send("n2", json!({"type": "news_ok", "in_reply_to": 2}));
        assert_eq!(rig.output_after(ms(10_000)).await, [""; 0]);
        assert_eq!(rig.take_log(), [""; 0]);
    });
}

/// The reply arrives during an attempt or during the pause before one, depending on the round trip.
#[test]
fn late_reply_to_an_earlier_attempt_ends_the_delivery() {
    for round_trip in (1010..20_000).step_by(490) {
        in_virtual_time(async || {
            let mut rig = Rig::started(|_| ScriptedNode).await;
            rig.send("c1", json!({"type": "deliver", "dest": "n2"}));
            rig.output_after(ms(round_trip)).await;
            rig.send("n2", json!({"type": "news_ok", "in_reply_to": 1}));
            let later = rig.output_after(ms(10_000)).await;
            assert_eq!(later, [""; 0], "round trip of {round_trip} ms");
        });
    }
}

#[test]
fn delivered_message_that_is_rejected_for_good_is_logged_once() {
    in_virtual_time(async || {
        let mut rig = Rig::started(|_| ScriptedNode).await;
        rig.take_log();
        rig.send("c1", json!({"type": "deliver", "dest": "n2"}));
        assert_eq!(rig.output().await.len(), 1);
        let refusal = json!({"type": "error", "code": 10, "text": "no news", "in_reply_to": 1});
        rig.send("n2", refusal);
        assert_eq!(rig.output_after(ms(10_000)).await, [""; 0]);
        assert_eq!(
            rig.take_log(),
            ["a message to n2 is not repeated: no news (error 10)"]
        );
    });
}

#[test]
fn message_without_a_type_is_logged_and_not_sent() {
    in_virtual_time(async || {
        let mut rig = Rig::started(|_| ScriptedNode).await;
        rig.take_log();
        rig.send("c1", json!({"type": "untyped", "dest": "n2"}));
        assert_eq!(rig.output().await, [""; 0]);
        let log = rig.take_log();
        assert!(
            log.len() == 1
                && log[0].contains("n2 cannot be serialized: a message body needs a `type`"),
            "{log:?}"
        );
    });
}
