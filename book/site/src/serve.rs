//! A minimal static file server for previewing the site locally.

use std::fs::File;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::{Component, Path, PathBuf};
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result};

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

/// The maximum size of a request, in bytes.
const MAX_REQUEST_BYTES: u64 = 16 << 10;

/// How long to wait for the next bytes of a request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

/// Serves a directory on the loopback interface, and prints the URL.
pub fn serve(root: &Path, port: u16) -> Result<()> {
    let listener =
        TcpListener::bind(("127.0.0.1", port)).with_context(|| format!("port {port}"))?;
    let address = listener.local_addr()?;
    writeln!(
        std::io::stdout(),
        "The book is at http://{address}/ until Ctrl-C"
    )?;
    for stream in listener.incoming().flatten() {
        let root = root.to_owned();
        // Errors are ignored, because a browser may disconnect at any time.
        thread::spawn(move || drop(respond(&root, stream)));
    }
    Ok(())
}

fn respond(root: &Path, mut stream: TcpStream) -> std::io::Result<()> {
    stream.set_read_timeout(Some(REQUEST_TIMEOUT))?;
    let mut lines = BufReader::new((&stream).take(MAX_REQUEST_BYTES)).lines();
    let request_line = lines.next().transpose()?.unwrap_or_default();
    // Drain the headers. Closing a socket with unread data resets the connection, which can discard the response.
    for line in lines {
        if line?.is_empty() {
            break;
        }
    }
    let mut words = request_line.split(' ');
    let url = words
        .next()
        .filter(|method| *method == "GET")
        .and(words.next());
    let Some(path) = url.and_then(|url| resolve_url(root, url)) else {
        let text = "there is no such page\n";
        return write!(
            stream,
            "HTTP/1.1 404 Not Found\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{text}",
            text.len()
        );
    };
    let mut file = File::open(&path)?;
    let extension = path.extension().and_then(|extension| extension.to_str());
    let content_type = CONTENT_TYPES
        .iter()
        .find(|(known_extension, _)| Some(*known_extension) == extension)
        .map_or("text/plain; charset=utf-8", |(_, mime_type)| mime_type);
    let length = file.metadata()?.len();
    write!(
        stream,
        "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Type: {content_type}\r\nContent-Length: {length}\r\n\r\n"
    )?;
    std::io::copy(&mut file, &mut stream)?;
    Ok(())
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
