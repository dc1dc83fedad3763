//! Watches a guest's changes to one mounted directory, and *halts* the guest just before one of them. None of its
//! threads runs then, so the caller can kill it at exactly that point.

use std::path::{Path, PathBuf};

use super::guest::Guest;
use super::thread::{Resume, Transition};

/// The transition of a thread that halts. If the guest continues, the thread makes its call after all.
pub(super) const HALT: Transition = Transition::Yield(Resume::RerunHandler);

/// A change to a file. Every kind but `Write` is a *rearrangement*.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Change {
    Write,
    Create,
    Truncate,
    Rename,
    Remove,
}

impl Change {
    fn verb(self) -> &'static str {
        match self {
            Change::Write => "write to",
            Change::Create => "create",
            Change::Truncate => "truncate",
            Change::Rename => "rename a file to",
            Change::Remove => "remove",
        }
    }
}

/// The changes that may still complete before the guest halts.
struct Countdown {
    rearrangements: u32,
    changes: u32,
}

#[derive(Default)]
pub(super) struct FileWatch {
    /// The watched directory, as the guest sees it.
    directory: Option<PathBuf>,
    has_seen_change: bool,
    countdown: Option<Countdown>,
    /// Describes the change before which the guest has halted.
    halted_before: Option<String>,
}

impl Guest {
    pub(crate) fn watch_directory(&mut self, guest_path: PathBuf) {
        self.file_watch.directory = Some(guest_path);
    }

    pub(crate) fn has_changed_directory(&self) -> bool {
        self.file_watch.has_seen_change
    }

    pub(crate) fn halt_after(&mut self, rearrangements: u32, changes: u32) {
        self.file_watch.countdown = Some(Countdown {
            rearrangements,
            changes,
        });
    }

    pub(crate) fn cancel_halt(&mut self) {
        self.file_watch.countdown = None;
        if self.file_watch.halted_before.take().is_some() {
            self.pending_wake = Some(self.clock.now());
        }
    }

    pub(crate) fn halted_before(&self) -> Option<&str> {
        self.file_watch.halted_before.as_deref()
    }

    /// Counts a change that a thread is about to make, and returns whether the thread must [`HALT`] instead.
    /// `real_path` finds the file. That costs system calls, so it is called only if the result matters.
    pub(super) fn halts_before(
        &mut self,
        change: Change,
        real_path: impl FnOnce() -> Option<PathBuf>,
    ) -> bool {
        if self.file_watch.has_seen_change && self.file_watch.countdown.is_none() {
            return false;
        }
        let Some(name) = real_path().and_then(|path| self.name_in_watched_directory(&path)) else {
            return false;
        };
        let watch = &mut self.file_watch;
        watch.has_seen_change = true;
        let Some(countdown) = &mut watch.countdown else {
            return false;
        };
        if countdown.rearrangements > 0 {
            countdown.rearrangements -= u32::from(change != Change::Write);
        } else if countdown.changes > 0 {
            countdown.changes -= 1;
        } else {
            watch.halted_before = Some(format!("{} {name:?}", change.verb()));
        }
        watch.halted_before.is_some()
    }

    /// Returns the path of a file relative to the watched directory, if it is in there. The file need not exist.
    fn name_in_watched_directory(&self, real_path: &Path) -> Option<PathBuf> {
        let directory = self.file_watch.directory.as_ref()?;
        let real_parent = real_path.parent()?.canonicalize().ok()?;
        let parent = self.shared.mounts.borrow().guest_path(&real_parent)?;
        Some(
            parent
                .strip_prefix(directory)
                .ok()?
                .join(real_path.file_name()?),
        )
    }
}
