//! Tests the ways to start a node, and what an edit or a build does to a test that is under way.

use std::fs;
use std::process::Command;

use rustix::process::Signal;

use crate::comparing::can_simulate;
use crate::console::parse_json;
use crate::executable::write_executable;
use crate::processes::{
    Eddy, EddyProcess, for_each_concurrently, misbehaving_node_path, wait_for, wait_for_output,
};
use crate::simulated::{G_SET_TEST, python_fixture};
use crate::starters::{assert_succeeds, is_installed};

fn read(eddy: &Eddy, name: &str) -> String {
    fs::read_to_string(eddy.path(name)).unwrap_or_default()
}

/// Writes the script `node.sh`, which runs the misbehaving node after `prelude`.
fn write_script(eddy: &Eddy, prelude: &str, misbehavior: &str) {
    let node = misbehaving_node_path();
    let script = format!("{prelude}\nexec '{}' {misbehavior}\n", node.display());
    fs::write(eddy.path("new.sh"), script).unwrap();
    fs::rename(eddy.path("new.sh"), eddy.path("node.sh")).unwrap();
}

/// Runs shell commands. `append FILE LINE` saves a file atomically, and `wrap COMMANDS` writes the script `run`.
fn shell(eddy: &Eddy, commands: &str) {
    let functions = r#"
        append() { cp -p "$1" saved; echo "$2" >>saved; mv saved "$1"; }
        wrap() { printf '#!/bin/sh\n%s\n' "$1" >run; chmod +x run; }
    "#;
    let script = format!("{functions}{commands}");
    assert_succeeds(
        Command::new("sh")
            .args(["-ec", &script])
            .current_dir(eddy.path("")),
    );
}

/// Waits until Eddy has printed `text` at least `count` times. Fails if it exits instead.
fn wait_for_count(eddy: &Eddy, process: &mut EddyProcess, text: &str, count: usize) {
    wait_for(text, || {
        let output = read(eddy, "output.txt");
        assert!(!process.has_exited(), "{output}");
        (output.matches(text).count() >= count).then_some(())
    });
}

/// A short test that mostly waits, and leaves time for a compiler on a busy machine.
const ECHO_TEST: &str = "test -w echo --node-count 1 --time-limit 1 --rate 50 --init-timeout 100";

/// Like [`ECHO_TEST`], but its runs overlap. The node is a shell script that follows `--`.
const ECHO_CHALLENGE: &str = "test 1 --bench eddy --time-limit 1 --init-timeout 100 --bin /bin/sh";

const KEEPS_BUILD: &str = "The results will be those of the earlier build.";
const STOPS: &str = "so Eddy stops";

/// A way to start a starter node. `setup` and the two builds are shell commands.
struct Way {
    language: &'static str,
    setup: &'static str,
    bin: &'static str,
    idle_build: &'static str,
    real_build: &'static str,
    /// What Eddy prints after the real build.
    notice: &'static str,
}

const BINARY: Way = Way {
    language: "go",
    setup: "go build -o node",
    bin: "./node",
    idle_build: "go build -o node",
    real_build: "append node.go 'func init() { panic(1) }'; rm node; go build -o node",
    notice: KEEPS_BUILD,
};

const SCRIPT: Way = Way {
    language: "python",
    setup: r"echo >kv.py; awk 'NR == 2 { print line } 1' line='import kv' node.py >main.py; chmod +x main.py",
    bin: "./main.py",
    idle_build: "touch kv.py; cp main.py saved; mv saved main.py",
    real_build: "append kv.py 'size = 2'",
    notice: "kv.py has changed",
};

const WRAPPER: Way = Way {
    language: "go",
    setup: "wrap 'go build -o node && exec ./node'",
    bin: "./run",
    idle_build: "touch node.go",
    real_build: "append node.go 'var edited = true'",
    notice: "node.go has changed",
};

