//! Tests the parsers on abridged dumps of the real runtimes.

use expect_test::expect;

use super::*;

/// Returns what the console shows for one stuck node. Its thread 7, whose stack is at 0x1800, is running.
fn console(runtime: Runtime, text: &str) -> String {
    let mut dump = Dump::new(runtime, PathBuf::new());
    dump.running_threads.push(RunningThread {
        id: 7,
        stack_pointer: 0x1800,
    });
    let text = format!("{}\n\n{text}", runtime.format().start);
    dump.push(text.as_bytes(), text.as_bytes());
    dump.end();
    let stacks = Stacks::summarize(vec![("n0".to_owned(), dump)], Focus::AnyWait);
    Vec::from_iter(stacks.lines().into_iter().chain(stacks.note())).join("\n")
}

#[test]
fn task_with_a_backtrace_gets_the_same_row_as_one_of_version_0_2_2() {
    let list = "handler of send [unknown]:
count 2
   0: drop
             at /home/a/glomers/src/pending/trace.rs:118:23
   1: poll_acquire
             at /home/a/.cargo/registry/src/index/tokio-1.55.0/src/sync/batch_semaphore.rs:590:9
   2: {async_fn#0}<()>
             at /home/a/.cargo/registry/src/index/tokio-1.55.0/src/sync/mutex.rs:657:33
   3: kafka::Node::flush::{{closure}}
             at ./src/kafka.rs:8:28
   4: {async_fn#0}
             at ./src/kafka.rs:17
   5: {async_block#0}<kafka::Node>
             at /home/a/glomers/src/handlers.rs:120:81
   6: poll<()>
             at /rustc/59807616/library/core/src/future/future.rs:133:9
   7: poll_from_marker_frame<()>
             at /home/a/glomers/src/pending/trace.rs:99:22
   8: kafka::main
             at ./src/kafka.rs:30:5

handler of send [Mutex::lock]:
\tsrc/kafka.rs:8 kafka::Node::flush
\tsrc/kafka.rs:17

task spawned at src/kafka.rs:50 [call to lin-kv]:
count 1
\tsrc/kafka.rs:40
started at src/kafka.rs:50
   0: {async_fn#0}
             at ./src/kafka.rs:42:14
   1: poll_from_marker_frame<()>";
    expect![[r#"
        Where n0 waits:
          3 tasks  Mutex::lock     src/kafka.rs:8   called from src/kafka.rs:17   (handler of send)
          1 task   call to lin-kv  src/kafka.rs:40  (task spawned at src/kafka.rs:50)"#]]
    .assert_eq(&console(Runtime::Glomers, list));
}

#[test]
fn task_without_debug_information_names_its_function_unless_it_is_stripped() {
    let list = "background task [unknown]:
   0: alloc::sync::Arc<T,A>::drop_slow
   1: <tokio::sync::notify::Notified as core::future::future::Future>::poll
   2: <kafka::Node as glomers::node::Node>::background::{{closure}}
   3: <N as glomers::handlers::RawNode>::start_background::{{closure}}
   4: glomers::pending::trace::poll_from_marker_frame

handler [unknown]:
   0: <unknown>
   1: __libc_start_main";
    expect![[r#"
        Where n0 waits:
          1 task  unknown                            (handler)
          1 task  Notify in kafka::Node::background  (background task)"#]]
    .assert_eq(&console(Runtime::Glomers, list));
}

#[test]
fn users_crate_may_be_called_glomers() {
    let dump = r#"Thread 1 (Thread 0x7f1 (LWP 8) "kafka"):
#0  syscall () from /lib/x86_64-linux-gnu/libc.so.6
#1  <std[e28293b1aa0f68bd]::sys::sync::mutex::futex::Mutex>::lock_contended ()
#2  glomers::node::Node::send (self=...) at /home/a/glomers/src/node.rs:12"#;
    let lines = console(Runtime::Native, dump);
    assert!(lines.contains("node.rs:12"), "{lines}");
}

#[test]
fn release_build_shows_functions_and_how_to_get_lines() {
    let dump = r#"Thread 1 (Thread 0x7f1 (LWP 7) "kafka"):
#0  <std[e28293b1aa0f68bd]::time::Instant>::now ()
#1  kafka::Log<T>::append::hc89f1824c9b61e1d ()
#2  main ()

Thread 2 (Thread 0x7f2 (LWP 8) "kafka"):
#0  syscall () from /lib/x86_64-linux-gnu/libc.so.6
#1  <std[e28293b1aa0f68bd]::sys::sync::mutex::futex::Mutex>::lock_contended ()
#2  std::sys::backtrace::__rust_begin_short_backtrace::h6804eacf899e7e61 ()"#;
    expect![[r#"
        Where n0 waits:
          1 thread  running  kafka::Log::append
          1 thread  mutex
          note: lines need debug information. Build with CARGO_PROFILE_RELEASE_DEBUG=1 or -g, and don't strip."#]]
    .assert_eq(&console(Runtime::Native, dump));
}

#[test]
fn stack_that_ends_in_musl_is_told_from_a_stripped_one() {
    for (innermost, advice) in [
        ("syscall ()", "instead of musl"),
        ("?? ()", "don't strip"),
        ("syscall () from /lib/libc.so.6", "don't strip"),
    ] {
        let dump = format!("Thread 1 (LWP 8 \"kafka\"):\n#0  {innermost}\n#1  ?? ()");
        let lines = console(Runtime::Native, &dump);
        assert!(lines.contains(advice), "{lines}");
    }
}

#[test]
fn musl_with_debug_information_is_not_the_users_code() {
    let dump = r#"Thread 1 (LWP 8 "kafka"):
#0  syscall () at /build/obj_musl/../src_musl/src/misc/syscall.c:20
#1  std::sys::sync::mutex::futex::Mutex::lock_contended () at library/std/src/sys/sync/mutex/futex.rs:61
#2  kafka::Log::append (self=...) at /nowhere/src/main.rs:12"#;
    let lines = console(Runtime::Native, dump);
    assert!(lines.contains("mutex  main.rs:12"), "{lines}");
}

#[test]
fn cpp_thread_is_shown_without_the_frames_of_its_headers() {
    let dump = r#"Thread 2 (Thread 0x7f2 (LWP 8) "kafka"):
#0  ?? () from /lib/x86_64-linux-gnu/libc.so.6
#1  std::condition_variable::wait<go(int)::<lambda()> >(std::unique_lock<std::mutex> &, struct {...}) (this=...) at /usr/include/c++/12/condition_variable:102
#2  go () at /nowhere/copy (2)/kafka.cpp:7
#3  operator() (__closure=...) at /nowhere/copy (2)/kafka.cpp:8"#;
    expect![[r#"
        Where n0 waits:
          No thread is reading standard input.
          1 thread  condvar  kafka.cpp:7  called from kafka.cpp:8"#]]
    .assert_eq(&console(Runtime::Native, dump));
}

#[test]
fn thread_that_may_be_reading_is_not_said_to_ignore_the_input() {
    let native = |call: &str| {
        format!(
            "Thread 1 (LWP 8):\n#0  __syscall_cancel_arch () from /lib/libc.so.6\n#1  {call} () from /lib/libc.so.6\n\
             #2  std::sync::mutex::MutexGuard::get () at /rustc/5/library/std/src/sync/mutex.rs:1\n\
             #3  kafka::run () at /nowhere/kafka.rs:3"
        )
    };
    let python = |file: &str| {
        format!(
            "Thread 0x1000 (most recent call first):\n  File \"/lib/python3/{file}\", line 1 in wait\n  \
             File \"kafka.py\", line 2 in main"
        )
    };
    for (runtime, dump, ignores_input) in [
        (Runtime::Native, native("pthread_cond_wait"), true),
        (Runtime::Native, native("__libc_read"), false),
        (Runtime::Native, native("epoll_wait"), false),
        (Runtime::Python, python("threading.py"), true),
        (Runtime::Python, python("fileinput.py"), false),
    ] {
        let lines = console(runtime, &dump);
        assert_eq!(
            lines.contains("No thread is reading"),
            ignores_input,
            "{lines}"
        );
    }
}

#[test]
fn idle_tokio_gets_a_reason_instead_of_a_table() {
    let dump = r#"Thread 1 (Thread 0x7f1 (LWP 8) "kafka"):
#0  std::sys::sync::condvar::futex::Condvar::wait () at /rustc/5980/library/std/src/sys/sync/condvar/futex.rs:33
#1  park () at /a/registry/src/index/tokio-1.55.0/src/runtime/park.rs:116
#2  kafka::main () at /nowhere/kafka.rs:30"#;
    expect!["No stacks for n0: tokio's tasks have no stack while they await. Try tokio-console."]
        .assert_eq(&console(Runtime::Native, dump));
}

#[test]
fn mounted_virtual_threads_are_running() {
    let carrier = "\"ForkJoinPool-1-worker-1\" #24 [22885] daemon prio=5
   Carrying virtual thread #23
\tat java.util.concurrent.ForkJoinWorkerThread.run(java.base@25.0.3/ForkJoinWorkerThread.java:187)
   Mounted virtual thread #23
\tat Kafka.spin(Kafka.java:2)

";
    expect![[r#"
        Where n0 waits:
          3 threads  running  Kafka.java:2"#]]
    .assert_eq(&console(Runtime::Java, &carrier.repeat(3)));
}

#[test]
fn running_python_thread_comes_first_and_the_limit_of_faulthandler_is_named() {
    let dump = r#"Thread 0x0000000000001000 (most recent call first):
  File "kafka.py", line 1 in poll

Thread 0x0000000000002000 [Thread-1] (most recent call first):
  File "kafka.py", line 2 in send

...
"#;
    expect![[r#"
        Where n0 waits (its dump is incomplete):
          1 thread  running  kafka.py:2
          1 thread           kafka.py:1
          note: faulthandler lists only 100 threads, and no asyncio tasks. For all, keep PYTHONPATH and omit -S."#]]
    .assert_eq(&console(Runtime::Python, dump));
}
