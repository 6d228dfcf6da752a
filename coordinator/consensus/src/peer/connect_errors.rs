//! Explains failed connections to a peer, in words for the person who configured its address.

use std::{error::Error, io};

use rustls::{AlertDescription as Alert, CertificateError, Error as Tls};
use tonic::{Code, ConnectError, Status};

/// Nodes of one cluster trust the certificates of their common secret only.
pub(super) const OTHER_SECRET: &str =
    "its cluster.secret is different: each side rejects the other's certificate";
const NO_PEER_PORT: &str =
    "that is not a node's peer port; the peer port is 7401 unless cluster.peer_address is set";

const SILENT: &str = "it accepts connections but does not respond: a node that is still starting, or another program";
/// What the transport says of a handshake that took too long; it has no type of its own.
const HANDSHAKE_TIMEOUT: &str = "TLS handshake timeout.";

/// Returns true if no connection was opened, so that nothing was asked.
pub(super) fn was_never_sent(status: &Status) -> bool {
    causes(status).any(|cause| cause.is::<ConnectError>())
}

/// Says why a question was not answered.
pub(super) fn reason(status: &Status) -> String {
    let told = causes(status).find_map(|cause| match cause.downcast_ref::<io::Error>() {
        Some(error) => Some(of_connection(error)),
        None if cause.to_string() == "dns error" => {
            let why = innermost(status);
            let why = why.rsplit(": ").next().unwrap_or_default();
            Some(format!("failed to look up its name: {why}"))
        }
        None => None,
    });
    match (told, status.code()) {
        (Some(told), _) => told,
        (None, Code::Unimplemented) => NO_PEER_PORT.to_owned(),
        (None, _) => match innermost(status) {
            services if services == HANDSHAKE_TIMEOUT => SILENT.to_owned(),
            other => other,
        },
    }
}

fn of_connection(error: &io::Error) -> String {
    let inner = error.get_ref();
    let tls = inner.and_then(|inner| inner.downcast_ref::<Tls>());
    match (tls, error.kind()) {
        (Some(Tls::InvalidCertificate(CertificateError::NotValidForNameContext { .. })), _) => {
            "another node listens there".to_owned()
        }
        (Some(tls), _) if is_about_trust(tls) => OTHER_SECRET.to_owned(),
        (Some(_), _) | (None, io::ErrorKind::UnexpectedEof | io::ErrorKind::ConnectionReset) => {
            NO_PEER_PORT.to_owned()
        }
        (None, io::ErrorKind::ConnectionRefused) => {
            "nothing is listening there (connection refused)".to_owned()
        }
        (None, io::ErrorKind::TimedOut) => {
            "it does not answer: it is down, or a firewall is in between".to_owned()
        }
        _ => error.to_string(),
    }
}

/// Returns true if a handshake failed because the two sides do not share a secret.
pub(super) fn is_about_trust(error: &Tls) -> bool {
    match error {
        Tls::InvalidCertificate(_) | Tls::NoCertificatesPresented => true,
        Tls::AlertReceived(alert) => matches!(
            alert,
            Alert::UnknownCA
                | Alert::BadCertificate
                | Alert::CertificateUnknown
                | Alert::CertificateRequired
                | Alert::DecryptError
                | Alert::AccessDenied
        ),
        _ => false,
    }
}

fn causes<'a>(status: &'a Status) -> impl Iterator<Item = &'a (dyn Error + 'static)> {
    let mut next = status.source();
    std::iter::from_fn(move || {
        let cause = next?;
        next = cause.source();
        Some(cause)
    })
}

/// The last cause says most; a status without any speaks for itself.
fn innermost(status: &Status) -> String {
    let last = causes(status).last().map(ToString::to_string);
    last.unwrap_or_else(|| status.message().to_owned())
}
