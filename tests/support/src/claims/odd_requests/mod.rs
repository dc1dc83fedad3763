//! Tests that no request halts a solution. The tests cover the simple and the hardened solution.
//!
//! Each test sends unusual requests to a cluster, which may accept or refuse them. Afterward, every node must still
//! serve ordinary requests, and a write at any node must still reach all nodes. A message of the nodes' own protocol
//! must be refused if a client sends it.

mod cluster;
pub mod digits;
mod odd;

use std::collections::BTreeMap;
use std::time::Duration;

use eddy_harness::simulation::{find_on_all_cores, ms, secs};
use eddy_harness::workload::Source;
use serde_json::{Value, json};
use tokio::runtime::Builder;
use tokio::time::sleep;

use self::cluster::{Cluster, NODES};
use super::{Challenge, Solution, WriteAndRead};

/// The time for an election, or for a write to reach all nodes. The hardened g-counter caches totals for up to 2.6 s.
const SETTLE_TIME: Duration = secs(5);

pub fn odd_value_in_any_field_halts_no_solution(challenge: &Challenge) {
    let solutions = challenge.solutions();
    let failures = find_on_all_cores(0..solutions.len(), |index| {
        let failures = failures_after_odd_values(&solutions[index]);
        (!failures.is_empty()).then(|| failures.join("\n"))
    });
    if let Some(failures) = failures {
        panic!("{failures}");
    }
}

/// Puts odd values into each field of each request, with a new cluster per field. Returns what stopped working.
fn failures_after_odd_values(solution: &Solution) -> Vec<String> {
    let mut failures = Vec::new();
    for spec in solution.challenge.workload.requests() {
        for pointer in odd::pointers(&spec.request) {
            let failure = failure_after(solution, async |cluster| {
                let ordinary = spec.request.pointer(&pointer).expect("the value exists");
                for (number, value) in odd::values(ordinary).iter().enumerate() {
                    // A repeated ID would make the solution ignore the request.
                    let request = with_new_ids(solution.challenge, &spec.request, number);
                    send_to_all(cluster, &odd::replace(&request, &pointer, value)).await;
                }
                send_to_all(cluster, &odd::remove(&spec.request, &pointer)).await;
            });
            let cause = format!("odd values at {pointer} of {}", spec.request);
            failures.extend(failure.map(|failure| format!("{failure}, after {cause}")));
        }
    }
    failures
}

/// Returns the requests that the nodes send each other while they serve ordinary requests.
fn peer_requests(solution: &Solution) -> Vec<Value> {
    in_virtual_time(async {
        let cluster = Cluster::start(solution.step);
        let ordinary_run = async {
            set_up(solution, &cluster).await;
            let outcome = check_service(solution, &cluster, 3).await;
            outcome.expect("a new cluster serves requests");
        };
        cluster.record(ordinary_run).await
    })
}

pub(super) fn has_peer_requests(challenge: &Challenge) -> bool {
    challenge
        .solutions()
        .iter()
        .any(|solution| !peer_requests(solution).is_empty())
}

