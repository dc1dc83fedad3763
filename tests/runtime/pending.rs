//! The list of pending tasks.

use std::rc::Rc;

use expect_test::expect;
use glomers::LIST_TASKS;
use glomers::prelude::*;
use glomers::sync::{Mutex, Notify, RwLock, Semaphore, mpsc, oneshot};

use crate::rig::{Rig, in_virtual_time};

const HOUR: Duration = Duration::from_hours(1);

/// A node that waits in the way that the type of a request names.
#[derive(Default)]
struct Waiting {
    lock: Mutex<()>,
    notify: Rc<Notify>,
    has_background: bool,
}

impl Waiting {
    async fn call_with_lock(&self, cx: &Context) -> Result<()> {
        let _guard = self.lock.lock().await;
        cx.call("n2", &json!({"type": "question"})).await
    }
}

impl Node for Waiting {
    type Request = Value;
    type Reply = Value;

    #[rustfmt::skip]
    async fn handle(&self, request: Value, cx: &Context) -> Result<Value> {
        let kv = cx.lin_kv();
        let question = json!({"type": "question"});
        let slow = Backoff::new(HOUR, HOUR);
        let busy = || Err::<(), _>(Error::temporarily_unavailable("busy"));
        let notify = Rc::clone(&self.notify);
        match request["type"].as_str().unwrap() {
            "call" => cx.call("n2", &question).await?,
            "call_within" => cx.call_within(HOUR, "n3", &question).await?,
            "sleep" => cx.sleep(HOUR).await,
            "read" => _ = kv.read::<u8>("k").await?,
            "write" => cx.seq_kv().write("k", 1).await?,
            "cas" => kv.compare_and_set("k", 1, 2).await?,
            "cas_or_create" => kv.compare_and_set_or_create("k", 1, 2).await?,
            "create" => kv.create_if_absent("k", 1).await?,
            "update" => _ = kv.update("k", |_| 1).await?,
            "ts" => _ = cx.lin_tso().next().await?,
            "retry" => cx.retry(slow, async || busy()).await?,
            "patient" => cx.retry_patiently(slow, async |_| busy()).await?,
            "retried_call" => cx.retry(slow.within(HOUR), async || cx.call("n2", &question).await).await?,
            "deliver" => cx.deliver("n2", question),
            "spawn" => cx.spawn_with(async |cx| cx.sleep(HOUR).await),
            "spawn_notified" => cx.spawn(async move { notify.notified().await }),
            "lock" => self.call_with_lock(cx).await?,
            "notified" => notify.notified().await,
            "notify" => notify.notify_waiters(),
            "oneshot" => { let (_sender, receiver) = oneshot::channel::<()>(); _ = receiver.await }
            "mpsc" => { let (_sender, mut receiver) = mpsc::channel::<()>(1); _ = receiver.recv().await }
            "semaphore" => _ = Semaphore::new(0).acquire().await,
            "rwlock" => { let lock = RwLock::new(()); let _read = lock.read().await; _ = lock.write().await }
            "tokio_sleep" => tokio::time::sleep(HOUR).await,
            "unawaited" => drop((kv.write("k", 1), kv.read::<u8>("k"), cx.lin_tso().next())),
            _ => std::future::pending().await,
        }
        Ok(json!({"type": "done"}))
    }

    async fn background(&self, cx: &Context) {
        if self.has_background {
            cx.sleep(2 * HOUR).await;
        }
    }
}

/// Starts a node, and sends it a request of each of these types.
async fn waiting_in(kinds: &[&str]) -> Rig {
    let mut rig = Rig::started(|_| Waiting::default()).await;
    for kind in kinds {
        rig.send("c1", json!({"type": kind, "msg_id": 2}));
    }
    rig.output().await;
    rig
}

/// Requests the list, which must be logged in one piece and before any time passes.
async fn list(rig: &Rig) -> String {
    rig.take_log();
    let start = Instant::now();
    rig.line(LIST_TASKS);
    for _ in 0..1000 {
        tokio::task::yield_now().await;
    }
    assert_eq!(start.elapsed(), Duration::ZERO);
    let [list] = rig.take_log().try_into().unwrap();
    list
}

/// Returns a line for each task: its heading, and the source code that called the runtime.
fn with_source(list: &str) -> String {
    let source = |frame: &str| {
        let (file, line) = frame.rsplit_once(':').unwrap();
        assert_eq!(file, file!(), "{list}");
        let index = line.parse::<usize>().unwrap() - 1;
        include_str!("pending.rs")
            .lines()
            .nth(index)
            .unwrap()
            .trim()
    };
    let tasks: Vec<_> = list.split("\n\n").collect();
    let mut text = String::new();
    for task in &tasks[1..tasks.len() - 1] {
        let mut lines = task.lines();
        let heading = lines.next().unwrap();
        let count = lines.next().unwrap().strip_prefix("count ").unwrap();
        let mut line = heading.replace(|c: char| c.is_ascii_digit(), "");
        let frames = lines.filter_map(|line| line.strip_prefix('\t'));
        line.extend(frames.map(|frame| format!(" {}", source(frame))));
        text += &format!("{line}\n").repeat(count.parse().unwrap());
    }
    text
}

#[test]
fn node_without_tasks_answers_with_an_empty_list_before_and_after_init() {
    in_virtual_time(async || {
        let empty = "Answer to \"glomers: list your pending tasks\":\n\nEnd of the pending tasks.";
        assert_eq!(list(&Rig::new(|_| Waiting::default())).await, empty);
        let mut rig = waiting_in(&["call"]).await;
        rig.output_after(HOUR).await;
        assert_eq!(list(&rig).await, empty);
    });
}

