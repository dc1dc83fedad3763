//! `glomers-book`: reads one simulation request per line, and prints one response per line.

use std::io::{self, BufRead, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::ExitCode;

use book::{Conversation, catalog};
use serde_json::json;

const USAGE: &str = "\
Runs the clusters of the lessons in simulated time.

Usage: glomers-book < REQUESTS       handles one request per line, such as
                                     {\"challenge\":\"broadcast\",\"step\":\"flood\",\"seed\":3}
       glomers-book --catalog        prints the challenges with their steps
";

fn main() -> ExitCode {
    // A page only calls `turn`, so the module needs no command line.
    if cfg!(target_family = "wasm") {
        return ExitCode::SUCCESS;
    }
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let result = match arguments[..] {
        [] => handle_requests(),
        ["--catalog"] => writeln!(io::stdout(), "{}", json!(catalog::all())),
        ["--help" | "-h"] => io::stdout().write_all(USAGE.as_bytes()),
        _ => {
            eprint!("{USAGE}");
            return ExitCode::from(254);
        }
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("glomers-book: {error}");
            ExitCode::FAILURE
        }
    }
}

/// Reads one line of input and writes the response. That is one turn in a web page's [`Conversation`] with the
/// simulator.
///
/// In a browser, a program cannot block on input. The page therefore lets [`main`] return, and then calls this exported
/// function once per line.
#[cfg(target_family = "wasm")]
#[expect(unsafe_code, reason = "a page finds the function by its name")]
#[unsafe(no_mangle)]
pub extern "C" fn turn() {
    thread_local! {
        static CONVERSATION: std::cell::RefCell<Conversation> = std::cell::RefCell::default();
    }
    let mut line = String::new();
    let response = match io::stdin().read_line(&mut line) {
        Ok(_) => CONVERSATION.with_borrow_mut(|conversation| conversation.handle_line(&line)),
        Err(error) => json!({ "error": error.to_string() }).to_string(),
    };
    // If the write fails, the page sees an empty response.
    let _ = io::stdout().write_all(response.as_bytes());
}

fn handle_requests() -> io::Result<()> {
    let mut conversation = Conversation::default();
    let mut output = io::BufWriter::new(io::stdout().lock());
    for line in io::stdin().lock().lines() {
        let line = line?;
        if line.trim().is_empty() {
            continue;
        }
        // Catch panics, so that a node that panics during one request does not affect later requests.
        let response = catch_unwind(AssertUnwindSafe(|| conversation.handle_line(&line)))
            .unwrap_or_else(|_| {
                json!({ "error": "the simulation panicked; its message is on standard error" })
                    .to_string()
            });
        writeln!(output, "{response}")?;
        output.flush()?;
    }
    Ok(())
}
