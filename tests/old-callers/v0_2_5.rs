//! Callers of release 0.2.5, one module for each crate that it extended.

mod uses_harness {
    use eddy_harness::warning::WarningKind;

    const KIND: WarningKind = WarningKind::RelayedMessage;
}
