//! The state that a node says about itself.

use glomers::state_change::LatestState;
use glomers::watch_states;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

use crate::rig::{Rig, ScriptedNode, in_virtual_time};

async fn log_after_showing(states: &[&str]) -> Vec<String> {
    let mut rig = Rig::started(|_| ScriptedNode).await;
    rig.take_log();
    for role in states {
        rig.send("c1", json!({"type": "show", "state": {"role": role}}));
    }
    assert_eq!(rig.output().await, [""; 0]);
    rig.take_log()
}

#[test]
fn watched_node_logs_its_state_when_it_changes() {
    in_virtual_time(async || {
        watch_states(true);
        assert_eq!(
            log_after_showing(&["follower", "follower", "leader"]).await,
            [r#"state {"role":"follower"}"#, r#"state {"role":"leader"}"#]
        );
    });
}

#[test]
fn node_that_is_not_watched_logs_no_state() {
    in_virtual_time(async || {
        watch_states(false);
        assert_eq!(log_after_showing(&["leader"]).await, [""; 0]);
    });
}

/// Returns a state that is large enough to be reported as a change, with these further fields.
fn large(fields: &str) -> String {
    format!(r#"{{"padding":"{}",{fields}}}"#, "x".repeat(300))
}

#[test]
fn large_state_is_reported_as_a_change_unless_something_was_removed() {
    for (old, new, change) in [
        (r#""a":[1,2]"#, r#""a":[1,2,3]"#, Some(r#"{"a":[3]}"#)),
        (r#""a":[ ]"#, r#""a":[1]"#, Some(r#"{"a":[1]}"#)),
        (r#""a": [1, 2]"#, r#""a": [1, 2, 3]"#, Some(r#"{"a":[3]}"#)),
        (r#""a":1"#, r#""a":1"#, Some("{}")),
        (
            r#""a":1"#,
            r#""a":null,"b":[]"#,
            Some(r#"{"a":null,"b":[]}"#),
        ),
        (
            r#""a":{"k":[1],"l":[2]}"#,
            r#""a":{"k":[1],"l":[2,3]}"#,
            Some(r#"{"a":{"l":[3]}}"#),
        ),
        (r#""has":[3,1]"#, r#""has":[1,2,3]"#, Some(r#"{"has":[2]}"#)),
        (r#""has":[3,1]"#, r#""has":[1,2,4]"#, None),
        (r#""a":[3,1]"#, r#""a":[1,2,3]"#, None),
        (r#""a":[1,2]"#, r#""a":[1,23]"#, None),
        (r#""a":1,"b":2"#, r#""a":1"#, None),
    ] {
        let mut state = LatestState::default();
        assert_eq!(state.replace(large(old)), None, "the first state is whole");
        assert_eq!(
            state.replace(large(new)).as_deref(),
            change,
            "{old} to {new}"
        );
    }
}

#[test]
fn small_state_is_reported_whole() {
    let mut state = LatestState::default();
    state.replace(r#"{"has":[1,2,3,4,5,6,7,8,9,10,11,12]}"#.to_owned());
    let change = state.replace(r#"{"has":[1,2,3,4,5,6,7,8,9,10,11,12,13]}"#.to_owned());
    assert_eq!(change, None);
}

#[test]
fn reported_changes_rebuild_every_state() {
    let mut rng = ChaCha8Rng::seed_from_u64(1);
    let mut state = json!({"padding": "x".repeat(300), "logs": {}});
    let mut node = LatestState::default();
    let mut reader = LatestState::default();
    let mut changes = 0;
    for step in 0..500 {
        let field = &mut state["logs"][format!("k\"{}", rng.random_range(0..4))];
        match (rng.random_range(0..8), field) {
            (0, field) => *field = json!(step),
            (1, field) => *field = json!({ step.to_string(): [] }),
            (_, Value::Array(items)) => items.push(json!([step, "],"])),
            (_, field) => *field = json!([]),
        }
        match node.replace(state.to_string()) {
            Some(change) => {
                changes += 1;
                reader.apply(&change);
            }
            None => _ = reader.replace(state.to_string()),
        }
        assert_eq!(reader.as_str().parse::<Value>().unwrap(), state);
    }
    assert!(changes > 400, "{changes} changes");
}
