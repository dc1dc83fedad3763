use std::fs;
use std::os::unix::fs::PermissionsExt;

use tempfile::TempDir;

use super::*;

/// A binary that uses the protocol without a library. Its header names no platform, so every platform accepts it.
const COMPILED: &str = "MZ in_reply_to echo broadcast offsets";

/// A binary that was built with Maelstrom's Go library.
const WITH_LIBRARY: &str = "\x7fELF github.com/jepsen-io/maelstrom/demo/go in_reply_to";

/// A node that writes to lin-kv before it answers `init`, implements echo and broadcast, and exits on any other
/// request.
const NODE: &str = r#"#!/bin/sh
id=0
while read -r line; do
    case $line in
        *'"type":"init"'*) echo '{"dest":"lin-kv","body":{"type":"write","key":1,"value":1,"msg_id":1}}'; continue ;;
        *'"type":"write_ok"'*) line='"type":"init"' ;;
    esac
    id=$((id + 1))
    for type in init topology echo broadcast read; do
        case $line in *"\"type\":\"$type\""*)
            echo "{\"dest\":\"c1\",\"body\":{\"type\":\"${type}_ok\",\"in_reply_to\":$id,\"echo\":1,\"messages\":[]}}"
            continue 2
        esac
    done
    exit 1
done
"#;

/// A script that records that it was started.
const DECOY: &str = "#!/bin/sh\ntouch \"$0.ran\"\n";

/// Creates a directory with these files and their contents. A name that ends in `*` is executable.
fn directory(files: &[(&str, &str)]) -> TempDir {
    let directory = tempfile::tempdir().unwrap();
    for (name, contents) in files {
        let path = directory.path().join(name.trim_end_matches('*'));
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        // Write the file from a shell, not from this process. A child forked by another test could inherit the open
        // file, and executing the file would then fail with ETXTBSY.
        let written = std::process::Command::new("sh")
            .args(["-c", "printf %s \"$1\" > \"$0\""])
            .arg(&path)
            .arg(contents)
            .status();
        assert!(written.unwrap().success());
        let mode = if name.ends_with('*') { 0o755 } else { 0o644 };
        fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
    }
    directory
}

fn compiled(names: &[&str]) -> TempDir {
    directory(
        &names
            .iter()
            .map(|name| (*name, COMPILED))
            .collect::<Vec<_>>(),
    )
}

fn select(directory: &TempDir) -> Result<Selection> {
    Programs::open(directory.path(), None, None)?.select(&Suite::official(), None)
}

/// Selects programs on a terminal into which the user types `answers`. Also returns what the terminal shows.
fn interview(directory: &TempDir, answers: &str) -> (Result<Selection>, String) {
    let mut screen = Vec::new();
    let terminal = Terminal {
        input: Box::new(answers.as_bytes()),
        output: Box::new(&mut screen),
    };
    let programs = Programs::open(directory.path(), None, None).unwrap();
    let selection = programs.select(&Suite::official(), Some(terminal));
    (selection, String::from_utf8(screen).unwrap())
}

/// Saves the `scorecard.toml` suggested in the notes.
fn save_suggestion(directory: &TempDir, notes: &str) {
    let (_, entries) = notes.rsplit_once(&format!("{FILE}:\n")).unwrap();
    fs::write(directory.path().join(FILE), entries).unwrap();
}

/// Formats the choices like `1=echo 3a=broadcast`.
fn choices(selection: &Selection) -> String {
    let choices: Vec<String> = Suite::official()
        .iter()
        .zip(&selection.programs)
        .filter_map(|(suite, program)| {
            Some(format!(
                "{}={}",
                suite.challenge.as_ref()?,
                program.as_ref()?.name
            ))
        })
        .collect();
    choices.join(" ")
}

#[test]
fn most_specific_name_wins() {
    let files = [
        "maelstrom-echo/maelstrom-echo*",
        "old/maelstrom-echo*",
        "broadcast*",
        "broadcast-d*",
        "3E-Broadcast/solution*",
        "target/debug/g_counter*",
        "target/debug/g_counter.d*",
        "target/debug/deps/kafka-0123abcd*",
        "kafka.go*",
        "Kafka.class*",
        "ch6b*",
    ];
    let selection = select(&compiled(&files)).unwrap();
    assert_eq!(
        choices(&selection),
        "1=maelstrom-echo/maelstrom-echo 3a=broadcast 3b=broadcast 3c=broadcast 3d=broadcast-d \
         3e=3E-Broadcast/solution 4=target/debug/g_counter 6a=ch6b 6b=ch6b"
    );
    assert_eq!(
        selection.notes,
        "Not used (another program fits better or is newer): old/maelstrom-echo\n"
    );
}

