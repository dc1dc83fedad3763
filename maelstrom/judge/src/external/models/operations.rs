//! The operations of a model, and what a history tells about each of them.

use crate::edn::{Value, plain};
use crate::history::Process;

/// An operation of a model.
#[derive(Clone, Copy, Debug)]
pub struct Function {
    /// The name by which checkers know it.
    pub name: &'static str,
    /// What its argument and its answer mean.
    pub role: Role,
    /// Other usual names, without hyphens and in lower case, separated by spaces.
    pub spellings: &'static str,
}

impl Function {
    /// Whether it takes an element out of a collection, which may be empty.
    pub fn takes(&self) -> bool {
        matches!(self.name, "dequeue" | "pop")
    }
}

/// What the argument and the answer of an operation mean.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// The answer counts: a read, or taking something out.
    Ask,
    /// The argument counts. The answer says at most whether it was done.
    Change,
    /// Compare-and-set: from one value to another.
    Swap,
    /// The same, of something that clients hold: there is no argument but perhaps a name.
    Hold,
    /// The argument is added, and the answer may be the sum.
    Count,
}

/// Finds an operation by any of its usual names.
pub(super) fn find(functions: &[Function], f: &str) -> Option<usize> {
    let plain = plain(f);
    functions.iter().position(|function| {
        function.name == plain || function.spellings.split(' ').any(|name| name == plain)
    })
}

/// An operation that took effect, or may have.
#[derive(Clone, Debug)]
pub(super) struct Attempt {
    /// The name by which models know its function.
    pub f: &'static str,
    pub role: Role,
    pub process: Process,
    /// What it was asked to do.
    pub argument: Value,
    /// What it returned, if it did.
    pub result: Option<Value>,
    /// The index of its invocation.
    pub invoked: usize,
    /// The moment until which it took effect: the index of its completion. Without an answer, that is any time.
    pub returned: usize,
}

/// The longest value that an explanation shows, in characters.
const VALUE_SHOWN: usize = 120;

/// Cuts a text to the length that an explanation shows.
pub(super) fn shortened(mut text: String) -> String {
    if let Some((end, _)) = text.char_indices().nth(VALUE_SHOWN) {
        text.truncate(end);
        text.push('…');
    }
    text
}

impl Attempt {
    /// The operation in an explanation: `process 2: dequeue 5 (from operation 3 to 8)`.
    pub fn line(&self) -> String {
        let told = self.result.as_ref().filter(|result| !result.is_nil());
        let value = shortened(match told.unwrap_or(&self.argument) {
            Value::Nil => String::new(),
            sum if self.role == Role::Count && told.is_some() => {
                format!(" {} → {sum}", self.argument.as_int().unwrap_or(1))
            }
            value => format!(" {value}"),
        });
        let end = match self.result {
            Some(_) => format!("to {}", self.returned),
            None => "on, without an answer".to_owned(),
        };
        let (process, f, start) = (self.process, self.f, self.invoked);
        format!("process {process}: {f}{value} (from operation {start} {end})")
    }
}
