//! Callers of release 0.2.6, one module for each crate that it extended.

mod uses_leader_election {
    use leader_election::Variant;

    const VARIANTS: [Variant; 2] = [Variant::Simple, Variant::Hardened];
}

mod uses_orders {
    use orders::Variant;

    const VARIANTS: [Variant; 2] = [Variant::OneNode, Variant::SharedLog];
}
