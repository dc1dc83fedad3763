//! The requests of a protocol as data, beside the page that explains them.

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

/// A request that nodes must answer, with what a form needs to send one.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RequestSpec {
    /// An example of its body, without `msg_id`.
    pub request: Json,
    /// A reply to the example, without `in_reply_to`.
    pub reply: Json,
    /// The fields beside `type`, in the order in which people give them.
    #[serde(default)]
    pub fields: Vec<FieldSpec>,
    /// Who sends the request in a run.
    #[serde(default)]
    pub from: Source,
}

/// A field of a request. Its example shows which kind of value it takes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FieldSpec {
    /// The name.
    pub name: String,
    /// What the value stands for, in a few words.
    pub about: String,
    /// Whether each request has a value of its own.
    #[serde(default, rename = "new")]
    pub is_new: bool,
}

/// Who sends a request.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Source {
    /// A client, as an operation.
    #[default]
    Client,
    /// The bench, to set a node up.
    Bench,
}

impl RequestSpec {
    /// Reads the requests of a protocol from a list in JSON.
    ///
    /// # Panics
    ///
    /// If the text has another form: it is part of the program.
    pub fn parse_all(text: &str) -> Vec<RequestSpec> {
        serde_json::from_str(text).unwrap_or_else(|error| panic!("a protocol as data: {error}"))
    }
}
