//! Tests the summary on written dumps. `tests/workbench/stacks/` of the crate `eddy` has the real runtimes.

use std::fs::{self, File};
use std::time::SystemTime;

use super::*;

/// Returns a goroutine that calls a library function from a line of `main.go`. The line's hundreds name the function.
fn goroutine(call: &str, line: usize) -> String {
    let function = line / 100;
    format!(
        "\ngoroutine 7 gp=0xc0 m=nil [select, 2 minutes]:\n{call}(...)\n\t/usr/lib/go/src/any.go:1 +0x1d\n\
         main.f{function}({{0xc0, 0x1}})\n\t/nowhere/main.go:{line} +0x65 fp=0xc0\n\
         created by main.main in goroutine 1\n\t/nowhere/main.go:1 +0x85\n"
    )
}

fn go_dump(groups: &[(usize, &str, usize)]) -> Dump {
    let mut dump = Dump::new(Runtime::Go, PathBuf::new());
    dump.push(b"", b"SIGQUIT: quit\n");
    for &(count, call, line) in groups {
        dump.push(b"", goroutine(call, line).repeat(count).as_bytes());
    }
    dump.end();
    dump
}

fn summarize(nodes: &[&[(usize, &str, usize)]], focus: Focus) -> Stacks {
    let dumps = nodes
        .iter()
        .enumerate()
        .map(|(index, groups)| (format!("n{index}"), go_dump(groups)));
    Stacks::summarize(dumps.collect(), focus)
}

/// Returns each shown node with the count and the line of its groups.
fn shown(stacks: &Stacks) -> Vec<(&str, Vec<(usize, usize)>)> {
    stacks
        .nodes
        .iter()
        .map(|node| {
            let groups = node
                .groups
                .iter()
                .map(|group| (group.count, group.stack.frames[0].line));
            (&*node.node, groups.collect())
        })
        .collect()
}

const TIMER: (usize, &str, usize) = (1, "time.Sleep", 100);
const READER: (usize, &str, usize) = (1, "os.(*File).Read", 900);
const LOCK: &str = "sync.(*Mutex).Lock";
const RPC: &str = "github.com/jepsen-io/maelstrom/demo/go.(*Node).SyncRPC";

#[test]
fn locks_come_before_piles_and_before_what_every_node_does() {
    let stuck = [TIMER, READER, (1, RPC, 400), (30, RPC, 300), (2, LOCK, 200)];
    let stacks = summarize(&[&[TIMER, READER], &stuck], Focus::AnyWait);
    assert_eq!(
        stacks.lines(),
        [
            "Where n1 waits:",
            "   2 goroutines  Mutex.Lock    main.go:200",
            "  30 goroutines  Node.SyncRPC  main.go:300",
            "   1 goroutine   Node.SyncRPC  main.go:400",
        ]
    );
}

#[test]
fn nodes_that_wait_at_the_same_lines_share_one_table() {
    let stacks = summarize(&[&[(3, LOCK, 200)], &[(9, LOCK, 200)]], Focus::AnyWait);
    assert_eq!(shown(&stacks), [("n0", vec![(3, 200)])]);
    assert_eq!(stacks.nodes[0].similar_nodes, ["n1"]);
}

#[test]
fn loop_that_has_ended_on_one_node_is_shown() {
    let healthy = [READER, TIMER];
    let stacks = summarize(&[&[READER], &healthy, &healthy], Focus::AnyWait);
    assert_eq!(shown(&stacks)[0], ("n0", vec![(0, 100)]));
}

#[test]
fn node_that_serves_need_not_have_the_loop_of_its_peers() {
    let mut dumps = [&[READER][..], &[READER, TIMER], &[READER, TIMER]].map(go_dump);
    dumps[0].is_bystander = true;
    let names = ["n0", "n1", "n2"].map(str::to_owned);
    let stacks = Stacks::summarize(names.into_iter().zip(dumps).collect(), Focus::AnyWait);
    assert_eq!(shown(&stacks), []);
}

