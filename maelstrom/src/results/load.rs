//! Reads and stores the machine's load average.

use std::fmt;
use std::fs;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use eddy_harness::cluster::host::spawn;
use eddy_harness::tools::text::counted;
use serde::{Deserialize, Serialize};

/// The name of the file that stores the load during a real-time run.
const FILE_NAME: &str = "load.json";

/// A machine's load and core count.
#[derive(Clone, Copy, Debug, PartialEq, Deserialize, Serialize)]
pub(crate) struct MachineLoad {
    /// The mean number of runnable threads.
    pub average: f64,
    /// The number of cores that this process may use.
    pub cores: usize,
}

impl MachineLoad {
    /// Returns the load average of the last minute, or `None` if the system does not report it.
    pub(super) fn current() -> Option<MachineLoad> {
        let text = fs::read_to_string("/proc/loadavg")
            .ok()
            .or_else(read_sysctl_averages)?;
        Some(MachineLoad {
            average: parse_average(&text)?,
            cores: std::thread::available_parallelism().ok()?.get(),
        })
    }

    /// Reads the load that is stored in a run's directory. Returns `None` if no load is stored.
    pub(crate) fn read_from_run(directory: &Path) -> Option<MachineLoad> {
        serde_json::from_slice(&fs::read(directory.join(FILE_NAME)).ok()?).ok()
    }

    /// Stores the load in a run's directory. Errors are ignored, because the file is only used to
    /// warn about overload.
    pub(crate) fn store(self, directory: &Path) {
        let json = serde_json::json!(self);
        let _ = fs::write(directory.join(FILE_NAME), format!("{json}\n"));
    }

    /// Copies the stored load, if any, from one directory to another. Errors are ignored, as in
    /// [`MachineLoad::store`].
    pub(crate) fn copy(from: &Path, to: &Path) {
        if let Ok(bytes) = fs::read(from.join(FILE_NAME)) {
            let _ = fs::write(to.join(FILE_NAME), bytes);
        }
    }

    /// Returns whether there were more runnable threads than cores, on average.
    pub(crate) fn is_overloaded(self) -> bool {
        self.average > self.cores as f64
    }
}

impl fmt::Display for MachineLoad {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let cores = counted(self.cores, "core");
        write!(f, "load {:.1} on {cores}", self.average)
    }
}

/// Returns the load averages as `sysctl` prints them, for a system without `/proc`.
fn read_sysctl_averages() -> Option<String> {
    let mut command = Command::new("sysctl");
    command
        .args(["-n", "vm.loadavg"])
        .stdout(Stdio::piped())
        .stderr(Stdio::null());
    let output = spawn(&mut command).and_then(Child::wait_with_output).ok()?;
    String::from_utf8(output.stdout).ok()
}

/// Returns the first number in `text`. macOS prints `{ 1.53 1.41 1.38 }`, with the decimal separator of the locale.
fn parse_average(text: &str) -> Option<f64> {
    text.split_whitespace()
        .find_map(|word| word.replace(',', ".").parse().ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn load_is_parsed_with_either_decimal_separator() {
        for text in [
            "1.53 1.41 1.38 2/301 77",
            "{ 1.53 1.41 1.38 }",
            "{ 1,53 1,41 1,38 }",
        ] {
            assert_eq!(parse_average(text), Some(1.53), "{text}");
        }
    }
}
