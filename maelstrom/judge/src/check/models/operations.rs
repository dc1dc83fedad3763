//! Defines `Function` and `Attempt`. A *model* is the specification of a data type, such as a
//! register or a queue. Each model has a set of functions, such as `read` and `write`. An `Attempt`
//! is one call to such a function in a history.

use eddy_checkers::edn::{Value, normalize_name};
use eddy_checkers::history::Process;

/// A function of a model, such as `read` or `enqueue`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Function {
    /// The canonical name, which the checkers use.
    pub name: &'static str,
    /// How the function's argument and response are interpreted.
    pub role: Role,
    /// Other names for the function, separated by spaces. Each alias is lowercase and has no
    /// hyphens.
    pub aliases: &'static str,
}

impl Function {
    /// Returns whether the function removes an element from a collection. Such a function may find
    /// the collection empty.
    pub(super) fn is_removal(&self) -> bool {
        matches!(self.name, "dequeue" | "pop")
    }
}

/// How the argument and the response of a function are interpreted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    /// A function that takes no argument, so only its response matters. Reads are queries, and so
    /// are removals such as `dequeue`.
    Query,
    /// An update, such as a write or an enqueue. The argument matters, and the response indicates
    /// only success or failure.
    Update,
    /// A compare-and-set. The argument is the expected value and the new value.
    Cas,
    /// An acquisition or release of a lock. This is like `Update`, except that the argument, if
    /// there is one, is the lock's name.
    Lock,
    /// An increment. The argument is the delta, and the response may be the counter's total.
    Increment,
}

/// Returns the index of the function whose name or alias is `f`. Ignores case and punctuation in
/// `f`.
pub(super) fn find(functions: &[Function], f: &str) -> Option<usize> {
    let normalized_name = normalize_name(f);
    functions.iter().position(|function| {
        function.name == normalized_name
            || function
                .aliases
                .split(' ')
                .any(|name| name == normalized_name)
    })
}

/// An operation in a history. It either took effect or is *indeterminate*, which means that it may
/// or may not have taken effect.
#[derive(Clone, Debug)]
pub(super) struct Attempt {
    /// The canonical name of the function.
    pub f: &'static str,
    pub role: Role,
    pub process: Process,
    /// The argument of the invocation.
    pub argument: Value,
    /// The result, or `None` if the operation is indeterminate.
    pub result: Option<Value>,
    /// The history index of the invocation.
    pub invocation_index: usize,
    /// The history index of the completion, or `usize::MAX` if the operation is indeterminate.
    pub completion_index: usize,
}

/// The explanation of an anomaly shows at most this many characters of a value.
const MAX_VALUE_LENGTH: usize = 120;

/// Truncates `text` to `MAX_VALUE_LENGTH` characters, and appends an ellipsis if anything was cut.
pub(super) fn truncate_for_display(mut text: String) -> String {
    if let Some((end, _)) = text.char_indices().nth(MAX_VALUE_LENGTH) {
        text.truncate(end);
        text.push('…');
    }
    text
}

impl Attempt {
    /// Formats the operation for the explanation of an anomaly, as in
    /// `process 2: dequeue 5 (from operation 3 to 8)`. The numbers 3 and 8 are the history indices
    /// of the invocation and the completion.
    pub(super) fn describe(&self) -> String {
        let response = self.result.as_ref().filter(|result| !result.is_nil());
        let value = truncate_for_display(match response.unwrap_or(&self.argument) {
            Value::Nil => String::new(),
            sum if self.role == Role::Increment && response.is_some() => {
                format!(" {} → {sum}", self.argument.as_int().unwrap_or(1))
            }
            value => format!(" {value}"),
        });
        let end = match self.result {
            Some(_) => format!("to {}", self.completion_index),
            None => "on, with no response".to_owned(),
        };
        let process = self.process;
        let f = self.f;
        let start = self.invocation_index;
        format!("process {process}: {f}{value} (from operation {start} {end})")
    }
}
