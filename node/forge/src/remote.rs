//! Parses Git remotes, and so decides where a token is sent. Pure.

use crate::Error;
use url::{Host, Url};

/// Gives the HTTP(S) URL of `remote` if it is at or below `forge_url` by whole path segments.
///
/// The origin always comes from `forge_url`. Case and the port of an SSH remote are ignored.
pub fn repository_url(remote: &str, forge_url: &str) -> Option<String> {
    let forge = http_url(forge_url).ok()?;
    let prefix = segments(split(forge_url)?.2)?;
    let (scheme, authority, path) = split(remote)?;
    let host = authority.rsplit('@').next()?;
    if authority.contains(['\\', '?', '#'])
        || !host.chars().all(|c| is_plain(c) || ":[]".contains(c))
    {
        return None;
    }
    let origin = match scheme {
        "http" | "https" => Url::parse(&format!("{scheme}://{host}"))
            .ok()
            .filter(|origin| origin.port() == forge.port())?,
        "ssh" | "git+ssh" | "ssh+git" | "git" => Url::parse(&format!("https://{host}")).ok()?,
        _ => return None,
    };
    let path = segments(path)?;
    let (start, rest) = path.split_at_checked(prefix.len())?;
    let is_below = start.join("/").eq_ignore_ascii_case(&prefix.join("/"));
    (origin.host() == forge.host() && is_below && path.len() >= 2).then(|| {
        let origin = forge.origin().ascii_serialization();
        format!("{origin}/{}", [&prefix, rest].concat().join("/"))
    })
}

/// Removes the user, password, query and fragment from a remote. A local path stays as it is.
pub fn without_credentials(remote: &str) -> String {
    if split(remote).is_none() {
        return remote.to_owned();
    }
    let (scheme, rest) = remote.split_at(remote.find("://").map_or(0, |at| at + 3));
    // The last `@` counts, because a password may contain an unescaped `/`.
    let rest = rest.rsplit('@').next().unwrap_or_default();
    format!(
        "{scheme}{}",
        rest.split(['?', '#']).next().unwrap_or_default()
    )
}

pub(crate) fn http_url(text: &str) -> Result<Url, Error> {
    let is_valid =
        |url: &Url| matches!(url.scheme(), "http" | "https") && !text.contains(['@', '?', '#']);
    Url::parse(text).ok().filter(is_valid).ok_or_else(|| {
        let shown = without_credentials(text);
        Error::refused(format!(
            "the Git host's URL must be HTTP or HTTPS, without credentials or a query: {shown:?}"
        ))
    })
}

pub(crate) fn is_loopback(url: &Url) -> bool {
    url.host().is_some_and(|host| match host {
        Host::Domain(name) => name == "localhost",
        Host::Ipv4(address) => address.is_loopback(),
        Host::Ipv6(address) => address.is_loopback(),
    })
}

/// Gives scheme, authority and path as written; `Url` would resolve `..`.
fn split(remote: &str) -> Option<(&str, &str, &str)> {
    if let Some((scheme, rest)) = remote.split_once("://") {
        let (authority, path) = rest.split_once('/').unwrap_or((rest, ""));
        return Some((scheme, authority, path));
    }
    let (authority, path) = remote.rsplit_once(':')?;
    (!authority.contains('/')).then_some(("ssh", authority, path))
}

fn segments(path: &str) -> Option<Vec<&str>> {
    let path = path.trim_matches('/');
    if path.is_empty() {
        return Some(Vec::new());
    }
    // At GitLab, `-` starts the pages of a project.
    let is_name = |name: &str| !matches!(name, "" | "." | ".." | "-") && name.chars().all(is_plain);
    path.strip_suffix(".git")
        .unwrap_or(path)
        .split('/')
        .map(|name| is_name(name).then_some(name))
        .collect()
}

fn is_plain(c: char) -> bool {
    c.is_ascii_alphanumeric() || "-_.".contains(c)
}
