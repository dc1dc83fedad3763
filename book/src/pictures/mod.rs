//! Generates the pictures, metrics, code excerpts and output in a lesson from the source files and from seeded runs.
//!
//! A lesson is a challenge's README. It presents a sequence of node implementations, called *steps*. The lesson defines
//! its runs in `lesson.toml`, next to the README. Each run is a *scenario* (a cluster, a load and a schedule of timed
//! commands) with a default step:
//!
//! ```toml
//! [[run]]
//! # `make lesson-broadcast RUN=flood` replays the run. The name defaults to the step's name.
//! name = "flood"
//! step = "flood"
//! # The expected verdict, and a step that passes in the same scenario. A test checks both.
//! expect = "invalid"
//! fixed-by = "retry"
//! nodes = 5
//! rate = 10
//! latency-ms = 100
//! seconds = 20
//! commands = '''
//! {"at": 5, "do": "cut", "groups": [["n0", "n1"], ["n2", "n3", "n4"]]}
//! {"at": 10, "do": "heal"}
//! '''
//! # README sentences that quote metrics, with metric names in braces. `{~msgs/op}` rounds to one decimal place.
//! says = ["lose {lost-count} of {attempt-count} values"]
//! # Strings that the replay must print, in this order, such as the responses that the README quotes.
//! prints = ["heal"]
//! # The default is "maelstrom", the network of the official tests. A command that drops or holds one message needs
//! # "independent", and the README must then contain the words "delivered independently".
//! network = "maelstrom"
//!
//! # The expected result of another step in the same scenario, which `STEP=tree` selects. This table also accepts
//! # `says` and `prints`.
//! [[run.variant]]
//! step = "tree"
//! expect = "invalid"
//!
//! [run.picture]
//! file = "flood.svg"
//! title = "A value stays on its side of a partition"
//! # Trace the first value that a client sends to this node at or after this time, in seconds.
//! follow = { node = "n1", from = 6 }
//! lanes = ["n0", "n1", "n2"]
//! until-ms = 400
//! ```
//!
//! Instead of following one value, a picture can show all messages in a short interval. The schedule then usually
//! contains the client requests:
//!
//! ```toml
//! commands = '''
//! {"at": 5, "do": "request", "node": "n0", "body": {"type": "send", "key": "a", "msg": 1}}
//! '''
//!
//! [run.exchange]
//! file = "send.svg"
//! title = "A node appends a message to a log in lin-kv"
//! lanes = ["n0", "lin-kv"]
//! from = 5
//! until-ms = 50
//! texts = [["write", "write {/value}"], ["write_ok", "done"]]
//! ```
//!
//! A run can also replay a minimized (shrunk) attack in which the adversary, an adaptive nemesis, causes a committed
//! log entry to be overwritten. The times and captions in the picture are derived from the run:
//!
//! ```toml
//! rate = 0
//! faults = ["adversary"]
//! # If the next two lines are missing or no longer produce an overwrite, the test searches for a new attack, fails,
//! # and prints replacement lines.
//! seed = 7
//! shrunk = "0,a0.32.43.64"
//!
//! [run.overwrite]
//! file = "overwritten.svg"
//! title = "A later leader overwrites a committed entry"
//! ```
//!
//! Each `[[step]]` table names the step's README heading and the run that demonstrates the step. The book replays that
//! run when a reader selects the step. The site build fails if the heading or the run does not exist:
//!
//! ```toml
//! [[step]]
//! name = "flood"
//! # Optional: a step that appears only in an exercise has no heading.
//! heading = "1. Flood"
//! run = "flood"
//! # Optional: what to look for, if the verdict does not show it.
//! note = "Watch n2."
//! ```
//!
//! The README's code and output are generated, too. The info string of a fenced block determines its content:
//!
//! | info string | content |
//! |---|---|
//! | `rust src/node.rs learn Node::handle` | The named items of the file, with their doc comments. |
//! | `console` | A command such as `$ make lesson-broadcast RUN=flood`, followed by the end of its output: the adversary's moves, the verdict and the explanation. |
//! | `console all` | The same, with the whole output. |
//! | `rust` | A handwritten excerpt that must occur in the challenge's sources. `// …` marks a gap. |
//! | `json` | Handwritten messages that must be valid JSON. |
//!
//! `make pictures` draws the pictures, and writes the metrics, code and output into the README. A test fails if any
//! generated content is out of date, if a claim (an expected verdict or output) is false, or if the README has a
//! `make lesson-NAME` command without a claim.
//!
//! Module `spec` parses `lesson.toml`, and module `lesson` checks its claims. Modules `metrics`, `blocks` and `items`
//! fill in the README, and module `replay` prints a run. Module `state` parses the states that nodes report, module
//! `overwrite` finds an overwritten entry in those states, and module `attack` searches for a run with such an entry.
//!
//! The other modules draw pictures: the path of a value (`scene` and `draw`), messages (`exchange`), node states
//! (`logs`), jobs on workers (`slots`), and one request with its reply (`lines`). Modules `canvas` and `fault` contain
//! the shared drawing code.

mod attack;
mod blocks;
mod canvas;
mod draw;
mod exchange;
mod fault;
mod items;
mod lesson;
mod lines;
mod logs;
mod metrics;
mod overwrite;
mod replay;
mod scene;
mod slots;
mod spec;
mod state;

pub use self::lesson::Lesson;
pub use self::replay::{list_runs, replay};
