use std::fs;
use std::os::unix::fs::PermissionsExt;

use tempfile::TempDir;

use super::*;

const COMPILED: &str = "\x7fELF";

/// A node that implements echo and broadcast, and exits on any other request.
const NODE: &str = r#"#!/bin/sh
# exec is what marks a shell script as a node.
exec 2>/dev/null
id=0
while read -r line; do
    id=$((id + 1))
    for type in init topology echo broadcast read; do
        case $line in *"\"type\":\"$type\""*)
            echo "{\"body\":{\"type\":\"${type}_ok\",\"in_reply_to\":$id,\"echo\":1,\"messages\":[]}}"
            continue 2
        esac
    done
    exit 1
done
"#;

/// Creates a directory with these files and their contents. A name that ends in `*` is executable.
fn directory(files: &[(&str, &str)]) -> TempDir {
    let directory = tempfile::tempdir().unwrap();
    for (name, contents) in files {
        let path = directory.path().join(name.trim_end_matches('*'));
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        // A file that this process has opened for writing cannot be executed while another test forks.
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
    Programs::open(directory.path(), None, &Suite::official())?.select(&Suite::official(), None)
}

/// Returns the choices as `1=echo 3a=broadcast`.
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
        "bin/echo-old*",
        "broadcast*",
        "broadcast-d*",
        "3E-Broadcast/solution*",
        "target/debug/g_counter*",
        "target/debug/g_counter.d*",
        "target/debug/deps/kafka-0123abcd*",
        "kafka.go*",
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
        "Not used (another program fits better or is newer): bin/echo-old\n"
    );
}

#[test]
fn test_script_is_named_but_never_chosen() {
    let directory = directory(&[
        (
            "1-echo/test.sh*",
            "#!/bin/sh\nexec maelstrom test -w echo --bin bin",
        ),
        ("1-echo/bin*", COMPILED),
        (
            "scripts/broadcast*",
            "#!/bin/sh\nmaelstrom test -w broadcast --node-count 1",
        ),
        ("4-counter/deploy.sh*", "#!/bin/sh\nscp bin there:"),
    ]);
    let selection = select(&directory).unwrap();
    assert_eq!(choices(&selection), "1=1-echo/bin");
    assert_eq!(
        selection.notes,
        "Not used (a build or test script): 1-echo/test.sh, 4-counter/deploy.sh, scripts/broadcast\n"
    );
}

#[test]
fn program_without_a_telling_name_is_asked() {
    let other = "#!/bin/sh\nexec touch \"$0.ran\"";
    let directory = directory(&[("node*", NODE), ("other*", other), ("3e*", COMPILED)]);
    let selection = select(&directory).unwrap();
    assert!(
        choices(&selection).starts_with("1=node 3a=3e "),
        "{selection:?}"
    );
    assert!(
        selection
            .notes
            .contains("(the path names no challenge): other"),
        "{selection:?}"
    );
    assert!(!directory.path().join("other.ran").exists());
    let implemented = probe::implemented_challenges(&directory.path().join("node"), None);
    assert_eq!(implemented.unwrap(), [1, 3]);
}

#[test]
fn program_that_does_not_answer_init_is_named_but_java_classes_are_not() {
    let broken = "#!/bin/sh\nexec false init_ok";
    let directory = directory(&[("node*", broken), ("Echo.class*", COMPILED)]);
    let error = select(&directory).unwrap_err().to_string();
    assert!(
        error.contains("init within 10s (--init-timeout)): node"),
        "{error}"
    );
    assert!(!error.contains("Echo.class"), "{error}");
}

#[test]
fn guess_comes_with_a_file_that_makes_the_same_choices() {
    let directory = compiled(&["my echo/a*", "my echo/b*"]);
    let guessed = select(&directory).unwrap();
    let (_, draft) = guessed.notes.split_once("edit it:").unwrap();
    assert!(draft.contains("# or my echo/"), "{draft}");
    fs::write(directory.path().join(FILE), draft).unwrap();
    let listed = select(&directory).unwrap();
    let path = |selection: &Selection| selection.programs[0].clone().unwrap().path;
    assert_eq!(path(&listed), path(&guessed));
    assert!(!listed.notes.contains(FILE), "{listed:?}");
}

#[test]
fn program_of_go_install_is_found_only_if_its_source_is_here() {
    let sources = directory(&[
        (
            "2uid/go.mod",
            "module example.com/maelstrom-unique-ids/v2\n",
        ),
        ("2uid/main.go", "package main\n"),
        ("cmd/maelstrom-echo/main.go", "package main\n"),
    ]);
    let installed = compiled(&[
        "maelstrom-echo*",
        "maelstrom-unique-ids*",
        "maelstrom-kafka*",
    ]);
    let paths: Vec<PathBuf> = search::candidates(sources.path(), Some(installed.path()))
        .into_iter()
        .map(|candidate| candidate.path)
        .collect();
    assert_eq!(
        paths,
        ["maelstrom-echo", "maelstrom-unique-ids"].map(|name| installed.path().join(name))
    );
}

#[test]
fn file_overrides_names_and_its_paths_are_relative_to_it() {
    let list = "broadcast = 'gossip'\n3e = \"sh 'my node.sh' --slow\"\n4 = 'sh package broadcast'";
    let directory = directory(&[
        ("broadcast/maelstrom-broadcast*", COMPILED),
        ("gossip*", COMPILED),
        ("my node.sh", ""),
        ("package/__main__.py", ""),
        (FILE, list),
    ]);
    let absolute = |name: &str| directory.path().join(name).display().to_string();
    let programs: Vec<Program> = select(&directory)
        .unwrap()
        .programs
        .into_iter()
        .flatten()
        .collect();
    assert_eq!(programs[3].path, directory.path().join("gossip"));
    assert_eq!(programs[4].args, [&absolute("my node.sh"), "--slow"]);
    assert_eq!(programs[5].args, [&absolute("package"), "broadcast"]);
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
fn mistakes_are_errors_rather_than_challenges_not_attempted() {
    for (file, expected) in [
        (("echo.py", ""), "chmod +x"),
        (("README.md", ""), "build your programs first"),
        ((FILE, "brodcast = 'x'"), "did you mean broadcast?"),
        ((FILE, "1 = './missing'"), "cannot run"),
        ((FILE, "1 = ''"), "expected a program"),
    ] {
        let error = select(&directory(&[file])).unwrap_err();
        assert!(format!("{error:#}").contains(expected), "{error:#}");
    }
}
