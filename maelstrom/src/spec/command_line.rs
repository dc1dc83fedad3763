//! The command that performs a run again.

use std::path::Path;

use super::TestSpec;
use crate::check::Availability;
use crate::net::Distribution;
use crate::seed::Seed;
use crate::simulation::Reduction;

/// Returns the command line of a single run of `spec` from `seed`, for a shell. Options with their
/// default are left out.
pub fn command_line(spec: &TestSpec, seed: Seed) -> String {
    command_line_of(&this_program(), spec, Some(seed))
}

/// Returns the same command line without a seed. It is the same on every machine that runs the test.
pub fn command_line_without_seed(spec: &TestSpec) -> String {
    command_line_of("eddy", spec, None)
}

/// Returns how a command names this program: `eddy`, or the path of a workbench with workloads that eddy does not
/// know.
pub fn this_program() -> String {
    let program = std::env::args().next();
    program_called(&program.unwrap_or_default())
}

fn program_called(path: &str) -> String {
    match Path::new(path).file_name() {
        Some(name) if name != "eddy" => quoted(path),
        // Somewhere on the PATH, as in all that eddy prints.
        _ => "eddy".to_owned(),
    }
}

fn command_line_of(program: &str, spec: &TestSpec, seed: Option<Seed>) -> String {
    let (options, settings) = (&spec.options, &spec.settings);
    // Returns the value, unless it is the default.
    fn unless<T: PartialEq + ToString>(default: T, value: T) -> Option<String> {
        (value != default).then(|| value.to_string())
    }
    let count = settings.nodes.len();
    let nodes = if are_numbered(&settings.nodes, 1) && count == 5 {
        ("--nodes", None)
    } else if are_numbered(&settings.nodes, 0) {
        ("--node-count", Some(count.to_string()))
    } else {
        // A single number after --nodes would be taken for a count.
        let name = if count == 1 { "--node" } else { "--nodes" };
        (name, Some(settings.nodes.join(",")))
    };
    let schedule = options.schedule.as_ref();
    let schedule = schedule.map(|path| path.display().to_string());
    let availability = options.availability.map(|availability| match availability {
        Availability::Total => "total".to_owned(),
        Availability::Fraction(fraction) => fraction.to_string(),
    });
    let concurrency = spec.workload.default_concurrency(count);
    let shape = unless(Distribution::Constant, options.latency_dist);
    let simulation = &options.simulation;
    // In a swarm, an empty list means no faults and a missing one means all.
    let is_listed =
        |list: &String| !list.is_empty() || simulation.swarm && options.nemesis.is_some();
    let faults = Some(options.faults().join(",")).filter(is_listed);
    let interval = unless(
        super::DEFAULT_NEMESIS_INTERVAL.as_secs_f64(),
        options.nemesis_interval.as_secs_f64(),
    );
    let init_timeout = options.init_timeout.map(|timeout| timeout.as_secs_f64());
    let mut words = vec![program.to_owned(), "test".to_owned()];
    words.extend(options.is_simulated().then(|| "--simulate".to_owned()));
    words.extend(simulation.swarm.then(|| "--swarm".to_owned()));
    words.extend(simulation.preempt.then(|| "--preempt".to_owned()));
    let mut add = |(name, value): (&str, Option<String>)| match value {
        // As a word of its own, this value would be taken for an option.
        Some(value) if value.starts_with('-') => words.push(format!("{name}={}", quoted(&value))),
        Some(value) => words.extend([name.to_owned(), quoted(&value)]),
        None => {}
    };
    let common = [
        ("-w", Some(spec.workload.name().to_owned())),
        ("--bin", Some(options.program().display().to_string())),
        nodes,
        ("--concurrency", unless(concurrency, settings.concurrency)),
        ("--time-limit", unless(60, options.time_limit)),
        ("--rate", unless(5.0, options.rate)),
        ("--latency", unless(0, options.latency)),
        ("--latency-dist", shape),
        ("--nemesis", faults),
        ("--schedule", schedule),
        ("--lww-kv", unless("upstream", &options.lww_kv)),
        ("--nemesis-interval", interval),
        ("--availability", availability),
        ("--init-timeout", init_timeout.map(|it| it.to_string())),
    ];
    common.into_iter().for_each(&mut add);
    for option in spec.workload.options() {
        let value = unless(&*option.default, settings.options.text(&option.name));
        add((&format!("--{}", option.name), value));
    }
    add(("--label", options.label.clone()));
    add(("--seed", seed.as_ref().map(Seed::to_string)));
    add((
        "--shrunk",
        simulation.shrunk.as_ref().map(Reduction::to_string),
    ));
    if !options.node_args.is_empty() {
        words.push("--".to_owned());
        words.extend(options.node_args.iter().map(|argument| quoted(argument)));
    }
    words.join(" ")
}

