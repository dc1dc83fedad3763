//! Serves the store as a website with a list of runs and the files of each run.
//!
//! The site never serves a file outside the store, regardless of the request path or of symbolic links.

mod earlier;
mod list;
mod run;
mod students;
#[cfg(test)]
mod tests;

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use eddy_bench::store::MAELSTROM_STORE;
use maud::{Markup, html};

use self::run::Runs;
use super::page::{self, encoded};
use super::{Comparison, RunDirectory};
use crate::http::{HTML, Method, Request, Response, Site, TEXT};
use crate::spec::official_tests;

/// The style sheet for images in a directory listing.
const PICTURE_STYLE: &str = "img { max-width: 100%; background: white }";

/// A web site that shows a store.
pub struct Browser {
    root: PathBuf,
    runs: Runs,
}

impl Browser {
    /// Opens the store in a directory.
    ///
    /// # Errors
    ///
    /// Returns an error if the directory does not exist.
    pub fn open(root: &Path) -> Result<Browser> {
        let root = root
            .canonicalize()
            .with_context(|| format!("there is no store at {}", root.display()))?;
        let runs = Runs::default();
        Ok(Browser { root, runs })
    }

    /// Resolves a path relative to the store. Returns `None` if it does not exist or is outside the store.
    fn locate(&self, relative: &str) -> Option<PathBuf> {
        let full_path = self.root.join(relative).canonicalize().ok()?;
        full_path.starts_with(&self.root).then_some(full_path)
    }

    /// Renders a directory listing with its plots inline. For a run without an index page, such as a plain Maelstrom
    /// run, the listing also shows the run's description and outcome.
    fn directory(&self, full_path: &Path, relative: &str) -> Result<Response> {
        let mut names = Vec::new();
        for entry in fs::read_dir(full_path)? {
            let entry = entry?;
            let slash = if entry.path().is_dir() { "/" } else { "" };
            names.push(format!("{}{slash}", entry.file_name().to_string_lossy()));
        }
        names.sort_unstable();
        let run = run::ListedRun::read(&self.root, full_path);
        let pictures = names.iter().filter(|name| is_plot(name));
        Ok(page_of(
            relative.trim_end_matches('/'),
            PICTURE_STYLE,
            &page::home(),
            &html! {
                @if let Some(run) = &run {
                    p { (page::badge(run.stored.status())) " " (run.description()) }
                    @if let Some(cause) = run.stored.cause() { p { (cause) } }
                }
                @for name in pictures {
                    a href={ "./" (encoded(name)) } { img src={ "./" (encoded(name)) } alt=(name); }
                }
                p { a href="../" { "up" } }
                @for name in &names { div { a href={ "./" (encoded(name)) } { (name) } } }
            },
        ))
    }

    /// Compares the two runs in a query string such as `a=echo/TIME&b=echo/TIME`.
    fn compare(&self, query: &str) -> Response {
        let run_from_parameter = |name: &str| {
            let mut parameters = query.split('&').filter_map(|pair| pair.split_once('='));
            let (_, value) = parameters.find(|(key, _)| *key == name)?;
            let full_path = self.locate(&decoded(value)?)?;
            let run = run::ListedRun::read(&self.root, &full_path)?;
            Some((
                RunDirectory::open(&full_path),
                format!("/{}/", encoded(&run.path)),
            ))
        };
        let (Some((a, a_address)), Some((b, b_address))) =
            (run_from_parameter("a"), run_from_parameter("b"))
        else {
            return Response::refusal(404, "There are no such runs to compare.");
        };
        match Comparison::of(&[&a, &b]) {
            Ok(mut comparison) => {
                comparison.addresses = vec![a_address, b_address];
                Response::html(comparison.to_page())
            }
            Err(error) => Response::refusal(500, &format!("{error:#}")),
        }
    }
}

impl Site for Browser {
    fn answer(&self, target: &str, request: &Request<()>, _: &[u8]) -> Response {
        if ![Method::GET, Method::HEAD].contains(request.method()) {
            return Response::not_allowed("GET, HEAD");
        }
        let Some(path) = decoded(target) else {
            return Response::refusal(400, "The path is malformed.");
        };
        let relative = path.trim_start_matches('/');
        let runs = || self.runs.read(&self.root);
        match relative {
            "compare" => return self.compare(request.uri().query().unwrap_or_default()),
            "students" => {
                let content = students::content(&runs(), official_tests());
                return page_of("Students", students::STYLE, &page::home(), &content);
            }
            "students.csv" => {
                let csv = students::csv(&runs(), official_tests());
                return Response::of("text/csv; charset=utf-8", csv);
            }
            _ => {}
        }
        let Some(full_path) = self.locate(relative) else {
            return Response::refusal(404, "There is no such page.");
        };
        // A run's page links to the list as `../../`.
        if full_path == self.root || full_path == self.root.join(MAELSTROM_STORE) {
            return page_of("Runs", list::STYLE, &html! {}, &list::content(&runs()));
        }
        let read = if !full_path.is_dir() {
            file(&full_path)
        } else if !path.ends_with('/') {
            return Response::with_slash(&format!("/{}", target.trim_start_matches('/')));
        } else if full_path.join("index.html").is_file() {
            file(&full_path.join("index.html"))
        } else {
            self.directory(&full_path, relative)
        };
        read.unwrap_or_else(|error| Response::refusal(500, &format!("{error:#}")))
    }
}

fn page_of(title: &str, style: &str, nav: &Markup, content: &Markup) -> Response {
    let content = html! { h1 { (title) } (content) };
    Response::html(page::render(title, style, nav, &content))
}

/// Returns whether a file is an image that fits on a page. Maelstrom's `messages.svg` does not, because it shows every
/// message of a run.
fn is_plot(name: &str) -> bool {
    let has_extension = |extension| name.ends_with(extension);
    [".png", ".svg"].iter().any(has_extension) && name != "messages.svg"
}

fn file(full_path: &Path) -> Result<Response> {
    let extension = full_path
        .extension()
        .and_then(|extension| extension.to_str());
    let content_type = match extension {
        Some("html") => HTML,
        Some("svg") => "image/svg+xml",
        Some("png") => "image/png",
        Some("json") => "application/json",
        _ => TEXT,
    };
    let stored = fs::read(full_path).with_context(|| format!("{}", full_path.display()))?;
    // If a page from an earlier version cannot be regenerated, serve the stored page.
    let regenerated = earlier::regenerated(full_path, &stored).and_then(Result::ok);
    let body = regenerated.map_or(stored, String::into_bytes);
    Ok(Response::of(content_type, body))
}

/// Decodes a percent-encoded string. Returns `None` if it is malformed, is not UTF-8 or contains a NUL byte.
pub(crate) fn decoded(target: &str) -> Option<String> {
    let mut parts = target.split('%');
    let mut bytes = Vec::from(parts.next()?);
    for part in parts {
        let (digits, rest) = part.split_at_checked(2)?;
        bytes.push(u8::from_str_radix(digits, 16).ok()?);
        bytes.extend(rest.bytes());
    }
    let text = String::from_utf8(bytes).ok()?;
    (!text.contains('\0')).then_some(text)
}
