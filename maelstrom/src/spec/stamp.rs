//! Detects when a node program has been rebuilt. The stamp of a file consists of its size and modification time.

use std::os::unix::fs::MetadataExt;
use std::path::Path;

use super::TestConfig;

/// Returns the [`stamps`] of a test's files, joined into one line.
pub fn stamp(config: &TestConfig) -> String {
    Vec::from_iter(stamps(config).into_iter().flatten()).join(" ")
}

/// Returns the stamp of the node program, followed by one entry per node argument. An argument has a stamp only if it
/// is the path of a file, such as a script for an interpreter. Files that the program loads by itself are not covered.
pub fn stamps(config: &TestConfig) -> Vec<Option<String>> {
    let file_stamp = |path: &Path| {
        let metadata = path.metadata().ok().filter(|metadata| metadata.is_file())?;
        Some(format!(
            "{}@{}.{:09}",
            metadata.len(),
            metadata.mtime(),
            metadata.mtime_nsec()
        ))
    };
    let arguments = config.node_args.iter().map(Path::new);
    [config.program()]
        .into_iter()
        .chain(arguments)
        .map(file_stamp)
        .collect()
}
