//! Budgets, prices, teams and usage on the wire.

use crate::convert::budget::{
    policy_from_wire, price_from_wire, price_to_wire, refusals_to_wire, standing_to_wire,
    team_to_wire, unpriced_from_wire, usage_to_wire,
};
use crate::grpc::caller::permit;
use crate::services::Services;
use aiex_budget::{BudgetStatus, Measure, Name, Subject, folded_user};
use aiex_coordinator::NodeId;
use aiex_governance::Refusal;
use aiex_governance::call_audit as audit;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{self, budgets_server::Budgets};
use aiex_security::{BudgetRead, BudgetSet, ClusterOperate, Permit};
use serde_json::json;
use std::collections::BTreeSet;
use std::sync::Arc;
use tonic::{Request, Response, Status};

/// Days of usage that are shown when nobody says how many.
const USUAL_DAYS: u32 = 30;
/// Longest name of a user, a team or a model in a budget or a price.
const NAME_BYTES_MAX: usize = 128;

/// Serves `aiex.v1.Budgets`.
pub(crate) struct BudgetService {
    pub(crate) services: Arc<Services>,
}

impl BudgetService {
    async fn find(&self, name: &str) -> Result<(Name, Option<BudgetStatus>), Refusal> {
        Ok(self.services.budgets.find(name.parse()?).await?)
    }

    /// Every `provider/model` that has a price.
    async fn priced(&self) -> Result<BTreeSet<String>, Refusal> {
        let prices = self.services.budgets.prices().await?;
        Ok(prices.into_iter().map(|(model, _)| model).collect())
    }
}

impl Budgets for BudgetService {
    async fn set_budget(
        &self,
        request: Request<v1::SetBudgetRequest>,
    ) -> Result<Response<v1::SetBudgetReply>, Status> {
        let permit = permit(&request, BudgetSet)?;
        if let Some(it) = &request.get_ref().budget {
            audit::about(&it.name, json!({"amount": it.amount}));
        }
        let wanted = request.into_inner().budget.unwrap_or_default();
        let (name, before) = self.find(&wanted.name).await?;
        let policy = policy_from_wire(&wanted.policy)?.or_else(|| Some(before.as_ref()?.policy));
        let unpriced = unpriced_from_wire(&wanted.unpriced)?;
        if let Some(unpriced) = unpriced {
            // Before the amount: a new budget never lets through what it is to refuse.
            let set = self.services.budgets.set_unpriced(&name, unpriced);
            set.await.map_err(Refusal::from)?;
        }
        let set = self.services.budgets.set(&name, wanted.amount, policy);
        set.await.map_err(Refusal::from)?;
        let (user, amount) = (&permit.principal().user, wanted.amount);
        tracing::info!(user, budget = %name, amount, "a budget was set");
        let without_price = match name.measure() {
            Measure::Money => {
                name.without_price(self.services.gateway.models(), &self.priced().await?)
            }
            _ => Vec::new(),
        };
        let uncounted = match before {
            Some(_) => None,
            None => self.services.budgets.used_in_period(&name).await,
        };
        Ok(Response::new(v1::SetBudgetReply {
            without_price,
            name: name.to_string(),
            before: before.map(|it| standing_to_wire(it, Vec::new())),
            uncounted,
        }))
    }

    async fn list_budgets(
        &self,
        request: Request<v1::ListBudgetsRequest>,
    ) -> Result<Response<v1::ListBudgetsReply>, Status> {
        let permit = permit(&request, BudgetRead)?;
        let standings = self.services.budgets.list().await.map_err(Refusal::from)?;
        let (priced, routes) = (self.priced().await?, self.services.gateway.models());
        let visible = standings
            .into_iter()
            .filter(|standing| is_visible(&permit, standing.name.subject()));
        let told = visible.map(|standing| {
            let without_price = standing.name.without_price(routes, &priced);
            standing_to_wire(standing, without_price)
        });
        Ok(Response::new(v1::ListBudgetsReply {
            budgets: told.collect(),
        }))
    }

    async fn remove_budget(
        &self,
        request: Request<v1::RemoveBudgetRequest>,
    ) -> Result<Response<v1::RemoveBudgetReply>, Status> {
        let permit = permit(&request, BudgetSet)?;
        audit::about(&request.get_ref().name, json!({}));
        let (name, _) = self.find(&request.get_ref().name).await?;
        let removed = self.services.budgets.remove(&name).await;
        if !removed.map_err(Refusal::from)? {
            let message = format!("there is no budget {name}");
            let hint = "see: aiex list budgets";
            return Err(Refusal::new(ErrorCode::NotFound, message, hint).into());
        }
        tracing::info!(user = permit.principal().user, budget = %name, "a budget was removed");
        Ok(Response::new(v1::RemoveBudgetReply {}))
    }

    async fn set_price(
        &self,
        request: Request<v1::SetPriceRequest>,
    ) -> Result<Response<v1::SetPriceReply>, Status> {
        let permit = permit(&request, BudgetSet)?;
        if let Some(it) = &request.get_ref().price {
            audit::about(&it.model, json!({"input": it.input, "output": it.output}));
        }
        let wanted = request.into_inner().price.unwrap_or_default();
        if !wanted.model.contains('/') || wanted.model.len() > NAME_BYTES_MAX {
            return Err(Refusal::invalid(
                format!("{:?} is not provider/model", wanted.model),
                "prices are per provider model, not per route: for example openai/gpt-5",
            )
            .into());
        }
        let price = price_from_wire(&wanted);
        let set = self
            .services
            .budgets
            .set_price(&wanted.model, price.clone())
            .await;
        let version = set.map_err(Refusal::from)?;
        tracing::info!(
            user = permit.principal().user,
            model = wanted.model,
            version,
            ?price,
            "a price was set"
        );
        Ok(Response::new(v1::SetPriceReply { version }))
    }

