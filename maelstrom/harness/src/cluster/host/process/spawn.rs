//! Starts child processes one at a time.

use std::io;
use std::process::{Child, Command};
use std::sync::{Mutex, PoisonError};

/// Does what [`Command::spawn`] does, but never on two threads at once.
///
/// macOS cannot create a pipe and mark it close-on-exec in one step. A process that another thread starts between the
/// two steps inherits the pipe and keeps it open, so the reader of the pipe would wait until that process ends.
///
/// # Errors
///
/// Returns an error if the program cannot be started.
pub fn spawn(command: &mut Command) -> io::Result<Child> {
    static LOCK: Mutex<()> = Mutex::new(());
    let _guard = LOCK.lock().unwrap_or_else(PoisonError::into_inner);
    command.spawn()
}
