//! Callers of release 0.2.9, one module for each crate that it extended.

mod uses_harness {
    use eddy_harness::warning::WarningKind;

    const KIND: WarningKind = WarningKind::UnknownRequest;
}
