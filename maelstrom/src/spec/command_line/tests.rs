//! Tests the conversion between a `TestConfig` and an `eddy test` command line.

use std::collections::BTreeMap;

use proptest::option::of as maybe;
use proptest::prelude::*;
use proptest::sample::{select, subsequence};
use test_support::seeds::property_cases;

use super::*;
use crate::Workbench;
use crate::spec::{RunPlan, Seeds, TestArgs};

fn parse(line: &str) -> TestConfig {
    let words = shlex::split(line).unwrap().into_iter().map(Into::into);
    let args = TestArgs::parse(words, &Workbench::new());
    args.unwrap_or_else(|error| panic!("{line}: {error}"))
        .into_parts()
        .0
}

/// Generates arguments that a shell or an option parser could misinterpret.
fn tricky_argument() -> impl Strategy<Value = String> {
    prop_oneof![
        "[-a-z0-9'\"$=*é]([-a-z '\"$=]{0,4}[a-z])?",
        select(&["true", "--", "--rate", "5", "3c"][..]).prop_map(str::to_owned),
    ]
}

fn workload_options() -> impl Strategy<Value = BTreeMap<String, String>> {
    let options = vec![
        ("topology", "tree4"),
        ("key-count", "3"),
        ("allow-split-brain", "true"),
        ("consistency-models", "read-committed , serializable"),
    ];
    subsequence(options, 0..=4).prop_map(|options| {
        let to_owned_pair = |(name, value): (&str, &str)| (name.to_owned(), value.to_owned());
        options.into_iter().map(to_owned_pair).collect()
    })
}

prop_compose! {
    fn workload_and_cluster_config()(
        workload in maybe(select(&["echo", "broadcast", "txn-list-append", "leader-election"][..])),
        rate in maybe(0.0..1000.0),
        time_limit in maybe(1..100u64),
        concurrency in maybe((1..30usize, any::<bool>())),
        availability in maybe(prop_oneof![Just(Availability::Total), (0.0..1.0).prop_map(Availability::Fraction)]),
        node_count in maybe(1..7u64),
        node in subsequence(vec!["5".to_owned(), "-a".to_owned(), "n0".to_owned()], 0..=3),
        nodes in maybe(Just("n1,n2".to_owned())),
        lww_kv in maybe(select(&["upstream", "merging"][..])),
        workload_options in workload_options(),
    ) -> TestConfig {
        TestConfig {
            workload: workload.map(str::to_owned),
            concurrency: concurrency.map(|(count, per_node)| Concurrency { count, per_node }),
            lww_kv: lww_kv.map(str::to_owned),
            rate, time_limit, availability, node_count, node, nodes, workload_options,
            ..TestConfig::default()
        }
    }
}

prop_compose! {
    fn fault_and_seed_config()(
        latency in maybe(0..200u64),
        latency_dist in maybe(select(&[Distribution::Constant, Distribution::Exponential][..])),
        nemesis in maybe(subsequence(vec!["partition".to_owned(), "kill".to_owned()], 0..=2)),
        [nemesis_interval, init_timeout] in prop::array::uniform2(maybe((1..20_000_000_000u64).prop_map(Duration::from_nanos))),
        [simulate, swarm, preempt, deny_warnings, log_net_send, log_net_recv, log_stderr] in any::<[bool; 7]>(),
        seed in maybe(any::<u64>()),
        repetition_mode in 0..5,
    ) -> TestConfig {
        // `--seeds`, `--test-count` and `--shrunk` are mutually exclusive, so `repetition_mode` selects at most one of
        // them. Modes 1 and 2 use `--seeds`, mode 3 uses `--test-count`, and mode 4 uses `--shrunk`.
        let seeds = [(1, Seeds::Count(3)), (2, Seeds::Range(4..=9))].into_iter().find(|choice| choice.0 == repetition_mode);
        TestConfig {
            seeds: seeds.map(|choice| choice.1),
            test_count: (repetition_mode == 3).then_some(2),
            shrunk: (repetition_mode == 4 && seed.is_some()).then(|| "0,o1-3".parse().unwrap()),
            latency, latency_dist, nemesis, nemesis_interval, init_timeout, seed,
            simulate, swarm, preempt, deny_warnings, log_net_send, log_net_recv, log_stderr,
            ..TestConfig::default()
        }
    }
}

