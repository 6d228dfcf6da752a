//! `aiex show template NAME`: the source as it is, so that it can be changed and set again.

use super::json_replies;
use crate::args::ShowTemplate;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::output::printable;
use aiex_proto::v1::GetTemplateRequest;

pub(super) fn run(invocation: &Invocation, args: ShowTemplate) -> Result<Exit, Error> {
    let asked = GetTemplateRequest {
        name: args.name,
        version: args.at,
    };
    let template = invocation.call(async |client| Ok(client.get_template(asked).await?))?;
    let document = json_replies::derived(&template);
    invocation.output.either(&document, |_| {
        printable(&template.source).trim_end().to_owned()
    })?;
    Ok(Exit::Done)
}