const WAYS: [Way; 8] = [
    BINARY,
    Way {
        setup: "go build -o node; ln -s node link",
        bin: "./link",
        ..BINARY
    },
    SCRIPT,
    Way {
        bin: "/usr/bin/env -- python3 main.py",
        real_build: "append main.py '# edited'",
        notice: STOPS,
        ..SCRIPT
    },
    WRAPPER,
    Way {
        language: "python",
        setup: "mkdir dist; wrap 'cp node.py $1 && exec $1'",
        bin: "./run -- dist/node.py",
        idle_build: "touch node.py",
        real_build: "append node.py '# edited'",
        notice: "note: node.py has changed",
    },
    Way {
        setup: "",
        bin: "/usr/bin/env -- go run .",
        ..WRAPPER
    },
    Way {
        setup: r"printf 'run: node\n\t./node\nnode: node.go\n\tgo build -o node\n' >Makefile",
        bin: "/usr/bin/env -- MAKEFLAGS= make -s --no-print-directory",
        ..WRAPPER
    },
];

#[test]
#[ignore = "needs Go and Python"]
fn only_new_contents_of_a_named_file_stop_a_test() {
    if !["go", "make", "python3"].into_iter().all(is_installed) {
        return eddy_harness::tools::skip::skipped("Go, Make and Python");
    }
    // With an empty cache, every way would compile Go's standard library at once.
    shell(&Eddy::new(), "go build encoding/json");
    for_each_concurrently(WAYS, |way| {
        let eddy = Eddy::new();
        eddy.run(&format!("new --lang {} starter", way.language))
            .expect(0, &[]);
        shell(
            &eddy,
            &format!("mv starter/* .; echo >echo.py; {}", way.setup),
        );
        eddy.run(&format!("{ECHO_TEST} --bin {}", way.bin))
            .expect(0, &[]);

        let arguments = format!("{ECHO_TEST} --test-count 1000000 --bin {}", way.bin);
        let mut process = EddyProcess::start(&eddy, &arguments);
        wait_for_count(&eddy, &mut process, "looks good", 1);
        let mut expect_to_survive = |commands: &str| {
            shell(&eddy, commands);
            // The second of these runs starts after the commands.
            let count = read(&eddy, "output.txt").matches("looks good").count() + 2;
            wait_for_count(&eddy, &mut process, "looks good", count);
        };
        // The starters contain the word "echo".
        let harmless_changes = format!("append echo.py '# unrelated'; {}", way.idle_build);
        expect_to_survive(&harmless_changes);
        assert!(
            !read(&eddy, "output.txt").contains(way.notice),
            "{}",
            way.bin
        );
        if way.notice == STOPS {
            shell(&eddy, way.real_build);
        } else {
            expect_to_survive(way.real_build);
            wait_for_output(&eddy, way.notice);
            process.send_signal(Signal::INT);
        }
        process.wait().expect(255, &[way.notice]);
    });
}

#[test]
fn failure_of_the_copy_is_inconclusive() {
    let eddy = Eddy::new();
    // The binary is a shell, whose script removes it during the first run and fails without it.
    std::os::unix::fs::symlink("/bin/sh", eddy.path("shell")).unwrap();
    write_script(&eddy, "[ -L shell ] || exit 3", "");
    let script = read(&eddy, "node.sh").replace(
        "exec ",
        r#"{ read -r init; rm shell; printf '%s\n' "$init"; cat; } | "#,
    );
    fs::write(eddy.path("node.sh"), script).unwrap();
    let output = eddy.run(
        "test 1 --bench eddy --time-limit 1 --rate 50 --seeds 2 --jobs 1 --bin ./shell -- node.sh",
    );
    output.expect(255, &["INCONCLUSIVE", "copy failed"]);
    assert!(!output.text.contains("NOT SOLVED"), "{}", output.text);
}

#[test]
fn failed_build_shows_the_error_of_the_compiler() {
    let error = "node.c:1: expected a semicolon";
    // Make passes the compiler's stderr on. Maven prints errors on stdout, above a long summary.
    for tool in [
        format!("echo cc node.c; echo {error} >&2"),
        format!("echo Scanning; echo {error}; seq 10"),
    ] {
        let eddy = Eddy::new();
        write_executable(&eddy.path("make"), format!("#!/bin/sh\n{tool}\nexit 2\n"));
        eddy.run("test 1 --bench eddy --bin /bin/sh -- -c ./make&&./node")
            .expect(1, &["INCONCLUSIVE", error]);
        eddy.run("suite 1 --bench eddy --bin ./make")
            .expect(255, &[error]);
    }
}

