//! Access control for a live cluster, which is a running cluster that accepts commands over HTTP. Only clients that
//! know the cluster's URL may use it.
//!
//! Any web page in the user's browser can send requests to localhost. The URL therefore contains a secret token. To
//! prevent DNS rebinding, a request's `Host` header must name this server. Cross-origin requests are rejected.

use std::net::SocketAddr;

use crate::http::{Hosts, Request, Response};
use crate::seed::Seed;

/// The port and the token that a request must match.
pub(super) struct Guard {
    port: u16,
    token: String,
}

impl Guard {
    pub(super) fn new(address: SocketAddr) -> Guard {
        let port = address.port();
        let (Seed(first_half), Seed(second_half)) = (Seed::from_entropy(), Seed::from_entropy());
        Guard {
            port,
            token: format!("{first_half:08x}{second_half:08x}"),
        }
    }

    /// Returns the base URL of all requests, without a trailing slash.
    pub(super) fn base_url(&self) -> String {
        format!("http://127.0.0.1:{}/{}", self.port, self.token)
    }

    /// Checks a request, and returns its path relative to the base URL.
    ///
    /// # Errors
    ///
    /// If the request is not allowed, returns an error response that explains why.
    pub(super) fn admit<'a>(&self, request: &'a Request<()>) -> Result<&'a str, Response> {
        let header_values = |name: &str| {
            let headers_with_name = request.headers().get_all(name).into_iter();
            // A header value that is not valid text becomes empty, and so never matches this server.
            headers_with_name.map(|value| value.to_str().unwrap_or_default())
        };
        let reject = |reason| Err(Response::text_error(403, reason));
        // Accept only `127.0.0.1` and `localhost`, with this server's port.
        let hosts = Hosts::LoopbackOnPort(self.port);
        hosts.admit(request)?;
        let is_same_origin = |origin: &str| {
            let host = origin.strip_prefix("http://");
            host.is_some_and(|host| hosts.accepts(host))
        };
        if !header_values("Origin").all(is_same_origin) {
            return reject("Pages of other sites cannot control a live cluster.");
        }
        let path = request.uri().path().strip_prefix('/');
        match path.and_then(|path| path.strip_prefix(&*self.token)) {
            Some(rest) if rest.is_empty() || rest.starts_with('/') => Ok(rest),
            _ => reject(
                "The address lacks the token of the cluster: use the one that eddy live printed.",
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wrong_host_origin_or_token_is_rejected() {
        let guard = Guard::new("127.0.0.1:4000".parse().unwrap());
        let base_url = guard.base_url();
        let path = base_url.strip_prefix("http://127.0.0.1:4000").unwrap();
        let check = |url: &str, headers: &[(&str, &str)]| check(&guard, url, headers);
        let own_host = ("Host", "127.0.0.1:4000");
        let url = format!("{path}/state");
        assert_eq!(check(&url, &[own_host]), Ok("/state".to_owned()));
        assert_eq!(
            check(path, &[("host", "localhost:4000")]),
            Ok(String::new())
        );
        let own_origin = ("Origin", "http://localhost:4000");
        assert_eq!(
            check(&url, &[own_host, own_origin]),
            Ok("/state".to_owned())
        );
        for headers in [
            &[][..],
            &[("Host", "example.com:4000")],
            &[("Host", "127.0.0.1")],
            &[own_host, own_host],
            &[own_host, ("Origin", "http://example.com")],
            &[own_host, ("Origin", "https://127.0.0.1:4000")],
            &[own_host, ("Origin", "null")],
            &[own_host, own_origin, ("Origin", "http://example.com")],
        ] {
            assert_eq!(check(&url, headers), Err(403), "{headers:?}");
        }
        for url in ["/state", "/", &format!("{path}x/state"), &path[1..]] {
            assert_eq!(check(url, &[own_host]), Err(403), "{url}");
        }
    }

    #[test]
    fn default_http_port_may_be_omitted() {
        let guard = Guard::new("127.0.0.1:80".parse().unwrap());
        let base_url = guard.base_url();
        let path = base_url.strip_prefix("http://127.0.0.1:80").unwrap();
        for host in ["127.0.0.1", "localhost", "127.0.0.1:80"] {
            let origin = format!("http://{host}");
            let headers = [("Host", host), ("Origin", &*origin)];
            assert_eq!(check(&guard, path, &headers), Ok(String::new()), "{host}");
        }
        assert_eq!(check(&guard, path, &[("Host", "example.com")]), Err(403));
    }

    /// Returns the relative path if the guard admits the request, or the HTTP status code if the guard rejects it.
    fn check(guard: &Guard, url: &str, headers: &[(&str, &str)]) -> Result<String, u16> {
        let mut request = Request::get(url);
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let result = guard.admit(&request.body(()).unwrap()).map(str::to_owned);
        result.map_err(|response| response.status())
    }
}
