//! Detects that a node program has been rebuilt. A *stamp* is a string that holds a file's size and modification time.
//! The stamp changes whenever the file is rewritten.

use std::os::unix::fs::MetadataExt;
use std::path::Path;

use super::TestConfig;

/// Returns the stamps of the node program and of any files among its arguments, joined into one string.
pub fn combined_stamp(config: &TestConfig) -> String {
    Vec::from_iter(program_and_argument_stamps(config).into_iter().flatten()).join(" ")
}

/// Returns the stamp of the node program, followed by one stamp per argument. Arguments matter because they can name
/// files, such as the script that an interpreter runs. The stamp is `None` if the argument is not a file.
///
/// This function cannot detect changes to other files that the program loads.
pub fn program_and_argument_stamps(config: &TestConfig) -> Vec<Option<String>> {
    let arguments = config.node_args.iter().map(Path::new);
    [config.program()]
        .into_iter()
        .chain(arguments)
        .map(file_stamp)
        .collect()
}

/// Returns the [`combined_stamp`] that a recorded program and its arguments have now.
pub fn stamp_of_command(words: &[String]) -> String {
    Vec::from_iter(words.iter().map(Path::new).filter_map(file_stamp)).join(" ")
}

fn file_stamp(path: &Path) -> Option<String> {
    let metadata = path.metadata().ok().filter(|metadata| metadata.is_file())?;
    Some(format!(
        "{}@{}.{:09}",
        metadata.len(),
        metadata.mtime(),
        metadata.mtime_nsec()
    ))
}
