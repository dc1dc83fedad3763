//! Detects when a node program has been rebuilt.

use std::os::unix::fs::MetadataExt;
use std::path::Path;

use super::TestConfig;

/// Returns the [`stamps`] of a test's files in one line.
pub fn stamp(config: &TestConfig) -> String {
    Vec::from_iter(stamps(config).into_iter().flatten()).join(" ")
}

/// Returns the size and modification time of the node program, and then of each argument that names a file, such as the
/// script of an interpreter. Files that the program loads by itself are not covered.
pub fn stamps(config: &TestConfig) -> Vec<Option<String>> {
    let stamp = |path: &Path| {
        let file = path.metadata().ok().filter(|file| file.is_file())?;
        Some(format!(
            "{}@{}.{:09}",
            file.len(),
            file.mtime(),
            file.mtime_nsec()
        ))
    };
    let arguments = config.node_args.iter().map(Path::new);
    [config.program()]
        .into_iter()
        .chain(arguments)
        .map(stamp)
        .collect()
}
