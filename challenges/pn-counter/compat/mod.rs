//! Public items kept for backward compatibility. Neither the binary nor the lesson in `README.md` uses them.

#[deprecated(note = "use `Strategy`")]
pub mod steps;

use crate::Strategy;
use crate::node::try_into_i64;

/// Returns the sum of `numbers`.
///
/// # Panics
///
/// Panics if the sum does not fit in 64 bits. A plain `+` would wrap in a release build.
fn sum_or_panic(numbers: impl IntoIterator<Item = i64>) -> i64 {
    let sum = numbers.into_iter().map(i128::from).sum();
    try_into_i64(sum).unwrap_or_else(|error| panic!("{}", error.text))
}

/// The algorithm of `simple.rs` as a `Step`, with 64-bit totals and a message type that callers can build and read.
pub mod merge {
    use std::collections::BTreeMap;

    use glomers::prelude::*;

    use crate::compat::sum_or_panic;
    use crate::node::Step;

    /// The time between gossip rounds.
    const GOSSIP_INTERVAL: Duration = Duration::from_millis(400);

    /// The message that carries all totals that its sender knows.
    #[derive(Deserialize, Serialize)]
    #[serde(tag = "type", rename = "gossip")]
    pub struct Known {
        /// The version and the total of each incarnation. The version is the number of changes in the total.
        pub totals: BTreeMap<String, (u64, i64)>,
    }

    /// Knows the latest total of each incarnation of each node.
    pub struct Merge {
        /// The random name of this incarnation.
        incarnation: String,
        known: RefCell<Known>,
    }

    impl Merge {
        /// Creates a node that counts from zero under a new name.
        pub fn new(cx: &Context) -> Self {
            let nonce: u32 = cx.rng().random();
            let totals = BTreeMap::new();
            Self {
                incarnation: format!("{} {nonce}", cx.id()),
                known: RefCell::new(Known { totals }),
            }
        }
    }

    impl Step for Merge {
        type Message = Known;

        fn add(&self, delta: i64, _: &Context) {
            let totals = &mut self.known.borrow_mut().totals;
            let (version, total) = totals.entry(self.incarnation.clone()).or_default();
            *total = sum_or_panic([*total, delta]);
            *version += 1;
        }

        fn receive(&self, theirs: Known, _: &Context) {
            let ours = &mut self.known.borrow_mut().totals;
            for (incarnation, (version, total)) in theirs.totals {
                let (our_version, our_total) = ours.entry(incarnation).or_default();
                if version > *our_version {
                    *our_version = version;
                    *our_total = total;
                }
            }
        }

        fn value(&self) -> i64 {
            let known = self.known.borrow();
            sum_or_panic(known.totals.values().map(|(_, total)| *total))
        }

        async fn background(&self, cx: &Context) {
            loop {
                cx.sleep(GOSSIP_INTERVAL).await;
                for peer in cx.peers() {
                    cx.send(peer, &*self.known.borrow());
                }
            }
        }
    }
}

impl Strategy {
    /// The former name of [`Simple`](Self::Simple).
    #[allow(non_upper_case_globals, reason = "the alias is named like a variant")]
    pub const Merge: Self = Self::Simple;
}
