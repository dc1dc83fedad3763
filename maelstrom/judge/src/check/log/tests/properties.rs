//! Property tests on random histories of a log that is correct or has a single fault.

use proptest::prelude::*;

use super::errors;

/// An action of a process: send to a key, or poll up to `limit` of a key's messages.
#[derive(Clone, Debug)]
enum Action {
    Send {
        process: usize,
        key: usize,
    },
    Poll {
        process: usize,
        key: usize,
        limit: usize,
    },
}

fn actions() -> impl Strategy<Value = Vec<Action>> {
    let action = prop_oneof![
        (0..3usize, 0..2usize).prop_map(|(process, key)| Action::Send { process, key }),
        (0..3usize, 0..2usize, 1..4usize).prop_map(|(process, key, limit)| Action::Poll {
            process,
            key,
            limit
        }),
    ];
    prop::collection::vec(action, 1..40)
}

/// Returns the history of running the actions sequentially on logs whose *n*th message is at offset
/// `offset_of(n)`. Finally, process 9 polls everything. The logs are correct if `offset_of` is
/// increasing.
fn simulate(actions: &[Action], offset_of: impl Fn(usize) -> usize) -> String {
    let mut lines = Vec::new();
    let mut logs = [0usize; 2];
    let mut positions = [[0usize; 2]; 3];
    let message = |at: usize| format!("[{} {}]", offset_of(at), at + 1);
    for action in actions {
        match *action {
            Action::Send { process, key } => {
                let at = logs[key];
                logs[key] += 1;
                lines.push(format!(
                    "{process} ok send [[:send \"k{key}\" {}]]",
                    message(at)
                ));
            }
            Action::Poll {
                process,
                key,
                limit,
            } => {
                let from = positions[process][key];
                let to = logs[key].min(from + limit);
                positions[process][key] = to;
                lines.push(poll(process, key, (from..to).map(&message)));
            }
        }
    }
    for (key, &end) in logs.iter().enumerate() {
        lines.push(poll(9, key, (0..end).map(&message)));
    }
    lines.join("\n")
}

fn poll(process: usize, key: usize, messages: impl Iterator<Item = String>) -> String {
    let messages: Vec<String> = messages.collect();
    if messages.is_empty() {
        return format!("{process} ok poll [[:poll {{}}]]");
    }
    format!(
        "{process} ok poll [[:poll {{\"k{key}\" [{}]}}]]",
        messages.join(" ")
    )
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, ..crate::check::tests::deterministic() })]

    #[test]
    fn a_correct_log_is_valid_wherever_its_offsets_are(actions in actions(), gap in 1usize..1 << 40) {
        prop_assert_eq!(errors(&simulate(&actions, |n| n * gap + gap / 2)), "");
    }

    #[test]
    fn errors_do_not_depend_on_gaps_between_offsets(
        actions in actions(),
        gap in 1usize..1 << 40,
        swapped in 0usize..8,
    ) {
        // Swap two adjacent messages in each log.
        let swap = |n: usize| if n == swapped { n + 1 } else if n == swapped + 1 { n - 1 } else { n };
        let dense = errors(&simulate(&actions, swap));
        let sparse = errors(&simulate(&actions, |n| swap(n) * gap));
        prop_assert_eq!(dense, sparse);
    }

    #[test]
    fn a_missing_send_is_always_detected(actions in actions(), dropped in any::<prop::sample::Index>()) {
        // Drop one send, so that the polls return a message that was never sent.
        let text = simulate(&actions, |n| n);
        let lines: Vec<&str> = text.lines().collect();
        let sends: Vec<usize> =
            (0..lines.len()).filter(|&at| lines[at].contains(":send")).collect();
        prop_assume!(!sends.is_empty());
        let at = sends[dropped.index(sends.len())];
        let without = [&lines[..at], &lines[at + 1..]].concat().join("\n");
        let verdict = crate::check::Analysis::verdict(&super::analysis(&without));
        prop_assert_eq!(verdict, crate::check::Verdict::Unknown);
    }
}
