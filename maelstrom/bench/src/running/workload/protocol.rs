//! Machine-readable descriptions of a protocol's requests, which complement its Markdown page.

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

/// A request that nodes must answer, described in enough detail to build an input form.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RequestSpec {
    /// An example request body, without `msg_id`.
    pub request: Json,
    /// The reply to the example request, without `in_reply_to`.
    pub reply: Json,
    /// The fields other than `type`, in the order in which a form shows them.
    #[serde(default)]
    pub fields: Vec<FieldSpec>,
    /// The sender of the request during a run.
    #[serde(default)]
    pub from: Source,
}

/// A field of a request. The example request shows the field's type.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FieldSpec {
    /// The name of the field.
    pub name: String,
    /// A short description of the value.
    pub about: String,
    /// Whether each request needs a unique value.
    #[serde(default, rename = "new")]
    pub is_new: bool,
}

/// The sender of a request.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Source {
    /// A client, as part of an operation.
    #[default]
    Client,
    /// The harness, when it sets up a node.
    Bench,
}

impl RequestSpec {
    /// Parses the requests of a protocol from a JSON list.
    ///
    /// # Panics
    ///
    /// Panics if the text is not such a list. The text is expected to be compiled into the program.
    pub fn parse_all(text: &str) -> Vec<RequestSpec> {
        serde_json::from_str(text).unwrap_or_else(|error| panic!("invalid request specs: {error}"))
    }
}
