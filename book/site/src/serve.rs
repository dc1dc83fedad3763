//! A minimal static file server for previewing the site locally.

use std::fs::File;
use std::io::{self, Write};
use std::path::{Component, Path, PathBuf};
use std::thread;

use anyhow::{Result, anyhow};
use tiny_http::{Header, Method, Request, Response, Server};

/// The content type for each file extension.
const CONTENT_TYPES: [(&str, &str); 7] = [
    ("txt", "text/plain; charset=utf-8"),
    ("html", "text/html; charset=utf-8"),
    ("css", "text/css; charset=utf-8"),
    ("js", "text/javascript; charset=utf-8"),
    ("svg", "image/svg+xml"),
    ("png", "image/png"),
    ("gz", "application/gzip"),
];

/// Serves a directory on the loopback interface, and prints the URL.
pub(crate) fn serve(root: &Path, port: u16) -> Result<()> {
    let server =
        Server::http(("127.0.0.1", port)).map_err(|error| anyhow!("port {port}: {error}"))?;
    let address = server.server_addr();
    writeln!(
        io::stdout(),
        "The book is at http://{address}/ until Ctrl-C"
    )?;
    for request in server.incoming_requests() {
        let root = root.to_owned();
        // Errors are ignored, because a browser may disconnect at any time.
        thread::spawn(move || drop(respond(&root, request)));
    }
    Ok(())
}

fn respond(root: &Path, request: Request) -> io::Result<()> {
    let (Method::Get, Some(path)) = (request.method(), resolve_url(root, request.url())) else {
        let response = Response::from_string("there is no such page\n");
        return request.respond(response.with_status_code(404));
    };
    let extension = path.extension().and_then(|extension| extension.to_str());
    let content_type = CONTENT_TYPES
        .iter()
        .find(|(known_extension, _)| Some(*known_extension) == extension)
        .map_or("text/plain; charset=utf-8", |(_, mime_type)| mime_type);
    let header = Header::from_bytes("Content-Type", content_type).expect("the header is ASCII");
    request.respond(Response::from_file(File::open(&path)?).with_header(header))
}

/// Returns the file for a URL, or `None` if the file is missing or outside `root`.
fn resolve_url(root: &Path, url: &str) -> Option<PathBuf> {
    let url = url.split(['?', '#']).next()?;
    let relative = Path::new(url.trim_start_matches('/'));
    let is_inside = relative
        .components()
        .all(|part| matches!(part, Component::Normal(_)));
    let path = root.join(relative);
    let path = if path.is_dir() {
        path.join("index.html")
    } else {
        path
    };
    (is_inside && path.is_file()).then_some(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn urls_outside_the_site_are_not_served() {
        let root = tempfile::tempdir().unwrap();
        let site = root.path().join("site");
        std::fs::create_dir_all(site.join("challenges")).unwrap();
        std::fs::write(root.path().join("secret"), "").unwrap();
        std::fs::write(site.join("index.html"), "").unwrap();
        assert_eq!(
            resolve_url(&site, "/?step=flood"),
            Some(site.join("index.html"))
        );
        for url in [
            "/../secret",
            "//etc/passwd/../x",
            "/challenges",
            "/missing.html",
        ] {
            assert_eq!(resolve_url(&site, url), None, "{url}");
        }
    }
}
