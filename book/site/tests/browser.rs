//! Runs the tests in `pages/` against the built site in Chromium, and checks the book's scripts.

#[path = "../../tests/rig/module.rs"]
mod module;

use std::path::{Path, PathBuf};
use std::process::Command;

use module::skipped;

const BROWSERS: [&str; 4] = ["chromium", "chromium-browser", "google-chrome", "chrome"];

fn book() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

fn is_on_path(program: &str) -> bool {
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path).any(|directory| directory.join(program).is_file())
}

/// Returns whether Node.js and the book's npm packages are installed, and reports a skip if not.
fn has_packages() -> bool {
    let is_installed = is_on_path("node") && book().join("node_modules").is_dir();
    if !is_installed {
        skipped("the book needs Node.js and `npm ci --prefix book`");
    }
    is_installed
}

fn assert_succeeds(command: &mut Command) {
    let output = command.current_dir(book()).output().unwrap();
    assert!(
        output.status.success(),
        "{command:?} failed:\n{}{}",
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr)
    );
}

/// Returns a command that runs every `*.test.js` file of a directory in `tests/`.
fn node_tests(directory: &str) -> Command {
    let files = book().join("site/tests").join(directory).read_dir();
    let files: Vec<PathBuf> = files
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .filter(|file| file.to_string_lossy().ends_with(".test.js"))
        .collect();
    assert!(!files.is_empty(), "{directory} has no tests");
    let mut command = Command::new("node");
    command.arg("--test").args(files);
    command
}

#[test]
fn scripts_are_formatted_typed_and_free_of_lints() {
    if has_packages() {
        assert_succeeds(Command::new("npm").args(["run", "check"]));
    }
}

#[test]
fn pages_work_in_chromium() {
    if std::env::var_os("EDDY_BROWSER").is_none() && !BROWSERS.into_iter().any(is_on_path) {
        return skipped("pages need chromium on the PATH, or its path in EDDY_BROWSER");
    }
    if !has_packages() {
        return;
    }
    let Some(module) = module::module() else {
        return;
    };
    let site = tempfile::tempdir().unwrap();
    assert_succeeds(
        Command::new(env!("CARGO_BIN_EXE_book-site"))
            .args(["--repository", "..", "--module"])
            .arg(module)
            .arg("--out")
            .arg(site.path()),
    );
    assert_succeeds(node_tests("pages").env("BOOK_SITE", site.path()));
}
