//! Warns when a command has set something for a user, team, token, model or project that the cluster does not know.

use crate::args::CreateWhat;
use crate::invocation::Invocation;
use crate::output::printable;
use aiex_proto::v1::CheckNamesRequest;

/// The names that a command refers to, as `KIND:NAME`.
pub(super) fn named_by(what: &CreateWhat) -> Vec<String> {
    match what {
        CreateWhat::Budget(args) => {
            let it = &args.subject;
            let subjects = [
                ("team", &it.team),
                ("user", &it.user),
                ("token", &it.token),
                ("route", &it.model),
            ];
            subjects
                .into_iter()
                .filter_map(|(kind, name)| Some(format!("{kind}:{}", name.as_ref()?)))
                .collect()
        }
        CreateWhat::Price(args) => vec![format!("model:{}", args.model)],
        CreateWhat::Team(args) => args
            .members
            .iter()
            .map(|user| format!("user:{}", user.trim()))
            .collect(),
        _ => Vec::new(),
    }
}

/// The change is made already, so a failed check is only a warning too.
pub(super) fn warn(invocation: &Invocation, names: Vec<String>) {
    if names.is_empty() {
        return;
    }
    let warnings = match invocation
        .call(async |client| Ok(client.check_names(CheckNamesRequest { names }).await?))
    {
        Ok(reply) => reply.warnings,
        Err(error) => vec![format!("could not check that the names exist: {error}")],
    };
    for warning in warnings {
        invocation.output.warn(&printable(&warning));
    }
}