#[test]
#[ignore = "needs Python and ptrace"]
fn replay_after_an_edit_of_an_imported_file_keeps_the_failure() {
    if !can_simulate() {
        return;
    }
    let eddy = Eddy::new();
    fs::write(eddy.path("settings"), "mode=deny\n").unwrap();
    // The fix arrives just as the replay starts, which is once the first run has stored its history.
    let prelude = "[ -s store/current/history.edn ] && echo mode=nothing >> settings\n. ./settings";
    write_script(&eddy, prelude, "$mode");
    eddy.run("test 1 --seed 1 --bin /bin/sh -- node.sh")
        .expect(1, &["1 echo: NOT SOLVED", "not today", "or an edit"]);
}

#[test]
#[ignore = "needs Python and ptrace"]
fn fix_during_the_search_for_a_cause_confirms_nothing() {
    let arguments = format!("{G_SET_TEST} --simulate --nemesis partition --seed 3 --bin ./run");
    for (later_mode, is_confirmed) in [("once", true), ("retry", false)] {
        let Some(eddy) = python_fixture() else { return };
        let script = format!(
            "#!/bin/sh\ngrep -qs 'Looking for' store/current/eddy.log && exec ./node {later_mode}\nexec ./node once\n"
        );
        write_executable(&eddy.path("run"), script);
        let output = eddy.run(&arguments);
        output.expect(1, &[]);
        let claims = ["Confirmed", "or an edit"].map(|claim| output.text.contains(claim));
        assert_eq!(claims, [is_confirmed, !is_confirmed], "{}", output.text);
    }
}

#[test]
fn failure_mentions_the_working_directory_only_if_nodes_write_there() {
    let cases = [
        ("id=n0; echo >>state$id.log", "deny", true),
        ("mkdir data; echo >data/$$", "deny", true),
        ("echo >>n0.log", "nothing", false),
        ("echo >$EDDY_DATA_DIR/output.txt", "deny", false),
    ];
    for_each_concurrently(cases, |(write, misbehavior, is_mentioned)| {
        let eddy = Eddy::new();
        // The clock of a file system lags by a few milliseconds.
        write_script(&eddy, &format!("sleep 0.1; {write}"), misbehavior);
        let text = eddy
            .run(&format!("{ECHO_CHALLENGE} --seeds 2 -- node.sh"))
            .text;
        let count = text.matches("share the working directory").count();
        assert_eq!(count, usize::from(is_mentioned), "{write}: {text}");
    });
}

#[test]
fn single_run_can_be_affected_only_by_a_file_of_an_earlier_test() {
    let eddy = Eddy::new();
    write_script(&eddy, "sleep 0.1; echo >>state.db", "deny");
    let arguments = format!("{ECHO_TEST} --bin /bin/sh -- node.sh");
    let first = eddy.run(&arguments).text;
    assert!(!first.contains("share the working directory"), "{first}");
    let created = fs::metadata(eddy.path("state.db")).unwrap().created();
    if created.is_ok() {
        let second = eddy.run(&arguments).text.replace('\n', " ");
        assert!(second.contains("an earlier test may have"), "{second}");
    }
}

#[test]
fn end_of_a_pipeline_is_not_a_shared_file() {
    let mut cases = vec![("tee log.txt", "log.txt")];
    if cfg!(target_os = "linux") {
        cases.push(("cat | tee log", "log"));
    }
    for_each_concurrently(cases, |(pipeline, file)| {
        let eddy = Eddy::new();
        write_script(&eddy, "# log", "deny");
        let program = env!("CARGO_BIN_EXE_eddy");
        shell(
            &eddy,
            &format!("'{program}' {ECHO_CHALLENGE} --seeds 2 -- node.sh 2>&1 | {pipeline}"),
        );
        let text = read(&eddy, file);
        assert!(text.contains("NOT SOLVED"), "{text}");
        assert!(!text.contains("share the working directory"), "{text}");
    });
}

