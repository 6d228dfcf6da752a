//! `aiex create team NAME --member USER`

use crate::args::CreateTeam;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use aiex_proto::v1::{ListTeamsRequest, SetTeamRequest, Team};
use serde_json::json;

pub(super) fn run(invocation: &Invocation, args: &CreateTeam) -> Result<Exit, Error> {
    let (before, after) = invocation.call(async |client| {
        let before = client.list_teams(ListTeamsRequest {}).await?.teams;
        for user in &args.members {
            let request = SetTeamRequest {
                user: user.clone(),
                team: args.name.clone(),
                keep_others: !args.moves,
                ..SetTeamRequest::default()
            };
            client.set_team(request).await?;
        }
        Ok((before, client.list_teams(ListTeamsRequest {}).await?.teams))
    })?;
    let document = json!({"name": args.name, "members": args.members});
    let text = || format!("{}: {}", args.name, args.members.join(", "));
    invocation.output.either(&document, |_| text())?;
    for user in &args.members {
        let (was, mut is) = (teams_of(&before, user), teams_of(&after, user));
        for left in was.iter().filter(|team| !is.contains(team)) {
            invocation.output.warn(&format!(
                "{user} left the team {left}: its budgets and rules no longer apply"
            ));
        }
        let verb = if was.contains(&args.name) {
            "was already in"
        } else {
            "joined"
        };
        is.retain(|team| *team != args.name);
        let also = if is.is_empty() { "" } else { "; also in " };
        invocation.output.note(&format!(
            "{user} {verb} {}{also}{}",
            args.name,
            is.join(", ")
        ));
    }
    Ok(Exit::Done)
}

/// The names of a user's teams.
pub(super) fn teams_of(teams: &[Team], user: &str) -> Vec<String> {
    let user = folded_user(user);
    let has_user = |team: &&Team| team.members.iter().any(|it| folded_user(it) == user);
    teams
        .iter()
        .filter(has_user)
        .map(|team| team.name.clone())
        .collect()
}

/// The form in which nodes compare users: an email address has no case.
pub(super) fn folded_user(user: &str) -> String {
    if user.contains('@') {
        user.to_lowercase()
    } else {
        user.to_owned()
    }
}
