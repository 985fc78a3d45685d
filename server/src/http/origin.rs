//! Refuses requests from other sites. This matters because the lab starts processes.
//!
//! - `Host` must be an accepted name. This prevents DNS rebinding.
//! - If the browser says which site a request comes from, it must be the lab's own. Only links may come from other
//!   sites. This prevents cross-site requests.

use std::borrow::Cow;
use std::net::{IpAddr, Ipv6Addr};

use app::ui::html::Html;
use axum::extract::{Request, State};
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use axum::middleware::Next;
use axum::response::{self, IntoResponse, Response};

use super::App;
use super::problem::ApiError;
use super::rejections::wants_page;

/// The accepted host names.
#[derive(Clone, Debug)]
pub struct AllowedHosts(Vec<String>);

impl AllowedHosts {
    /// Accept the loopback names, the addresses that the lab listens on, and the names in `AEGIS_ALLOWED_HOSTS`.
    pub fn new(listen: IpAddr, extra_names: &[String]) -> Self {
        let mut names = vec!["localhost".to_owned(), "127.0.0.1".to_owned(), "[::1]".to_owned()];
        for address in listening_on(listen) {
            let host = in_url(address);
            if !names.contains(&host) {
                names.push(host);
            }
        }
        // Skip empty names: an empty `AEGIS_ALLOWED_HOSTS` parses as one empty string.
        names.extend(extra_names.iter().filter(|name| !name.is_empty()).cloned());
        AllowedHosts(names)
    }

    /// Whether `authority` (`host` or `host:port`) names an accepted host.
    fn contains(&self, authority: &str) -> bool {
        let host = host_of(authority).to_ascii_lowercase();
        self.0.contains(&host)
    }
}

impl std::fmt::Display for AllowedHosts {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.0.join(", "))
    }
}

/// Returns the addresses at which clients can reach a server bound to `listen`. The wildcards `0.0.0.0` and `::` expand
/// to this machine's externally usable addresses.
pub fn listening_on(listen: IpAddr) -> Vec<IpAddr> {
    if !listen.is_unspecified() {
        return vec![listen];
    }
    let interfaces = nix::ifaddrs::getifaddrs().into_iter().flatten();
    let addresses = interfaces.filter_map(|interface| {
        let address = interface.address?;
        let v4 = address.as_sockaddr_in().map(|address| IpAddr::from(address.ip()));
        // Skip IPv6 addresses if the server listens on 0.0.0.0, which accepts only IPv4.
        v4.or_else(|| address.as_sockaddr_in6().filter(|_| listen.is_ipv6()).map(|address| address.ip().into()))
    });
    addresses.filter(|address| !address.is_loopback() && !is_link_local(*address)).collect()
}

/// Link-local IPv6 addresses need a zone, which browsers do not support.
fn is_link_local(address: IpAddr) -> bool {
    matches!(address, IpAddr::V6(v6) if v6.is_unicast_link_local())
}

/// Formats an IP address for a URL, with brackets around IPv6 addresses.
pub fn in_url(address: IpAddr) -> String {
    match address {
        IpAddr::V4(v4) => v4.to_string(),
        IpAddr::V6(v6) => format!("[{v6}]"),
    }
}

/// The host without the port: `localhost` for `localhost:3000`, `[::1]` for `[::1]:3000`.
fn host_of(authority: &str) -> &str {
    match authority.rsplit_once(':') {
        Some((host, port)) if (port.is_empty() || is_port(port)) && !host.ends_with(':') => host,
        _ => authority,
    }
}

fn is_port(text: &str) -> bool {
    text.bytes().all(|b| b.is_ascii_digit()) && text.parse::<u16>().is_ok()
}

