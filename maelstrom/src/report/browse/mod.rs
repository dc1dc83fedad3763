//! A website for browsing the *store*, the directory in which Eddy saves runs. The site shows a list of the runs, and
//! the files of each run.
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
use eddy_harness::run::store::MAELSTROM_STORE;
use maud::{Html, html};
use percent_encoding::percent_decode_str;

use self::run::RunCache;
use super::page::{self, percent_encode};
use super::{BuildComparison, Details};
use crate::exit::UsageError;
use crate::http::{HTML, Hosts, Method, Request, Response, Site, TEXT};
use crate::spec::official_tests;

/// The style sheet for images in a directory listing.
const IMAGE_STYLE: &str = "img { max-width: 100%; background: white }";

/// A website for browsing a store.
pub(crate) struct StoreBrowser {
    root: PathBuf,
    allowed_hosts: Hosts,
    run_cache: RunCache,
}

impl StoreBrowser {
    /// Opens the store whose directory is `root`. The site rejects a request for a host that is not allowed.
    ///
    /// # Errors
    ///
    /// Returns an error if the directory does not exist.
    pub(crate) fn open(root: &Path, allowed_hosts: Hosts) -> Result<StoreBrowser> {
        let root = root
            .canonicalize()
            .with_context(|| format!("there is no store at {}", root.display()))?;
        Ok(StoreBrowser {
            root,
            allowed_hosts,
            run_cache: RunCache::default(),
        })
    }

    /// Resolves a path relative to the store. Returns `None` if the path does not exist or is outside the store.
    fn resolve_path(&self, relative_path: &str) -> Option<PathBuf> {
        let full_path = self.root.join(relative_path).canonicalize().ok()?;
        full_path.starts_with(&self.root).then_some(full_path)
    }

    /// Renders a listing of a directory that has no `index.html`, and shows the directory's plots inline. If the
    /// directory holds a run (for example, one that Maelstrom wrote), the listing also shows the run's description, its
    /// outcome and the explanation.
    fn render_directory(&self, full_path: &Path, relative_path: &str) -> Result<Response> {
        let mut names = Vec::new();
        for entry in fs::read_dir(full_path)? {
            let entry = entry?;
            let slash = if entry.path().is_dir() { "/" } else { "" };
            names.push(format!("{}{slash}", entry.file_name().to_string_lossy()));
        }
        names.sort_unstable();
        let run = run::ListedRun::read(&self.root, full_path);
        let details = run.as_ref().and_then(|run| run.stored.details());
        let plots = names.iter().filter(|name| is_plot(name));
        Ok(page_response(
            relative_path.trim_end_matches('/'),
            IMAGE_STYLE,
            &page::nav_with_home_link(),
            &html! {
                @if let Some(run) = &run {
                    p { (page::badge(run.stored.status())) " " (run.description()) }
                    @if let Some(cause) = run.stored.cause() { p { b { (cause) } } }
                    @if let Some(details) = details { pre.why { (details) } }
                }
                @for name in plots {
                    a href={ "./" (percent_encode(name)) } { img src={ "./" (percent_encode(name)) } alt=(name); }
                }
                p { a href="../" { "up" } }
                @for name in &names { div { a href={ "./" (percent_encode(name)) } { (name) } } }
            },
        ))
    }

    /// Renders a comparison of two runs. The query parameters `a` and `b` hold the paths of the runs, relative to the
    /// store.
    fn compare(&self, query: &str) -> Response {
        let run_from_parameter = |name: &str| {
            let mut parameters = query.split('&').filter_map(|pair| pair.split_once('='));
            let (_, value) = parameters.find(|(key, _)| *key == name)?;
            let full_path = self.resolve_path(&percent_decode(value)?)?;
            let run = run::ListedRun::read(&self.root, &full_path)?;
            Some((full_path, format!("/{}/", percent_encode(&run.path))))
        };
        let (Some((a, a_url)), Some((b, b_url))) =
            (run_from_parameter("a"), run_from_parameter("b"))
        else {
            return comparison_error(404, "There are no such runs to compare.");
        };
        let page = BuildComparison::of_runs(&[a, b])
            .and_then(|builds| Ok(Details::read(&builds)?.to_served_page(&[a_url, b_url])));
        match page {
            Ok(page) => Response::html(page),
            Err(error) if error.is::<UsageError>() => comparison_error(400, &error.to_string()),
            Err(error) => comparison_error(500, &format!("{error:#}")),
        }
    }
}