pub fn client_that_imitates_a_node_is_refused_and_halts_no_solution(challenge: &Challenge) {
    let mut failures = Vec::new();
    for solution in challenge.solutions() {
        // One message of each shape is enough.
        let mut shapes = BTreeMap::new();
        for mut body in peer_requests(&solution) {
            body.as_object_mut().expect("an object").remove("msg_id");
            shapes.insert((body["type"].to_string(), odd::pointers(&body)), body);
        }
        let requests = solution.challenge.workload.requests();
        let failure = failure_after(&solution, async |cluster| {
            for ((_, pointers), body) in &shapes {
                // A node may also pass on a client's request unchanged.
                let is_for_clients = requests
                    .iter()
                    .any(|spec| spec.request["type"] == body["type"]);
                if !is_for_clients && !all_nodes_refuse(cluster, body).await {
                    failures.push(format!(
                        "{}: a client gets no error for {body}",
                        solution.name()
                    ));
                }
                let is_number =
                    |pointer: &&String| body.pointer(pointer).is_some_and(Value::is_u64);
                for pointer in pointers.iter().filter(is_number) {
                    for number in odd::NUMBERS {
                        for node in NODES {
                            cluster.send(node, &odd::replace(body, pointer, number));
                        }
                    }
                }
            }
        });
        failures.extend(failure);
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

/// Runs `scenario` on a new cluster. Returns what no longer works afterward, if anything.
pub fn failure_after(solution: &Solution, scenario: impl AsyncFnOnce(&Cluster)) -> Option<String> {
    let outcome = in_virtual_time(async {
        let cluster = Cluster::start(solution.step);
        set_up(solution, &cluster).await;
        scenario(&cluster).await;
        // The scenario may have set a configuration that is valid but useless, such as a very slow worker.
        set_up(solution, &cluster).await;
        check_service(solution, &cluster, 1).await?;
        if solution.is_hardened() {
            // A restarted node has to parse everything again, from its disk or from a peer.
            cluster.restart(NODES[0]).await;
            set_up(solution, &cluster).await;
            check_service(solution, &cluster, 2).await?;
        }
        Ok(())
    });
    let name = solution.name();
    outcome
        .err()
        .map(|error: String| format!("{name}: {error}"))
}

/// Sends the requests with which the harness configures nodes, and lets the cluster settle.
async fn set_up(solution: &Solution<'_>, cluster: &Cluster) {
    for spec in solution.challenge.workload.requests() {
        if spec.from == Source::Bench {
            send_to_all(cluster, &spec.request.to_string()).await;
        }
    }
    // Without such a request, the nodes first wait 5 s for their cluster.
    sleep(secs(5) + SETTLE_TIME).await;
}

/// Checks that every node serves every kind of request, and that its writes reach all nodes. Each check of the
/// same cluster needs a different `round`.
async fn check_service(
    solution: &Solution<'_>,
    cluster: &Cluster,
    round: usize,
) -> Result<(), String> {
    if let Some(node) = cluster.stopped_node() {
        return Err(format!("{node} has stopped"));
    }
    let numbers = (1000 * round..).zip(NODES);
    for (number, node) in numbers.clone() {
        for spec in solution.challenge.client_requests() {
            let request = with_new_ids(solution.challenge, &spec.request, number);
            serve(cluster, node, &request).await?;
        }
    }
    sleep(SETTLE_TIME).await;
    let Some(write_and_read) = solution.challenge.write_and_read else {
        return Ok(());
    };
    for (number, writer) in numbers {
        let WriteAndRead { write, read } = write_and_read(1000 * number);
        let mut earlier_replies = Vec::new();
        for reader in NODES {
            earlier_replies.push(serve(cluster, reader, &read).await?);
        }
        serve(cluster, writer, &write).await?;
        sleep(SETTLE_TIME).await;
        for (reader, earlier_reply) in NODES.into_iter().zip(earlier_replies) {
            if serve(cluster, reader, &read).await? == earlier_reply {
                return Err(format!("{reader} does not show {write} from {writer}"));
            }
        }
    }
    Ok(())
}

/// Sends an ordinary request, and returns the reply. Errors 20 and 22 are ordinary results of a key-value store.
async fn serve(cluster: &Cluster, node: &str, request: &Value) -> Result<String, String> {
    let Some(reply) = cluster.call(node, &request.to_string()).await else {
        return Err(format!("{node} does not reply to {request}"));
    };
    let code = reply.strip_prefix(r#"{"type":"error","code":"#);
    if code.is_some_and(|code| !code.starts_with("20,") && !code.starts_with("22,")) {
        return Err(format!("{node} replies to {request} with {reply}"));
    }
    Ok(reply)
}

/// Returns whether every node answers `request` with an error.
async fn all_nodes_refuse(cluster: &Cluster, request: &Value) -> bool {
    for node in NODES {
        let reply = cluster.call(node, &request.to_string()).await;
        if !reply.is_some_and(|reply| reply.starts_with(r#"{"type":"error""#)) {
            return false;
        }
    }
    true
}

async fn send_to_all(cluster: &Cluster, body: &str) {
    for node in NODES {
        cluster.send(node, body);
    }
    sleep(ms(20)).await;
}

/// Returns `request` with values derived from `number` in the fields that must be new in each request.
fn with_new_ids(challenge: &Challenge, request: &Value, number: usize) -> Value {
    let mut request = request.clone();
    for spec in challenge.client_requests() {
        if spec.request["type"] != request["type"] {
            continue;
        }
        for field in spec.fields.iter().filter(|field| field.is_new) {
            request[&field.name] = match &request[&field.name] {
                Value::String(id) => json!(format!("{id}-{number}")),
                _ => json!(number),
            };
        }
    }
    request
}

fn in_virtual_time<T>(test: impl Future<Output = T>) -> T {
    let runtime = Builder::new_current_thread()
        .enable_time()
        .start_paused(true)
        .build_local(Default::default());
    runtime.expect("a runtime").block_on(test)
}
