//! Gives disks to the nodes that `test_support::claims` checks.

use std::rc::Rc;
use std::time::Duration;

use clap::ValueEnum;
use eddy_harness::simulation::ms;
use glomers::{AnyNode, Context, Result};
use raft::{Disks, MemoryDisk, StartMode};
use test_support::claims::Step;

/// The time that a simulated disk takes to make a write durable.
pub const SYNC_TIME: Duration = ms(1);

/// Creates a step for each value of `--strategy`. Each node has a disk that survives restarts.
pub fn steps_with_disks<S: ValueEnum + Copy + Sync + 'static>(
    make_node: fn(S, &Context, MemoryDisk) -> Result<AnyNode>,
) -> Vec<Step> {
    Step::all_with(move |strategy| {
        let disks = Disks::new(SYNC_TIME);
        Rc::new(move |cx| make_node(strategy, cx, open_disk(&disks, cx)))
    })
}

/// Opens a node's disk, with the start mode of a program that gets no options.
pub fn open_disk(disks: &Disks, cx: &Context) -> MemoryDisk {
    disks
        .open(cx.id(), &mut cx.rng())
        .with_start_mode(StartMode::Optimistic)
}
