//! Finds the disk of a real process. Its place determines how far writes are synced, and what an
//! empty disk means.

mod temp_dir;
#[cfg(test)]
mod tests;
mod token;

use std::io::{self, ErrorKind, IsTerminal};
use std::path::{Path, PathBuf};
use std::{env, thread};

use rand::RngExt;

use self::temp_dir::TempDir;
use self::token::{Interruption, Search};
use super::node_dir::Durability;
use super::{Disk, Disks, FileDisk, Format, Lifetime};
use crate::{Context, Error, Result};

/// Eddy, the test harness, sets this variable to a directory that starts empty and survives restarts.
const DATA_DIR_VARIABLE: &str = "EDDY_DATA_DIR";

/// Opens the disk of a node whose operator has chosen a directory.
pub(super) fn open_in_data_dir(
    cx: &Context,
    data_dir: &Path,
    format: Format,
) -> Result<Box<dyn Disk>> {
    box_disk(cx, FileDisk::open(data_dir, cx.id(), format))
}

/// Opens the disk of a node that has not been given one: in Eddy's directory, or else in a temporary
/// directory of the current test. A node that no harness runs keeps its data in memory.
pub(crate) fn find_disk(cx: &Context, format: Format) -> Result<Box<dyn Disk>> {
    // As is usual for such a variable, an empty one counts as unset.
    if let Some(data_dir) = env::var_os(DATA_DIR_VARIABLE).filter(|dir| !dir.is_empty()) {
        let dir = FileDisk::node_dir(data_dir.as_ref(), cx.id());
        let disk = FileDisk::open_in(dir, format, Durability::Synced, Lifetime::Test);
        return box_disk(cx, disk);
    }
    if io::stdin().is_terminal() {
        return Ok(open_in_memory(cx));
    }
    let root = temp_root();
    match search_temp_dir(cx, &root) {
        Ok(TempDir { path, lifetime }) => {
            let disk = FileDisk::open_in(path.clone(), format, Durability::Written, lifetime);
            let disk = box_disk(cx, disk)?;
            temp_dir::remove_abandoned(&root, &path);
            temp_dir::keep_fresh(path);
            Ok(disk)
        }
        Err(Interruption::EndOfInput) => Ok(open_in_memory(cx)),
        Err(Interruption::Failed(e)) => Err(Error::crash(format!(
            "this node has no data directory ({e}). {}",
            token::ADVICE
        ))),
    }
}

/// Blocks the node's constructor until lin-kv has named its directory. None of the node's code can
/// run meanwhile, so the search borrows its input. It needs a thread, because one thread cannot
/// drive two runtimes.
fn search_temp_dir(cx: &Context, root: &Path) -> Result<TempDir, Interruption> {
    let mut setup = cx.shared.host.setup.borrow_mut();
    let setup = setup.as_mut().expect("only a constructor opens the disk");
    let node = cx.id();
    let nodes = Vec::from_iter(cx.nodes().iter().map(ToString::to_string));
    let random = cx.rng().random();
    let run_search = || {
        tokio::runtime::Builder::new_current_thread()
            .enable_time()
            .build()?
            .block_on(Search::new(node, &nodes, setup, &mut io::stdout(), random).run(root))
    };
    thread::scope(|scope| scope.spawn(run_search).join()).expect("the search does not panic")
}

/// Returns the system's temporary directory. An empty `TMPDIR` counts as unset.
fn temp_root() -> PathBuf {
    Some(env::temp_dir())
        .filter(|root| root != Path::new(""))
        .unwrap_or_else(|| "/tmp".into())
}

fn open_in_memory(cx: &Context) -> Box<dyn Disk> {
    cx.log("no harness runs this node, so it starts empty, and keeps its records only in memory");
    Box::new(Disks::default().for_node(cx))
}

fn box_disk(cx: &Context, disk: io::Result<FileDisk>) -> Result<Box<dyn Disk>> {
    match disk {
        Ok(disk) => Ok(Box::new(disk)),
        Err(e) => {
            let error = Error::crash(e.to_string());
            if e.kind() == ErrorKind::ResourceBusy {
                cx.fail(error.clone());
            }
            Err(error)
        }
    }
}
