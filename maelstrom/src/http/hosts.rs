//! Validates the `Host` header for all of Eddy's servers.
//!
//! This check protects against DNS rebinding. In that attack, a web page in the user's browser makes its own domain
//! name resolve to the user's computer. The page can then read the responses of a local server. But the page's requests
//! still carry the attacker's domain in the `Host` header, so the server can reject them.

use std::net::{IpAddr, SocketAddr};

use hyper::header::HOST;
use hyper::http::uri::Authority;

use super::{Request, Response};

/// The default HTTP port, which browsers omit from the `Host` header.
const HTTP_PORT: u16 = 80;

/// The values of `Host` that a server accepts.
pub(crate) enum Hosts {
    /// Accepts only `127.0.0.1` and `localhost`, and only with the given port.
    LoopbackOnPort(u16),
    /// Accepts `localhost`, any IP address, and the given host name. Accepts any port, because a user who connects
    /// through a tunnel may use a different port.
    Local(String),
    /// Accepts any host name. This is for a server that the user has exposed to other machines. Those machines may know
    /// the server under any name.
    Any,
}

impl Hosts {
    /// Returns the hosts that a server should accept. `name` is the server's configured host name, and `address` is the
    /// address that it is bound to.
    pub(crate) fn for_server(name: &str, address: SocketAddr) -> Hosts {
        if address.ip().is_loopback() {
            Hosts::Local(name.to_owned())
        } else {
            Hosts::Any
        }
    }

    /// Returns whether `host` is accepted. `host` may include a port.
    pub(crate) fn accepts(&self, host: &str) -> bool {
        if host.contains('@') {
            return false;
        }
        let Ok(authority) = host.parse::<Authority>() else {
            return false;
        };
        let host_is = |name: &str| authority.host().eq_ignore_ascii_case(name);
        match self {
            Hosts::LoopbackOnPort(port) => {
                (host_is("127.0.0.1") || host_is("localhost"))
                    && authority.port_u16().unwrap_or(HTTP_PORT) == *port
            }
            Hosts::Local(name) => {
                let address = authority.host().trim_matches(['[', ']']);
                host_is("localhost") || host_is(name) || address.parse::<IpAddr>().is_ok()
            }
            Hosts::Any => true,
        }
    }

    /// Checks that a request has exactly one `Host` header, and that its value is accepted.
    ///
    /// # Errors
    ///
    /// Returns a 403 response if the check fails.
    pub(crate) fn admit(&self, request: &Request<()>) -> Result<(), Response> {
        let mut hosts = request.headers().get_all(HOST).into_iter();
        match (hosts.next().map(|host| host.to_str()), hosts.next()) {
            (Some(Ok(host)), None) if self.accepts(host) => Ok(()),
            _ => Err(Response::text_error(
                403,
                "The request needs one Host header that names this server. Use the address that Eddy printed.",
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_admitted(address: &str, hosts: &[&str]) -> bool {
        let request = hosts.iter().fold(Request::get("/"), |request, host| {
            request.header(HOST, *host)
        });
        let accepted_hosts = Hosts::for_server("laptop", address.parse().unwrap());
        accepted_hosts.admit(&request.body(()).unwrap()).is_ok()
    }

    #[test]
    fn local_server_accepts_only_expected_host_headers() {
        for host in ["127.0.0.1:8080", "LOCALHOST:9000", "[::1]:8080", "laptop"] {
            assert!(is_admitted("127.0.0.1:8080", &[host]), "{host}");
        }
        for hosts in [
            &[][..],
            &[""],
            &["example.com:8080"],
            &["localhost.example.com"],
            &["example.com@localhost"],
            &["localhost", "localhost"],
        ] {
            assert!(!is_admitted("127.0.0.1:8080", hosts), "{hosts:?}");
        }
    }

    #[test]
    fn public_server_accepts_any_single_host() {
        assert!(is_admitted("0.0.0.0:8080", &["class.example.com"]));
        assert!(!is_admitted("0.0.0.0:8080", &[]));
        assert!(!is_admitted("0.0.0.0:8080", &["a", "b"]));
    }
}
