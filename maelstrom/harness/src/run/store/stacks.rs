//! Stores where the nodes of a failed run waited.
//!
//! The summary is stored beside the dumps because it quotes source lines, which the user is about to change.

use std::fs;

use anyhow::{Context, Result, ensure};
use serde::{Deserialize, Serialize};

use super::RunDirectory;
use crate::cluster::host::file_names;
use crate::tools::json_error;
use crate::tools::stacks::Stacks;

/// The name of the file that holds the summary of the stacks.
pub const STACKS_FILE: &str = "stacks.json";

/// The name of the directory that holds the whole dump of each node.
pub const STACKS_DIRECTORY: &str = "stacks";

/// The current version of the summary's format.
const VERSION: u64 = 1;

#[derive(Serialize, Deserialize)]
struct Versioned<T> {
    version: u64,
    #[serde(flatten)]
    content: T,
}

impl RunDirectory {
    /// Stores the stacks, if any node dumped them, or the reason why none did.
    ///
    /// # Errors
    ///
    /// Returns an error if a file cannot be written.
    pub fn write_stacks(&self, stacks: &Stacks) -> Result<()> {
        let (nodes, dumps): (Vec<String>, Vec<&String>) = stacks
            .dumps()
            .iter()
            .map(|(node, dump)| (node.clone(), dump))
            .unzip();
        if dumps.is_empty() && stacks.note().is_none() {
            return Ok(());
        }
        let directory = self.file(STACKS_DIRECTORY);
        for (name, dump) in file_names(&nodes).into_iter().zip(dumps) {
            fs::create_dir_all(&directory).with_context(|| directory.display().to_string())?;
            let path = directory.join(name + ".txt");
            fs::write(&path, dump).with_context(|| path.display().to_string())?;
        }
        let summary = Versioned {
            version: VERSION,
            content: stacks,
        };
        self.write(STACKS_FILE, &serde_json::to_string_pretty(&summary)?)
    }

    /// Returns the summary of the stacks. The result is empty if the run has none.
    ///
    /// # Errors
    ///
    /// Returns an error that names the file if it exists but cannot be read.
    pub fn stacks(&self) -> Result<Stacks> {
        self.read_optional(STACKS_FILE, |file| {
            let Versioned { version, content } = serde_json::from_reader(file).map_err(|error| json_error::in_file(error, "stacks"))?;
            ensure!(
                version <= VERSION,
                "this Eddy reads stacks up to version {VERSION}, but the file's version is {version}"
            );
            Ok(content)
        })
    }
}
