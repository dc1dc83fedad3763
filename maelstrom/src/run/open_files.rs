//! Keeps concurrent runs within the limit on open files, and explains a run that exceeds it alone.

use std::fs;

use anyhow::Error;
use eddy_harness::tools::text::counted;
use rustix::io::Errno;
use rustix::process::{Resource, getrlimit};

use crate::spec::TestSpec;

/// A real-time node has three pipes and a log. A restart briefly needs more.
const FILES_PER_REAL_TIME_NODE: u64 = 5;

/// A simulated node has five files, and one for each of its threads. This leaves room for 15
/// threads. A higher estimate only means fewer concurrent runs under a low limit.
const FILES_PER_SIMULATED_NODE: u64 = 20;

/// A run's own files in the store, and the pipes with which it starts a node.
const FILES_PER_RUN: u64 = 20;

/// The files that a command opens besides those of its runs, such as its signal pipes.
const FILES_PER_COMMAND: u64 = 16;

/// The files that a command's runs may have open together.
pub(crate) struct FileBudget {
    /// The files that are not the runs', including those that Eddy has inherited.
    reserved: u64,
}

impl FileBudget {
    /// Counts the files that are open already. Call this before any run starts.
    pub(crate) fn measure() -> FileBudget {
        let open_files = fs::read_dir("/dev/fd").map_or(0, Iterator::count);
        FileBudget {
            reserved: open_files as u64 + FILES_PER_COMMAND,
        }
    }

    /// Returns the size of the budget. It grows when a host raises the limit.
    pub(crate) fn size(&self) -> u64 {
        let limit = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
        limit.saturating_sub(self.reserved)
    }
}

impl TestSpec {
    /// Returns a generous estimate of the files that one run of this test has open.
    pub(crate) fn estimate_open_files(&self) -> u64 {
        let files_per_node = if self.config.is_simulated() {
            FILES_PER_SIMULATED_NODE
        } else {
            FILES_PER_REAL_TIME_NODE
        };
        self.settings.nodes.len() as u64 * files_per_node + FILES_PER_RUN
    }

    /// Adds the limit and a remedy to `error` if it means that Eddy has too many open files.
    pub(super) fn explain_file_limit(&self, error: Error) -> Error {
        let is_out_of_files = error
            .chain()
            .filter_map(|cause| Errno::from_io_error(cause.downcast_ref()?))
            .any(|errno| errno == Errno::MFILE);
        match getrlimit(Resource::Nofile).current {
            Some(limit) if is_out_of_files => error.context(format!(
                "a run of {} does not fit in the limit of {limit} open files. Raise the hard \
                 limit (ulimit -Hn) to {} or more, or use fewer nodes",
                counted(self.settings.nodes.len(), "node"),
                (self.estimate_open_files() + FILES_PER_COMMAND).max(2 * limit)
            )),
            _ => error,
        }
    }
}
