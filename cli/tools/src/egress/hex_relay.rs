//! The person's Hex repositories under addresses of the proxy, which adds the keys. `mix.exs` runs during a fetch, so a key
//! in the sandbox would be the model's to read. Hex still checks signatures and checksums.

use std::io::{self, Read};
use std::net::SocketAddr;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use reqwest::{
    Url,
    blocking::{Client, Response},
    redirect::Policy,
};

use super::Served;
use crate::git_words::has;

pub(super) const RELAY_HOST: &str = "hex.aiex.invalid";
/// Redirects from one origin to another, for one file.
const REDIRECTS_MAX: usize = 10;

/// Not `Debug`: it holds a key.
pub(crate) struct HexRepository {
    pub(crate) name: String,
    pub(crate) url: String,
    public_key: String,
    key: String,
}

impl HexRepository {
    /// Reads a line of `hex_repositories.exs`.
    pub(crate) fn read(line: &str) -> Option<Self> {
        let mut fields = line
            .strip_prefix("aiex ")?
            .split(' ')
            .map(|it| String::from_utf8(STANDARD.decode(it).ok()?).ok());
        Some(Self {
            name: fields.next()??,
            url: fields.next()??,
            public_key: fields.next()??,
            key: fields.next()??,
        })
    }

    pub(crate) fn has_key(&self) -> bool {
        !self.key.is_empty()
    }

    pub(crate) fn is_public_hexpm(&self) -> bool {
        self.name == "hexpm" && self.url == "https://repo.hex.pm"
    }

    /// `HOST:PORT`.
    pub(super) fn authority(&self) -> Option<String> {
        let url = Url::parse(&self.url).ok()?;
        Some(format!(
            "{}:{}",
            url.host_str()?,
            url.port_or_known_default()?
        ))
    }

    /// The sandbox's `hex.config`.
    pub(crate) fn config(repositories: &[Self]) -> String {
        let binary = |text: &str| match text {
            "" => "nil".to_owned(),
            text => format!(
                "<<{}>>",
                Vec::from_iter(text.bytes().map(|it| it.to_string())).join(",")
            ),
        };
        let entries = repositories.iter().enumerate().filter(|it| !it.1.is_public_hexpm()).map(|(number, it)| {
            format!("{} => #{{url => <<\"http://{RELAY_HOST}/{number}\">>, public_key => {}, auth_key => nil, trusted => false}}", binary(&it.name), binary(&it.public_key))
        });
        format!(
            "{{'$repos', #{{{}}}}}.\n",
            Vec::from_iter(entries).join(",\n")
        )
    }

    /// The whole HTTP response for one file of the repository. A refusal loses its body, which may quote the key.
    pub(super) fn fetch(&self, file: &str) -> Served<impl Read + use<>> {
        let is_name = |name: &str| {
            !name.starts_with('.')
                && name
                    .bytes()
                    .all(|it| it.is_ascii_alphanumeric() || b"._+-".contains(&it))
        };
        let (kind, name) = file.split_once('/').unwrap_or((file, ""));
        if !has("packages tarballs installs names versions", kind) || !is_name(name) {
            return Err("it is not a file of a Hex repository".into());
        }
        let _installed_before = rustls::crypto::ring::default_provider().install_default();
        let url = Url::parse(&format!("{}/{file}", self.url.trim_end_matches('/')))
            .map_err(io::Error::other)?;
        let request = client_for(&url, &[])?.get(url.clone());
        let request = if self.has_key() {
            request.header("authorization", &self.key)
        } else {
            request
        };
        let response = follow_redirects(&url, request.send().map_err(failure)?)?;
        let head = format!(
            "HTTP/1.1 {}\r\nConnection: close\r\n\r\n",
            response.status()
        );
        let body_bytes = if response.status().is_success() {
            u64::MAX
        } else {
            0
        };
        Ok(io::Cursor::new(head).chain(response.take(body_bytes)))
    }
}

/// Follows only the redirects within the origin of `url`: after two redirects, reqwest would send the key to another.
/// Dials the `checked` addresses, if there are any, instead of looking the name up again.
fn client_for(url: &Url, checked: &[SocketAddr]) -> io::Result<Client> {
    let origin = url.origin();
    let within_origin = Policy::custom(move |attempt| {
        if attempt.url().origin() == origin {
            Policy::default().redirect(attempt)
        } else {
            attempt.stop()
        }
    });
    let mut client = Client::builder()
        .user_agent("aiex")
        .referer(false)
        .redirect(within_origin);
    if matches!(url.host_str(), Some("localhost" | "127.0.0.1")) {
        client = client.no_proxy();
    }
    if let Some(name) = url.domain().filter(|_| !checked.is_empty()) {
        client = client.resolve_to_addrs(name, checked);
    }
    client.build().map_err(failure)
}

