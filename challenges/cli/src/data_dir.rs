//! The option `--data-dir`.

use std::path::PathBuf;

use clap::Args;
use glomers::Context;

/// The option of every solution that stores data.
#[derive(Args)]
pub struct DataDir {
    /// Directory for the nodes' data, with one subdirectory per node. By default, the data lasts as long as the test.
    /// Used by the strategies that store data.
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
