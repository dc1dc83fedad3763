//! Compiles the book's simulator to a WebAssembly module, so that tests can run it.

use std::path::{Path, PathBuf};
use std::process::Command;

use eddy_harness::tools::skip::skipped;

const TARGET: &str = "wasm32-wasip1";

/// Builds the WebAssembly module and returns its path. To use a prebuilt module instead, set the environment variable
/// `BOOK_MODULE` to its path.
///
/// If the WebAssembly target is not installed, reports the calling test as skipped and returns `None`.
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
        .find(|folder| folder.join("Cargo.lock").is_file())
        .expect("the package is in a workspace");
    // Build in a separate directory, because Cargo holds a lock on the directory in which it built the tests.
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