impl Site for StoreBrowser {
    fn admit<'a>(&self, request: &'a Request<()>) -> Result<&'a str, Response> {
        self.allowed_hosts.admit(request)?;
        Ok(request.uri().path())
    }

    fn answer(&self, target: &str, request: &Request<()>, _: &[u8]) -> Response {
        if ![Method::GET, Method::HEAD].contains(request.method()) {
            return Response::method_not_allowed("GET, HEAD");
        }
        let Some(path) = percent_decode(target) else {
            return Response::text_error(400, "The path is malformed.");
        };
        let relative_path = path.trim_start_matches('/');
        let runs = || self.run_cache.read_all(&self.root);
        match relative_path {
            "compare" => return self.compare(request.uri().query().unwrap_or_default()),
            // The next two pages are for grading. They show each student's best result for each official Fly.io test.
            "students" => {
                let content = students::render(&runs(), official_tests());
                return page_response(
                    "Students",
                    students::STYLE,
                    &page::nav_with_home_link(),
                    &content,
                );
            }
            "students.csv" => {
                let csv = students::to_csv(&runs(), official_tests());
                return Response::with_body("text/csv; charset=utf-8", csv);
            }
            _ => {}
        }
        let Some(full_path) = self.resolve_path(relative_path) else {
            return Response::text_error(404, "There is no such page.");
        };
        // Each run's page uses `../../` as its link to the list of runs. For Eddy's runs, that link leads to the
        // store's root. For Maelstrom's runs, it leads to the subdirectory `MAELSTROM_STORE`. Both directories must
        // therefore show the list.
        if full_path == self.root || full_path == self.root.join(MAELSTROM_STORE) {
            return page_response("Runs", list::STYLE, &html! {}, &list::render(&runs()));
        }
        let result = if !full_path.is_dir() {
            serve_file(&full_path)
        } else if !path.ends_with('/') {
            return Response::redirect_with_slash(&format!("/{}", target.trim_start_matches('/')));
        } else if full_path.join("index.html").is_file() {
            serve_file(&full_path.join("index.html"))
        } else {
            self.render_directory(&full_path, relative_path)
        };
        result.unwrap_or_else(|error| Response::text_error(500, &format!("{error:#}")))
    }
}

fn page_response(title: &str, style: &str, nav: &Html, content: &Html) -> Response {
    let content = html! { h1 { (title) } (content) };
    Response::html(page::render(title, style, nav, &content))
}

/// Returns a page that says why two runs cannot be compared, and links back to the list of runs.
fn comparison_error(status: u16, reason: &str) -> Response {
    let content = html! { pre.why { (reason) } };
    let nav = page::nav_with_home_link();
    page_response("These runs cannot be compared", "", &nav, &content).with_status(status)
}

/// Returns whether a file is an image that is small enough to show inline. Maelstrom's `messages.svg` is too large,
/// because it shows every message of a run.
fn is_plot(name: &str) -> bool {
    let has_extension = |extension| name.ends_with(extension);
    [".png", ".svg"].iter().any(has_extension) && name != "messages.svg"
}

fn serve_file(full_path: &Path) -> Result<Response> {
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
    let stored_bytes = fs::read(full_path).with_context(|| format!("{}", full_path.display()))?;
    // If an earlier version of Eddy wrote this page, try to regenerate the page. The stored file is the fallback.
    let regenerated = earlier::regenerate_page(full_path, &stored_bytes).and_then(Result::ok);
    let mut body = regenerated.map_or(stored_bytes, String::into_bytes);
    if content_type == HTML
        && let Ok(page) = str::from_utf8(&body)
    {
        body = page::activate_store_links(page).into_bytes();
    }
    Ok(Response::with_body(content_type, body))
}

/// Decodes a percent-encoded string. Returns `None` if the result is not UTF-8 or contains a NUL byte.
pub(crate) fn percent_decode(target: &str) -> Option<String> {
    let text = percent_decode_str(target).decode_utf8().ok()?;
    (!text.contains('\0')).then(|| text.into_owned())
}