#[test]
fn node_that_owes_no_reply_is_shown_only_if_it_is_blocked() {
    for (group, expected) in [
        (TIMER, vec![]),
        ((1, LOCK, 200), vec![("n1", vec![(1, 200)])]),
    ] {
        let mut dumps = [&[READER][..], &[READER, group]].map(go_dump);
        dumps[1].is_stuck = false;
        let names = ["n0", "n1"].map(str::to_owned);
        let stacks = Stacks::summarize(names.into_iter().zip(dumps).collect(), Focus::AnyWait);
        assert_eq!(shown(&stacks), expected);
    }
}

#[test]
fn idle_pool_is_not_shown_after_a_wrong_reply() {
    let pool = [READER, (8, "sync.(*Cond).Wait", 300)];
    assert_eq!(shown(&summarize(&[&pool, &pool], Focus::MissingValues)), []);
    assert!(summarize(&[&pool], Focus::MissingValues).looks_idle);
    assert!(summarize(&[&pool, &[READER]], Focus::Blockage).looks_idle);
}

#[test]
fn ordinary_waits_are_shown_only_if_something_never_happened() {
    let idle: [&[_]; 2] = [&[READER, TIMER], &[READER, TIMER, (1, RPC, 300)]];
    assert_eq!(shown(&summarize(&idle, Focus::Blockage)), []);
    assert_eq!(shown(&summarize(&idle, Focus::AnyWait)).len(), 1);
    let blocked = summarize(&[&[TIMER], &[(1, LOCK, 200)]], Focus::Blockage);
    assert_eq!(shown(&blocked)[0].0, "n1");
}

#[test]
fn loop_that_idles_on_most_nodes_is_left_out() {
    let worker = (1, "time.Sleep", 300);
    let [idle, retrying] = [worker, (1, "time.Sleep", 310)].map(|row| [READER, TIMER, row]);
    let stacks = summarize(&[&idle, &retrying, &idle], Focus::MissingValues);
    assert_eq!(shown(&stacks), [("n1", vec![(1, 310)])]);
    assert_eq!(shown(&summarize(&[&idle, &idle], Focus::AnyWait)), []);
}

#[test]
fn call_that_hangs_on_most_nodes_is_not_idle() {
    let hanging = [READER, (1, RPC, 110)];
    let stacks = summarize(
        &[&[READER, TIMER], &hanging, &hanging],
        Focus::MissingValues,
    );
    assert_eq!(shown(&stacks), [("n1", vec![(1, 110)])]);
}

#[test]
fn timer_is_kept_if_it_may_hold_the_lock_on_every_node() {
    let blocked = [READER, TIMER, (2, LOCK, 200)];
    let stacks = summarize(&[&blocked, &blocked], Focus::AnyWait);
    assert_eq!(shown(&stacks), [("n0", vec![(2, 200), (1, 100)])]);
}

#[test]
fn equal_piles_look_idle_only_if_they_wait_for_work() {
    let looks_idle = |call| {
        let node = [READER, (60, call, 300)];
        summarize(&[&node, &node], Focus::MissingValues).looks_idle
    };
    assert!(looks_idle("sync.(*Cond).Wait"));
    assert!(!looks_idle(RPC));
}

#[test]
fn node_without_a_reader_is_not_taken_for_its_healthy_peer() {
    let stacks = summarize(&[&[READER, TIMER], &[TIMER]], Focus::AnyWait);
    assert_eq!(
        stacks.lines(),
        ["No thread of n1 reads standard input any more."]
    );
}

#[test]
fn node_without_a_reader_and_without_other_threads_shows_its_last_exception() {
    let mut dump = Dump::new(Runtime::Python, PathBuf::new());
    let text = "Fatal Python error: Aborted\n\nCurrent thread 0x1 (most recent call first):\n  \
                File \"/usr/lib/python3/threading.py\", line 1 in _shutdown\n";
    dump.push(b"", text.as_bytes());
    dump.end();
    let mut place = None;
    Place::update(&mut place, "  File \"gone.py\", line 13, in absorb");
    let summary = "KeyError: 'n2'".to_owned();
    dump.exception = Some(Exception { summary, place });
    assert_eq!(
        Stacks::summarize(vec![("n0".to_owned(), dump)], Focus::AnyWait).lines(),
        [
            "No thread of n0 reads standard input any more:",
            "  its last exception  KeyError: 'n2'",
            "  raised at           gone.py:13",
        ]
    );
}