/// Parses one entry of `AEGIS_ALLOWED_HOSTS`. Accepts a host name, a bracketed IPv6 address, or an empty string.
/// Rejects a scheme or port.
pub fn host_name(text: &str) -> Result<String, String> {
    let name = text.trim().to_ascii_lowercase();
    let ipv6_text = name.strip_prefix('[').and_then(|name| name.strip_suffix(']'));
    let is_valid = match ipv6_text {
        Some(address) => address.parse::<Ipv6Addr>().is_ok(),
        None => name.bytes().all(|b| b.is_ascii_alphanumeric() || b"-._".contains(&b)),
    };
    match is_valid {
        true => Ok(name),
        false => Err("write only the host name, such as lab.example or [::1], without a scheme or port".to_owned()),
    }
}

/// Why a request is refused, or `None` if it is allowed.
fn refusal(allowed_hosts: &AllowedHosts, method: &Method, uri: &Uri, headers: &HeaderMap) -> Option<Cow<'static, str>> {
    // Reject a header that is repeated or not ASCII. Browsers never send the checked headers that way.
    let single_header = |name: &str| {
        let mut values = headers.get_all(name).iter();
        match (values.next(), values.next()) {
            (None, _) => Ok(None),
            (Some(value), None) => value.to_str().map(Some).map_err(|_| ()),
            (Some(_), Some(_)) => Err(()),
        }
    };
    let (Ok(host), Ok(origin), Ok(site)) =
        (single_header("host"), single_header("origin"), single_header("sec-fetch-site"))
    else {
        return Some("One of the headers Host, Origin and Sec-Fetch-Site is invalid or was sent twice.".into());
    };
    let host = host.or_else(|| uri.authority().map(|authority| authority.as_str()));
    let Some(host) = host else { return Some("The request has no Host header.".into()) };
    if !allowed_hosts.contains(host) {
        let name = host_of(host);
        return Some(
            format!(
                "The lab does not accept the host name {name:?}. Use localhost instead, or allow the name when you \
                 start the lab, with --allowed-hosts or AEGIS_ALLOWED_HOSTS."
            )
            .into(),
        );
    }
    if let Some(origin) = origin {
        let is_same_origin =
            origin.split_once("://").is_some_and(|(_, authority)| authority.eq_ignore_ascii_case(host));
        if !is_same_origin {
            let why = "The request comes from another site's page. Only pages of the lab may send it. If the lab is \
                behind a proxy, that proxy must pass on the header Host unchanged.";
            return Some(why.into());
        }
    }
    let changes_state = !matches!(*method, Method::GET | Method::HEAD | Method::OPTIONS);
    let is_from_own_site = matches!(site, None | Some("same-origin" | "none"));
    // Allow a user to follow a link from another site. Refuse other cross-site requests, such as image loads, because
    // opening `/lab` starts processes.
    let follows_link = headers.get("sec-fetch-mode").is_some_and(|mode| mode == "navigate")
        && headers.get("sec-fetch-dest").is_some_and(|dest| dest == "document");
    if !is_from_own_site && (changes_state || !follows_link) {
        return Some("The request comes from another site's page. Only pages of the lab may send it.".into());
    }
    None
}

