//! Tests which states of the `seq-kv` store are visible to each *requester* (a node that uses the store).
//!
//! The store's states are numbered, and state 0 is empty. A requester's *index* is the number of the last state that
//! the requester saw. For each request, the store picks a random state between that index and the newest state, and
//! evaluates the request on the picked state. If the request would modify that state, the store instead applies the
//! request to the newest state, and appends the result as a new state.
//!
//! The test client's `read` and `cas` methods return an error code if the request fails. Error 20 means that the key is
//! missing, and error 22 means that a compare-and-set found a different value. `cas` returns 0 on success.

use test_support::seeds::seeds;

use super::*;
use crate::cluster::service::seq_kv::RETAINED_STATES;

#[test]
fn writer_reads_its_writes_but_new_requester_may_lag() {
    let mut read_counts = BTreeMap::new();
    for seed in 0..200 {
        let mut kv = TestClient::<SeqKv>::new(seed);
        for value in 1..=3 {
            kv.write("n0", "k", value);
            assert_eq!(kv.read("n0", "k"), json!(value));
        }
        *read_counts.entry(kv.read("n1", "k").as_u64()).or_insert(0) += 1;
    }
    // The new requester, `n1`, sees each of the states 0 to 3 with probability 1/4. States 1 to 3 yield the values 1 to
    // 3, and the empty state 0 yields error 20.
    assert_eq!(
        read_counts.keys().copied().collect::<Vec<_>>(),
        [1, 2, 3, 20].map(Some)
    );
    assert!(
        read_counts
            .values()
            .all(|&count| (30..=70).contains(&count)),
        "{read_counts:?}"
    );
}

#[test]
fn reads_are_monotonic_per_requester() {
    for seed in seeds(50) {
        let mut kv = TestClient::<SeqKv>::new(seed);
        let mut previous_read = 0;
        for value in 1..20 {
            kv.write("n0", "k", value);
            let read = kv
                .read("n1", "k")
                .as_u64()
                .filter(|&value_or_error| value_or_error != 20)
                .unwrap_or(0);
            assert!(read >= previous_read, "read {read} after {previous_read}");
            // State N holds the value N.
            assert_eq!(read, kv.service.index("n1"));
            previous_read = read;
        }
    }
}

#[test]
fn cas_may_be_evaluated_on_a_stale_state() {
    let mut outcomes = BTreeMap::new();
    for seed in 0..300 {
        let mut kv = TestClient::<SeqKv>::new(seed);
        kv.write("n0", "k", 1);
        kv.write("n0", "k", 2);
        // This compare-and-set finds no key in state 0, and the wrong value in state 1. It succeeds in state 2, and
        // then creates state 3. The three outcomes are equally likely.
        let outcome = kv.cas("n1", "k", 2, 3);
        let index = kv.service.index("n1");
        match outcome {
            20 => assert_eq!(index, 0),
            22 => assert_eq!(index, 1),
            _ => assert_eq!(index, 3),
        }
        *outcomes.entry(outcome).or_insert(0) += 1;
    }
    assert_eq!(outcomes.keys().copied().collect::<Vec<_>>(), [0, 20, 22]);
    assert!(
        outcomes.values().all(|&count| (70..=130).contains(&count)),
        "{outcomes:?}"
    );
}

#[test]
fn cas_that_fails_on_the_newest_state_still_appends_a_state() {
    let mut rejected_count = 0;
    for seed in 0..100 {
        let mut kv = TestClient::<SeqKv>::new(seed);
        kv.write("n0", "k", 1);
        kv.write("n0", "k", 2);
        // This compare-and-set would succeed only on state 1. If the store picks state 1, it evaluates the request
        // again on state 2. The request fails there, but still creates state 3.
        if kv.cas("n1", "k", 1, 3) == 22 && kv.service.newest_state == 3 {
            rejected_count += 1;
            assert_eq!(kv.service.index("n1"), 3);
            assert_eq!(kv.read("n1", "k"), json!(2));
        }
    }
    assert!(
        rejected_count > 10,
        "state 1 was chosen in {rejected_count} of 100 runs"
    );
}

#[test]
fn no_op_write_can_leave_the_requester_behind() {
    let mut lagging_count = 0;
    for seed in 0..100 {
        let mut kv = TestClient::<SeqKv>::new(seed);
        kv.write("n0", "k", 1);
        kv.write("n0", "other", 1);
        kv.write("n0", "other", 2);
        kv.write("n1", "k", 1);
        // If the store picks state 0, the write by `n1` modifies `k` and creates state 4. In states 1 to 3, `k` is
        // already 1, so the write is a no-op and `n1` stays at the picked state.
        match kv.service.newest_state {
            3 => lagging_count += u32::from(kv.service.index("n1") < 3),
            newest_state => assert_eq!((newest_state, kv.service.index("n1")), (4, 4)),
        }
        assert_eq!(kv.cas("n1", "k", 1, 1), 0);
    }
    assert!(
        (30..=70).contains(&lagging_count),
        "{lagging_count} of 100 stayed behind"
    );
}

/// The store keeps only the newest `RETAINED_STATES` states, in a ring buffer. If the store picks a discarded state, it
/// uses the newer state that now occupies the same slot. A requester's index can therefore increase, wrap around the
/// buffer, and lead to an older state than before.
#[test]
fn requester_that_lags_far_behind_can_see_the_store_go_backward() {
    let last_value = 3 * RETAINED_STATES;
    let mut kv = TestClient::<SeqKv>::new(1);
    for value in 1..=last_value {
        kv.write("n0", "k", value);
    }
    let mut backward_read_count = 0;
    for requester in 0..200 {
        let name = format!("stranger {requester}");
        let read = kv
            .read(&name, "k")
            .as_u64()
            .expect("the key exists in every retained state");
        let index = kv.service.index(&name);
        // State N holds the value N. The read must come from the retained state that occupies slot
        // `index % RETAINED_STATES`.
        assert!(read > last_value - RETAINED_STATES, "read {read}");
        assert_eq!(read % RETAINED_STATES, index % RETAINED_STATES);
        let second_read = kv.read(&name, "k").as_u64().expect("the key still exists");
        assert!(kv.service.index(&name) >= index);
        backward_read_count += u32::from(second_read < read);
    }
    assert!(
        backward_read_count > 0,
        "no requester saw the store go backwards"
    );
}
