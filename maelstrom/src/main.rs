//! The `eddy` executable.

use std::process::ExitCode;

fn main() -> ExitCode {
    eddy::Workbench::new().main()
}
