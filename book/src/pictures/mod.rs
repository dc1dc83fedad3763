//! Generates the pictures, metrics, code excerpts and output in a lesson from the source files and from seeded runs.
//!
//! A lesson defines its runs in `lesson.toml`, next to its README:
//!
//! ```toml
//! [[run]]
//! # `make lesson-broadcast RUN=flood` replays the run. The name defaults to the step's name.
//! name = "flood"
//! step = "flood"
//! # The verdict of the run, and a step that is valid in the same scenario. A test checks both.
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
//! # Sentences of the README. Names in braces are metrics of the run. `{~msgs/op}` rounds to one decimal place.
//! says = ["lose {lost-count} of {attempt-count} values"]
//! # Strings that the replay must print, in this order, such as the responses that the README quotes.
//! prints = ["heal"]
//! # The default is "maelstrom", the network of the official tests. A schedule that drops or holds one message needs
//! # "independent", and the README must then contain the words "delivered independently".
//! network = "maelstrom"
//!
//! # A claim about another step in the same scenario, which `STEP=tree` selects. It takes `says` and `prints`, too.
//! [[run.variant]]
//! step = "tree"
//! expect = "invalid"
//!
//! [run.picture]
//! file = "flood.svg"
//! title = "A value stays on its side of a partition"
//! # The first value that a client sends to this node at or after this time, in seconds.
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
//! A run can be a shrunk adversary attack in which a committed log entry is overwritten. The moments in its picture and
//! their captions are derived from the run:
//!
//! ```toml
//! rate = 0
//! faults = ["adversary"]
//! # If these two lines are missing or no longer show an overwrite, the test searches for an attack that does, and fails
//! # with the lines that replace them.
//! seed = 7
//! shrunk = "0,a0.32.43.64"
//!
//! [run.overwrite]
//! file = "overwritten.svg"
//! title = "A later leader overwrites a committed entry"
//! ```
//!
//! Each step names its heading and the run that demonstrates it. The book runs that scenario when a reader selects the
//! step. The site build fails if a name does not match:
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
//! | `console` | A first line such as `$ make lesson-broadcast RUN=flood`, then the adversary's moves, verdict and explanation that it prints. |
//! | `console all` | The same, with the whole output. |
//! | `rust` | An excerpt, typed by hand, that must occur in the challenge's sources. `// …` marks a gap. |
//! | `json` | Messages, typed by hand, that must be valid JSON. |
//!
//! `make pictures` draws the pictures, and writes the metrics, code and output into the README. A test fails if one of
//! them is out of date, if a claim is false, or if the README has a `make lesson-NAME` command without a claim.
//!
//! `spec` parses the file and `lesson` checks it. `metrics`, `blocks` and `items` fill in the README, and `replay`
//! prints a run. `overwrite` finds an overwritten entry in the nodes' `state`, and `attack` searches for a run that has
//! one.
//!
//! The other modules draw pictures. `scene` and `draw` show the path of a value, `exchange` shows messages, `logs`
//! shows node states, `slots` shows jobs on workers, and `lines` shows one request and its reply. They share `canvas`
//! and `fault`.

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
