//! Tests that the built-in services (`lin-kv`, `lin-tso`, `lww-kv` and `seq-kv`) behave as documented.

mod models;
mod seq_kv;

use std::collections::{BTreeMap, BTreeSet};

use rand::{Rng, RngExt};
use serde_json::{Value as Json, json};
use test_support::seeds::seeds;

use super::*;
use crate::tools::seed::Seed;

/// A test client that calls one service directly. It owns the service and the service's random number generator.
struct TestClient<S> {
    service: S,
    rng: ChaCha8Rng,
}

impl<S: Service + Default> TestClient<S> {
    fn new(seed: u64) -> TestClient<S> {
        TestClient {
            service: S::default(),
            rng: Seed(seed).stream("service"),
        }
    }

    /// Sends a request as `requester`, and returns the response.
    fn request(&mut self, requester: &str, body: Json) -> Json {
        let response = self.service.handle(requester, &body, &mut self.rng);
        response.unwrap_or_else(|| panic!("no response to {body}"))
    }

    /// Reads a key. Returns its value, or the error code if the read fails. Code 20 means that the key does not exist.
    fn read(&mut self, requester: &str, key: impl Into<Json>) -> Json {
        let response = self.request(requester, json!({ "type": "read", "key": key.into() }));
        match response["type"].as_str() {
            Some("read_ok") => response["value"].clone(),
            _ => response["code"].clone(),
        }
    }

    fn write(&mut self, requester: &str, key: impl Into<Json>, value: impl Into<Json>) {
        let body = json!({ "type": "write", "key": key.into(), "value": value.into() });
        assert_eq!(self.request(requester, body), json!({ "type": "write_ok" }));
    }

    /// Performs a compare-and-set. Returns 0 if it succeeded, and otherwise the error code: 20 for a missing key, or 22
    /// for a value that does not match `from`.
    fn cas(
        &mut self,
        requester: &str,
        key: &str,
        from: impl Into<Json>,
        to: impl Into<Json>,
    ) -> u64 {
        let from = from.into();
        let to = to.into();
        let body = json!({ "type": "cas", "key": key, "from": from, "to": to });
        error_code(&self.request(requester, body))
    }
}

impl TestClient<LwwKv> {
    /// Creates a client for a variant of `lww-kv` in which the two replicas converge. In `lww-kv`, each request
    /// triggers a merge of one replica into another. By default, as in Maelstrom, the merged data is then discarded.
    /// This variant keeps it.
    fn with_merges(seed: u64) -> TestClient<LwwKv> {
        TestClient {
            service: LwwKv::new(Merges::Kept),
            ..TestClient::new(seed)
        }
    }
}

/// Returns the error code of a compare-and-set response, or 0 if it succeeded.
fn error_code(response: &Json) -> u64 {
    match response["type"].as_str() {
        Some("cas_ok") => 0,
        Some("error") => response["code"].as_u64().expect("an error has a code"),
        _ => panic!("neither cas_ok nor an error: {response}"),
    }
}

#[test]
fn there_are_four_built_in_services() {
    let names: Vec<_> = all(ServiceOptions::default())
        .into_iter()
        .map(|(name, _)| name)
        .collect();
    assert_eq!(names, ["lin-kv", "lin-tso", "lww-kv", "seq-kv"]);
}

#[test]
fn request_of_unknown_type_gets_no_response() {
    let mut rng = Seed(0).stream("service");
    for (name, mut service) in all(ServiceOptions::default()) {
        for body in [json!({ "type": "delete", "key": 1 }), json!({}), json!(7)] {
            assert_eq!(
                service.handle("n0", &body, &mut rng),
                None,
                "{name}, {body}"
            );
        }
    }
}

#[test]
fn timestamps_are_consecutive_from_zero() {
    let mut tso = TestClient::<LinTso>::new(0);
    for ts in 0..5 {
        let requester = ["n0", "n1"][ts % 2];
        let response = tso.request(requester, json!({ "type": "ts" }));
        assert_eq!(response, json!({ "type": "ts_ok", "ts": ts }));
    }
}

#[test]
fn missing_key_and_cas_mismatch_return_error_codes() {
    let mut kv = TestClient::<LinKv>::new(0);
    assert_eq!(kv.read("n0", "k"), json!(20));
    assert_eq!(kv.cas("n0", "k", 1, 2), 20);
    kv.write("n0", "k", 41);
    let mismatch = kv.request(
        "n0",
        json!({ "type": "cas", "key": "k", "from": 52, "to": 3 }),
    );
    assert_eq!(mismatch["code"], 22);
    assert_eq!(mismatch["text"], "current value 41 is not 52");
    assert_eq!(kv.cas("n0", "k", 41, 2), 0);
    assert_eq!(kv.read("n1", "k"), json!(2));
}

#[test]
fn cas_creates_a_missing_key_only_if_the_flag_is_set() {
    let mut kv = TestClient::<LinKv>::new(0);
    let cas = |flag: Json| json!({ "type": "cas", "key": "k", "from": null, "to": 2, "create_if_not_exists": flag });
    assert_eq!(error_code(&kv.request("n0", cas(json!(false)))), 20);
    assert_eq!(error_code(&kv.request("n0", cas(json!(null)))), 20);
    assert_eq!(error_code(&kv.request("n0", cas(json!(true)))), 0);
    assert_eq!(kv.read("n0", "k"), json!(2));
    // `create_if_not_exists` has no effect if the key exists.
    assert_eq!(error_code(&kv.request("n0", cas(json!(true)))), 22);
}

