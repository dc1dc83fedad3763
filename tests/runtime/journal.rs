//! The journal, on simulated disks. Raft's tests damage the frames and the files at every byte, and
//! each solution's `durability.rs` runs real processes.

use std::collections::BTreeMap;

use glomers::prelude::*;
use glomers::{Disks, TestNode};

use crate::rig::{Rig, ScriptedNode, in_virtual_time, ms};

const SYNC_TIME: Duration = Duration::from_millis(50);

/// A node with numbered registers. Each write makes the register's previous record obsolete.
#[derive(Default)]
struct Registers(RefCell<BTreeMap<u32, String>>);

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum Request {
    Write {
        key: u32,
        value: String,
    },
    Read,
    /// Writes from a task, after a delay. The task tells n1 before it stores the record.
    WriteLater {
        key: u32,
        after_ms: u64,
    },
    Clear,
    StoreNonsense,
    Recover,
}

impl Registers {
    fn new(cx: &Context) -> Result<Self> {
        Ok(Self(RefCell::new(cx.recover()?.into_iter().collect())))
    }
}

impl Node for Registers {
    type Request = Request;
    type Reply = Value;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Value> {
        match request {
            Request::Write { key, value } => {
                cx.store(&(key, &value));
                self.0.borrow_mut().insert(key, value);
                if cx.is_snapshot_due() {
                    cx.store_snapshot(self.0.borrow().iter());
                }
                return Ok(json!({"type": "write_ok", "key": key}));
            }
            Request::Read => return Ok(json!({"type": "read_ok", "values": *self.0.borrow()})),
            Request::WriteLater { key, after_ms } => cx.spawn_with(async move |cx| {
                cx.sleep(ms(after_ms)).await;
                cx.send("n1", &json!({"type": "written", "key": key}));
                cx.store(&(key, "later"));
            }),
            Request::Clear => cx.store_snapshot(self.0.take().into_iter().take(0)),
            Request::StoreNonsense => {
                cx.store(&(9, "half of a change"));
                cx.store(&BTreeMap::from([((1, 2), 3)]));
            }
            Request::Recover => drop(cx.recover::<Value>()?),
        }
        Ok(json!({"type": "ok"}))
    }
}

fn start(disks: &Disks) -> TestNode {
    TestNode::start(disks.clone().give_to(Registers::new))
}

fn write(node: &TestNode, key: u32, value: &str) {
    let request = json!({"type": "write", "msg_id": 1, "key": key, "value": value});
    node.send("c2", request);
}

fn keys_in_output(node: &mut TestNode) -> Vec<Value> {
    std::iter::from_fn(|| Some(node.next_body()?["key"].take())).collect()
}

fn read(node: &mut TestNode) -> Value {
    node.call(json!({"type": "read"}))["values"].take()
}

fn bytes_of(disks: &Disks) -> Vec<u8> {
    let mut copy = Vec::new();
    disks.damage("n0", |bytes| copy.clone_from(bytes));
    copy
}

#[test]
fn restarted_node_gets_its_records_and_logs_their_number() {
    let mut node = TestNode::start(Registers::new);
    for value in ["old", "new"] {
        let reply = node.call(json!({"type": "write", "key": 1, "value": value}));
        assert_eq!(reply, json!({"type": "write_ok", "key": 1}));
    }
    node.take_log();
    node.restart();
    assert_eq!(node.take_log()[1..], ["records found in the disk of n0: 2"]);
    assert_eq!(read(&mut node), json!({"1": "new"}));
}

#[test]
fn reply_waits_for_the_sync_and_writes_meanwhile_share_the_next_one() {
    let mut node = start(&Disks::new(SYNC_TIME));
    (0..5).for_each(|key| write(&node, key, "a"));
    node.run_for(SYNC_TIME - ms(7));
    assert_eq!(node.next_body(), None);
    node.run_for(ms(7));
    assert_eq!(keys_in_output(&mut node), [0]);
    node.run_for(SYNC_TIME);
    assert_eq!(keys_in_output(&mut node), [1, 2, 3, 4]);
}

#[test]
fn message_of_a_task_during_a_sync_waits_for_the_next_one() {
    let mut node = start(&Disks::new(SYNC_TIME));
    node.send(
        "c2",
        json!({"type": "write_later", "key": 1, "after_ms": 10}),
    );
    write(&node, 0, "a");
    node.run_for(SYNC_TIME + ms(5));
    assert_eq!(keys_in_output(&mut node), [0]);
    node.run_for(SYNC_TIME);
    assert_eq!(keys_in_output(&mut node), [1]);
}

#[test]
fn record_is_synced_within_100_ms_without_a_message() {
    let mut node = start(&Disks::new(ms(20)));
    // Later records must not postpone the sync of the first.
    for key in 0..10 {
        node.send("n1", json!({"type": "write", "key": key, "value": "a"}));
        node.run_for(ms(9));
    }
    assert_eq!(node.next_body(), None);
    node.restart();
    assert_eq!(read(&mut node)["0"], "a");
}

#[test]
fn task_that_always_has_a_record_due_does_not_starve_the_input() {
    let mut node = TestNode::start(Disks::new(ms(100)).give_to(|cx| {
        cx.spawn_with(async |cx| {
            loop {
                cx.sleep(ms(20)).await;
                cx.store(&(0, "tick"));
            }
        });
        Registers::new(cx)
    }));
    node.run_for(ms(1000));
    assert_eq!(read(&mut node), json!({}));
}

