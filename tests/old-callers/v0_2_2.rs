//! Callers of release 0.2.2, one module for each crate that it extended.

use glomers::{AnyNode, Context, Result};

mod uses_glomers {
    use std::time::Duration;

    use glomers::Backoff;

    use super::*;

    async fn wait_and_retry(cx: &Context, backoff: Backoff) -> Result<u64> {
        cx.sleep(Duration::from_millis(1)).await;
        cx.retry(backoff, async || Ok(1)).await
    }

    fn retry_patiently(cx: &Context, backoff: Backoff) -> impl Future<Output = Result<u64>> {
        cx.retry_patiently(backoff, async |_: &Context| Ok(1))
    }
}

mod uses_g_counter {
    use g_counter::Variant;

    use super::*;

    fn steps(cx: &Context) -> [AnyNode; 7] {
        let variants = [
            Variant::OneKey,
            Variant::CompareAndSet,
            Variant::ChangeFirst,
            Variant::OwnKey,
            Variant::Memory,
            Variant::Simple,
            Variant::Versions,
        ];
        variants.map(|variant| variant.node(cx))
    }
}
