//! Callers of release 0.2.4, one module for each crate that it extended.

mod uses_harness {
    use eddy_harness::warning::WarningKind;

    const KINDS: [WarningKind; 2] = [WarningKind::BuildToolOutput, WarningKind::UnusableReplies];
}

mod uses_txn_list_append {
    use glomers::{AnyNode, Context, Result};
    use raft::{MemoryDisk, Options};
    use txn_list_append::Variant;

    const STEPS: [Variant; 5] = [
        Variant::Keys,
        Variant::Whole,
        Variant::Tree,
        Variant::Simple,
        Variant::Raft,
    ];

    fn node(variant: Variant, cx: &Context, disk: MemoryDisk, options: Options) -> Result<AnyNode> {
        variant.node(cx, || Ok(disk), options)
    }
}