/// Follows the redirects to other origins, such as a CDN, without the key.
fn follow_redirects(repository: &Url, mut response: Response) -> Served<Response> {
    // behind an HTTP proxy, names may not resolve here
    let resolve = |url: &Url| url.socket_addrs(|| None).unwrap_or_default();
    for _ in 0..REDIRECTS_MAX {
        let Some(next) = redirect_target(&response) else {
            return Ok(response);
        };
        let addresses = resolve(&next);
        if leads_inwards(&resolve(repository), &addresses) {
            return Err("the repository is public, but redirects to an internal address".into());
        }
        let request = client_for(&next, &addresses)?.get(next);
        response = request.send().map_err(failure)?;
    }
    Err("the repository redirects too many times".into())
}

fn redirect_target(response: &Response) -> Option<Url> {
    if !response.status().is_redirection() {
        return None;
    }
    let location = response.headers().get("location")?.to_str().ok()?;
    response.url().join(location).ok()
}

/// A private mirror may keep its files on another private host.
fn leads_inwards(from: &[SocketAddr], to: &[SocketAddr]) -> bool {
    let is_private = |address: &SocketAddr| aiex_destination::is_private(address.ip());
    to.iter().any(is_private) && !from.iter().any(is_private)
}

/// The innermost cause; the address may hold a password.
fn failure(error: reqwest::Error) -> io::Error {
    let error = error.without_url();
    let causes = std::iter::successors(Some(&error as &dyn std::error::Error), |it| it.source());
    io::Error::other(causes.last().map(ToString::to_string).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::{BufRead as _, Write as _};

    /// Redirects one request to each location, or answers it at `None`. Gives the heads of the requests.
    fn serve(locations: Vec<Option<String>>) -> (SocketAddr, std::thread::JoinHandle<String>) {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let server = std::thread::spawn(move || {
            let mut heads = String::new();
            for location in locations {
                let mut stream = listener.accept().unwrap().0;
                let lines = io::BufReader::new(&stream).lines().map(Result::unwrap);
                heads.extend(lines.take_while(|line| !line.is_empty()));
                let status = match location {
                    Some(location) => format!("302 Found\r\nLocation: {location}"),
                    None => "200 OK".to_owned(),
                };
                let answer = format!("HTTP/1.1 {status}\r\nConnection: close\r\n\r\ntarball");
                stream.write_all(answer.as_bytes()).unwrap();
            }
            heads
        });
        (address, server)
    }

    #[test]
    fn redirects_carry_no_key_and_lead_inwards_only_from_a_private_mirror() {
        let (cdn, cdn_server) = serve(vec![Some("/second".to_owned()), None]);
        let (mirror, mirror_server) = serve(vec![Some(format!("http://{cdn}/first"))]);
        let repository = HexRepository {
            name: "acme".into(),
            url: format!("http://{mirror}"),
            public_key: String::new(),
            key: "k3y".into(),
        };
        let answer = io::read_to_string(repository.fetch("tarballs/coin").unwrap()).unwrap();
        assert!(answer.ends_with("tarball"), "{answer}");
        assert!(mirror_server.join().unwrap().contains("k3y"));
        assert!(!cdn_server.join().unwrap().contains("k3y"));
        assert!(leads_inwards(&[], &[cdn]));
    }

    #[test]
    fn the_key_goes_to_the_repository_and_never_comes_back() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let repository = HexRepository {
            name: "acme".into(),
            url: format!("http://{}/repo", listener.local_addr().unwrap()),
            public_key: String::new(),
            key: "k3y".into(),
        };
        let server = std::thread::spawn(move || {
            let mut stream = listener.accept().unwrap().0;
            let head = String::from_iter(
                io::BufReader::new(&stream)
                    .lines()
                    .map(Result::unwrap)
                    .take_while(|it| !it.is_empty()),
            );
            write!(stream, "HTTP/1.1 401 No\r\n\r\n{head}").unwrap();
            head
        });
        assert!(
            ["../api/keys", "packages/..", "packages/a/b", "packages/a?b"]
                .iter()
                .all(|it| repository.fetch(it).is_err())
        );
        let answer = io::read_to_string(repository.fetch("packages/coin").unwrap()).unwrap();
        let head = server.join().unwrap();
        assert!(
            head.starts_with("GET /repo/packages/coin ") && head.contains("authorization: k3y")
        );
        assert!(
            answer.contains("401")
                && !answer.contains("k3y")
                && HexRepository::config(&[repository]).contains("auth_key => nil")
        );
    }
}
