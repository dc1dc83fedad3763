//! Reads and stores the machine's load average.

use std::fmt;
use std::fs;
use std::path::Path;
use std::process::Command;

use eddy_bench::text::counted;
use serde::{Deserialize, Serialize};

/// The file that stores the load at the end of a real-time run.
const FILE: &str = "load.json";

/// The load of a machine.
#[derive(Clone, Copy, Debug, PartialEq, Deserialize, Serialize)]
pub struct Load {
    /// The mean number of runnable threads during the last minute.
    pub average: f64,
    /// The number of cores that this process may use.
    pub cores: usize,
}

impl Load {
    /// Returns the current load, or `None` if the system does not report it.
    pub fn now() -> Option<Load> {
        let text = fs::read_to_string("/proc/loadavg").ok().or_else(|| {
            // macOS prints `{ 1.53 1.41 1.38 }`.
            let sysctl = Command::new("sysctl").args(["-n", "vm.loadavg"]).output();
            String::from_utf8(sysctl.ok()?.stdout).ok()
        })?;
        Some(Load {
            average: text.split_whitespace().find_map(|word| word.parse().ok())?,
            cores: std::thread::available_parallelism().ok()?.get(),
        })
    }

    /// Returns the load that is stored in the directory of a run, if there is one.
    pub fn of_run(directory: &Path) -> Option<Load> {
        serde_json::from_slice(&fs::read(directory.join(FILE)).ok()?).ok()
    }

    /// Stores the load in the directory of a run. Errors are ignored, because the file only feeds a note about
    /// overload.
    pub fn store(self, directory: &Path) {
        let _ = fs::write(
            directory.join(FILE),
            format!("{}\n", serde_json::json!(self)),
        );
    }

    /// Returns whether threads had to wait for a core.
    pub fn is_busy(self) -> bool {
        self.average > self.cores as f64
    }
}

impl fmt::Display for Load {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let cores = counted(self.cores, "core");
        write!(f, "load {:.1} on {cores}", self.average)
    }
}
