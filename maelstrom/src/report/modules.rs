//! The scripts of pages as modules.
//!
//! A page must work as a single file, where browsers load no modules from other files. So a page holds
//! the modules that it needs as an import map, and the sources import each other by relative paths as
//! they would on any site.

use std::collections::BTreeMap;

use maud::{Markup, PreEscaped, html};
use serde_json::Value as Json;

use eddy_bench::recording::base64;

/// A module: the name of its file, and its source. Names are unique on a page.
pub(crate) type Module = (&'static str, &'static str);

/// The modules that every page can import: the cluster as a picture, and what its nodes know.
const SHARED: [Module; 20] = files! {
    "assets/cluster": "board.js" "cluster.js" "dom.js" "election.js" "grid.js" "layout.js" "names.js" "order.js" "pointer.js" "recording.js"
        "routes.js" "sides.js" "spots.js" "states.js" "takeover.js" "traffic.js";
    "assets/knowledge": "answers.js" "knowledge.js" "tokens.js" "values.js";
};

/// The style sheet of the cluster as a picture.
pub(crate) const CLUSTER_STYLE: &str = include_str!("assets/cluster/cluster.css");

/// What every page with modules contains, and no page of the versions before them.
pub(super) const MARK: &str = "<script type=\"importmap\">";

/// Returns the elements that run a module with everything that it imports. A page has them once, at
/// its end. `own` are modules beside the shared ones.
pub(crate) fn run(entry: &str, own: &[Module]) -> Markup {
    let known: BTreeMap<&str, &str> = SHARED.iter().chain(own).copied().collect();
    let mut needed = vec![entry];
    let mut imports = String::new();
    let mut next = 0;
    while let Some(&name) = needed.get(next) {
        next += 1;
        let source = known.get(name).copied();
        let source = source.unwrap_or_else(|| panic!("there is no module {name}"));
        let (mapped, imported) = with_mapped_imports(source);
        for name in imported {
            if !needed.contains(&name) {
                needed.push(name);
            }
        }
        // The name under which errors and debuggers show the module.
        let text = format!("{mapped}\n//# sourceURL=eddy/{name}\n");
        let comma = if imports.is_empty() { "" } else { "," };
        let code = base64(text.as_bytes());
        imports +=
            &format!("{comma}\"eddy/{name}\":\"data:text/javascript;charset=utf-8;base64,{code}\"");
    }
    html! {
        script type="importmap" { (PreEscaped(format!("{{\"imports\":{{{imports}}}}}"))) }
        script type="module" { (PreEscaped(format!("import 'eddy/{entry}';"))) }
    }
}

/// Returns the element with which a page holds data for its modules.
pub(crate) fn data(id: &str, data: &Json) -> Markup {
    // Angle brackets would end the element.
    let data = data.to_string().replace('<', "\\u003c");
    html! { script id=(id) type="application/json" { (PreEscaped(data)) } }
}

/// Replaces relative paths of imports by the names of the import map, which modules without an address
/// can import. Returns also the names of the imported files.
fn with_mapped_imports(source: &str) -> (String, Vec<&str>) {
    let mut parts = source.split(" from '.");
    let mut text = parts.next().unwrap_or_default().to_owned();
    let mut imported = Vec::new();
    for part in parts {
        let (path, rest) = part.split_once('\'').expect("the path of an import ends");
        let name = path.rsplit('/').next().unwrap_or(path);
        imported.push(name);
        text += &format!(" from 'eddy/{name}'{rest}");
    }
    (text, imported)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn page_holds_the_modules_that_its_entry_needs_once() {
        let own = [
            (
                "a.js",
                "import { b } from './b.js';\nimport { c } from '../x/c.js';",
            ),
            ("b.js", "import { c } from './c.js';\nexport const b = c;"),
            ("c.js", "export const c = 1;"),
            ("unused.js", "export const d = 1;"),
        ];
        let text = run("a.js", &own).into_string();
        let count = |name: &str| text.matches(&format!("\"eddy/{name}\":")).count();
        assert_eq!([count("a.js"), count("b.js"), count("c.js")], [1, 1, 1]);
        assert_eq!(count("unused.js"), 0);
        assert!(text.contains("import 'eddy/a.js';"), "{text}");
        let (mapped, _) = with_mapped_imports(own[0].1);
        assert_eq!(
            mapped,
            "import { b } from 'eddy/b.js';\nimport { c } from 'eddy/c.js';"
        );
    }
}
