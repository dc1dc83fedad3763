//! Tests a node that is restored from a backup of its disk.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use eddy_harness::nemesis::{Fault, Kill, Target};
use eddy_harness::net::Latency;
use eddy_harness::simulation::{Simulation, for_seeds, ms, secs};
use glomers::{Context, Disks};
use lin_kv::LinKv;

use crate::cluster::{LATENCY, answered_fraction, load, options};

/// Node n2 is backed up at its first restart, and restored at its second. It then has the same disk ID and boot count as
/// the process before it, whose commands are in the log. Its new commands must not be taken for those.
#[test]
fn restored_follower_does_not_reuse_the_ids_of_its_commands() {
    for_seeds(2, |seed| {
        let disks = Disks::default();
        let starts = Rc::new(Cell::new(0));
        let backup = Rc::new(RefCell::new(Vec::new()));
        let make_node = move |cx: &Context| {
            if cx.id() == "n2" {
                starts.update(|count| count + 1);
                match starts.get() {
                    2 => disks.damage("n2", |bytes| backup.borrow_mut().clone_from(bytes)),
                    3 => disks.damage("n2", |bytes| *bytes = backup.take()),
                    _ => {}
                }
            }
            cx.set_disk(disks.open(cx.id(), &mut cx.rng()));
            LinKv::new(cx, options())
        };
        let restart_at = |at| Kill::of(Target::Node(2)).between(at, at + ms(10));
        let run = Simulation::new(seed)
            .nodes(3, make_node)
            .latency(Latency::constant(LATENCY))
            .nemesis(restart_at(secs(1)))
            .nemesis(restart_at(secs(6)))
            .run(load(3).time_limit(secs(9)).fault_free_tail(secs(1)));
        assert_eq!(run.kills(), 2);
        run.assert_valid();
        assert_eq!(answered_fraction(&run, ms(6100)), 1.0);
    });
}
