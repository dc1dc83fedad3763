//! Small objects as sequential models.

use super::object::Sequential;
use crate::check::object::Model;
use crate::edn::Value;

/// A lock. A state says whether it is held.
pub(super) struct Mutex;

impl Model for Mutex {
    type State = bool;
    /// Whether it is acquired, or released.
    type Op = bool;

    fn initial(&self) -> bool {
        false
    }

    fn step(&self, held: &bool, acquires: &bool) -> Vec<bool> {
        match held == acquires {
            true => Vec::new(),
            false => vec![*acquires],
        }
    }
}

impl Sequential for Mutex {
    fn operation(&self, f: &str, _: &Value, _: Option<&Value>) -> Option<bool> {
        Some(f == "acquire")
    }

    fn describe(&self, held: &bool) -> String {
        let state = if *held { "held" } else { "free" };
        format!("the lock was {state}")
    }
}

/// An operation on one key of a store of strings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Edit {
    /// Returned this text; a missing key reads as an empty one.
    Get(String),
    /// Replaces the text.
    Put(String),
    /// Adds to its end.
    Append(String),
}

/// One key of a store of strings.
pub(super) struct Strings {
    initial: String,
}

impl Strings {
    pub fn new(initial: &Value) -> Strings {
        Strings {
            initial: text(initial),
        }
    }
}

fn text(value: &Value) -> String {
    match value {
        Value::Nil => String::new(),
        Value::Str(text) => text.to_string(),
        other => other.to_string(),
    }
}

impl Model for Strings {
    type State = String;
    type Op = Edit;

    fn initial(&self) -> String {
        self.initial.clone()
    }

    fn step(&self, state: &String, op: &Edit) -> Vec<String> {
        match op {
            Edit::Get(seen) if seen != state => Vec::new(),
            Edit::Get(seen) => vec![seen.clone()],
            Edit::Put(text) => vec![text.clone()],
            Edit::Append(text) => vec![[state.as_str(), text].concat()],
        }
    }

    fn is_read(&self, op: &Edit) -> bool {
        matches!(op, Edit::Get(_))
    }

    fn may_explain(&self, unanswered: &Edit, op: &Edit) -> bool {
        match (unanswered, op) {
            (Edit::Put(text) | Edit::Append(text), Edit::Get(seen)) => seen.contains(text.as_str()),
            // Text that was there before is seen, if at all, by a later get.
            _ => false,
        }
    }
}

impl Sequential for Strings {
    fn operation(&self, f: &str, argument: &Value, result: Option<&Value>) -> Option<Edit> {
        Some(match f {
            "put" => Edit::Put(text(argument)),
            "append" => Edit::Append(text(argument)),
            _ => match result {
                Some(seen) => Edit::Get(text(seen)),
                // Without an answer it says nothing, and the search leaves it out.
                None => Edit::Get(String::new()),
            },
        })
    }

    fn describe(&self, state: &String) -> String {
        format!("the key held {state:?}")
    }
}