/// Whether the nodes are named `n<first>`, `n<first + 1>`, ….
fn are_numbered(nodes: &[String], first: usize) -> bool {
    let mut numbered = nodes.iter().enumerate();
    numbered.all(|(i, node)| *node == format!("n{}", first + i))
}

/// Returns a word quoted for a shell, where that is needed.
pub fn quoted(word: &str) -> String {
    let plain = |c: char| c.is_ascii_alphanumeric() || "-_./,:=+@%".contains(c);
    if !word.is_empty() && word.chars().all(plain) {
        word.to_owned()
    } else {
        format!("'{}'", word.replace('\'', r"'\''"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Workbench;
    use crate::spec::TestOptions;

    /// Returns the spec of a command line such as `test -w echo`.
    fn spec<'a>(words: impl IntoIterator<Item = &'a str>) -> TestSpec {
        let arguments = words.into_iter().skip(1).map(Into::into);
        TestSpec::parse(arguments, &Workbench::new()).unwrap()
    }

    #[test]
    fn printed_command_performs_the_same_run() {
        for line in [
            "test -w echo --bin ./echo",
            "test -w broadcast --bin b --node-count 25 --time-limit 20 --rate 100 --latency 100",
            "test --bin b -w echo --nodes a,b --concurrency 4n --latency 5 --latency-dist uniform",
            "test --bin b -w echo --nemesis partition,kill --nemesis-interval 1/2 --availability 1/2",
            "test --bin b -w echo --nemesis partition,kill --nemesis-interval 0.5 --availability total",
            "test --bin b -w txn-list-append --key-count 3 --max-txn-length 2 --max-writes-per-key 9",
            "test --bin b -w broadcast --topology tree4",
            "test --bin b -w echo --label=-Ann --init-timeout 30",
            "test --bin b -w echo --swarm --nemesis loss --seed 7 --shrunk 0,n2,o1-3",
            "test --bin b -w echo --preempt",
            "test --bin b -w echo --rate 2.5 -- --profile swift",
        ] {
            let line = line.replace("--availability 1/2", "--availability 0.5");
            let given = spec(line.split(' '));
            let command = command_line(&given, Seed(7));
            let again = spec(command.split(' ').skip(1));
            assert_eq!(again.options.seed, Some(7), "{command}");
            let facts = |spec: &TestSpec| {
                let TestOptions {
                    node_args,
                    bin,
                    label,
                    simulation,
                    ..
                } = &spec.options;
                let varied = (
                    simulation.swarm,
                    simulation.preempt,
                    &simulation.shrunk,
                    spec.options.is_simulated(),
                );
                let (conditions, nodes) = (spec.conditions(), &spec.settings.nodes);
                let timeout = spec.options.init_timeout;
                format!(
                    "{conditions:?} {nodes:?} {timeout:?} {node_args:?} {bin:?} {label:?} {varied:?}"
                )
            };
            assert_eq!(facts(&again), facts(&given), "{command}");
        }
    }

    #[test]
    fn command_begins_with_the_program_that_was_started() {
        let spec = spec("test --bin b -w echo".split(' '));
        for (program, first) in [
            ("target/debug/bank", "target/debug/bank test -w echo"),
            ("/usr/bin/eddy", "eddy test -w echo"),
            ("./my bank", "'./my bank' test -w echo"),
            ("", "eddy test -w echo"),
        ] {
            let command = command_line_of(&program_called(program), &spec, None);
            assert!(command.starts_with(first), "{command}");
        }
    }

    #[test]
    fn words_with_special_characters_are_quoted() {
        assert_eq!(quoted("a b"), "'a b'");
        assert_eq!(quoted("it's"), r"'it'\''s'");
        assert_eq!(quoted(""), "''");
        assert_eq!(quoted("./node"), "./node");
        let mut spec = spec("test --bin b -w txn-list-append".split(' '));
        spec.settings.options.set("consistency-models", "a , b");
        let command = command_line(&spec, Seed(1));
        assert!(
            command.contains("--consistency-models 'a , b'"),
            "{command}"
        );
    }
}
