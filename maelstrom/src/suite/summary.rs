//! The last line of `eddy suite`.

use super::{Bench, Row};

/// Returns the outcome of all suites in one line.
pub fn summary(rows: &[Row]) -> String {
    let (skipped, ran): (Vec<&Row>, Vec<&Row>) = rows.iter().partition(|row| row.skipped.is_some());
    let unmet: Vec<&Row> = ran.iter().copied().filter(|row| !row.is_met()).collect();
    let mut line = format!("{} of {} met", ran.len() - unmet.len(), ran.len());
    if let Some(first) = rows.first()
        && rows.iter().all(|row| row.bench == first.bench)
    {
        line += &format!(" {}", first.bench.phrase());
    }
    if !skipped.is_empty() {
        line += &format!(", {} skipped", skipped.len());
    }
    if unmet.is_empty() {
        if ran.iter().any(|row| row.suite.are_goals_waived) {
            line += ". Only the verdict and Fly.io's limits count for this program";
        }
        return line + ".";
    }
    let count = |is_counted: fn(&Row) -> bool| unmet.iter().filter(|row| is_counted(row)).count();
    let reasons = [
        (count(|row| !row.is_valid()), "not valid"),
        (
            count(|row| row.is_valid() && !row.misses_only_goals()),
            "missed Fly.io's limits",
        ),
        (count(Row::misses_only_goals), "missed only our goal"),
    ];
    let reasons: Vec<String> = reasons
        .iter()
        .filter(|(count, _)| *count > 0)
        .map(|(count, reason)| format!("{count} {reason}"))
        .collect();
    format!("{line}; {}{}.", reasons.join(", "), timing_remark(&unmet))
}

/// Goals leave little slack, and a real-time run whose messages are late needs more of them. Returns a remark about
/// that if it can explain every miss.
fn timing_remark(unmet: &[&Row]) -> String {
    let is_timing = |row: &&Row| row.misses_only_goals() && row.bench != Bench::Simulated;
    if !unmet.iter().all(is_timing) {
        return String::new();
    }
    let busiest = unmet
        .iter()
        .flat_map(|row| &row.runs)
        .filter_map(|run| run.load)
        .filter(|load| load.is_busy())
        .max_by(|a, b| a.average.total_cmp(&b.average));
    busiest.map_or_else(String::new, |load| {
        format!(", and the machine was busy ({load})")
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::suite::{Load, Trial};

    fn under_load(msgs_per_op: f64, average: f64) -> Row {
        let mut row = Row::example_3d(&[msgs_per_op]);
        row.bench = Bench::Maelstrom;
        row.runs[0].load = Some(Load { average, cores: 2 });
        row
    }

    #[test]
    fn busy_machine_is_mentioned_only_if_nothing_but_a_goal_was_missed() {
        assert_eq!(
            summary(&[under_load(1.06, 4.0), under_load(1.37, 4.0)]),
            "1 of 2 met on Maelstrom; 1 missed only our goal, and the machine was busy (load 4.0 on 2 cores)."
        );
        assert_eq!(
            summary(&[under_load(1.37, 0.3)]),
            "0 of 1 met on Maelstrom; 1 missed only our goal."
        );
        assert_eq!(
            summary(&[under_load(31.0, 4.0)]),
            "0 of 1 met on Maelstrom; 1 missed Fly.io's limits."
        );
    }

    #[test]
    fn aborted_and_skipped_suites_are_counted_separately() {
        let mut aborted = Row::example_3d(&[]);
        aborted.runs.push(Trial::of(Err("n1 exited".to_owned())));
        let mut skipped = Row::example_3d(&[]);
        skipped.bench = Bench::Maelstrom;
        skipped.skipped = Some("Maelstrom has no kill".to_owned());
        assert_eq!(
            summary(&[aborted, skipped]),
            "0 of 1 met, 1 skipped; 1 not valid."
        );
    }
}
