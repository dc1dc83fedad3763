//! The option `--data-dir`.

use std::path::PathBuf;

use clap::Args;
use glomers::Context;

/// The option of every solution that stores data.
#[derive(Args)]
pub struct DataDir {
    /// Directory for the nodes' data, with one subdirectory per node. Without it, a node in a test uses $EDDY_DATA_DIR or
    /// a temporary directory, and the next test starts empty. Used by the strategies that store data.
    #[arg(long, value_name = "DIR")]
    data_dir: Option<PathBuf>,
}

impl DataDir {
    /// Gives a starting node the directory, if the command line names one.
    pub fn apply(self, cx: &Context) {
        if let Some(data_dir) = self.data_dir {
            cx.set_data_dir(data_dir);
        }
    }
}