pub async fn check(State(app): State<App>, request: Request, next: Next) -> Response {
    match refusal(&app.allowed_hosts, request.method(), request.uri(), request.headers()) {
        None => next.run(request).await,
        // Send bare HTML, because the browser's requests for styles and scripts would be refused too.
        Some(why) if wants_page(request.method(), request.uri().path(), request.headers()) => {
            let mut page = Html::new();
            page.element("title", "", "Refused").element("p", "", &why);
            (StatusCode::FORBIDDEN, response::Html(format!("<!doctype html>{}", page.finish()))).into_response()
        }
        Some(why) => ApiError::Forbidden(why).into_response(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check_headers(method: Method, headers: &[(&'static str, &str)]) -> Option<Cow<'static, str>> {
        let allowed_hosts = AllowedHosts::new(IpAddr::from([127, 0, 0, 1]), &["lab.example".to_owned(), String::new()]);
        let headers = headers.iter().map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap())).collect();
        refusal(&allowed_hosts, &method, &Uri::from_static("/lab"), &headers)
    }

    #[test]
    fn own_host_names_are_accepted() {
        for host in ["localhost:3000", "127.0.0.1:3000", "[::1]:3000", "LocalHost", "lab.example"] {
            assert_eq!(check_headers(Method::GET, &[("host", host)]), None, "{host}");
        }
    }

    #[test]
    fn other_host_names_are_refused() {
        for host in [
            "evil.example:3000",
            "localhost.evil.example",
            "127.0.0.1.evil.example",
            "",
            "10.0.0.1",
            "localhost:99999999",
        ] {
            assert!(check_headers(Method::GET, &[("host", host)]).is_some(), "{host}");
        }
        assert!(check_headers(Method::GET, &[]).is_some());
    }

    #[test]
    fn lab_that_listens_everywhere_accepts_its_own_addresses() {
        let [everywhere, loopback] = [IpAddr::from([0, 0, 0, 0]), IpAddr::from([127, 0, 0, 1])];
        assert_eq!(listening_on(loopback), [loopback]);
        let allowed_hosts = AllowedHosts::new(everywhere, &[]);
        // On a machine without a network, there are no addresses, so this loop checks nothing.
        for address in listening_on(everywhere) {
            assert!(address.is_ipv4() && !address.is_loopback(), "{address} is no use to other machines");
            assert!(allowed_hosts.contains(&format!("{address}:3000")));
        }
        assert!(!allowed_hosts.contains("0.0.0.0") && !allowed_hosts.contains("evil.example"));
    }

    #[test]
    fn allowed_host_has_no_scheme_and_no_port() {
        assert_eq!(host_name(" Lab.Example "), Ok("lab.example".to_owned()));
        assert_eq!(host_name("[::1]"), Ok("[::1]".to_owned()));
        for not_a_name in ["http://lab.example", "lab.example:3000", "lab.example/", "*", "::1", "a b"] {
            assert!(host_name(not_a_name).is_err(), "{not_a_name}");
        }
    }

    #[test]
    fn repeated_and_unreadable_headers_are_refused() {
        let allowed_hosts = AllowedHosts::new(IpAddr::from([127, 0, 0, 1]), &[]);
        let check_headers = |more: &[(&'static str, &[u8])]| {
            let mut headers = HeaderMap::new();
            headers.insert("host", "localhost".parse().unwrap());
            for (name, value) in more {
                headers.append(*name, axum::http::HeaderValue::from_bytes(value).unwrap());
            }
            refusal(&allowed_hosts, &Method::POST, &Uri::from_static("/lab"), &headers)
        };
        assert_eq!(check_headers(&[]), None);
        for more in [("host", &b"evil.example"[..]), ("origin", b"http://\xff"), ("sec-fetch-site", b"\xff")] {
            assert!(check_headers(&[more]).is_some(), "{more:?}");
        }
    }

    #[test]
    fn requests_from_other_sites_are_refused() {
        let host = ("host", "localhost:3000");
        assert_eq!(check_headers(Method::POST, &[host, ("origin", "http://localhost:3000")]), None);
        assert!(check_headers(Method::POST, &[host, ("origin", "http://localhost:4000")]).is_some());
        assert!(check_headers(Method::POST, &[host, ("origin", "null")]).is_some());
        assert!(check_headers(Method::POST, &[host, ("sec-fetch-site", "cross-site")]).is_some());
        assert!(check_headers(Method::GET, &[host, ("origin", "http://evil.example")]).is_some());
        assert_eq!(check_headers(Method::POST, &[host]), None, "curl sends no such header");
        let from = |mode, dest| {
            check_headers(
                Method::GET,
                &[host, ("sec-fetch-site", "cross-site"), ("sec-fetch-mode", mode), ("sec-fetch-dest", dest)],
            )
        };
        assert_eq!(from("navigate", "document"), None, "links are allowed");
        assert!(from("no-cors", "image").is_some(), "images are refused");
        assert!(from("navigate", "iframe").is_some(), "frames are refused");
    }
}
