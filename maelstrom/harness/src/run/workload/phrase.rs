//! The words in which an explanation describes a workload's operations.

use crate::edn::Value;
use crate::history::{Kind, Operation};

/// The part of a sentence about an operation that only its workload knows. An explanation adds the client, the node and
/// the outcome.
#[doc(hidden)]
pub enum Phrase {
    /// The client sent the operation's value, as in "sent 8 to n1, and it was acknowledged".
    Sent,
    /// The client sent the operation's value and got this answer, which can be wrong by itself.
    Answered(String),
    /// The client learned something, as in "got the id 5 from n1".
    Observed {
        /// A few words for a picture.
        label: String,
        /// The words before "from n1".
        before_node: String,
        /// The words after "from n1", with a leading space.
        after_node: String,
    },
    /// The client made a request, as in "asked n1: the stock of p0 → 7".
    Asked {
        /// The name of the item that the request is about, for a picture.
        item: Option<String>,
        /// The request.
        request: String,
        /// The result, if the request succeeded and returned one.
        result: Option<String>,
    },
}

/// Returns the value of a completion if the operation succeeded.
pub(super) fn ok_value(completion: Option<&Operation>) -> Option<&Value> {
    completion
        .filter(|completion| completion.kind == Kind::Ok)
        .map(|completion| &completion.value)
}

/// Returns a field of a map in words, or an empty string if it is missing.
pub(super) fn field(map: &Value, name: &str) -> String {
    map.get(name).map_or_default(Value::to_prose)
}
