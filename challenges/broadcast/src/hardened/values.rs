//! Stores the values that a node has received, and caches their JSON form to speed up reads.

use std::rc::Rc;

use glomers::Context;
use serde::Serialize;
use serde_json::value::{RawValue, to_raw_value};

/// The maximum number of values that a node displays. Each report serializes all of them, so a larger set is displayed
/// only by its size. Challenges 3d and 3e broadcast about 1,000 values.
const MAX_DISPLAYED_VALUES: usize = 2000;

/// The values in the order of their arrival.
///
/// The reply to a `read` request lists all values. New values arrive in batches, so the list often stays the same for
/// many reads. It is serialized at most once per change, and the replies share the cached JSON.
#[derive(Default)]
pub(crate) struct Values {
    arrival_order: Vec<i64>,
    /// `arrival_order` as JSON, or `None` if it has not been serialized since the last change.
    cached_json: Option<Rc<RawValue>>,
}

impl Values {
    /// Adds a new value.
    pub(crate) fn push(&mut self, value: i64) {
        self.arrival_order.push(value);
        self.cached_json = None;
    }

    /// Returns all values as a JSON array.
    pub(crate) fn as_json(&mut self) -> Rc<RawValue> {
        let json = self.cached_json.get_or_insert_with(|| {
            let json = to_raw_value(&self.arrival_order).expect("integers can be written as JSON");
            json.into()
        });
        Rc::clone(json)
    }

    /// Reports this node's values to the test harness, which displays them live and in replays.
    pub(crate) fn show(&mut self, cx: &Context) {
        cx.show(|| match self.arrival_order.len() {
            ..=MAX_DISPLAYED_VALUES => State::Has(self.as_json()),
            count => State::Count(count),
        });
    }
}

/// The state that the test harness displays: the values that the node has received, or their number.
#[derive(Serialize)]
#[serde(rename_all = "snake_case")]
enum State {
    Has(Rc<RawValue>),
    Count(usize),
}
