//! Tells one build of a node program from the next.

use std::os::unix::fs::MetadataExt;
use std::path::Path;

use super::TestConfig;

/// Returns the sizes and modification times of the node program and of the files that its arguments name, such as the
/// script of an interpreter. Files that the program loads by itself are not covered.
pub fn stamp(config: &TestConfig) -> String {
    let arguments = config.node_args.iter().map(Path::new);
    let stamps: Vec<String> = [config.program()]
        .into_iter()
        .chain(arguments)
        .filter_map(|path| path.metadata().ok())
        .filter(|file| file.is_file())
        .map(|file| format!("{}@{}.{:09}", file.len(), file.mtime(), file.mtime_nsec()))
        .collect();
    stamps.join(" ")
}