#[test]
fn node_with_the_request_that_timed_out_comes_before_a_more_unusual_one() {
    let mut dumps = [[READER, (1, RPC, 300)], [READER, (1, LOCK, 200)]].map(|node| go_dump(&node));
    dumps[0].is_awaited = true;
    let names = ["n0", "n1"].map(str::to_owned);
    let stacks = Stacks::summarize(names.into_iter().zip(dumps).collect(), Focus::AnyWait);
    assert_eq!(
        shown(&stacks),
        [("n0", vec![(1, 300)]), ("n1", vec![(1, 200)])]
    );
}

#[test]
fn dump_is_found_among_other_output_however_it_is_split() {
    let text = format!(
        "a log line\nAnswer to \"{}\":\n\nhandler of send [sleep]:\n\tsrc/a b.rs:4\n\nEnd of the pending tasks.",
        glomers::LIST_TASKS
    );
    for chunk_size in 1..text.len() {
        let mut dump = Dump::new(Runtime::Glomers, PathBuf::new());
        for chunk in text.as_bytes().chunks(chunk_size) {
            assert!(!dump.is_over());
            dump.push(b"a message\n", chunk);
        }
        assert!(dump.is_over());
        let stacks = Stacks::summarize(vec![("n0".to_owned(), dump)], Focus::AnyWait);
        assert_eq!(shown(&stacks), [("n0", vec![(1, 4)])]);
    }
}

#[test]
fn dump_that_is_cut_off_anywhere_is_marked_as_incomplete() {
    let text = format!("SIGQUIT: quit\n{}", goroutine(LOCK, 100).repeat(2));
    for length in text.len() / 2 + 7..text.len() {
        let mut dump = Dump::new(Runtime::Go, PathBuf::new());
        dump.push(b"", &text.as_bytes()[..length]);
        let stacks = Stacks::summarize(vec![("n0".to_owned(), dump)], Focus::AnyWait);
        assert!(stacks.nodes[0].is_truncated);
    }
}

#[test]
fn source_is_found_from_the_program_unless_it_changed_after_the_build() {
    let directory = tempfile::tempdir().unwrap();
    let [source, program] = ["main.go", "bin/node"].map(|name| directory.path().join(name));
    fs::write(&source, "package main\n\tmu.Lock()\n").unwrap();
    fs::create_dir(directory.path().join("bin")).unwrap();
    let binary = File::create(&program).unwrap();
    let second_line = |file: &str| Sources::of(Runtime::Go, &program).frame(file, 2, "").source;
    // These are the paths of an ordinary build, of `-trimpath`, and of a build outside a container.
    let paths = [
        source.to_str().unwrap(),
        "my-module/main.go",
        "/Users/nobody/kafka/main.go",
    ];
    for path in paths {
        assert_eq!(second_line(path).as_deref(), Some("mu.Lock()"), "{path}");
    }
    let deleted = directory.path().join("other/main.go");
    assert_eq!(second_line(deleted.to_str().unwrap()), None);
    binary.set_modified(SystemTime::UNIX_EPOCH).unwrap();
    assert_eq!(second_line(paths[0]), None);
}

#[test]
fn holder_of_a_lock_survives_a_marked_cut_of_its_waiters() {
    let waiters = (200..220).map(|line| (2, LOCK, line));
    let groups: Vec<_> = waiters.chain([TIMER, READER]).collect();
    let lines = summarize(&[&groups], Focus::AnyWait).lines();
    let [cut, holder] = lines.last_chunk().unwrap();
    assert_eq!(cut, "  … 4 more rows, in stacks/");
    assert!(holder.ends_with("main.go:100"), "{lines:#?}");
}
