//! Stores a node's archive as files in a directory. The *archive* holds the orders that the node has evicted from
//! memory.

use std::fs::{self, File, OpenOptions};
use std::io::{self, BufWriter, ErrorKind, Write};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use glomers::disk::DiskWriteFuture;

use super::{Contents, FileNumber, Files, Fill, ReadAt};

/// The prefix of every archive file's name. The rest of the name is the file number.
const PREFIX: &str = "archive-";

/// A directory that stores archive files. It may also contain unrelated files. Files are written on another thread, so
/// that the node can keep handling messages.
pub struct Directory(PathBuf);

impl Directory {
    /// Creates a file store in the directory at `path`, which must exist.
    pub fn new(path: &Path) -> Self {
        Self(path.to_owned())
    }

    fn path(&self, number: FileNumber) -> PathBuf {
        self.0.join(format!("{PREFIX}{number}"))
    }
}

impl Files for Directory {
    /// Creates a file and syncs it to disk. The callback `fill` writes the file's contents.
    fn create(&self, number: FileNumber, fill: Fill) -> DiskWriteFuture<'_> {
        let dir = self.0.clone();
        let path = self.path(number);
        let write = move || {
            let private_file = OpenOptions::new()
                .write(true)
                .create(true)
                .truncate(true)
                .mode(0o600)
                .open(&path)?;
            let mut file = BufWriter::new(private_file);
            fill(&mut file)?;
            file.flush()?;
            file.get_ref().sync_all()?;
            // Sync the directory too, so that the entry for the new file is durable.
            File::open(dir)?.sync_all()
        };
        Box::pin(async move {
            match tokio::task::spawn_blocking(write).await {
                Ok(result) => result,
                Err(e) => Err(io::Error::other(e)),
            }
        })
    }

    fn open(&self, number: FileNumber) -> io::Result<Contents> {
        let path = self.path(number);
        let file = File::open(&path).map_err(|e| {
            let text = format!("{}: {e}", path.display());
            io::Error::new(e.kind(), text)
        })?;
        Ok(Arc::new(file))
    }

    fn numbers(&self) -> io::Result<Vec<FileNumber>> {
        let mut numbers = Vec::new();
        for entry in fs::read_dir(&self.0)? {
            let name = entry?.file_name();
            let number = name.to_str().and_then(|name| name.strip_prefix(PREFIX));
            numbers.extend(number.and_then(|number| number.parse::<FileNumber>().ok()));
        }
        Ok(numbers)
    }

    fn remove(&self, number: FileNumber) -> io::Result<()> {
        match fs::remove_file(self.path(number)) {
            Err(e) if e.kind() != ErrorKind::NotFound => Err(e),
            _ => Ok(()),
        }
    }
}

impl ReadAt for File {
    fn length(&self) -> io::Result<u64> {
        Ok(self.metadata()?.len())
    }

    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<()> {
        self.read_exact_at(buffer, offset)
    }
}