    async fn list_prices(
        &self,
        request: Request<v1::ListPricesRequest>,
    ) -> Result<Response<v1::ListPricesReply>, Status> {
        permit(&request, BudgetRead)?;
        let listed = self
            .services
            .budgets
            .prices()
            .await
            .map_err(Refusal::from)?;
        let newest_only = !request.get_ref().history;
        let prices = listed.iter().flat_map(|(model, history)| {
            let skipped = if newest_only {
                history.len().saturating_sub(1)
            } else {
                0
            };
            let shown = history.iter().skip(skipped);
            shown.map(|price| price_to_wire(model, price))
        });
        Ok(Response::new(v1::ListPricesReply {
            prices: prices.collect(),
        }))
    }

    async fn set_team(
        &self,
        request: Request<v1::SetTeamRequest>,
    ) -> Result<Response<v1::SetTeamReply>, Status> {
        let permit = permit(&request, BudgetSet)?;
        let v1::SetTeamRequest {
            user,
            team,
            keep_others,
            leave,
        } = request.into_inner();
        if user.is_empty() || user.len().max(team.len()).max(leave.len()) > NAME_BYTES_MAX {
            let message = format!("names must have 1 to {NAME_BYTES_MAX} bytes");
            return Err(Refusal::invalid(message, "see: aiex create team --help").into());
        }
        let budgets = &self.services.budgets;
        let set = if team.is_empty() && !leave.is_empty() {
            audit::about(&user, json!({"left_team": leave}));
            budgets.leave_team(&user, &leave).await
        } else if keep_others && !team.is_empty() {
            audit::about(&user, json!({"team": team, "keep_others": true}));
            budgets.join_team(&user, &team).await
        } else {
            audit::about(&user, json!({"team": team}));
            budgets
                .set_team(&user, Some(&*team).filter(|team| !team.is_empty()))
                .await
        };
        set.map_err(Refusal::from)?;
        tracing::info!(
            user = permit.principal().user,
            member = user,
            team,
            "a team was changed"
        );
        Ok(Response::new(v1::SetTeamReply {}))
    }

    async fn list_teams(
        &self,
        request: Request<v1::ListTeamsRequest>,
    ) -> Result<Response<v1::ListTeamsReply>, Status> {
        permit(&request, BudgetRead)?;
        let teams = self.services.budgets.teams().await.map_err(Refusal::from)?;
        Ok(Response::new(v1::ListTeamsReply {
            teams: teams.into_iter().map(team_to_wire).collect(),
        }))
    }

    async fn show_usage(
        &self,
        request: Request<v1::ShowUsageRequest>,
    ) -> Result<Response<v1::ShowUsageReply>, Status> {
        let permit = permit(&request, BudgetRead)?;
        let days = match request.get_ref().days {
            0 => USUAL_DAYS,
            days => days,
        };
        let used = self.services.budgets.usage(days).await;
        let visible = used
            .map_err(Refusal::from)?
            .into_iter()
            .filter(|usage| permit.covers(&usage.row.user).is_ok());
        let (refused, sent): (Vec<_>, Vec<_>) = visible.partition(|it| it.row.target.is_empty());
        Ok(Response::new(v1::ShowUsageReply {
            rows: sent.into_iter().map(usage_to_wire).collect(),
            refusals: refused.into_iter().map(refusals_to_wire).collect(),
        }))
    }

    async fn release_budgets(
        &self,
        request: Request<v1::ReleaseBudgetsRequest>,
    ) -> Result<Response<v1::ReleaseBudgetsReply>, Status> {
        let permit = permit(&request, ClusterOperate)?;
        audit::about(&request.get_ref().node_id, json!({}));
        let text = &request.get_ref().node_id;
        let number = text.strip_prefix('n').and_then(|id| id.parse().ok());
        let node = number.map(NodeId).ok_or_else(|| {
            let message = format!("{text:?} is not a node id");
            Refusal::invalid(message, "see: aiex list nodes")
        })?;
        let released = self.services.budgets.release(node.0).await;
        released.map_err(Refusal::from)?;
        tracing::info!(user = permit.principal().user, %node, "released the budget reserved by a dead node");
        Ok(Response::new(v1::ReleaseBudgetsReply {}))
    }
}

/// Who sees only what is their own sees the limits that may bind them, not those of other people.
pub(crate) fn is_visible(permit: &Permit<BudgetRead>, subject: &Subject) -> bool {
    match subject {
        Subject::Everybody | Subject::Team(_) | Subject::Model(_) => true,
        Subject::User(user) | Subject::UserOnModel { user, .. } => {
            permit.covers(user).is_ok() || *user == folded_user(&permit.principal().user)
        }
        // A token id does not say whose it is; nobody's own.
        Subject::Token(_) => permit.covers("").is_ok(),
    }
}
