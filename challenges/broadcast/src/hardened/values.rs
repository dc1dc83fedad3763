//! The values that a node has received, cached as JSON for reads.

use std::collections::BTreeSet;
use std::rc::Rc;

use glomers::Context;
use serde::Serialize;
use serde_json::value::{RawValue, to_raw_value};

/// A set of values in the order of their arrival.
///
/// A read lists all values. Values arrive in batches, so reads outnumber changes. The list is
/// serialized once per change, and the replies share it.
#[derive(Default)]
pub(crate) struct Values {
    known: BTreeSet<i64>,
    in_order: Vec<i64>,
    json: Option<Rc<RawValue>>,
}

impl Values {
    /// Adds a value. Returns whether it is new.
    pub(crate) fn insert(&mut self, value: i64) -> bool {
        let is_new = self.known.insert(value);
        if is_new {
            self.in_order.push(value);
            self.json = None;
        }
        is_new
    }

    /// Returns all values.
    pub(crate) fn to_vec(&self) -> Vec<i64> {
        self.in_order.clone()
    }

    /// Returns all values as a JSON array.
    pub(crate) fn as_json(&mut self) -> Rc<RawValue> {
        let json = self.json.get_or_insert_with(|| {
            let json = to_raw_value(&self.in_order).expect("integers can be written as JSON");
            json.into()
        });
        Rc::clone(json)
    }

    /// Reports this node's values to Eddy's live view and player.
    pub(crate) fn show(&mut self, cx: &Context) {
        cx.show(|| State {
            has: self.as_json(),
        });
    }
}

#[derive(Serialize)]
struct State {
    has: Rc<RawValue>,
}
