//! Tracks the files of a program during one command, and distinguishes edits from build products.
//!
//! A wrapper builds before its node answers `init`. So a file that is first written after the first cluster has started
//! is not one of its products, and a later change of that file is an edit.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use eddy_harness::cluster::host::{Build, Snapshot};

use super::{Files, SharedFiles};

/// One build of a program.
#[derive(Debug)]
pub(crate) struct Program {
    pub build: Build,
    pub files: Files,
    /// The files whose changes do not stop the command.
    pub snapshots: Vec<Snapshot>,
    /// The files in `snapshots` that were written before the first cluster had started or failed to
    /// start. A run on Maelstrom never sets this.
    pub written_at_start: OnceLock<Vec<PathBuf>>,
    pub(super) shared_files: SharedFiles,
}

impl Program {
    /// Notes that a cluster has started, or has failed to start.
    pub(crate) fn finish_start(&self) {
        self.written_at_start.get_or_init(|| {
            self.snapshots
                .iter()
                .filter(|snapshot| snapshot.is_touched())
                .map(|snapshot| snapshot.path.clone())
                .collect()
        });
    }

    /// Returns whether any file that Eddy knows of has new contents, so that a replay may run other code than its run.
    pub(crate) fn has_changed(&self) -> bool {
        self.build.changed_file().is_some() || self.snapshots.iter().any(Snapshot::has_changed)
    }

    /// Returns the guessed files that have been edited since the first cluster started.
    pub(crate) fn edited_files(&self) -> impl Iterator<Item = &Path> {
        let products = self.written_at_start.get();
        self.snapshots
            .iter()
            .filter(move |snapshot| {
                products.is_some_and(|products| !products.contains(&snapshot.path))
            })
            .filter(|snapshot| {
                snapshot.has_changed() && self.files.guessed.contains(&snapshot.path)
            })
            .map(|snapshot| &*snapshot.path)
    }
}
