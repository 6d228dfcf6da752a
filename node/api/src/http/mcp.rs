//! `/mcp`: the code graph and the budgets for other agents. A node has no working tree, so nothing is changed here.

use super::route_builder::{self, HttpRoute};
use super::turns::status;
use crate::convert::budget::standing_to_wire;
use crate::grpc::budget_service::is_visible;
use crate::layers::authenticate::bearer;
use crate::services::Services;
use aiex_agent::IndexedSources;
use aiex_audit::AuditRecord;
use aiex_audit_trail::Durability;
use aiex_governance::Refusal;
use aiex_governance::blocking;
use aiex_governance::call_audit::{self as audit, StreamAuditor, workspace_name};
use aiex_mcp::code_tools::{self, BUDGET, HITS_MAX, SEARCH, listed};
use aiex_mcp::{OfferedTool, ToolReply, Toolbox};
use aiex_policy::AccessKind;
use aiex_security::{
    Action, BudgetRead, Principal, SessionList, SessionRead, WorkspaceRead, authorize,
};
use aiex_session::SessionQuery;
use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use axum::{Json, Router};
use serde_json::{Value, json};
use std::sync::Arc;

pub(super) fn router(services: Arc<Services>) -> Router {
    route_builder::router(routes(), services)
}

pub(super) fn routes() -> Vec<HttpRoute<Arc<Services>>> {
    vec![HttpRoute::post(
        "/mcp",
        "The Model Context Protocol, with read-only tools",
        serve,
    )]
}

async fn serve(State(services): State<Arc<Services>>, request: Request) -> Response {
    let headers = request.headers();
    match async {
        services
            .authenticate(bearer(headers)?, Action::WorkspaceRead)
            .await
    }
    .await
    {
        Ok(principal) => {
            let tools = NodeTools {
                services,
                principal,
                auditor: StreamAuditor::of_call(),
            };
            // it is answered with 200 whatever a tool says, so reads and refusals have records of their own
            audit::describe(|record| record.action = "mcp.request".to_owned());
            aiex_mcp::serve_http(tools, request).await.into_response()
        }
        Err(refusal) => {
            let error =
                json!({"jsonrpc": "2.0", "error": {"code": -32000, "message": told(&refusal)}});
            (
                status(refusal.code),
                [("www-authenticate", "Bearer")],
                Json(error),
            )
                .into_response()
        }
    }
}

struct NodeTools {
    services: Arc<Services>,
    principal: Principal,
    auditor: StreamAuditor,
}

impl Toolbox for NodeTools {
    fn tools(&self) -> Vec<OfferedTool> {
        let mut tools = code_tools::tools();
        for tool in tools.iter_mut().filter(|tool| tool.name != BUDGET) {
            let description = "The workspace_id that `aiex create index --json` prints; unless given, the sources of your last turn";
            tool.input_schema["properties"]["workspace"] =
                json!({"type": "string", "description": description});
        }
        tools
    }

    async fn call(&self, name: &str, arguments: Value) -> ToolReply {
        let answered = match name {
            BUDGET => self.budgets().await.map(Ok),
            _ => self.code(name.to_owned(), arguments).await,
        };
        answered.map_err(|refusal| {
            self.auditor.refused(None, refusal.code);
            told(&refusal)
        })?
    }
}

impl NodeTools {
    async fn code(&self, name: String, arguments: Value) -> Result<ToolReply, Refusal> {
        authorize(&self.principal, WorkspaceRead)?;
        let workspace = match arguments["workspace"].as_str() {
            Some(named) => named.to_owned(),
            None => self.last_workspace().await?,
        };
        let (security, user) = (&self.services.security, &self.principal.user);
        let project = security.policy.open_project(user, &workspace).await?;
        let decided = self.decide(&project, &name)?;
        // tools run in a task of their own, out of the reach of the request's record
        let mut record = AuditRecord {
            user: self.principal.user.clone(),
            token_id: self.principal.token_id.clone(),
            resource: workspace_name(&workspace),
            ..AuditRecord::new(Action::WorkspaceRead.name(), self.services.now_unix_ms())
        };
        record.add(decided.details.into());
        record.add(json!({"tool": format!("{name:.64}")}));
        security.trail.record(record, Durability::Synced).await?;
        let workspaces = Arc::clone(&self.services.workspaces);
        blocking(move || {
            let index = workspaces.index(&workspace)?;
            if name != SEARCH {
                return Ok(code_tools::answer(
                    &name,
                    &arguments,
                    index.graph(),
                    &IndexedSources(&index),
                    index.closed(),
                ));
            }
            let hits = code_tools::text(&arguments, "query")
                .map(|query| index.search(query, HITS_MAX as usize));
            Ok(hits.map(|hits| {
                index
                    .closed()
                    .noted(listed(hits.iter().map(|hit| {
                        format!("{}:{} {}", hit.path, hit.span.start_line, hit.title)
                    })))
            }))
        })
        .await?
    }

    /// Holds a tool to the policy; gives the record of the decision.
    fn decide(&self, project: &str, tool: &str) -> Result<AuditRecord, Refusal> {
        let (policy, tool) = (
            &self.services.security.policy,
            (AccessKind::Tool, tool.to_owned()),
        );
        let ruling = policy.require(&self.principal.user, project, vec![tool])?;
        Ok(policy.record_of("policy.decision", &ruling))
    }

    async fn last_workspace(&self) -> Result<String, Refusal> {
        let (agent, principal) = (&self.services.agent, &self.principal);
        let none = || {
            Refusal::invalid(
                "the cluster has no indexed project of yours",
                "run `aiex create index --json` in the project, and give its workspace_id as `workspace`",
            )
        };
        let user = principal.user.clone();
        let query = SessionQuery {
            subjects: vec![format!("user:{user}")],
            filter: Some(Arc::new(move |it| it.owner == user && it.turns > 0)),
            limit: 1,
            ..SessionQuery::default()
        };
        let page = agent
            .list(&authorize(principal, SessionList)?, query)
            .await?;
        let (newest, _) = page.sessions.first().ok_or_else(none)?;
        let reader = authorize(principal, SessionRead)?;
        agent
            .last_workspace(&reader, *newest)
            .await?
            .ok_or_else(none)
    }

    async fn budgets(&self) -> Result<String, Refusal> {
        let permit = authorize(&self.principal, BudgetRead)?;
        self.services.security.trail.note(self.decide("", BUDGET)?);
        let standings = self.services.budgets.list().await?.into_iter();
        let visible = standings.filter(|standing| is_visible(&permit, standing.name.subject()));
        Ok(listed(visible.map(|standing| {
            let standing = standing_to_wire(standing, Vec::new());
            let budget = standing.budget.unwrap_or_default();
            let unit = if budget.name.starts_with("money/") {
                " millionths of a dollar"
            } else {
                ""
            };
            format!(
                "{}: {} of {}{unit} used",
                budget.name, standing.used, budget.amount
            )
        })))
    }
}

fn told(refusal: &Refusal) -> String {
    format!("{}\nhint: {}", refusal.message, refusal.hint)
}