#[test]
fn only_unambiguous_files_are_classified_as_nodes() {
    use Kind::{Node, Tool, Unconfirmed};
    let python = |text: &str| format!("#!/usr/bin/env python3\n{text}\n");
    let starter = include_str!("../../starters/python/node.py");
    for (file, contents, expected) in [
        ("maelstrom-echo", "#!/bin/sh\nexec java -jar echo.jar", Node),
        ("ch3a.py", &python("import gossip"), Node),
        ("src/echo.py", &python("reply('echo_ok')"), Node),
        (
            "1-echo/main.py",
            &python("# --bin main.py\nreply('echo_ok')"),
            Node,
        ),
        ("worker.py", &python("from maelstrom import Node"), Node),
        ("node.py", starter, Node),
        ("target/debug/kafka", COMPILED, Node),
        ("target/debug/gossip-glomers", COMPILED, Node),
        ("bin/g-counter-cas", WITH_LIBRARY, Node),
        ("scripts/03-cleanup.sh", DECOY, Unconfirmed),
        ("scripts/3a-broadcast.sh", DECOY, Unconfirmed),
        ("guide.sh", DECOY, Unconfirmed),
        ("05-kafka.sh", DECOY, Unconfirmed),
        ("3a-broadcast/main.sh", DECOY, Unconfirmed),
        ("maelstrom-echo-deploy", DECOY, Unconfirmed),
        (
            "echo.sh",
            "#!/bin/sh\n./node < requests | grep echo_ok",
            Unconfirmed,
        ),
        (
            "deploy.py",
            &python("node_ids, init_ok, in_reply_to"),
            Unconfirmed,
        ),
        ("release.py", &python("# import maelstrom"), Unconfirmed),
        ("broadcast.py", &python("mail(everyone)"), Unconfirmed),
        (
            "scripts/kafka.py",
            &python("expect('send_ok')"),
            Unconfirmed,
        ),
        (
            "echo.py",
            &python("import subprocess\nexpect('echo_ok')"),
            Unconfirmed,
        ),
        ("bin/kafka", "\x7fELF", Unconfirmed),
        ("bin/echo-old", COMPILED, Unconfirmed),
        (
            "3a-broadcast",
            "#!/bin/bash -e\nmaelstrom test -w broadcast",
            Tool,
        ),
        (
            "ch3a.py",
            &python("run(['maelstrom', '--bin', 'node'])"),
            Tool,
        ),
        ("1-echo/test.sh", DECOY, Tool),
        ("tests/echo.py", &python("expect('echo_ok')"), Tool),
        ("echo.test", WITH_LIBRARY, Tool),
        ("maelstrom", "\x7fELF in_reply_to --node-count", Tool),
    ] {
        let directory = directory(&[(&format!("{file}*"), contents)]);
        let found = search::candidates(directory.path(), None);
        assert_eq!(found[0].kind, expected, "{file}");
    }
}

#[test]
fn unconfirmed_files_are_listed_and_the_suggested_file_runs_only_the_likely_node() {
    let directory = directory(&[
        ("worker*", NODE),
        ("kafka.sh*", DECOY),
        ("guide.sh*", DECOY),
    ]);
    let error = select(&directory).unwrap_err().to_string();
    assert!(
        error.contains("so it was not started): guide.sh, kafka.sh, worker\n"),
        "{error}"
    );
    save_suggestion(&directory, &error);
    assert_eq!(
        choices(&select(&directory).unwrap()),
        "1=worker 3a=worker 3b=worker 3c=worker 3d=worker 3e=worker"
    );
    assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 4);
}

#[test]
fn confirmed_file_is_probed_with_services_and_the_question_is_asked_once() {
    let directory = directory(&[("worker*", NODE), ("kafka.sh*", DECOY), ("3e*", COMPILED)]);
    let (selection, screen) = interview(&directory, "y\n3\n2\n");
    assert!(screen.contains("  1  kafka.sh\n  2  worker\n"), "{screen}");
    assert_eq!(screen.matches("Expected numbers").count(), 2, "{screen}");
    let chosen = choices(&selection.unwrap());
    assert!(chosen.starts_with("1=worker 3a=3e "), "{chosen}");

    let (selection, screen) = interview(&directory, "");
    assert_eq!(
        (choices(&selection.unwrap()), screen),
        (chosen, String::new())
    );
    assert!(!directory.path().join("kafka.sh.ran").exists());
}

#[test]
fn refusal_is_saved_but_a_closed_terminal_is_not() {
    let directory = directory(&[("kafka.sh*", DECOY), ("echo*", COMPILED)]);
    assert!(interview(&directory, "").0.is_err());
    assert!(!directory.path().join(FILE).exists());
    assert_eq!(choices(&interview(&directory, "\n").0.unwrap()), "1=echo");
    assert_eq!(interview(&directory, "").1, "");
}

#[test]
fn usual_layout_asks_nothing_and_saves_nothing() {
    let directory = directory(&[
        ("target/debug/echo*", COMPILED),
        ("target/release/echo*", COMPILED),
        ("scripts/03-cleanup.sh*", DECOY),
    ]);
    let (selection, screen) = interview(&directory, "");
    assert!(choices(&selection.unwrap()).starts_with("1=target/"));
    assert_eq!(screen, "");
    assert!(!directory.path().join(FILE).exists());
}

