//! `aiex set template NAME FILE`

use super::json_replies;
use crate::args::SetTemplate;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use aiex_proto::v1::SetTemplateRequest;
use std::fs::File;
use std::io::Read;
use std::path::Path;

/// More than the cluster takes; it says how much that is.
const SOURCE_BYTES_MAX: u64 = 1 << 20;

pub(super) fn run(invocation: &Invocation, args: SetTemplate) -> Result<Exit, Error> {
    let SetTemplate { name, file, .. } = args;
    let source = match file {
        None => None,
        Some(file) if file == Path::new("-") => Some(read(std::io::stdin(), &file)?),
        Some(file) => {
            let opened = File::open(invocation.environment.cwd.join(&file));
            let opened = opened.map_err(|error| Error::file("read", &file, &error))?;
            Some(read(opened, &file)?)
        }
    };
    let request = SetTemplateRequest { name, source };
    let set = invocation.call(async |client| Ok(client.set_template(request).await?))?;
    invocation
        .output
        .either(&json_replies::derived(&set), |_| {
            format!("version {} of {} is active", set.version, set.name)
        })?;
    Ok(Exit::Done)
}

fn read(source: impl Read, shown: &Path) -> Result<String, Error> {
    let mut text = String::new();
    let read = source.take(SOURCE_BYTES_MAX).read_to_string(&mut text);
    read.map_err(|error| Error::file("read", shown, &error))?;
    Ok(text)
}
