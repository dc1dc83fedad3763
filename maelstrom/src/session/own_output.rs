//! Recognizes the files that receive Eddy's own output, directly or through a pipeline.

use std::collections::BTreeSet;
use std::fs::{self, File, Metadata};
use std::io;
use std::os::fd::AsFd;
use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::path::{Path, PathBuf};

/// The device and the inode of a file or a pipe.
type Identity = (u64, u64);

/// The files and pipes that Eddy's output may reach.
#[derive(Default)]
pub(super) struct OwnOutput {
    files: BTreeSet<Identity>,
    pipes: BTreeSet<Identity>,
}

impl OwnOutput {
    /// Follows stdout and stderr through the processes that read them, such as `tee`. Without
    /// `/proc`, only the two streams themselves are found.
    pub(super) fn find() -> OwnOutput {
        let mut output = OwnOutput::default();
        for stream in [io::stdout().as_fd(), io::stderr().as_fd()] {
            let file = stream.try_clone_to_owned().map(File::from);
            output.add(file.and_then(|file| file.metadata()));
        }
        let mut processes: Vec<PathBuf> = entries(Path::new("/proc")).collect();
        while let Some(index) = processes.iter().position(|path| output.is_read_by(path)) {
            let reader = processes.swap_remove(index);
            for descriptor in entries(&reader.join("fd")) {
                output.add(descriptor.metadata());
            }
        }
        output
    }

    /// Returns whether the output goes to a pipe.
    pub(super) fn is_piped(&self) -> bool {
        !self.pipes.is_empty()
    }

    pub(super) fn reaches(&self, file: &Path) -> bool {
        file.metadata()
            .is_ok_and(|file| self.files.contains(&identity(&file)))
    }

    fn add(&mut self, stream: io::Result<Metadata>) {
        let Ok(metadata) = stream else {
            return;
        };
        if metadata.file_type().is_fifo() {
            self.pipes.insert(identity(&metadata));
        } else {
            self.files.insert(identity(&metadata));
        }
    }

    /// Returns whether the process with this directory in `/proc` has the output as its stdin.
    fn is_read_by(&self, process: &Path) -> bool {
        self.is_piped()
            && fs::metadata(process.join("fd/0"))
                .is_ok_and(|stdin| self.pipes.contains(&identity(&stdin)))
    }
}

fn identity(metadata: &Metadata) -> Identity {
    (metadata.dev(), metadata.ino())
}

fn entries(directory: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let entries = fs::read_dir(directory).into_iter().flatten();
    entries.flatten().map(|entry| entry.path())
}
