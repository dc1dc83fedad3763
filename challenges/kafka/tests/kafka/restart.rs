//! Searches for a counterexample to the time that `DESIGN.md` allows a restarted node to get back in sync.

use std::time::Duration;

use eddy_harness::check::Verdict;
use eddy_harness::history::Kind;
use eddy_harness::net::EventKind;
use eddy_harness::simulation::{Load, Run, ms, secs};
use eddy_harness::steering::Command;
use eddy_harness::workload;
use rand::RngExt;
use serde_json::{Value, json};
use test_support::conditions::crash;
use test_support::search::{Bound, Trial, search};

/// The operations per second in challenge 5b.
const OFFICIAL_RATE: f64 = 1000.0;

/// A node waits up to 0.4 s for a heartbeat, and may need one retry after 1 s. Registering, catching up and changing the
/// records of three shards take about ten round trips. That is 1.6 s on a fast network, and 3.4 s on a slow one.
const IN_SYNC: Bound = Bound::fast_and_slow(secs(3), secs(5));

/// Enough keys to have one in each shard of two nodes.
const KEY_COUNT: u32 = 4;

/// Returns commands that send one message to each key, through the nodes n0 and n1 in turn.
fn sends(from: Duration, msg: u32) -> impl Iterator<Item = (Duration, Command)> {
    (0..KEY_COUNT).map(move |index| {
        let request = Command::Request {
            node: format!("n{}", index % 2),
            body: json!({"type": "send", "key": (index + 100_000).to_string(), "msg": msg}),
        };
        (from + ms(100) * index, request)
    })
}

/// Returns how long after `since` lin-kv received its last proposal. The restarted node has then joined all of its shards.
fn time_until_last_proposal(run: &Run, since: Duration) -> Duration {
    let journal = run.journal();
    let last_proposal = journal.events().iter().rfind(|event| {
        event.kind == EventKind::Receive && journal.name(event.message.dest) == "lin-kv" && {
            let body: Value = serde_json::from_str(&event.message.body).expect("JSON");
            body["to"]["in_sync"].is_array()
        }
    });
    let proposed_at = last_proposal.expect("a restart changes a record").time - journal.origin();
    proposed_at.saturating_sub(since)
}

/// Restarts one node. With two nodes, the run is then replayed with a crash of the other node at the moment of the last
/// proposal, which leaves only the restarted node.
#[test]
fn restarted_node_is_back_in_sync_within_the_bound() {
    search(6, OFFICIAL_RATE, &[2, 3], |trial: &Trial, &node_count| {
        let conditions = trial.conditions;
        let mut rng = trial.seed.stream("crash");
        let node = rng.random_range(0..node_count);
        let kill_at = ms(rng.random_range(4000..4400));
        let restart_at = kill_at + ms(rng.random_range(0..3000));
        let run_with = |later_commands: Vec<(Duration, Command)>, duration| {
            let cluster = crate::cluster(trial.seed, node_count).record_all_messages();
            let load = Load::of(workload::Kafka).concurrency(2 * node_count);
            let commands = sends(secs(3), 1)
                .chain(crash(node, kill_at, restart_at))
                .chain(later_commands);
            let run = conditions.run(cluster, load, restart_at + duration, commands);
            assert!(run.failure().is_none(), "{:?}", run.failure());
            assert_eq!(run.results().workload().verdict(), Verdict::Valid);
            run
        };

        // The run outlasts the bound, because the final polls follow 10 s after the load.
        let run = run_with(Vec::new(), secs(4));
        let restarted_at = conditions.begins_at() + restart_at;
        assert!(run.virtual_time() > restarted_at + IN_SYNC.at(conditions.latency));
        let time = time_until_last_proposal(&run, restarted_at);
        trial.assert_within("getting in sync", time, IN_SYNC.at(conditions.latency));

        if node_count == 2 {
            let second_kill_at = restart_at + time + ms(1);
            let mut commands = Vec::from(crash(1 - node, second_kill_at, second_kill_at + ms(500)));
            commands.extend(sends(second_kill_at + secs(5), 2));
            let run = run_with(commands, time + secs(7));
            let last_sends_at = conditions.begins_at() + second_kill_at + secs(5);
            let last_sends = crate::requests(&run).filter(|(invocation, _)| {
                invocation.f == "send" && invocation.time >= last_sends_at
            });
            let outcomes = Vec::from_iter(last_sends.map(|(_, completion)| completion.kind));
            assert!(outcomes.len() >= KEY_COUNT as usize, "{outcomes:?}");
            assert!(
                outcomes.iter().all(|&kind| kind == Kind::Ok),
                "{outcomes:?}"
            );
        }
    });
}
