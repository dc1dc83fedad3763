//! Finds a node's disk, and creates the node once the disk is open.

#[cfg(unix)]
mod data_dir;
#[cfg(unix)]
mod test_dir;
#[cfg(unix)]
mod waiting_node;

#[cfg(unix)]
use std::path::PathBuf;

use glomers::{AnyNode, Context, Node, Result};

#[cfg(unix)]
use self::data_dir::DataDir;
#[cfg(unix)]
use crate::StartMode;
use crate::{Disk, Disks, Format};

/// Where a node keeps its data. Nothing is opened before [`start`](Self::start), so a program whose strategy needs no
/// disk touches none.
///
/// A test can also convert an open [`Disk`] or a set of [`Disks`] into a `Storage`.
pub struct Storage(Location);

enum Location {
    #[cfg(unix)]
    DataDir(DataDir),
    Simulated(Disks),
    Open(Box<dyn Disk>),
}

impl Storage {
    /// Returns the storage of a real process. In order of preference, that is a subdirectory of `explicit_dir`, a
    /// subdirectory of `$EDDY_DATA_DIR`, or a temporary directory that belongs to the current test.
    #[cfg(unix)]
    pub fn data_dir(explicit_dir: Option<PathBuf>) -> Self {
        Self::data_dir_with_start_mode(explicit_dir, None)
    }

    /// Like [`data_dir`](Self::data_dir), but lets the operator choose what an empty disk means.
    ///
    /// By default, that is [`StartMode::Infer`] in `explicit_dir`. The other two directories last as long as their test,
    /// so a node that finds one of them empty is a founder, and a node whose temporary directory has vanished rejoins.
    #[cfg(unix)]
    pub fn data_dir_with_start_mode(
        explicit_dir: Option<PathBuf>,
        start_mode: Option<StartMode>,
    ) -> Self {
        Self(Location::DataDir(DataDir {
            explicit_dir,
            start_mode,
        }))
    }

    /// Returns a new simulated disk. A node that gets one at every start loses its disk in every crash.
    pub fn volatile() -> Self {
        Self::from(&Disks::default())
    }

    /// Opens the node's disk, and creates the node with `make_node`.
    ///
    /// The node has to ask lin-kv for the temporary directory of its test, which it cannot do during `init`. In that
    /// case, `make_node` runs later, requests wait for it, and its error stops the node.
    ///
    /// # Errors
    ///
    /// Returns an error if the directory cannot be used, and any error of `make_node`. If another process has locked the
    /// directory, this method also [stops the node](Context::fail).
    #[cfg_attr(not(unix), allow(unused_variables, reason = "only files have names"))]
    pub fn start<N: Node>(
        self,
        cx: &Context,
        format: Format,
        make_node: impl FnOnce(&Context, Box<dyn Disk>) -> Result<N> + 'static,
    ) -> Result<AnyNode> {
        let disk = match self.0 {
            #[cfg(unix)]
            Location::DataDir(data_dir) => match data_dir.open_if_given(cx, format)? {
                Some(disk) => disk.into(),
                None => {
                    let node =
                        waiting_node::WaitingNode::new(data_dir, format, Box::new(make_node));
                    return Ok(AnyNode::new(node));
                }
            },
            Location::Simulated(disks) => disks.for_node(cx).into(),
            Location::Open(disk) => disk,
        };
        make_node(cx, disk).map(AnyNode::new)
    }
}

impl<D: Disk> From<D> for Storage {
    fn from(disk: D) -> Self {
        Self(Location::Open(Box::new(disk)))
    }
}

impl From<&Disks> for Storage {
    fn from(disks: &Disks) -> Self {
        Self(Location::Simulated(disks.clone()))
    }
}

impl Disks {
    /// Returns a factory of nodes, which passes these disks to `make_node`. Each run needs disks of its own.
    pub fn give_to<N>(
        self,
        make_node: impl Fn(&Context, Storage) -> N + Clone,
    ) -> impl Fn(&Context) -> N + Clone {
        move |cx| make_node(cx, Storage::from(&self))
    }
}
