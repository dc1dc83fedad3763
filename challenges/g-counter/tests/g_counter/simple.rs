//! Tests `Strategy::Simple`, the short solution that fits in one source file. Set `EDDY_SEEDS=200` to run these tests
//! with more seeds.

use eddy_harness::nemesis::{Fault, Kill, Partition};
use eddy_harness::net::Latency;
use eddy_harness::simulation::{Simulation, for_seeds, ms, secs};
use eddy_harness::steering::Schedule;
use g_counter::{Options, Strategy};
use glomers::{AnyNode, Context, Result};
use serde_json::json;

use crate::load;
use crate::reads::assert_reads_are_fresh;

fn node(cx: &Context) -> Result<AnyNode> {
    Strategy::Simple.node(cx, Options::default())
}

/// Uses the settings of Fly.io's challenge 4, the grow-only counter.
#[test]
fn solution_passes_challenge_4_with_few_messages() {
    for_seeds(2, |seed| {
        let run = Simulation::new(seed)
            .nodes(3, node)
            .nemesis(Partition::any().every(secs(10)))
            .run(load());
        run.assert_valid();
        assert_eq!(run.ok_fraction(), 1.0);
        // Adds cost 0.53 ± 0.02 msgs/op, and the 20 refreshes of each node 0.24.
        assert!(run.messages_per_op() <= 0.90, "{}", run.messages_per_op());
        // Each node serves reads from a cache that it refreshes every 1.5 s.
        assert_reads_are_fresh(&run, ms(1600));
    });
}

/// n0 stores a total beyond 64 bits, and n1 reads it from seq-kv. A float would lose its last digits.
#[test]
fn total_beyond_64_bits_passes_through_seq_kv_exactly() {
    let add = json!({"type": "add", "delta": u64::MAX});
    let requests = [
        (1, "n0", &add),
        (2, "n0", &add),
        (3, "n0", &add),
        (9, "n1", &json!({"type": "read"})),
    ]
    .map(|(at, node, body)| {
        json!({"at": at, "do": "request", "node": node, "body": body}).to_string()
    });
    let nodes = ["n0", "n1"].map(str::to_owned);
    let expected = format!(r#""value":{}"#, 3 * u128::from(u64::MAX));
    for strategy in [Strategy::Simple, Strategy::Hardened] {
        let run = Simulation::new(1)
            .nodes(2, move |cx: &Context| strategy.node(cx, Options::default()))
            .commands(Schedule::parse(&requests.join("\n"), &nodes).unwrap())
            .record_all_messages()
            .run(load().rate(0.0).time_limit(secs(10)));
        let table = run.message_table();
        let has_exact_read = table
            .rows
            .iter()
            .any(|row| table.endpoints[row.src] == "n1" && table.body(row).contains(&expected));
        assert!(has_exact_read, "{strategy:?}");
    }
}

/// The nodes keep their counts in a key-value store. They restart so quickly in this test that a request from a node's
/// old process can reach the store after a request from its new process.
#[test]
fn acknowledged_increments_survive_node_kills() {
    for_seeds(3, |seed| {
        let run = Simulation::new(seed)
            .nodes(3, node)
            .latency(Latency::exponential(ms(50)))
            .nemesis(Kill::one().every(ms(150)))
            .run(load().time_limit(secs(10)).concurrency(12));
        run.assert_valid();
        assert!(run.kills() > 10);
    });
}
