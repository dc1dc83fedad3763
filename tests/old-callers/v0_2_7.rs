//! Callers of release 0.2.7, one module for each crate that it extended.

mod uses_broadcast {
    use broadcast::Variant;

    const VARIANTS: [Variant; 5] = [
        Variant::Incarnations,
        Variant::Heartbeats,
        Variant::Successor,
        Variant::Failover,
        Variant::Hardened,
    ];
}

mod uses_kafka {
    use kafka::Variant;

    const VARIANTS: [Variant; 6] = [
        Variant::Synchronous,
        Variant::Isr,
        Variant::Takeover,
        Variant::Incarnations,
        Variant::Failover,
        Variant::Hardened,
    ];
}

mod uses_other_challenges {
    const G_COUNTER: g_counter::Variant = g_counter::Variant::Hardened;
    const G_SET: g_set::Strategy = g_set::Strategy::Hardened;
    const JOBS: jobs::Variant = jobs::Variant::Hardened;
    const LIN_KV: lin_kv::Strategy = lin_kv::Strategy::Hardened;
    const LIST_APPEND: txn_list_append::Variant = txn_list_append::Variant::Hardened;
    const PN_COUNTER: pn_counter::Strategy = pn_counter::Strategy::Hardened;
    const RW_REGISTER: txn_rw_register::Variant = txn_rw_register::Variant::Hardened;
    const UNIQUE_IDS: unique_ids::Strategy = unique_ids::Strategy::Hardened;
}

mod uses_challenge_cli {
    use clap::Parser;

    fn parse<A: Parser>() -> A {
        challenge_cli::parse()
    }

    fn parse_with<A: Parser>(strategy_uses: impl Fn(&A, &str) -> bool) -> A {
        challenge_cli::parse_with(strategy_uses)
    }
}
