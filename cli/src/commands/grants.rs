//! `aiex create grant`, `list grants` and `revoke grant`

use crate::args::{CreateGrant, GrantKind, GrantWords};
use crate::config::Settings;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::output::printable;
use crate::present::table::table;
use aiex_contract::Need;
use aiex_executor::grants::ProjectGrants;
use aiex_proto::code::ErrorCode;
use aiex_tools::Grant;
use serde_json::json;

impl GrantWords {
    fn grants(&self) -> Result<Vec<Grant>, Error> {
        let wrong = |message: String| Error::usage(message, "see: aiex create grant --help");
        let is_whole = matches!(self.kind, GrantKind::Git | GrantKind::Hex);
        if is_whole && !self.words.is_empty() {
            return Err(wrong("the grants git and hex take no arguments".to_owned()));
        }
        if !is_whole && self.words.is_empty() {
            return Err(wrong(
                "name what to grant or revoke: a service, variable, prefix or check".to_owned(),
            ));
        }
        let each = |read: fn(&str) -> Result<Grant, String>| {
            self.words
                .iter()
                .map(|word| read(word).map_err(wrong))
                .collect()
        };
        match self.kind {
            GrantKind::Git => Ok(vec![Grant::Need(Need::Git)]),
            GrantKind::Hex => Ok(vec![Grant::Need(Need::Hex)]),
            GrantKind::Hook => Ok(vec![Grant::Hook(self.words.join(" "))]),
            GrantKind::Skip => Ok(vec![Grant::Skip(self.words.join(" "))]),
            GrantKind::File => each(|it| {
                aiex_tools::WorkspacePath::parse(it)
                    .map(|it| Grant::File(it.to_string()))
                    .map_err(|it| it.to_string())
            }),
            GrantKind::Host => each(|it| {
                Need::host(it)
                    .map(Grant::Need)
                    .ok_or_else(|| format!("{it:?} is not HOST or HOST:PORT"))
            }),
            GrantKind::Folder => each(|it| {
                Need::try_from(format!(
                    "folder {}",
                    std::fs::canonicalize(it)
                        .unwrap_or_else(|_| it.into())
                        .display()
                ))
                .map(Grant::Need)
            }),
            GrantKind::Service => each(Grant::service),
            GrantKind::Variable => each(Grant::variable),
            GrantKind::Prefix => Ok(vec![Grant::Prefix(self.words.clone())]),
            GrantKind::Check => Ok(vec![Grant::Check(self.words.join(" "))]),
        }
    }
}

pub(super) fn create(invocation: &Invocation, args: &CreateGrant) -> Result<Exit, Error> {
    let grants = args.grant.grants()?;
    // another agent's model could run this command in its shell
    if args.grant.kind == GrantKind::Skip && !crate::environment::is_at_terminal() {
        return Err(Error::refused(
            ErrorCode::PermissionDenied,
            "only the user can accept a skipped test, and this is not a terminal",
            "the user must run this command in a terminal",
        ));
    }
    ProjectGrants::decide(&invocation.workplace()?.state, &grants, true)?;
    tell(invocation, "granted", &grants, "this project's code may")
}

pub(super) fn revoke(invocation: &Invocation, args: &GrantWords) -> Result<Exit, Error> {
    let state = invocation.workplace()?.state;
    let answers = ProjectGrants::read(&state);
    let known = &answers.granted | &answers.declined;
    let prefix = known.iter().find(|it| matches!(it, Grant::Prefix(_)));
    let grants = match prefix.filter(|_| args.kind == GrantKind::Prefix && args.words.is_empty()) {
        Some(prefix) => vec![prefix.clone()],
        None => args.grants()?,
    };
    let everywhere = invocation.settings(None)?.grants()?;
    if let Some(grant) = grants.iter().find(|it| everywhere.contains(it)) {
        let file = Settings::file(&invocation.environment);
        let message = format!("`{grant}` is granted to every project");
        return Err(Error::refused(
            ErrorCode::Conflict,
            message,
            format!("remove it from {}", file.display()),
        ));
    }
    if let Some(grant) = grants.iter().find(|it| !known.contains(it)) {
        let message = format!("`{grant}` is not granted to this project");
        return Err(Error::refused(
            ErrorCode::NotFound,
            message,
            "see: aiex list grants",
        ));
    }
    ProjectGrants::forget(&state, &grants)?;
    tell(
        invocation,
        "revoked",
        &grants,
        "you will be asked before this project's code may",
    )
}

fn tell(invocation: &Invocation, key: &str, grants: &[Grant], begin: &str) -> Result<Exit, Error> {
    let names: Vec<String> = grants.iter().map(ToString::to_string).collect();
    invocation.output.either(&json!({ key: names }), |_| {
        let line = |grant: &Grant| format!("{begin} {}", printable(&grant.consequence()));
        grants.iter().map(line).collect::<Vec<_>>().join("\n")
    })?;
    Ok(Exit::Done)
}

pub(super) fn list(invocation: &Invocation) -> Result<Exit, Error> {
    let own = ProjectGrants::read(&invocation.workplace()?.state);
    let everywhere = invocation.settings(None)?.grants()?;
    let declined = own.declined.iter().filter(|it| !everywhere.contains(it));
    let all = (everywhere.iter().map(|it| (it, "granted", "every project")))
        .chain(own.granted.iter().map(|it| (it, "granted", "this project")))
        .chain(declined.map(|it| (it, "declined", "this project")));
    let rows: Vec<[String; 3]> = all
        .map(|(grant, state, scope)| [grant.to_string(), state.into(), scope.into()])
        .collect();
    let objects = rows
        .iter()
        .map(|[grant, state, scope]| json!({"grant": grant, "state": state, "scope": scope}));
    invocation
        .output
        .either(&json!({"grants": Vec::from_iter(objects)}), |theme| {
            table(
                ["GRANT", "STATE", "FOR"],
                &rows,
                "no grants: project code has no access to services or environment variables",
                theme,
            )
        })?;
    Ok(Exit::Done)
}
