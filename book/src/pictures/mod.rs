//! The pictures and the figures of a lesson, which come from seeded runs.
//!
//! A lesson names its runs in `lesson.toml`, beside its README:
//!
//! ```toml
//! [[run]]
//! # `make lesson-broadcast RUN=flood` replays the run. The name defaults to that of the step.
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
//! # Sentences of the README. The names stand for figures of the run.
//! says = ["lose {lost-count} of {attempt-count} values"]
//!
//! [run.picture]
//! file = "flood.svg"
//! title = "A value stays on its side of a partition"
//! # The first value that a client sends to this node from this time on, in seconds.
//! follow = { node = "n1", from = 6 }
//! lanes = ["n0", "n1", "n2"]
//! until-ms = 400
//! ```
//!
//! Instead of following a value, a picture can show all that is said in a short time, with requests among the commands:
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
//! Each step names its heading and the run that makes its point. The book runs that scenario when a reader selects the
//! step, and the site does not build if a name does not match:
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
//! `make pictures` draws the pictures and writes the figures into the README. A test fails if one is out of date.
//!
//! [`spec`](self) reads the file, `scene` finds in a run how a value travels, and `draw` draws it; `exchange` does both for
//! what is said, `logs` for what nodes know, `slots` for what workers do, and `lines` for one request and its reply. `canvas` and
//! `fault` are what several share, and `figures` fills in sentences.

mod canvas;
mod draw;
mod exchange;
mod fault;
mod figures;
mod lines;
mod logs;
mod replay;
mod scene;
mod slots;
mod spec;

use std::fs;
use std::path::Path;

use eddy_bench::simulation::Run;

pub use self::replay::{list_runs, replay};
use self::scene::Scene;
use self::spec::{LessonRun, Spec};

/// What a lesson's files should hold.
pub struct Lesson {
    /// The README, with the figures of the runs.
    pub readme: String,
    /// The name and the content of each picture.
    pub pictures: Vec<(String, String)>,
    /// A line for each run, with its figures.
    pub figures: Vec<String>,
}

impl Lesson {
    /// Performs the runs of the challenge in this folder. Returns `None` if the folder has no `lesson.toml`.
    ///
    /// # Errors
    ///
    /// A run cannot be performed, or the README lacks a sentence. The text says which.
    pub fn of(folder: &Path) -> Result<Option<Lesson>, String> {
        if !folder.join("lesson.toml").exists() {
            return Ok(None);
        }
        let spec = Spec::read(folder)?;
        let readme = folder.join("README.md");
        let mut lesson = Lesson {
            readme: fs::read_to_string(&readme)
                .map_err(|error| format!("{}: {error}", readme.display()))?,
            pictures: Vec::new(),
            figures: Vec::new(),
        };
        let challenge = folder.file_name().unwrap_or_default().to_string_lossy();
        for run in spec.runs {
            let name = run.name().to_owned();
            let added = lesson.add(&challenge, run);
            added.map_err(|error| format!("{challenge}, run {name}: {error}"))?;
        }
        Ok(Some(lesson))
    }

    fn add(&mut self, challenge: &str, run: LessonRun) -> Result<(), String> {
        let done = run.simulate(challenge, &run.step)?;
        if let Some(expected) = &run.expect {
            require_verdict(&run.step, &done, expected)?;
        }
        if let Some(step) = &run.fixed_by {
            require_verdict(step, &run.simulate(challenge, step)?, "valid")?;
        }
        let figures = figures::of(&done);
        self.figures.push(figures::line(run.name(), &figures));
        for sentence in &run.says {
            self.readme = figures::fill(&self.readme, sentence, &figures)?;
        }
        if let Some(picture) = run.picture {
            let scene = Scene::of(&done, &picture)?;
            let drawn = draw::draw(&scene, &picture.title);
            self.pictures.push((picture.file, drawn));
        }
        if let Some(logs) = run.logs {
            self.pictures.push((logs.file.clone(), logs.draw(&done)?));
        }
        if let Some(slots) = run.slots {
            self.pictures.push((slots.file.clone(), slots.draw(&done)?));
        }
        if let Some(lines) = run.lines {
            self.pictures.push((lines.file.clone(), lines.draw(&done)?));
        }
        if let Some(exchange) = run.exchange {
            let drawn = exchange.draw(&done)?;
            self.pictures.push((exchange.file, drawn));
        }
        Ok(())
    }
}

fn require_verdict(step: &str, run: &Run, expected: &str) -> Result<(), String> {
    let verdict = run.verdict().name();
    if verdict == expected {
        Ok(())
    } else {
        Err(format!("step {step} is {verdict}, not {expected}"))
    }
}
