//! Callers of release 0.2.3, one module for each crate that it extended.

use glomers::{AnyNode, Context};

mod uses_glomers {
    use super::*;

    fn wait(cx: &Context) -> impl Future<Output = ()> {
        cx.wait_for_cluster()
    }
}

mod uses_harness {
    use eddy_harness::warning::WarningKind;

    const KIND: WarningKind = WarningKind::LostStartRace;
}

mod uses_txn_rw_register {
    use txn_rw_register::Variant;

    use super::*;

    fn steps(cx: &Context) -> [AnyNode; 7] {
        let variants = [
            Variant::Local,
            Variant::Writes,
            Variant::WriteSets,
            Variant::Counters,
            Variant::Clocks,
            Variant::Simple,
            Variant::Rounds,
        ];
        variants.map(|variant| variant.node(cx))
    }
}
