//! Sharing of equal values among the operations of a history.

use std::hash::BuildHasher;
use std::mem::discriminant;

use foldhash::fast::FixedState;

use crate::edn::Value;

/// The number of values that are remembered. Operations repeat the values of those shortly before, so that
/// more places find hardly more.
const PLACES: usize = 1 << 16;

/// Values of the latest operations. An equal value that follows shares their memory: transactions repeat
/// the steps that they were asked for, and clients read what others have written and read.
#[derive(Clone, Debug, Default)]
pub struct Recent {
    /// A value is in the place that its hash determines, where the next one replaces it.
    places: Vec<Value>,
    /// Whether nothing is shared: a history that is soon forgotten takes no more memory than it would with this.
    pub is_off: bool,
}

impl PartialEq for Recent {
    /// What is remembered is no part of a history.
    fn eq(&self, _: &Recent) -> bool {
        true
    }
}

impl Recent {
    /// Replaces a value and all values that it contains by equal ones that came before, and remembers them.
    /// It also packs long lists of integers.
    pub fn share(&mut self, value: &mut Value) {
        if self.is_off || !is_shareable(value) {
            return;
        }
        if let Value::List(items) | Value::Vector(items) = value {
            items.pack();
        }
        if self.places.is_empty() {
            self.places = vec![Value::Nil; PLACES];
        }
        let place = FixedState::default().hash_one(&*value) as usize % PLACES;
        // A list equals a vector, and prints in another way.
        let is_alike = discriminant(&self.places[place]) == discriminant(value);
        if is_alike && self.places[place] == *value {
            *value = self.places[place].clone();
            return;
        }
        value.for_each_part(&mut |part| self.share(part));
        self.places[place] = value.clone();
    }
}

/// Returns whether copies of a value share memory.
fn is_shareable(value: &Value) -> bool {
    match value {
        Value::Str(_) | Value::Keyword(_) | Value::Symbol(_) => true,
        Value::List(items) | Value::Vector(items) => !items.is_empty(),
        Value::Map(entries) => !entries.is_empty(),
        _ => false,
    }
}
