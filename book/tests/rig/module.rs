//! Builds the book's simulator as a WebAssembly module, for the tests that run that module.

use std::path::{Path, PathBuf};
use std::process::Command;

pub use eddy_bench::skip::skipped;

const TARGET: &str = "wasm32-wasip1";

/// Returns the module's path. Uses the environment variable `BOOK_MODULE` if it is set, and otherwise builds the
/// module. If the WebAssembly target is not installed, reports a skip and returns `None`.
pub fn find_or_build() -> Option<PathBuf> {
    if let Some(module) = std::env::var_os("BOOK_MODULE") {
        return Some(module.into());
    }
    let output = Command::new("rustc")
        .args(["--print", "target-libdir", "--target", TARGET])
        .output();
    let target_libdir = output.expect("rustc is installed").stdout;
    if !Path::new(String::from_utf8_lossy(&target_libdir).trim()).is_dir() {
        skipped(&format!(
            "the book needs WebAssembly: rustup target add {TARGET}"
        ));
        return None;
    }
    let root = Path::new(env!("CARGO_MANIFEST_DIR"))
        .ancestors()
        .find(|folder| folder.join("Cargo.lock").is_file());
    let root = root.expect("the package is in a workspace");
    // Cargo holds a lock on the tests' target directory, so use a separate directory for this build.
    let target_dir = root.join("target/wasm");
    let mut command = Command::new(env!("CARGO"));
    command
        .args([
            "build",
            "--locked",
            "--target",
            TARGET,
            "--package",
            "glomers-book",
            "--bin",
            "glomers-book",
            "--package",
            "book-unpack",
            "--bin",
            "book-unpack",
        ])
        .arg("--target-dir")
        .arg(&target_dir)
        .current_dir(root);
    assert!(
        command.status().expect("cargo is installed").success(),
        "the simulator failed to compile for {TARGET}"
    );
    Some(target_dir.join(TARGET).join("debug/glomers-book.wasm"))
}
