//! The items of a list or vector.

use std::borrow::Cow;
use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use super::Value;

/// Shorter sequences are not packed, because they would save little memory and are often indexed
/// repeatedly.
const MIN_PACKED_LENGTH: usize = 256;

/// The items of a list or vector. It dereferences to a slice, and its clones share their memory.
///
/// Every read of a set returns the whole set, so a long history consists almost entirely of lists of small integers.
/// A [`History`](crate::history::History) packs such lists into 4 bytes per item instead of 24. Dereferencing a packed
/// sequence unpacks it for good, so code that visits every read should call [`items`](Seq::items) instead.
///
/// ```
/// use eddy_judge::edn::Value;
///
/// let value = Value::Vector(vec![Value::from(1), Value::Nil].into());
/// let Value::Vector(items) = &value else { unreachable!() };
/// assert!(matches!(items[..], [_, Value::Nil]));
/// assert_eq!(Value::List(items.iter().cloned().collect()), value);
/// ```
#[derive(Clone)]
pub struct Seq(Storage);

#[derive(Clone)]
enum Storage {
    Plain(Arc<[Value]>),
    Packed(Arc<Packed>),
}

struct Packed {
    integers: Box<[u32]>,
    unpacked: OnceLock<Vec<Value>>,
}

impl Packed {
    fn unpack(&self) -> Vec<Value> {
        let values = self.integers.iter().map(|&n| Value::from(u64::from(n)));
        values.collect()
    }
}

impl Seq {
    /// Returns the items. A packed sequence is unpacked into a temporary copy.
    pub fn items(&self) -> Cow<'_, [Value]> {
        match &self.0 {
            Storage::Plain(items) => Cow::Borrowed(items),
            Storage::Packed(packed) => Cow::Owned(packed.unpack()),
        }
    }

    /// Returns the number of items.
    pub fn len(&self) -> usize {
        match &self.0 {
            Storage::Plain(items) => items.len(),
            Storage::Packed(packed) => packed.integers.len(),
        }
    }

    /// Returns whether there are no items.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Packs the sequence if it is long and all its items are integers from 0 to 2³² − 1.
    pub(crate) fn pack(&mut self) {
        let Storage::Plain(items) = &self.0 else {
            return;
        };
        if items.len() < MIN_PACKED_LENGTH {
            return;
        }
        let mut integers = Vec::with_capacity(items.len());
        for item in items.iter() {
            match item.as_int().and_then(|n| u32::try_from(n).ok()) {
                Some(n) => integers.push(n),
                None => return,
            }
        }
        self.0 = Storage::Packed(Arc::new(Packed {
            integers: integers.into(),
            unpacked: OnceLock::new(),
        }));
    }

    /// Returns the items for modification. Returns an empty slice if all items satisfy `is_plain`
    /// or the sequence is packed.
    pub(super) fn unless_all(&mut self, is_plain: impl Fn(&Value) -> bool) -> &mut [Value] {
        match &mut self.0 {
            Storage::Plain(items) if !items.iter().all(is_plain) => Arc::make_mut(items),
            _ => &mut [],
        }
    }

    #[cfg(test)]
    pub(crate) fn is_packed(&self) -> bool {
        matches!(&self.0, Storage::Packed(packed) if packed.unpacked.get().is_none())
    }
}

impl Deref for Seq {
    type Target = [Value];

    #[inline]
    fn deref(&self) -> &[Value] {
        match &self.0 {
            Storage::Plain(items) => items,
            Storage::Packed(packed) => packed.unpacked.get_or_init(|| packed.unpack()),
        }
    }
}

impl AsRef<[Value]> for Seq {
    fn as_ref(&self) -> &[Value] {
        self
    }
}

impl Default for Seq {
    fn default() -> Seq {
        Seq::from([])
    }
}

impl<T: Into<Arc<[Value]>>> From<T> for Seq {
    fn from(items: T) -> Seq {
        Seq(Storage::Plain(items.into()))
    }
}

impl FromIterator<Value> for Seq {
    fn from_iter<I: IntoIterator<Item = Value>>(items: I) -> Seq {
        Seq(Storage::Plain(items.into_iter().collect()))
    }
}

impl fmt::Debug for Seq {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.items().fmt(f)
    }
}

impl PartialEq for Seq {
    fn eq(&self, other: &Seq) -> bool {
        match (&self.0, &other.0) {
            (Storage::Plain(a), Storage::Plain(b)) => a == b,
            (Storage::Packed(a), Storage::Packed(b)) => a.integers == b.integers,
            _ => self.items() == other.items(),
        }
    }
}

impl Eq for Seq {}

impl Ord for Seq {
    fn cmp(&self, other: &Seq) -> Ordering {
        self.items().cmp(&other.items())
    }
}

impl PartialOrd for Seq {
    fn partial_cmp(&self, other: &Seq) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Hash for Seq {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.items().hash(state);
    }
}
