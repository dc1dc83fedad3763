//! Describes the functions of a model, and the operations of a history that call them.

use crate::edn::{Value, plain};
use crate::history::Process;

/// An operation of a model.
#[derive(Clone, Copy, Debug)]
pub struct Function {
    /// The canonical name, which the checkers use.
    pub name: &'static str,
    /// How its argument and response are interpreted.
    pub role: Role,
    /// Other common names, in lowercase without hyphens, separated by spaces.
    pub alternative_names: &'static str,
}

impl Function {
    /// Returns whether the function removes an element from a collection, which may be empty.
    pub fn is_removal(&self) -> bool {
        matches!(self.name, "dequeue" | "pop")
    }
}

/// How the argument and the response of an operation are interpreted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// A query, such as a read or a removal. Only the response matters.
    Query,
    /// An update. The argument matters, and the response at most indicates success or failure.
    Update,
    /// Compare-and-set: from one value to another.
    Cas,
    /// An acquisition or release of a lock. It is like `Update`, but has no argument except perhaps
    /// a name.
    Lock,
    /// An increment. The argument is the delta, and the response may be the sum.
    Increment,
}

/// Returns the index of the function with this name or alias.
pub(super) fn find(functions: &[Function], f: &str) -> Option<usize> {
    let plain = plain(f);
    functions.iter().position(|function| {
        function.name == plain
            || function
                .alternative_names
                .split(' ')
                .any(|name| name == plain)
    })
}

/// An operation that took effect, or may have.
#[derive(Clone, Debug)]
pub(super) struct Attempt {
    /// The canonical name of its function.
    pub f: &'static str,
    pub role: Role,
    pub process: Process,
    /// The argument of the invocation.
    pub argument: Value,
    /// The result, or `None` if the operation is indeterminate.
    pub result: Option<Value>,
    /// The index of its invocation.
    pub invoked: usize,
    /// The index of its completion, by which it had taken effect. `usize::MAX` if the operation is
    /// indeterminate.
    pub returned: usize,
}

/// The maximum length of a value in an explanation, in characters.
const MAX_VALUE_LENGTH: usize = 120;

/// Truncates a text to the maximum length for an explanation.
pub(super) fn shortened(mut text: String) -> String {
    if let Some((end, _)) = text.char_indices().nth(MAX_VALUE_LENGTH) {
        text.truncate(end);
        text.push('…');
    }
    text
}

impl Attempt {
    /// Formats the operation for an explanation: `process 2: dequeue 5 (from operation 3 to 8)`.
    pub fn line(&self) -> String {
        let response = self.result.as_ref().filter(|result| !result.is_nil());
        let value = shortened(match response.unwrap_or(&self.argument) {
            Value::Nil => String::new(),
            sum if self.role == Role::Increment && response.is_some() => {
                format!(" {} → {sum}", self.argument.as_int().unwrap_or(1))
            }
            value => format!(" {value}"),
        });
        let end = match self.result {
            Some(_) => format!("to {}", self.returned),
            None => "on, with no response".to_owned(),
        };
        let (process, f, start) = (self.process, self.f, self.invoked);
        format!("process {process}: {f}{value} (from operation {start} {end})")
    }
}
