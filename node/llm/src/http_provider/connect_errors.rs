//! Why a provider was not reached, or who answered in its place, in words that say what to do.

use crate::error::{Error, ErrorKind};
use aiex_dialect::{Dialect, Misdirected};
use rustix::io::Errno;
use rustls::CertificateError;
use std::error::Error as Cause;
use std::io;

/// What was in the way, and what helps.
const CAUSES: [(ConnectFailure, &str, &str); 5] = [
    (
        ConnectFailure::Refused,
        "connection refused",
        "check host and port of base_url, and that the provider's server is running",
    ),
    (
        ConnectFailure::Name,
        "no such host",
        "check the host in base_url, and the name server of the node's machine",
    ),
    (
        ConnectFailure::Issuer,
        "certificate: unknown issuer",
        "start the node with SSL_CERT_FILE=FILE, a PEM file with your CA certificate; see docs/configuration.md",
    ),
    (
        ConnectFailure::OwnIssuer,
        "certificate: unknown issuer, self-signed",
        "create it with basicConstraints=CA:FALSE, or sign it with your own CA, and start the node with SSL_CERT_FILE=FILE, a PEM file with the issuer's certificate; see docs/configuration.md",
    ),
    (
        ConnectFailure::Plain,
        "the server does not use TLS",
        "check the port in base_url, or whether it begins with http://",
    ),
];

#[derive(Clone, Copy, PartialEq, Eq)]
enum ConnectFailure {
    Refused,
    Name,
    /// Nobody this machine trusts has signed the certificate.
    Issuer,
    /// The certificate is that of an authority, which may not stand for a server.
    OwnIssuer,
    /// The port does not speak TLS.
    Plain,
}

/// The failure to connect to a provider.
pub(super) fn unreachable(provider: &str, error: &reqwest::Error) -> Error {
    let last = last_cause(error);
    let found = causes(error).find_map(obstacle);
    if let Some(cause) = lack_of_descriptors(error, found) {
        let message = format!(
            "this node has no file descriptor left to connect to provider {provider:?}: {cause}"
        );
        return Error::new(ErrorKind::OpenFiles, message);
    }
    let known = CAUSES
        .iter()
        .find(|(obstacle, ..)| Some(*obstacle) == found);
    let why = match known {
        Some((_, why, _)) if last.to_lowercase().contains(why) => last.to_lowercase(),
        Some((_, why, _)) => format!("{why} ({last})"),
        None => last,
    };
    let message = format!("provider {provider:?} cannot be reached: {why}");
    let error = Error::new(ErrorKind::Unreachable, message);
    match known {
        Some((_, _, hint)) => error.with_hint(*hint),
        None => error,
    }
}

/// The system's error, when the process or the machine has reached its limit of open files.
fn lack_of_descriptors(error: &reqwest::Error, found: Option<ConnectFailure>) -> Option<String> {
    let lack = |error: &io::Error| {
        matches!(Errno::from_io_error(error)?, Errno::MFILE | Errno::NFILE)
            .then(|| error.to_string())
    };
    let told = causes(error).find_map(|cause| lack(cause.downcast_ref()?));
    if told.is_some() || found != Some(ConnectFailure::Name) {
        return told;
    }
    // a resolver that cannot open its files may call the host unknown
    lack(&tokio::net::TcpSocket::new_v4().err()?)
}

/// The last cause of a failure, which says most; those before it only tell where it was noticed.
pub(super) fn last_cause(error: &reqwest::Error) -> String {
    let last = causes(error).last().map(ToString::to_string);
    last.unwrap_or_else(|| "no reason is known".to_owned())
}

/// What lies under an error. The error itself repeats the address, which may hold a secret.
fn causes(error: &reqwest::Error) -> impl Iterator<Item = &(dyn Cause + 'static)> {
    std::iter::successors(error.source(), |&cause| cause.source())
}

fn obstacle(cause: &(dyn Cause + 'static)) -> Option<ConnectFailure> {
    // the connector has no other sign for it
    if cause.to_string().starts_with("dns error") {
        return Some(ConnectFailure::Name);
    }
    let io = cause.downcast_ref::<io::Error>();
    if io.is_some_and(|io| io.kind() == io::ErrorKind::ConnectionRefused) {
        return Some(ConnectFailure::Refused);
    }
    match io.and_then(tls).or_else(|| cause.downcast_ref())? {
        // a wrong signature is that of somebody who has the name of a trusted authority
        rustls::Error::InvalidCertificate(
            CertificateError::UnknownIssuer | CertificateError::BadSignature,
        ) => Some(ConnectFailure::Issuer),
        rustls::Error::InvalidCertificate(CertificateError::Other(why))
            if format!("{why:?}").contains("CaUsedAsEndEntity") =>
        {
            Some(ConnectFailure::OwnIssuer)
        }
        rustls::Error::InvalidMessage(_) => Some(ConnectFailure::Plain),
        _ => None,
    }
}

/// The failure of TLS inside one of input and output, which may be wrapped more than once.
fn tls(error: &io::Error) -> Option<&rustls::Error> {
    let inner = error.get_ref()?;
    inner
        .downcast_ref()
        .or_else(|| tls(inner.downcast_ref::<io::Error>()?))
}

/// The failure of an address where something else than a model's server answers.
pub(super) fn misdirected(
    found: &Misdirected,
    url: &reqwest::Url,
    base_url: &str,
    dialect: Dialect,
) -> Error {
    let asked = without_secrets(url);
    let message = format!("{asked} {}", found.what);
    // the end of the address is the dialect's: without it the redirect leads to a base URL
    let base = reqwest::Url::parse(base_url).map(|base| without_secrets(&base));
    let end = base.ok().and_then(|base| {
        let end = asked.strip_prefix(base.trim_end_matches('/'))?;
        Some(end.to_owned())
    });
    let moved = found.location.as_deref().zip(end.as_deref());
    let moved = moved.and_then(|(location, end)| location.strip_suffix(end));
    let hint = match moved.filter(|base| base.starts_with("http")) {
        Some(base) => format!("set base_url to {base}"),
        None => {
            let form = match dialect {
                Dialect::OpenaiChat | Dialect::OpenaiResponses => {
                    "ends with the API version, such as /v1"
                }
                _ => "needs no path",
            };
            let name = dialect.name();
            format!("check base_url (for {name} it {form}), and whether a proxy is in between")
        }
    };
    Error::new(ErrorKind::Misdirected, message).with_hint(hint)
}

/// An address as it may be shown.
fn without_secrets(url: &reqwest::Url) -> String {
    let mut shown = url.clone();
    shown.set_query(None);
    shown.set_fragment(None);
    // an address with a host takes both
    let _no_user = shown.set_username("");
    let _no_password = shown.set_password(None);
    shown.into()
}

#[cfg(test)]
mod tests;
