//! The commands `eddy workloads`, `eddy services` and `eddy anomalies`, which print reference documentation.
//!
//! Each command takes the name of a topic as an optional argument. The `print_*` functions return the process's exit
//! code.

use anyhow::Result;

use super::console::print;
use super::usage_error;
use crate::report::anomalies;
use crate::service;
use crate::spec::own_program_name;
use crate::workload::Workloads;
use eddy_harness::names::unknown as unknown_name_message;

/// The documentation page for the built-in services.
const SERVICES_PAGE: &str = include_str!("../../docs/services.md");

/// The workloads of Fly.io's official challenges (Gossip Glomers), in the order of the challenges.
const CHALLENGE_WORKLOADS: [&str; 6] = [
    "echo",
    "unique-ids",
    "broadcast",
    "g-counter",
    "kafka",
    "txn-rw-register",
];

pub(super) fn print_anomalies(name: Option<&str>) -> Result<u8> {
    let text = anomalies::format_as_text(name);
    if text.is_empty() {
        let name = name.unwrap_or_default();
        let suggestion = match anomalies::similar_names(name)[..] {
            [] => ";".to_owned(),
            ref names => format!("; did you mean {}?", names.join(" or ")),
        };
        return Err(usage_error(format_args!(
            "there is no anomaly {name}{suggestion} `eddy anomalies` lists them all"
        )));
    }
    print(text.trim_end());
    Ok(0)
}

pub(super) fn print_workloads(name: Option<&str>, workloads: &Workloads) -> Result<u8> {
    let Some(name) = name else {
        for workload in workloads.iter() {
            print(&format!("{:<17}{}", workload.name(), workload.summary()));
        }
        print(&format!(
            "\n`{} workloads NAME` shows its messages and what its checker requires.\nThe official challenges, in \
             order: {}.",
            own_program_name(),
            CHALLENGE_WORKLOADS.join(", ")
        ));
        return Ok(0);
    };
    let workload = workloads.find(name).map_err(usage_error)?;
    print(workload.protocol().trim_end());
    if let Some(next) = next_steps(workload.name()) {
        print(&format!("\n## Next\n\n{next}"));
    }
    Ok(0)
}

/// Returns a paragraph that tells the user where to find this workload's solution and the next challenge. Returns
/// `None` if the workload is not an official challenge.
fn next_steps(workload: &str) -> Option<String> {
    let challenge_index = CHALLENGE_WORKLOADS
        .iter()
        .position(|name| *name == workload)?;
    let mut text = format!(
        "A solution, explained: `challenges/{workload}/README.md` in the repository of Eddy."
    );
    if let Some(next) = CHALLENGE_WORKLOADS.get(challenge_index + 1) {
        text += &format!(" The next challenge: `eddy workloads {next}`.");
    }
    Some(text)
}

pub(super) fn print_services(name: Option<&str>) -> Result<u8> {
    let Some(name) = name else {
        print(SERVICES_PAGE.trim_end());
        return Ok(0);
    };
    if !service::NAMES.contains(&name) {
        return Err(usage_error(unknown_name_message(
            "service",
            name,
            &service::NAMES,
        )));
    }
    print(service_documentation(name).trim_end());
    Ok(0)
}

/// Extracts one service's documentation from the services page. The result contains the service's row of the overview
/// table, and every section whose title mentions the service. Within those sections, the subsections about other
/// services are omitted.
fn service_documentation(name: &str) -> String {
    let mut text = format!("# {name}\n");
    let mut is_included = false;
    let mut is_parent_included = false;
    for line in SERVICES_PAGE.lines() {
        if let Some(title) = line.strip_prefix("## ") {
            is_included = title.contains(name);
            is_parent_included = is_included;
        } else if let Some(title) = line.strip_prefix("### ") {
            is_included = is_parent_included && title.starts_with(name);
        }
        if is_included || line.starts_with(&format!("| `{name}`")) {
            text += line;
            text.push('\n');
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_service_is_documented() {
        for name in service::NAMES {
            let text = service_documentation(name);
            assert!(text.lines().count() > 5, "{text}");
            assert!(text.contains("| request | reply |"), "{text}");
        }
        // This phrase occurs only in the subsection about `seq-kv`.
        assert!(service_documentation("seq-kv").contains("32 newest states"));
        assert!(!service_documentation("lin-kv").contains("32 newest states"));
    }
}