#[test]
fn waits_of_the_runtime_are_listed_with_the_nodes_line() {
    in_virtual_time(async || {
        let kinds = "call call_within sleep read write cas cas_or_create create update ts retry patient \
                     retried_call deliver spawn";
        let rig = waiting_in(&Vec::from_iter(kinds.split(' '))).await;
        expect![[r#"
            delivery [call to a node]: "deliver" => cx.deliver("n2", question),
            handler of call [call to a node]: "call" => cx.call("n2", &question).await?,
            handler of call_within [call to a node]: "call_within" => cx.call_within(HOUR, "n3", &question).await?,
            handler of cas [call to lin-kv]: "cas" => kv.compare_and_set("k", 1, 2).await?,
            handler of cas_or_create [call to lin-kv]: "cas_or_create" => kv.compare_and_set_or_create("k", 1, 2).await?,
            handler of create [call to lin-kv]: "create" => kv.create_if_absent("k", 1).await?,
            handler of patient [backoff]: "patient" => cx.retry_patiently(slow, async |_| busy()).await?,
            handler of read [call to lin-kv]: "read" => _ = kv.read::<u8>("k").await?,
            handler of retried_call [call to a node]: "retried_call" => cx.retry(slow.within(HOUR), async || cx.call("n2", &question).await).await?,
            handler of retry [backoff]: "retry" => cx.retry(slow, async || busy()).await?,
            handler of sleep [sleep]: "sleep" => cx.sleep(HOUR).await,
            handler of ts [call to lin-tso]: "ts" => _ = cx.lin_tso().next().await?,
            handler of update [call to lin-kv]: "update" => _ = kv.update("k", |_| 1).await?,
            handler of write [call to seq-kv]: "write" => cx.seq_kv().write("k", 1).await?,
            task spawned at tests/runtime/pending.rs: [sleep]: "spawn" => cx.spawn_with(async |cx| cx.sleep(HOUR).await),
        "#]].assert_eq(&with_source(&list(&rig).await));
    });
}

#[test]
fn background_task_is_listed() {
    in_virtual_time(async || {
        let node = Waiting {
            has_background: true,
            ..Waiting::default()
        };
        let rig = Rig::started(|_| node).await;
        assert_eq!(
            with_source(&list(&rig).await),
            "background task [sleep]: cx.sleep(2 * HOUR).await;\n"
        );
    });
}

#[test]
fn waits_on_tokio_are_listed_with_a_backtrace_of_their_poll() {
    in_virtual_time(async || {
        let kinds = "lock lock notified spawn_notified oneshot mpsc semaphore rwlock tokio_sleep";
        let rig = waiting_in(&Vec::from_iter(kinds.split(' '))).await;
        let list = list(&rig).await;
        assert_eq!(list.matches("poll_from_marker_frame").count(), 9, "{list}");
        assert_eq!(
            list.matches("\nstarted at tests/runtime/").count(),
            1,
            "{list}"
        );
        // The other frames depend on what the compiler has inlined.
        for (kind, module) in [("notified", "notify"), ("tokio_sleep", "sleep")] {
            let (_, rest) = list
                .split_once(&format!("handler of {kind} [unknown]"))
                .unwrap();
            let (frames, _) = rest.split_once("poll_from_marker_frame").unwrap();
            assert!(frames.contains(module), "{frames}");
        }
    });
}

#[test]
fn task_that_stores_no_waker_is_listed_without_frames() {
    in_virtual_time(async || {
        let rig = waiting_in(&["hang", "two\nlines"]).await;
        assert_eq!(
            with_source(&list(&rig).await),
            "handler of hang [unknown]:\nhandler of two\\nlines [unknown]:\n"
        );
    });
}

#[test]
fn listed_tasks_are_still_woken() {
    in_virtual_time(async || {
        let mut rig = waiting_in(&["notified", "sleep", "tokio_sleep"]).await;
        assert_eq!(list(&rig).await, list(&rig).await);
        assert!(rig.output().await.is_empty());
        rig.send("c1", json!({"type": "notify"}));
        assert_eq!(rig.output().await.len(), 1);
        assert_eq!(rig.output_after(HOUR).await.len(), 2);
    });
}

#[test]
fn tasks_that_start_or_finish_with_the_request_are_listed_correctly() {
    in_virtual_time(async || {
        let rig = waiting_in(&["notified"]).await;
        rig.send("c1", json!({"type": "notify"}));
        rig.send("c1", json!({"type": "sleep"}));
        rig.line(LIST_TASKS);
        assert_eq!(
            with_source(&list(&rig).await),
            "handler of sleep [sleep]: \"sleep\" => cx.sleep(HOUR).await,\n"
        );
    });
}

#[test]
fn thousands_of_tasks_are_all_listed() {
    in_virtual_time(async || {
        let mut kinds = vec!["sleep"; 3000];
        kinds.extend(["notified"; 201]);
        let list = list(&waiting_in(&kinds).await).await;
        assert_eq!(list.matches("poll_from_marker_frame").count(), 2);
        let list = with_source(&list);
        assert_eq!(list.matches("cx.sleep(HOUR)").count(), 3000);
        assert_eq!(list.matches("handler of notified [unknown").count(), 200);
        assert!(list.contains("handler of notified [not traced]:\n"));
    });
}

#[test]
fn service_request_is_not_sent_unless_it_is_awaited() {
    in_virtual_time(async || {
        let mut rig = waiting_in(&[]).await;
        rig.send("c1", json!({"type": "unawaited"}));
        assert!(rig.output().await.is_empty());
    });
}
