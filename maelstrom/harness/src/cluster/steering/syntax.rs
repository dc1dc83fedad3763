//! Explains why a line of a schedule is not a command.

use serde::Deserialize;
use serde_json::{Map, Value as Json};

use super::Command;
use crate::tools::names;
use crate::tools::text::shortened;

/// An error quotes at most this much of the input, so that the example after it stays in view.
const QUOTE_CHARS_MAX: usize = 40;

const EXPECTED_LINE: &str = r#"expected one JSON object per line, such as {"at":1.5,"do":"heal"}"#;

/// Each command's name, and an example of all its fields.
const EXAMPLES: [(&str, &str); 19] = [
    ("request", r#","node":"n1","body":{"type":"read"}"#),
    ("kill", NODE),
    ("restart", NODE),
    ("pause", NODE),
    ("resume", NODE),
    ("cut", r#","groups":[["n0"],["n1","n2"]],"one_way":false"#),
    ("lose", r#","share":0.1"#),
    ("duplicate", r#","share":0.1"#),
    ("delay", r#","share":0.1,"up_to_ms":1000"#),
    ("heal", ""),
    ("hold", MESSAGE),
    ("drop", MESSAGE),
    ("deliver", MESSAGE),
    (
        "expect",
        r#","message":{"from":"n1","to":"n0","nth":3},"type":"read""#,
    ),
    ("pace", r#","pace":0.1"#),
    ("step", ""),
    ("traffic", r#","rate":50"#),
    ("back", r#","to":0.5"#),
    ("stop", ""),
];
const NODE: &str = r#","node":"n1""#;
const MESSAGE: &str = r#","message":{"from":"n1","to":"n0","nth":3}"#;

/// Parses a line that is neither empty nor a comment as a JSON object.
pub(super) fn parse_object(line: &str) -> Result<Map<String, Json>, String> {
    let text = line.trim();
    if text.starts_with('[') {
        return Err(format!(
            "a schedule is not a JSON array: {EXPECTED_LINE}, without brackets around the lines or commas between them"
        ));
    }
    let problem = match serde_json::from_str(text) {
        Ok(fields) => return Ok(fields),
        Err(_) if !text.starts_with('{') => format!("`{}` is not a JSON object", quote(text)),
        Err(error) if error.is_eof() => "the line ends before its object does".to_owned(),
        Err(error) => {
            // The parser counts bytes from 1, and does not see the indentation.
            let offset = line.len() - line.trim_start().len() + error.column();
            let before = line.char_indices().take_while(|(index, _)| *index < offset);
            let column = before.count();
            let rest = String::from_iter(line.trim_end().chars().skip(column.saturating_sub(1)));
            format!("unexpected `{}` in column {column}", quote(&rest))
        }
    };
    Err(format!("{problem}: {EXPECTED_LINE}"))
}

/// Converts the fields of a line, without `at`, to a command.
pub(super) fn parse_command(fields: Map<String, Json>) -> Result<Command, String> {
    let entry = Json::Object(fields);
    Command::deserialize(&entry).map_err(|_| explain(&entry))
}

fn explain(entry: &Json) -> String {
    let known_names = EXAMPLES.map(|(name, _)| name);
    let Some(name) = entry["do"].as_str() else {
        return format!(
            "\"do\" must name the command: expected one of {}",
            known_names.join(", ")
        );
    };
    let Some((_, fields)) = EXAMPLES.iter().find(|(known, _)| *known == name) else {
        return names::unknown(
            "command",
            &quote(name).escape_debug().to_string(),
            &known_names,
        );
    };
    let example = format!("\"do\":\"{name}\"{fields}");
    let problem = find_bad_field(entry, &format!("{{{example}}}"))
        .unwrap_or_else(|| "this is not a command".to_owned());
    format!("{problem}: expected a line such as {{\"at\":1.5,{example}}}")
}

/// Describes the first field of `entry` that would spoil the valid `example`, or else a missing field.
fn find_bad_field(entry: &Json, example: &str) -> Option<String> {
    let example: Map<String, Json> = serde_json::from_str(example).ok()?;
    let is_valid = |fields| Command::deserialize(Json::Object(fields)).is_ok();
    for (name, value) in entry.as_object()? {
        let mut changed = example.clone();
        let is_known = changed.insert(name.clone(), value.clone()).is_some();
        if !is_valid(changed) {
            return Some(if is_known {
                format!("{name:?} cannot be {}", quote(&value.to_string()))
            } else {
                format!("this command has no field {:?}", quote(name))
            });
        }
    }
    let missing = example.keys().find(|name| {
        let mut changed = example.clone();
        changed.remove(*name);
        entry.get(name).is_none() && !is_valid(changed)
    })?;
    Some(format!("{missing:?} is missing"))
}

fn quote(text: &str) -> String {
    shortened(text, QUOTE_CHARS_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_has_a_valid_example() {
        for (name, fields) in EXAMPLES {
            let example = format!("{{\"do\":\"{name}\"{fields}}}");
            parse_command(parse_object(&example).unwrap()).unwrap();
        }
        // This error is the only list of the commands that serde offers.
        let error = serde_json::from_str::<Command>(r#"{"do":"?"}"#).unwrap_err();
        let error = error.to_string();
        let names = Vec::from_iter(error.split('`').skip(3).step_by(2));
        assert_eq!(names, EXAMPLES.map(|(name, _)| name));
    }
}
