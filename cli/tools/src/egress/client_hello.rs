//! The first message in a tunnel: TLS, for the host that was asked for. One address often serves many names.

use std::io::Read;

use super::Served;
use aiex_destination::RemoteHost;

/// Numbers of TLS: a kind of record, a kind of message, and two extensions.
const HANDSHAKE: u8 = 22;
const CLIENT_HELLO: u8 = 1;
const SERVER_NAME: [u8; 2] = [0, 0];
const ENCRYPTED_HELLO: [u8; 2] = [0xfe, 0x0d];
const VERSION_AND_RANDOM_BYTES: usize = 34;
const NOT_TLS: &str = "the tunnel does not start with a valid TLS ClientHello";

/// Gives the first record, to be passed on. Clients send no name for an address.
pub(super) fn read(client: &mut impl Read, host: &RemoteHost) -> Served<Vec<u8>> {
    let mut header = [0; 5];
    client.read_exact(&mut header).or(Err(NOT_TLS))?;
    let [HANDSHAKE, _, _, high, low] = header else {
        return Err(NOT_TLS.into());
    };
    let mut record = vec![0; u16::from_be_bytes([high, low]).into()];
    client.read_exact(&mut record).or(Err(NOT_TLS))?;
    match server_names(&record).ok_or(NOT_TLS)?.as_slice() {
        [name] if name == host => {}
        [] if matches!(host, RemoteHost::Address(_)) => {}
        _ => return Err("the TLS ClientHello does not name this host".into()),
    }
    Ok([&header[..], &record].concat())
}

fn server_names(record: &[u8]) -> Option<Vec<RemoteHost>> {
    let mut message = record.strip_prefix(&[CLIENT_HELLO])?;
    let mut hello = field(&mut message, 3)?.get(VERSION_AND_RANDOM_BYTES..)?;
    // session, ciphers, compression
    for width in [1, 2, 1] {
        field(&mut hello, width)?;
    }
    let (mut extensions, mut names) = (field(&mut hello, 2)?, Vec::new());
    while !extensions.is_empty() {
        let kind = extensions.split_off(..2)?;
        let mut content = field(&mut extensions, 2)?;
        if kind == ENCRYPTED_HELLO {
            return None;
        } else if kind == SERVER_NAME {
            let mut list = field(&mut content, 2)?;
            while !list.is_empty() {
                list = list.strip_prefix(&[0])?;
                names.push(RemoteHost::parse(
                    str::from_utf8(field(&mut list, 2)?).ok()?,
                )?);
            }
        }
    }
    Some(names)
}

/// Takes off a field whose length stands before it in `width` bytes.
fn field<'b>(bytes: &mut &'b [u8], width: usize) -> Option<&'b [u8]> {
    let length = bytes
        .split_off(..width)?
        .iter()
        .fold(0, |sum, byte| (sum << 8) | usize::from(*byte));
    bytes.split_off(..length)
}
