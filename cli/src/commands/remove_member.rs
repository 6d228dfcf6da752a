//! `aiex remove member USER`

use super::create_team::teams_of;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use aiex_proto::v1::{ListTeamsRequest, SetTeamRequest};
use serde_json::json;

pub(super) fn run(
    invocation: &Invocation,
    user: &str,
    team: Option<String>,
) -> Result<Exit, Error> {
    let (left, kept) = invocation.call(async |client| {
        let teams = teams_of(&client.list_teams(ListTeamsRequest {}).await?.teams, user);
        let (left, kept): (Vec<_>, Vec<_>) = teams
            .into_iter()
            .partition(|it| team.as_ref().is_none_or(|team| team == it));
        // a node before 0.3.0 would take the user out of any team
        if team.is_none() || !left.is_empty() {
            let request = SetTeamRequest {
                user: user.to_owned(),
                leave: team.unwrap_or_default(),
                ..SetTeamRequest::default()
            };
            client.set_team(request).await?;
        }
        Ok((left, kept))
    })?;
    let output = &invocation.output;
    let teams = if kept.is_empty() {
        "no team".to_owned()
    } else {
        kept.join(", ")
    };
    output.either(&json!({"removed": user, "left": left}), |_| {
        format!("{user} is in {teams}")
    })?;
    if left.is_empty() {
        output.warn("nothing changed; see: aiex list teams");
    } else {
        output.note(&format!("left {}", left.join(", ")));
    }
    Ok(Exit::Done)
}
