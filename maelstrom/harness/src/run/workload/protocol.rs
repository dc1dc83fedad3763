//! Machine-readable descriptions of the requests in a workload's protocol. They complement the protocol's Markdown
//! documentation.

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

/// The description of a request that nodes must answer. A user interface can use it to generate an input form for the
/// request.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RequestSpec {
    /// An example request body, without `msg_id`.
    pub request: Json,
    /// The reply to the example request, without `in_reply_to`.
    pub reply: Json,
    /// The request's fields, except for `type`, in display order.
    #[serde(default)]
    pub fields: Vec<FieldSpec>,
    /// Who sends this request during a test run.
    #[serde(default)]
    pub from: Source,
}

/// A field of a request. The field's data type is inferred from the example request.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FieldSpec {
    /// The name of the field.
    pub name: String,
    /// A short description of the value.
    pub about: String,
    /// Whether this field must have a new, previously unused value in each request.
    #[serde(default, rename = "new")]
    pub is_new: bool,
}

/// The sender of a request.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Source {
    /// A client, which sends the request as part of an operation.
    #[default]
    Client,
    /// The test harness, also called the bench. It sends the request while it sets up a node.
    Bench,
}

impl RequestSpec {
    /// Parses the requests of a protocol from a JSON list.
    ///
    /// # Panics
    ///
    /// Panics if the text is not such a list. The text should be a constant in the program, so invalid text is a bug.
    pub fn parse_all(text: &str) -> Vec<RequestSpec> {
        serde_json::from_str(text).unwrap_or_else(|error| panic!("invalid request specs: {error}"))
    }
}