#[test]
fn node_that_does_not_answer_init_is_named() {
    let directory = directory(&[("run*", "#!/bin/sh\nexit 3")]);
    let error = interview(&directory, "y\n").0.unwrap_err().to_string();
    assert!(
        error.contains("init within 10s (--init-timeout)): run"),
        "{error}"
    );
}

#[test]
fn eddy_does_not_choose_between_programs_that_fit_equally_well() {
    let directory = compiled(&["echo*", "my dir/counter*", "my dir/counter2*"]);
    let ambiguous = select(&directory).unwrap();
    assert_eq!(choices(&ambiguous), "1=echo");
    assert!(
        ambiguous.notes.contains("  # or my dir/counter"),
        "{ambiguous:?}"
    );

    save_suggestion(&directory, &ambiguous.notes);
    let listed = select(&directory).unwrap();
    assert!(choices(&listed).starts_with("1=echo 4='my dir/counter"));

    fs::remove_file(directory.path().join(FILE)).unwrap();
    let (picked, screen) = interview(&directory, "1 2\n2\n");
    let second = screen
        .lines()
        .find_map(|it| it.strip_prefix("  2  "))
        .unwrap();
    assert_eq!(choices(&picked.unwrap()), format!("1=echo 4={second}"));
}

#[test]
fn program_without_a_part_is_not_assumed_to_solve_a_later_part() {
    let ambiguous = select(&compiled(&["kafka*", "kafka-5b*"])).unwrap();
    assert_eq!(choices(&ambiguous), "5a=kafka 5b=kafka-5b");
    assert!(
        ambiguous.notes.contains("5c = \"kafka-5b\"  # or kafka\n"),
        "{ambiguous:?}"
    );

    let unambiguous = select(&compiled(&["kafka*", "kafka-5a*", "kafka-5b*"])).unwrap();
    assert_eq!(choices(&unambiguous), "5a=kafka-5a 5b=kafka-5b 5c=kafka");
}

#[test]
fn installed_go_program_needs_confirmation_unless_its_source_is_in_the_repository() {
    let sources = directory(&[
        (
            "2uid/go.mod",
            "module example.com/maelstrom-unique-ids/v2\n",
        ),
        ("2uid/main.go", "package main\n"),
        ("cmd/maelstrom-echo/main.go", "package main\n"),
    ]);
    let installed = compiled(&[
        "gopls*",
        "maelstrom-echo*",
        "maelstrom-kafka*",
        "maelstrom-unique-ids*",
    ]);
    let found: Vec<(PathBuf, Kind)> = search::candidates(sources.path(), Some(installed.path()))
        .into_iter()
        .map(|candidate| (candidate.path, candidate.kind))
        .collect();
    let expected = [
        ("maelstrom-echo", Kind::Node),
        ("maelstrom-kafka", Kind::Unconfirmed),
        ("maelstrom-unique-ids", Kind::Node),
    ];
    assert_eq!(
        found,
        expected.map(|(name, kind)| (installed.path().join(name), kind))
    );
}

#[test]
fn file_overrides_names_and_its_commands_run_unchanged_in_its_directory() {
    let list = "broadcast = 'gossip'\n3e = \"sh 'my node.sh' -m pkg\"";
    let directory = directory(&[
        ("broadcast/maelstrom-broadcast*", COMPILED),
        ("gossip*", COMPILED),
        ("my node.sh", "echo \"$@\" */__main__.py"),
        ("pkg/__main__.py", ""),
        (FILE, list),
    ]);
    let programs: Vec<Program> = select(&directory)
        .unwrap()
        .programs
        .into_iter()
        .flatten()
        .collect();
    assert_eq!(programs[3].path, directory.path().join("gossip"));
    let inside = directory.path().canonicalize().unwrap();
    for start in [&inside, Path::new("/")] {
        let (program, args) = programs[4].started_in(Some(start));
        let output = std::process::Command::new(program)
            .args(args)
            .current_dir(start)
            .output();
        assert_eq!(output.unwrap().stdout, b"-m pkg pkg/__main__.py\n");
    }
}

#[test]
fn tilde_means_the_home_directory() {
    let home = std::env::home_dir().unwrap();
    assert_eq!(
        Path::new(&expand_home("~/go/bin/node".to_owned())),
        home.join("go/bin/node")
    );
    assert_eq!(expand_home("a~/b".to_owned()), "a~/b");
}

#[test]
fn setup_mistakes_are_errors_instead_of_skipped_challenges() {
    for (file, expected) in [
        (("echo.py", ""), "chmod +x"),
        (("maelstrom-echo", ""), "it is not executable"),
        (("README.md", ""), "build your programs first"),
        ((FILE, "brodcast = 'x'"), "did you mean broadcast?"),
        ((FILE, "1 = './missing'"), "cannot run"),
        ((FILE, "1 = ''"), "expected a program"),
    ] {
        let error = select(&directory(&[file])).unwrap_err();
        assert!(format!("{error:#}").contains(expected), "{error:#}");
    }
}
