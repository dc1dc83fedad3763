//! Generates the commands for readers who have only Cargo and Maelstrom, from `suites.toml`.

use crate::suites::{Suite, lesson_suites, suites};

const START: &str = "\
Cargo and [Maelstrom](../../docs/running.md#on-your-own-maelstrom) are enough. The project depends on a runtime in the directory beside it. That is
`../glomers` for a clone of this repository, or `../my-runtime` if you have [built your own](../../examples/runtime/README.md).
If you keep the project of an earlier lesson, step 1 replaces its node.

```sh
cargo new --lib my-node && cd my-node
cargo add serde --features derive
cargo add glomers --path ../glomers
echo 'fn main() -> std::process::ExitCode { glomers::run(my_node::MyNode::new) }' > src/main.rs
```

Where a step runs `eddy test`, run the command below that has the same name. Append the step's other options, except `--seeds`. If an option appears twice,
the last one counts. Skip a test whose comment says \"needs Eddy\".
";

/// Returns the README's two commands.
pub fn short_way() -> String {
    let Suite { bin, options, .. } = suites()
        .into_iter()
        .find(|suite| suite.name == "broadcast-3d")
        .unwrap();
    format!(
        "```sh\ncargo build -p {bin}\nmaelstrom test --bin target/debug/{bin} {options} -- --strategy simple\n```\n"
    )
}

/// Returns a block with the command of each part of a challenge.
pub fn commands(challenge: &str) -> String {
    let mut block = "```sh\n".to_owned();
    for suite in lesson_suites(challenge) {
        let name = suite.challenge.unwrap_or(suite.name);
        block += &format!(
            "# {name}\nmaelstrom test --bin target/debug/my-node {}\n",
            suite.options
        );
    }
    block + "```\n"
}

/// Returns the text of a lesson's section "Without Eddy".
pub fn without_eddy(challenge: &str) -> String {
    let latencies = if ["broadcast", "g-set"].contains(&challenge) {
        "Under `:workload`, `:stable-latencies` has the median at `0.5` and the maximum at `1`, in milliseconds. Maelstrom enforces no\nlimit on these metrics. With partitions, latencies of many seconds and `:stale` values are normal, but `:lost` values are a failure."
    } else {
        "The latencies are plotted in `store/latest/latency-quantiles.png`."
    };
    format!(
        "{START}\n{}\n\
         A valid run ends with \"Everything looks good!\". Maelstrom has no seeds, so a broken step can pass by luck. Its results are also in\n\
         `store/latest/results.edn`. There, msgs/op is `:msgs-per-op` under `:net` and `:servers`.\n{latencies}\n",
        commands(challenge)
    )
}
