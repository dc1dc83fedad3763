//! `eddy serve`: serves stored runs to a browser.

use std::path::PathBuf;

use anyhow::Result;
use clap::Args;

use super::console::{missing_store_message, print};
use super::usage_error;
use crate::http::{Hosts, Server};
use crate::report::StoreBrowser;
use eddy_harness::cluster::host::Interrupts;

#[derive(Args)]
pub(super) struct ServeOptions {
    /// The address to listen on; 0.0.0.0 lets other machines see the runs
    #[arg(short = 'b', long, value_name = "ADDRESS", default_value = "127.0.0.1")]
    host: String,

    /// The port to listen on; 0 picks a free port
    #[arg(short, long, value_name = "PORT", default_value_t = 8080)]
    port: u16,

    /// The directory that holds the runs
    #[arg(long, value_name = "DIR", default_value = "store")]
    store: PathBuf,
}

pub(super) fn run(options: &ServeOptions) -> Result<u8> {
    let ServeOptions { host, port, store } = options;
    if !store.is_dir() {
        return Err(usage_error(missing_store_message(store)));
    }
    // In a container, Eddy may run as PID 1. On Linux, PID 1 ignores every signal for which it has no handler, so
    // Ctrl-C would not stop Eddy. `Interrupts::watch` installs a handler, which stays installed after the returned
    // guard is dropped.
    drop(Interrupts::watch()?);
    let server = Server::listen(host, *port)?;
    let browser = StoreBrowser::open(store, Hosts::for_server(host, server.address()))?;
    print(&format!(
        "Showing the runs in {} at http://{}/ until Ctrl-C",
        store.display(),
        server.address()
    ));
    server.run(browser);
    Ok(0)
}
