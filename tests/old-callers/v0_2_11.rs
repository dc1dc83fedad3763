//! Callers of release 0.2.11, one module for each crate that it extended.

mod uses_dissemination {
    use dissemination::{Dissemination, Windows};
    use glomers::Context;

    fn eager(cx: &Context, windows: Windows) -> Dissemination<i64> {
        Dissemination::eager(cx, windows)
    }
}

mod uses_harness {
    use eddy_harness::warning::WarningKind;

    const KINDS: [WarningKind; 2] = [WarningKind::MostlyUnanswered, WarningKind::LargeOffsets];
}