#[test]
fn constructor_that_fails_changes_no_record() {
    let disks = Disks::default();
    write(&start(&disks), 0, "a");
    let refuse = disks.clone().give_to(|cx| {
        Registers::new(cx)?;
        cx.store_snapshot([(1, "b")]);
        Err::<Registers, _>(Error::abort("no"))
    });
    assert!(TestNode::in_cluster("n0", &["n0"], refuse).is_err());
    assert_eq!(read(&mut start(&disks)), json!({"0": "a"}));
}

#[test]
fn records_are_synced_when_the_input_ends() {
    in_virtual_time(async || {
        let disks = Disks::default();
        let mut rig = Rig::started(disks.clone().give_to(Registers::new)).await;
        rig.send("n2", json!({"type": "write", "key": 1, "value": "a"}));
        rig.close_input();
        rig.outcome().await.unwrap();

        let rig = Rig::started(disks.give_to(Registers::new)).await;
        assert_eq!(rig.take_log()[1..], ["records found in the disk of n1: 1"]);
    });
}

#[test]
fn write_that_is_torn_at_any_byte_is_dropped_whole() {
    let disks = Disks::default();
    let node = start(&disks);
    write(&node, 0, "line\nbreak");
    let first_length = bytes_of(&disks).len();
    write(&node, 1, "b");
    let bytes = bytes_of(&disks);
    for length in 0..bytes.len() {
        disks.damage("n0", |stored| *stored = bytes[..length].to_vec());
        write(&start(&disks), 2, "c");
        let expected = if length < first_length {
            json!({"2": "c"})
        } else {
            json!({"0": "line\nbreak", "2": "c"})
        };
        assert_eq!(read(&mut start(&disks)), expected, "{length} bytes");
    }
}

/// The node writes 20 MB, of which 100 kB are current at any time. Some writes arrive while the log
/// is being rewritten.
#[test]
fn snapshots_bound_the_log_and_keep_the_latest_records() {
    let disks = Disks::new(ms(3));
    let value = |number: u32| format!("{number:10000}");
    let node = start(&disks);
    for number in 0..2000 {
        write(&node, number % 10, &value(number));
        assert!(number % 50 != 0 || bytes_of(&disks).len() < 1_200_000);
    }
    node.run_for(SYNC_TIME);
    let expected = (1990..2000).map(|number| ((number % 10).to_string(), value(number)));
    assert_eq!(read(&mut start(&disks)), Value::from_iter(expected));
}

#[test]
fn empty_snapshot_removes_all_records() {
    let mut node = TestNode::start(Registers::new);
    write(&node, 0, "a");
    node.call(json!({"type": "clear"}));
    write(&node, 1, "b");
    node.restart();
    assert_eq!(read(&mut node), json!({"1": "b"}));
}

#[test]
fn log_of_another_version_list_or_program_is_refused_and_left_untouched() {
    let disks = Disks::default();
    write(&start(&disks), 0, "a");
    // A torn frame, which a successful start would cut off.
    disks.damage("n0", |bytes| bytes.push(b'R'));
    let bytes = bytes_of(&disks);
    for (nodes, version, expected) in [
        (
            &["n0"][..],
            2,
            "has format version 1, but this program reads version 2",
        ),
        (
            &["n1", "n0"],
            1,
            "belongs to node n0 of [n0], but this is node n0 of [n1, n0]",
        ),
        (&["n0"], 1, "or with another type of record?"),
    ] {
        let make_node = disks.clone().give_to(move |cx| {
            cx.open_journal("journal", version, |_: bool| {})
                .map(|_| Registers::default())
        });
        let error = TestNode::in_cluster("n0", nodes, make_node).err().unwrap();
        assert!(error.text.contains(expected), "{error}");
        assert_eq!(bytes_of(&disks), bytes);
    }
}

#[test]
fn node_that_stores_without_recovering_stops_before_it_replies() {
    let mut node = TestNode::start(|_| Registers::default());
    write(&node, 0, "a");
    assert_eq!(node.next_body(), None);
    let error = node.take_log().pop().unwrap();
    assert!(error.contains("must first call `recover`"), "{error}");
}

#[test]
fn record_that_is_not_json_stops_the_node_and_drops_its_frame() {
    let mut node = TestNode::start(Registers::new);
    node.send("c2", json!({"type": "store_nonsense", "msg_id": 1}));
    assert_eq!(node.next_body(), None);
    let error = node.take_log().pop().unwrap();
    assert!(
        error.contains("a record cannot be stored: key must be a string"),
        "{error}"
    );
    node.restart();
    assert_eq!(read(&mut node), json!({}));
}

#[test]
fn recovering_twice_or_in_a_handler_is_an_error() {
    let expected = "call `recover` once, in the function that creates the node";
    let twice = |cx: &Context| Registers::new(cx).and(Registers::new(cx));
    let error = TestNode::in_cluster("n0", &["n0"], twice).err().unwrap();
    assert_eq!(error.text, expected);

    let mut node = TestNode::start(|_| Registers::default());
    assert_eq!(node.call(json!({"type": "recover"}))["text"], expected);
}

#[test]
fn node_that_stores_nothing_creates_no_directory() {
    let parent = tempfile::tempdir().unwrap();
    let data_dir = parent.path().join("data");
    let mut node = TestNode::start(move |cx| {
        cx.set_data_dir(&data_dir);
        ScriptedNode
    });
    assert_eq!(node.call(json!({"type": "echo", "echo": 1}))["echo"], 1);
    assert_eq!(parent.path().read_dir().unwrap().count(), 0);
}
