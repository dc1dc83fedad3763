//! Derives safe file names from node names.

use std::collections::BTreeMap;
use std::fmt::Write;

/// An encoded node name is truncated to this many bytes. The limit leaves room for a hash and an extension within the
/// 255 bytes that file systems allow.
const MAX_BYTES: usize = 200;

/// Returns a file name for each node. Node names may be any text. A file name never refers to anything outside its
/// directory. Different node names give different file names, even on case-insensitive file systems.
///
/// ASCII letters, digits, `-` and `_` are kept, and so is any dot except a leading dot. All other bytes are
/// percent-encoded. For example, `../x` becomes `%2E.%2Fx`. If two names differ only in case, their capital letters are
/// encoded too, so `n1` and `N1` become `n1` and `%4E1`. A name that is too long is truncated, and a hash of the whole
/// name is appended.
pub fn file_names(names: &[String]) -> Vec<String> {
    let mut counts_ignoring_case: BTreeMap<String, usize> = BTreeMap::new();
    for name in names {
        *counts_ignoring_case
            .entry(name.to_ascii_lowercase())
            .or_default() += 1;
    }
    names
        .iter()
        .map(|name| file_name(name, counts_ignoring_case[&name.to_ascii_lowercase()] == 1))
        .collect()
}

/// Encodes one node name. If `keeps_uppercase` is false, capital letters are percent-encoded too.
fn file_name(name: &str, keeps_uppercase: bool) -> String {
    let mut file_name = String::with_capacity(name.len());
    for (position, byte) in name.bytes().enumerate() {
        let is_kept_letter =
            byte.is_ascii_lowercase() || (keeps_uppercase && byte.is_ascii_uppercase());
        let is_safe = is_kept_letter || byte.is_ascii_digit() || matches!(byte, b'-' | b'_');
        if is_safe || (byte == b'.' && position > 0) {
            file_name.push(char::from(byte));
        } else {
            write!(file_name, "%{byte:02X}").expect("writing to a string cannot fail");
        }
    }
    if file_name.is_empty() {
        return "%".to_owned();
    }
    if file_name.len() > MAX_BYTES {
        let hash = crate::tools::seed::Seed(0).derive(name);
        file_name.truncate(MAX_BYTES);
        write!(file_name, "%{:016x}", hash.0).expect("writing to a string cannot fail");
    }
    file_name
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::path::{Component, Path};

    use super::*;

    fn file_names_of(names: &[&str]) -> Vec<String> {
        file_names(
            &names
                .iter()
                .map(|&name| name.to_owned())
                .collect::<Vec<_>>(),
        )
    }

    #[test]
    fn only_unsafe_bytes_are_encoded() {
        assert_eq!(
            file_names_of(&["n1", "N2", "../x"]),
            ["n1", "N2", "%2E.%2Fx"]
        );
    }

    #[test]
    fn names_that_differ_only_in_case_get_distinct_file_names() {
        assert_eq!(file_names_of(&["n1", "N1", "N2"]), ["n1", "%4E1", "N2"]);
        assert_eq!(file_names_of(&["Ab", "aB"]), ["%41b", "a%42"]);
    }

    #[test]
    fn any_name_becomes_one_distinct_path_component() {
        let long_name = "x".repeat(300);
        let longer_name = format!("{long_name}y");
        let names = [
            "n1",
            "N1",
            "",
            ".",
            "..",
            "../x",
            "a/b",
            "/etc",
            "a\0b",
            "%2E",
            "é",
            "a b",
            "a:b",
            &long_name,
            &longer_name,
        ];
        let mut seen = BTreeSet::new();
        for (name, file_name) in names.iter().zip(file_names_of(&names)) {
            let components: Vec<_> = Path::new(&file_name).components().collect();
            assert!(
                matches!(components[..], [Component::Normal(_)]),
                "{name:?} becomes {file_name:?}"
            );
            assert!(file_name.len() < 250 && file_name.is_ascii());
            assert!(
                seen.insert(file_name.to_ascii_lowercase()),
                "{name:?} is not distinct"
            );
        }
    }
}