#[test]
fn watch_repeats_a_test_after_an_edit_but_not_after_its_own_build() {
    let eddy = Eddy::new();
    shell(&eddy, "echo version=1 >source.sh; echo >built.sh");
    // No two builds are equal. In the first two tests, an edit arrives with the first request after `init`.
    let prelude = r#"
        { cat source.sh; echo pid=$$; } >built.sh; . ./built.sh; echo $version >>"$1"
        relay() { read -r line; printf '%s\n' "$line"; }
        { relay; request=$(relay)
          [ $version -ge 3 ] || echo version=$((version + 1)) >source.sh
          printf '%s\n' "$request"; cat; } |"#;
    write_script(&eddy, prelude, "");
    let arguments = format!("{ECHO_TEST} --watch --bin /bin/sh -- node.sh versions");
    let mut process = EddyProcess::start(&eddy, &arguments);
    wait_for_count(&eddy, &mut process, "Watching", 3);
    shell(&eddy, "append source.sh version=9");
    wait_for_count(&eddy, &mut process, "Watching", 4);
    process.send_signal(Signal::INT);
    let output = process.wait();
    assert_eq!(read(&eddy, "versions"), "1\n2\n3\n9\n", "{}", output.text);
    for file in ["built.sh", "versions"] {
        let note = format!("The node seems to write {file}, so the change is ignored.");
        assert_eq!(output.text.matches(&note).count(), 4, "{}", output.text);
    }
}

#[test]
fn run_of_an_edited_script_is_not_blamed_on_either_build() {
    let eddy = Eddy::new();
    write_script(&eddy, "rm node.sh; exit 3", "");
    let output = eddy.run("test 1 --bench eddy --bin /bin/sh -- node.sh");
    output.expect(255, &["The program has changed (node.sh)", "INCONCLUSIVE"]);
    assert!(!output.text.contains("NOT SOLVED"), "{}", output.text);
}

#[test]
#[ignore = "needs Python and ptrace"]
fn canceled_test_is_no_baseline() {
    if !can_simulate() {
        return;
    }
    let eddy = Eddy::new();
    write_script(&eddy, "", "");
    fs::rename(eddy.path("node.sh"), eddy.path("next")).unwrap();
    // The first build replaces itself once its first run is in the store.
    write_script(
        &eddy,
        "[ -e store/latest/results.json ] && mv next node.sh",
        "",
    );
    let arguments = "test 3a --seeds 1..1000000 --time-limit 1 --watch --bin /bin/sh -- node.sh";
    let mut process = EddyProcess::start(&eddy, arguments);
    wait_for_output(&eddy, "its test was canceled");
    process.send_signal(Signal::INT);
    process.wait();
    let log = read(&eddy, "store/metrics.jsonl");
    assert!(log.contains("store/broadcast/"), "{log}");
    assert!(
        log.lines()
            .all(|line| parse_json(line)["status"] == "unfinished"),
        "{log}"
    );
}

#[test]
fn new_build_cancels_a_watched_test() {
    for test in ["1 --bench eddy", "-w echo --node-count 1"] {
        let eddy = Eddy::new();
        write_script(&eddy, ": > started", "");
        let arguments = format!("test {test} --time-limit 80000 --watch --bin /bin/sh -- node.sh");
        let mut process = EddyProcess::start(&eddy, &arguments);
        wait_for("the node", || eddy.path("started").exists().then_some(()));
        // No test may start while the file is absent.
        fs::remove_file(eddy.path("node.sh")).unwrap();
        wait_for_output(&eddy, "its test was canceled");
        write_script(&eddy, "echo new build >&2; exit 3", "");
        wait_for_output(&eddy, "Watching");
        process.send_signal(Signal::INT);
        let output = process.wait().text;
        let (before, after) = output.split_once("its test was canceled").expect(&output);
        assert!(after.contains("new build"), "{output}");
        for verdict in ["INCONCLUSIVE", "UNKNOWN", "NOT SOLVED"] {
            assert!(!before.contains(verdict), "{output}");
        }
    }
}
