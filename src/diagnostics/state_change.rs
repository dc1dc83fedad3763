//! Changes between the states that a node reports, so that a growing state is not repeated in full.
//!
//! A change is a JSON object that is merged into the previous state: objects are merged field by
//! field, lists are appended, and any other value replaces the old one. A change cannot remove
//! anything. The runtime and Eddy share this module, and `maelstrom/docs/live.md` documents the format.

use std::collections::BTreeMap;
use std::fmt;

use serde_json::value::RawValue;

/// States below this size in bytes are always reported whole. They cost little, and people can read
/// them in a log.
const SMALL_STATE_BYTES: usize = 256;

/// Objects below this depth are treated as opaque values, which bounds the recursion.
const MAX_DEPTH: usize = 32;

/// The field that holds the members of a set, whose order has no meaning.
const SET_FIELD: &str = "has";

/// The latest state of one node.
#[derive(Debug, Default)]
pub struct LatestState {
    /// The state as a JSON object. It is empty before the first report.
    text: String,
    /// The parsed form of `text`, if it has been needed.
    tree: Option<Tree>,
}

impl LatestState {
    /// Starts from a whole state, which must be a JSON object.
    pub fn new(state: String) -> LatestState {
        LatestState {
            text: state,
            tree: None,
        }
    }

    /// Returns the state as JSON, or an empty string before the first report.
    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// Replaces the state. Returns the change from the previous state, or `None` if the state
    /// should be reported whole: it is the first one, it is small, something was removed, or the
    /// change would not save half of its size.
    pub fn replace(&mut self, state: String) -> Option<String> {
        let previous = std::mem::replace(self, LatestState::new(state));
        if self.text.len() < SMALL_STATE_BYTES {
            return None;
        }
        let tree = self.tree.insert(Tree::parse(&self.text, 0));
        let previous = previous.into_tree();
        if !matches!((&previous, &*tree), (Tree::Object(_), Tree::Object(_))) {
            return None;
        }
        let change = previous.change_to(tree, false)?.to_string();
        (change.len() < self.text.len() / 2).then_some(change)
    }

    /// Merges a change, which must be a JSON object, into the state. Before the first report, the
    /// change becomes the state.
    pub fn apply(&mut self, change: &str) {
        let mut tree = std::mem::take(self).into_tree();
        tree.merge(Tree::parse(change, 0));
        self.text = tree.to_string();
        self.tree = Some(tree);
    }

    fn into_tree(self) -> Tree {
        self.tree.unwrap_or_else(|| Tree::parse(&self.text, 0))
    }
}

/// A JSON value in which only objects are parsed. Long lists stay text, so that they are cheap to
/// compare and extend.
#[derive(Clone, Debug, PartialEq)]
enum Tree {
    Object(BTreeMap<String, Tree>),
    /// The text between the brackets, without surrounding whitespace.
    List(String),
    Other(String),
}

impl Tree {
    fn parse(json: &str, depth: usize) -> Tree {
        if let Some(items) = json
            .strip_prefix('[')
            .and_then(|rest| rest.strip_suffix(']'))
        {
            return Tree::List(items.trim().to_owned());
        }
        if json.starts_with('{')
            && depth < MAX_DEPTH
            && let Ok(fields) = serde_json::from_str::<BTreeMap<String, &RawValue>>(json)
        {
            let parsed = fields
                .into_iter()
                .map(|(name, value)| (name, Tree::parse(value.get(), depth + 1)));
            return Tree::Object(parsed.collect());
        }
        Tree::Other(json.to_owned())
    }

    fn merge(&mut self, change: Tree) {
        match (self, change) {
            (Tree::Object(fields), Tree::Object(changes)) => {
                for (name, change) in changes {
                    match fields.get_mut(&name) {
                        Some(field) => field.merge(change),
                        None => _ = fields.insert(name, change),
                    }
                }
            }
            (Tree::List(items), Tree::List(appended)) => {
                if !items.is_empty() && !appended.is_empty() {
                    items.push(',');
                }
                items.push_str(&appended);
            }
            (old, new) => *old = new,
        }
    }

    /// Returns the change that turns this value into `new`, or `None` if there is no such change.
    fn change_to(&self, new: &Tree, is_set: bool) -> Option<Tree> {
        match (self, new) {
            (Tree::Object(old), Tree::Object(new)) => {
                if old.keys().any(|name| !new.contains_key(name)) {
                    return None;
                }
                let mut changes = BTreeMap::new();
                for (name, value) in new {
                    let change = match old.get(name) {
                        Some(old) if old == value => continue,
                        Some(old) => old.change_to(value, name == SET_FIELD)?,
                        None => value.clone(),
                    };
                    changes.insert(name.clone(), change);
                }
                Some(Tree::Object(changes))
            }
            (Tree::List(old), Tree::List(new)) => match appended_items(old, new) {
                Some(items) => Some(Tree::List(items.to_owned())),
                None if is_set => added_members(old, new).map(Tree::List),
                None => None,
            },
            // Other readers of the change would merge an object that is opaque here.
            (_, Tree::Other(text)) if text.starts_with('{') => None,
            _ => Some(new.clone()),
        }
    }
}

impl fmt::Display for Tree {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Tree::Object(fields) => {
                f.write_str("{")?;
                for (i, (name, value)) in fields.iter().enumerate() {
                    let separator = if i > 0 { "," } else { "" };
                    let name = serde_json::Value::from(name.as_str());
                    write!(f, "{separator}{name}:{value}")?;
                }
                f.write_str("}")
            }
            Tree::List(items) => write!(f, "[{items}]"),
            Tree::Other(text) => f.write_str(text),
        }
    }
}

/// Returns the items that follow `old` in `new`, or `None` if `new` does not begin with the items
/// of `old`.
fn appended_items<'a>(old: &str, new: &'a str) -> Option<&'a str> {
    if old.is_empty() {
        return Some(new);
    }
    let rest = new.strip_prefix(old)?.trim_start().strip_prefix(',')?;
    Some(rest.trim_start())
}

/// Returns the members of `new` that `old` lacks, or `None` if a member was removed.
#[expect(clippy::disallowed_types, reason = "the set is never iterated")]
fn added_members(old: &str, new: &str) -> Option<String> {
    let old_list = format!("[{old}]");
    let new_list = format!("[{new}]");
    let old = members(&old_list)?;
    let new = members(&new_list)?;
    // Sorted sets differ only near their ends.
    let common = old.iter().zip(&new).take_while(|(a, b)| a == b).count();
    let mut unmatched: std::collections::HashSet<&str> = old[common..].iter().copied().collect();
    let added: Vec<&str> = new[common..]
        .iter()
        .copied()
        .filter(|member| !unmatched.remove(member))
        .collect();
    (old.len() + added.len() == new.len()).then(|| added.join(","))
}

fn members(list: &str) -> Option<Vec<&str>> {
    let members: Vec<&RawValue> = serde_json::from_str(list).ok()?;
    Some(members.into_iter().map(RawValue::get).collect())
}