#[test]
fn keys_and_values_are_compared_structurally() {
    let similar_values = [
        json!(1),
        json!(1.0),
        json!("1"),
        json!([1]),
        json!({ "a": [1] }),
    ];
    let mut kv = TestClient::<LinKv>::new(0);
    for (i, key) in similar_values.iter().enumerate() {
        kv.write("n0", key.clone(), i);
    }
    for (i, key) in similar_values.iter().enumerate() {
        assert_eq!(kv.read("n0", key.clone()), json!(i));
    }
    for value in &similar_values {
        kv.write("n0", "k", value.clone());
        for other in similar_values.iter().filter(|other| *other != value) {
            assert_eq!(
                kv.cas("n0", "k", other.clone(), 0),
                22,
                "{value} is not {other}"
            );
        }
        assert_eq!(kv.cas("n0", "k", value.clone(), 0), 0);
    }
}

#[test]
fn object_equality_ignores_field_order() {
    let parse = |text: &str| serde_json::from_str::<Json>(text).expect("valid JSON");
    let mut kv = TestClient::<LinKv>::new(0);
    kv.write("n0", parse(r#"{"a":1,"b":2}"#), parse(r#"{"c":1,"d":2}"#));
    assert_eq!(
        kv.read("n0", parse(r#"{"b":2,"a":1}"#)),
        json!({ "c": 1, "d": 2 })
    );
}

#[test]
fn lww_kv_cas_never_creates_a_key() {
    let mut kv = TestClient::<LwwKv>::new(0);
    let body = json!({
        "type": "cas", "key": "k", "from": 0, "to": 1, "create_if_not_exists": true
    });
    assert_eq!(error_code(&kv.request("n0", body)), 20);
    assert_eq!(kv.read("n0", "k"), json!(20));
}

#[test]
fn lww_kv_replicas_never_converge() {
    for seed in 0..50 {
        let mut kv = TestClient::<LwwKv>::new(seed);
        // Each write goes to one of two replicas at random. After 20 writes, both replicas almost certainly have a
        // value.
        for value in 0..20 {
            kv.write("n0", "k", value);
        }
        let first_values: BTreeSet<_> = (0..100).map(|_| kv.read("n0", "k").as_u64()).collect();
        let later_values: BTreeSet<_> = (0..100).map(|_| kv.read("n0", "k").as_u64()).collect();
        assert_eq!(first_values.len(), 2, "one value per replica");
        assert_eq!(first_values, later_values, "the replicas never change");
    }
}

#[test]
fn lww_kv_merge_can_lose_an_acknowledged_write() {
    let seeds_with_lost_write = (0..200).filter(|&seed| {
        let mut kv = TestClient::with_merges(seed);
        kv.write("n0", "k", 1);
        kv.write("n0", "k", 2);
        // Every request triggers a merge, so the replicas agree after many more requests.
        for _ in 0..50 {
            kv.read("n0", "k");
        }
        kv.read("n0", "k") == json!(1)
    });
    assert!(
        seeds_with_lost_write.count() > 0,
        "the second write always won"
    );
}

#[test]
fn lww_kv_first_write_is_visible_only_on_the_replica_that_served_it() {
    // The write triggers a merge, but that merge has no effect because the store is still empty. The read sees the
    // value if and only if the same replica serves both requests.
    for seed in seeds(200) {
        for mut kv in [TestClient::new(seed), TestClient::with_merges(seed)] {
            // Predict the service's random choices with an identical generator. For each request, the service samples
            // three replicas: the source of a merge, the destination of that merge, and the replica that serves the
            // request.
            let mut identical_rng = Seed(seed).stream("service");
            let mut sample = || identical_rng.random_range(0..2usize);
            let (_, _, write_replica) = (sample(), sample(), sample());
            let (_, _, read_replica) = (sample(), sample(), sample());
            kv.write("n0", "k", 7);
            let expected = if read_replica == write_replica {
                json!(7)
            } else {
                json!(20)
            };
            assert_eq!(kv.read("n0", "k"), expected);
            assert_eq!(
                identical_rng.next_u32(),
                kv.rng.next_u32(),
                "three samples per request"
            );
        }
    }
}

#[test]
fn cas_error_formats_values_as_edn() {
    let mut kv = TestClient::<LinKv>::new(0);
    for (value, from, text) in [
        (
            json!("a"),
            json!([1, "b"]),
            r#"current value "a" is not [1 "b"]"#,
        ),
        (
            json!(1.5),
            json!({ "x": true }),
            r#"current value 1.5 is not {"x" true}"#,
        ),
        (json!(2), json!("x"), r#"current value 2 is not "x""#),
        (json!(2), json!(null), "current value 2 is not nil"),
        (json!(null), json!(1), "current value nil is not 1"),
    ] {
        kv.write("n0", "k", value);
        let body = json!({ "type": "cas", "key": "k", "from": from, "to": 0 });
        assert_eq!(kv.request("n0", body)["text"], text);
    }
}

#[test]
fn lww_kv_cas_error_does_not_quote_strings() {
    let mut kv = TestClient::<LwwKv>::new(0);
    for (from, text) in [
        (json!("x"), "current value 2 is not x"),
        (json!(null), "current value 2 is not "),
    ] {
        // Each request goes to a random replica. Repeat until the compare-and-set reaches a replica that has the value.
        let texts = (0..100).map(|_| {
            kv.write("n0", "k", 2);
            let body = json!({ "type": "cas", "key": "k", "from": from, "to": 0 });
            kv.request("n0", body)["text"].clone()
        });
        assert!(texts.into_iter().any(|actual| actual == text), "{text}");
    }
}
