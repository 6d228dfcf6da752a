//! `aiex show status`: what the chat's last line knows of the cluster.

use super::create_team::{folded_user, teams_of};
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::amounts::of_budget;
use crate::present::table::pairs;
use crate::session_history;
use aiex_client::Client;
use aiex_proto::v1::{
    ListBudgetsRequest, ListModelsRequest, ListTeamsRequest, WhoAmIReply, WhoAmIRequest,
};
use serde_json::json;
use std::time::Instant;

pub(super) fn run(invocation: &Invocation, model: Option<&str>) -> Result<Exit, Error> {
    let settings = invocation.settings(model)?;
    let route = invocation.route_as_it_is(&settings)?;
    invocation.block_on(async {
        let client = route.connect().await?;
        let caller = client.who_am_i(WhoAmIRequest {}).await?;
        let asked = Instant::now();
        // a token with a narrow scope gets the parts that it may see
        let models = client.list_models(ListModelsRequest {}).await.unwrap_or_default();
        let lag_ms = asked.elapsed().as_millis();
        let model = settings.model.unwrap_or(models.default_model);
        let windows = serde_json::Map::from_iter(models.models.into_iter().map(|it| (it.name, it.prompt_tokens_max.into())));
        let left = budget_left(&client, &caller, &model).await;
        let (waiting, doubt) = awaited_calls(&client).await;
        let document = json!({"user": caller.user, "model": model, "prompt_tokens_max": windows, "lag_ms": lag_ms, "budget_left": left, "awaited_calls": waiting, "awaited_calls_complete": doubt.is_none()});
        let requested = doubt.map_or_else(|| waiting.len().to_string(), |why| format!("{} found; {why}", waiting.len()));
        let rows = [
            ("user", caller.user), ("model", model), ("lag", format!("{lag_ms} ms")),
            ("budget left", left.unwrap_or_else(|| "no limit is known".to_owned())), ("approvals requested", requested),
        ];
        invocation.output.either(&document, |theme| pairs(&rows, theme)).map(|()| Exit::Done)
    })
}

/// The calls that wait for the caller, and why there may be more.
async fn awaited_calls(client: &Client) -> (Vec<String>, Option<String>) {
    match session_history::waiting(client).await {
        Ok(waiting) => (
            waiting
                .sessions
                .into_iter()
                .flat_map(|it| it.awaited_calls)
                .collect(),
            waiting
                .missing
                .into_iter()
                .next()
                .or(waiting.remark.map(str::to_owned)),
        ),
        Err(error) => (
            Vec::new(),
            Some(format!("sessions could not be listed: {error}")),
        ),
    }
}

/// What is left of the caller's budget that is nearest to its end.
async fn budget_left(client: &Client, caller: &WhoAmIReply, model: &str) -> Option<String> {
    let standings = client
        .list_budgets(ListBudgetsRequest {})
        .await
        .ok()?
        .budgets;
    let teams = client.list_teams(ListTeamsRequest {}).await.ok()?.teams;
    let own_teams = teams_of(&teams, &caller.user);
    let user = folded_user(&caller.user);
    let mut subjects = vec![
        "all".to_owned(),
        format!("user:{}", caller.user),
        format!("model:{model}"),
        format!("user:{user}"),
        format!("user:{user},model:{model}"),
    ];
    subjects.extend(own_teams.iter().map(|team| format!("team:{team}")));
    let binding = standings.iter().filter_map(|standing| {
        let budget = standing.budget.as_ref()?;
        let left = budget.amount.saturating_sub(standing.used);
        let share = u128::from(left) * 10_000 / u128::from(budget.amount.max(1));
        subjects
            .iter()
            .any(|subject| budget.name.ends_with(&format!("/{subject}")))
            .then_some((share, left, &budget.name))
    });
    let (_, left, name) = binding.min()?;
    Some(match name.split('/').next()? {
        "money" => of_budget(name, left - left % 10_000),
        unit => format!("{left} {unit}"),
    })
}