prop_compose! {
    fn config()(
        cluster_config in workload_and_cluster_config(),
        fault_config in fault_and_seed_config(),
        bin in tricky_argument(),
        label in maybe(tricky_argument()),
        node_args in prop::collection::vec(tricky_argument(), 0..3),
    ) -> TestConfig {
        TestConfig { bin: Some(bin.into()), label, node_args, ..cluster_config.layered_over(fault_config) }
    }
}

proptest! {
    #![proptest_config(property_cases(128))]

    #[test]
    fn config_round_trips_through_command_line(config in config(), file in maybe(tricky_argument())) {
        let config = TestConfig {
            nodes_file: file.clone().map(Into::into),
            schedule: if config.swarm { None } else { file.map(Into::into) },
            ..config
        };
        prop_assert_eq!(parse(&config.to_shell()), config);
    }

    #[test]
    fn layering_configs_is_equivalent_to_appending_options(base in config(), overrides in config()) {
        let without_seeds_and_node_args = |config| TestConfig { seeds: None, node_args: Vec::new(), ..config };
        let base = without_seeds_and_node_args(base);
        let overrides = without_seeds_and_node_args(overrides);
        let appended = format!("{} {}", base.to_shell(), overrides.to_shell());
        prop_assert_eq!(overrides.layered_over(base), parse(&appended));
    }

    #[test]
    fn replay_command_resolves_to_the_same_run(config in config()) {
        let workbench = Workbench::new();
        let spec = config.resolve(&workbench);
        prop_assume!(spec.is_ok());
        let spec = spec.unwrap();
        let command = command_line(&spec, Seed(7));
        // Remove `--bench eddy`. That option selects the test harness, and is not part of `TestConfig`.
        let options = command.split_once(" test ").unwrap().1.trim_start_matches("--bench eddy ");
        let reparsed = parse(options).resolve(&workbench).unwrap();
        let describe_run = |spec: &TestSpec| {
            let TestConfig { bin, node_args, label, init_timeout, swarm, preempt, shrunk, .. } = &spec.config;
            let run = RunPlan::new(spec, Seed(7)).unwrap();
            format!(
                "{:?}",
                (
                    (bin, node_args, label, init_timeout, swarm, preempt, shrunk),
                    (spec.config.is_simulated(), spec.config.services(), spec.conditions()),
                    (run.fault_names(), run.settings, run.latency),
                )
            )
        };
        prop_assert_eq!(reparsed.config.seed, Some(7));
        prop_assert_eq!(describe_run(&reparsed), describe_run(&spec), "{}", command);
    }
}

#[test]
fn replay_command_omits_defaults() {
    let line = "--rate 5 --bin b -w lin-kv --concurrency 2n --latency 0 --nemesis '' --nodes n0,n1 --log-stderr";
    let spec = parse(line).resolve(&Workbench::new()).unwrap();
    let expected = "eddy test -w lin-kv --bin b --node-count 2";
    assert_eq!(command_line_without_seed(&spec), expected);
}

#[test]
fn display_name_is_eddy_or_the_custom_binary_path() {
    for (path, expected) in [
        ("target/debug/bank", "target/debug/bank"),
        ("/usr/bin/eddy", "eddy"),
        ("eddy", "eddy"),
        ("target/release/eddy", "target/release/eddy"),
        ("./my bank", "'./my bank'"),
        ("", "eddy"),
    ] {
        assert_eq!(display_name_for(path), expected);
    }
}
