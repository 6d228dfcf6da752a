//! `aiex create key NAME`: the value comes from stdin, never from the command line.

use super::json_replies;
use crate::args::CreateKey;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use aiex_proto::v1::SetKeyRequest;
use aiex_secret::Flaw;
use std::io::Read as _;
use std::path::Path;

/// More than any key has; the cluster says how much it takes.
const KEY_BYTES_MAX: u64 = 64 << 10;

pub(super) fn run(invocation: &Invocation, args: CreateKey) -> Result<Exit, Error> {
    let name = args.name;
    let usage = format!("aiex create key {name} < FILE");
    if invocation.environment.stdin_is_terminal {
        let message =
            "the key is read from stdin, to keep it out of the terminal and the shell history";
        return Err(Error::usage(message, usage));
    }
    let mut saved = Vec::new();
    let read = std::io::stdin().take(KEY_BYTES_MAX).read_to_end(&mut saved);
    read.map_err(|error| Error::file("read", Path::new("stdin"), &error))?;
    let key = aiex_secret::key(&saved).map_err(|flaw| match flaw {
        Flaw::Empty => Error::usage("stdin has no key", usage),
        flaw => Error::usage(format!("invalid key on stdin: {flaw}"), usage),
    })?;
    let request = SetKeyRequest { name, key };
    let kept = invocation.call(async |client| Ok(client.set_key(request).await?))?;
    invocation
        .output
        .either(&json_replies::derived(&kept), |_| {
            format!("{} is stored for all nodes", kept.name)
        })?;
    let note = format!("providers use it with: key = \"cluster:{}\"", kept.name);
    invocation.output.note(&note);
    Ok(Exit::Done)
}
